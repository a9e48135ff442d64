#!/bin/sh
# Written by mesostack
# Starts Mesos' command executor without its token, which it would pass on to the task. The token allows to start processes as root.
# Only the executor's HTTP variant needs the token, and that variant hides it.
[ "${MESOS_HTTP_COMMAND_EXECUTOR:-0}" = 1 ] || unset MESOS_EXECUTOR_AUTHENTICATION_TOKEN
