# Changes of the cluster's images and machines, and their checks. Each function can run again after an interruption.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and jq expands its own

is_healthy() { mesostack status --wait-healthy "$(scaled 300)"; }
has_machines() { machines | jq 'map(.state)' | holds --arg state "$1" 'unique == [$state]'; }
has_agents() { mesostack status --json | jq '{healthy, agents}' | holds ".healthy and (.agents | length) == $1"; }

# differs_from FILE COMMAND…: succeeds if the command prints something else than the file has.
differs_from() {
    local now
    now=$("${@:2}") && echo "before: $(<"$1"), now: $now" && [ "$now" != "$(<"$1")" ]
}
equals_file() { prints "$(<"$1")" "${@:2}"; }

# of_image IMAGE FILTER: prints a field of the newest image with this name or id.
of_image() { mesostack image list --json | jq -er --arg image "$1" "map(select(.name == \$image or .id == \$image))[0] | $2"; }

has_same_programs() { if has_real_programs; then prints debs of_image "$1" .label.source; else prints standin of_image "$1" .label.source; fi; }
build() { remove_builds Machine Template && build_image mesostack; }

# The first image has all packages already, and the cluster's network has a running router.
build_second_image() {
    local base
    base=$(of_machine master-1 .templateid) &&
        configure "image.name = \"$cluster-second\"" "image.base = \"$base\"" "image.network = \"$cluster\"" 'image.updates = false' && build
}

add_agent() { configure "image.name = $(text "$1")" 'cluster.agents = 2' && change apply; }
upgrade_agents() { remember first.template of_machine agent-1 .templateid && replace_with upgrade --only agents --image "$1"; }

# runs_image NODE IMAGE: asks both the cloud and the node's root disk.
runs_image() {
    local template build
    template=$(of_image "$2" .id) && build=$(of_image "$2" .label.build) &&
        differs_from first.template echo "$template" && prints "$template" of_machine "$1" .templateid &&
        mesostack ssh "$1" -- cat /etc/mesostack/manifest.json | jq .build | holds --arg build "$build" '. == $build'
}

restart_router() {
    local network
    network=$(network_id) && cloud restartNetwork "id=$network" cleanup=true | holds .success
}

destroy_agent() {
    local left expunge
    remember lost.disk data_disk && remember lost.machine of_machine agent-1 .id && left=$(machines) && expunge=$(may_expunge) || return
    [[ $left != *"$(<lost.machine)"* ]] || cloud destroyVirtualMachine "id=$(<lost.machine)" "expunge=$expunge" >/dev/null
}

# `heal` leaves a node whose set-up was interrupted to `apply`.
heal_agent() {
    if of_machine agent-1 .id >/dev/null; then
        remark "apply continues the work of an earlier heal"
        change apply || return
    fi
    change heal
}

destroy_with_disks() { change destroy --delete-data-disks --destroy-volumes "$@"; }

leader() { leading_master | grep -oE 'master-[0-9]+'; }

# The machine is not destroyed, because a master's address stays taken in an account that may not expunge.
power_leader_off() {
    local machine
    remember database.task database_task && remember lost.leader leader && machine=$(of_machine "$(<lost.leader)" .id) || return
    prints Stopped of_machine "$(<lost.leader)" .state || cloud stopVirtualMachine "id=$machine" forced=true | jq '.[].state' | holds '. == "Stopped"'
}

# `status` exits with 3 while a master is missing.
has_other_leaders() {
    { mesostack status --json || true; } | jq '[.leading_master, .leading_marathon]' |
        holds --arg lost "$(<lost.leader)" 'all(. != null and (endswith($lost) | not))'
}

create_vpc() {
    local zone offering found
    found=$(own_ids VPC) || return
    [ -z "$found" ] || return 0
    zone=$(id_of "$CLOUDSTACK_ZONE" listZones) && offering=$(id_of "${VPC_OFFERING:-Default VPC offering}" listVPCOfferings) &&
        cloud createVPC "name=$cluster" "displaytext=$cluster" cidr=172.16.0.0/16 "zoneid=$zone" "vpcofferingid=$offering" >/dev/null
}

is_in_vpc() {
    local network
    network=$(network_id) && cloud listNetworks "id=$network" | jq '.[0].vpcid' | holds --arg vpc "$(own_ids VPC)" '. == $vpc'
}
