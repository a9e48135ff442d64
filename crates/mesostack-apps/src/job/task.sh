# The script of a job's task. The arguments are the job's command, and `mesostack_id` is a random text.
# The names of variables have a prefix, so that they replace no variable of the application.
# shellcheck shell=sh disable=SC2154 # job.rs sets the variables
mesostack_folder=$MESOS_SANDBOX/$mesostack_folder

# The command gets pipes: `>/dev/stdout` would empty a file, and a command can ignore a full disk.
copy() {
    trap '' TERM
    cat <"$1.pipe" >"$1" || kill $$
}
if { command -v cat && command -v rm && mkdir -p "$mesostack_folder" &&
    mkfifo "$mesostack_folder/stdout.pipe" "$mesostack_folder/stderr.pipe"; } >/dev/null 2>&1; then
    copy "$mesostack_folder/stdout" &
    copy "$mesostack_folder/stderr" &
    exec 3>"$mesostack_folder/stdout.pipe" 4>"$mesostack_folder/stderr.pipe"
    rm "$mesostack_folder"/*.pipe
else
    # The image lacks a program, or the user of a Docker image may not write to the sandbox.
    exec 3>&1 4>&2
fi

mark() { { echo "~mesostack-$1-$mesostack_id $2" >&3 && echo "~mesostack-$1-$mesostack_id $2" >&4; } || exit; }
mark start 00000000000000000000
# The first process of a container gets only the signals that it handles.
trap 'kill $!; exec 3>&- 4>&-; wait; exit 143' TERM
(exec "$@") >&3 2>&4 3>&- 4>&- &
wait $!
set -- $?

# The client removes the job when it has read everything. Only the end of the output then stays on the agent.
keep_end() { tail -c 1000000 "$1"; rm "$1"; } 2>/dev/null
trap 'keep_end "$mesostack_folder/stdout"; keep_end "$mesostack_folder/stderr" >&2; exit 143' TERM
mark exit "$1"
exec 3>&- 4>&-
sleep 300 &
wait $!
