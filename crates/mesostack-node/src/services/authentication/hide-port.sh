# shellcheck shell=sh
# The executor would pass its port on to the task, where a scheduler would fail with it. So the task gets 0, as Mesos intends.
# This script has the task's variables, so its own have names that no task uses.
mesostack_option='--task_environment={"variables":['
mesostack_rest=']}'
for mesostack_argument in "$@"; do
    shift
    case $mesostack_argument in
        "$mesostack_option"*) mesostack_rest=,${mesostack_argument#"$mesostack_option"} ;;
        *) set -- "$@" "$mesostack_argument" ;;
    esac
done
set -- "$@" "$mesostack_option"'{"name":"LIBPROCESS_PORT","value":"0"}'"$mesostack_rest"
