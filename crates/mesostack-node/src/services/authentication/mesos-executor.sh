#!/bin/sh
# Written by mesostack
# Starts Mesos' command executor without its token, which it would pass on to the task. The token allows to start processes as root.
# Only the executor's HTTP variant needs the token, and that variant hides it.
[ "${MESOS_HTTP_COMMAND_EXECUTOR:-0}" = 1 ] || unset MESOS_EXECUTOR_AUTHENTICATION_TOKEN

# The executor would pass its port on to the task too, where a scheduler would fail with it. So the task gets 0, as Mesos intends.
LIBPROCESS_PORT=$(/usr/local/libexec/mesostack/executor-port)
export LIBPROCESS_PORT
option='--task_environment={"variables":['
variables=']}'
for argument in "$@"; do
    shift
    case $argument in
        "$option"*) variables=,${argument#"$option"} ;;
        *) set -- "$@" "$argument" ;;
    esac
done
exec /usr/local/libexec/mesostack/packaged/mesos-executor "$@" "$option"'{"name":"LIBPROCESS_PORT","value":"0"}'"$variables"
