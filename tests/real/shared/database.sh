# The rows of the application `database`, which is on a data disk.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# Prints the rows. It asks on the agent itself, since the router still gives the address of a destroyed machine for its host name.
read_rows() {
    local address agent
    address=$(addresses database) && agent=${address%%[.:]*} && [ -n "$agent" ] &&
        mesostack ssh "$agent" -- wget -q -T 10 -t 1 -O - "http://127.0.0.1:${address##*:}/rows" </dev/null 2>/dev/null
}

# The database adds a row at each start. Succeeds if it has started again, and has all rows of before.
has_more_rows() {
    local now
    now=$(read_rows) && [[ $now == "$rows"?* ]] && rows=$now
}

# keeps_rows NAME COMMAND…: a command after which the database runs again with its rows.
keeps_rows() { check "$1 keeps the rows" and_has_rows "${@:2}"; }
and_has_rows() { "$@" && mesostack status --wait-healthy "${healthy_within:-5m}" && log_in && within "$patience" has_more_rows; }
is_on_data_disk() { ends_with 0 /var/lib/mesos/agent mesostack ssh "$1" -- findmnt -n /var/lib/mesos/agent </dev/null; }
