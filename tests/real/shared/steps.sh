# The steps of steps.py, which run on nodes.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# send_steps NODE…: copies steps.py to nodes, with the modules that it imports.
send_steps() {
    local node
    for node in "$@"; do
        tar -c -C "$here/shared" steps.py -C "$here/../../crates/mesostack-node/python" mesostack_node |
            mesostack ssh "$node" -- 'mkdir -p /var/tmp/steps && tar -x -C /var/tmp/steps' || return
    done
    zookeeper_address=$(address_of master-1)
}

step_on() { in_machine "$1" python3 -B /var/tmp/steps/steps.py "$zookeeper_address" "${@:2}"; }
has_fewer_versions_than() { [ "$(step_on master-1 count 2>/dev/null)" -lt "$1" ] 2>/dev/null; }

# creates_znode PATH [LOGIN]: creates a znode as the user `nobody` of an agent.
creates_znode() {
    in_machine agent-1 runuser -u nobody -- env "LOGIN=${2:-}" python3 -B /var/tmp/steps/steps.py "$zookeeper_address" create "$1"
}
is_refused_znode() { ends_with 1 "its error -102" creates_znode "$@"; }
