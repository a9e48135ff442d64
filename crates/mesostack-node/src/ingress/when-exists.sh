#!/bin/sh
# Runs a command as soon as a file exists: when-exists.sh FILE COMMAND…
# A new master listens only when it knows the applications, so the router and the resolvers use the other masters until then.
until [ -e "$1" ]; do sleep 0.5; done
shift
exec "$@"
