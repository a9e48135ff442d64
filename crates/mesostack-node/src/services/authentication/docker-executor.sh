#!/bin/sh
# Written by mesostack
# Starts Mesos' executor for Docker at a port that tasks cannot reach. The container does not get the executor's variables.
LIBPROCESS_PORT=$(/usr/local/libexec/mesostack/executor-port)
export LIBPROCESS_PORT
exec /usr/local/libexec/mesostack/packaged/mesos-docker-executor "$@"
