# The script of a scheduled run's task. The arguments are the run's id, the run's longest time in seconds, and the command.
# The names of variables have a prefix, so that they replace no variable of the application.
# shellcheck shell=sh
mesostack_run=$1
mesostack_seconds=$2
shift 2
# The masters end a run at its time limit. They cannot end a run on an agent that they do not reach.
if timeout -s KILL 60 true 2>/dev/null; then set -- timeout -s KILL "$mesostack_seconds" "$@"; fi

# The first process of a container gets only the signals that it handles.
trap 'exec 2>/dev/null; kill $!; wait; exit 143' TERM
(exec "$@") &
wait $!
mesostack_line="mesostack: the run $mesostack_run has exited with $?"

# A rotation can take the line out of stdout, and the user of a Docker image may not write to the sandbox. So both get the line.
echo "$mesostack_line"
exec 2>/dev/null
echo "$mesostack_line" >"$MESOS_SANDBOX/mesostack-exit"
# The masters remove the job when they have the exit code. Until then, a drain of the agent waits.
sleep 300 &
wait $!
