# Calls of mesostack and of the cloud, with time limits that grow with SLOWNESS.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and jq expands its own

# scaled SECONDS [MOST]: prints a time limit. mesostack accepts at most a day.
scaled() {
    local seconds=$(($1 * slowness)) most=${2:-86400}
    echo "$((seconds < most ? seconds : most))s"
}

# A build writes USER into the descriptions of its resources, which tells the run's builds from those of others.
mesostack() { USER=$cluster "$program" "$@" </dev/null; }

# change COMMAND…: changes the cluster. Waits for the lease of an attempt that was killed.
change() { mesostack "$@" --yes --wait; }

cloud() { python3 -B "$here/../call.py" "$@"; }

# id_of NAME COMMAND [NAME=VALUE…]: prints the id of the listed resource with this name or id.
id_of() {
    cloud "${@:2}" | jq -er --arg name "$1" 'first(.[] | select(.name == $name or .id == $name)).id // error("the cloud has no \($name)")'
}

# holds CONDITION [OPTION…]: prints the JSON of standard input, and succeeds if jq finds the condition true.
holds() {
    local json
    json=$(jq -c .) && echo "$json" && [ -n "$json" ] && jq -e "$@" <<<"$json" >/dev/null
}

may_expunge() { cloud listCapabilities | jq -r '.capability.allowuserexpungerecovervm == true'; }
machines() { cloud listVirtualMachines | jq --arg prefix "$cluster-" 'map(select((.name | startswith($prefix)) and .state != "Destroyed"))'; }

# of_machine NODE FILTER: prints a field of a node's machine. The name of a substitute has a suffix.
of_machine() { machines | jq -er --arg prefix "$cluster-$1" "map(select(.name | startswith(\$prefix)))[0] | $2"; }
network_id() { of_machine master-1 '.nic[0].networkid'; }

data_disk() {
    local machine
    machine=$(of_machine agent-1 .id) && cloud listVolumes type=DATADISK "virtualmachineid=$machine" | jq -er '.[0].id'
}
