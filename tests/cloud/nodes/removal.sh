# The resources of a run, and their removal.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and jq expands its own

# resources KIND COMMAND [NAME=VALUE…]: lists resources. `is_own` is true if a name or description begins with the run's name, or has it as a build's user.
resources() {
    cloud "${@:2}" | jq --arg kind "$1" --arg cluster "$cluster" '.[] | select(.state | IN("Destroyed", "Destroy", "Expunging", "Expunged") | not)
        | {kind: $kind, id: (.id // .name), name: (.name // .ipaddress), parent: (.vpcid // .associatednetworkid),
           is_own: ([.name, .displayname, .displaytext, .vmname, .volumename] | any(. // "" | startswith($cluster) or contains("\($cluster)@")))}'
}

# Rules, policies and root disks end with their address, disk or machine.
account_resources() {
    {
        resources Machine listVirtualMachines && resources Disk listVolumes type=DATADISK && resources Snapshot listSnapshots &&
            resources Template listTemplates templatefilter=self && resources KeyPair listSSHKeyPairs &&
            resources AffinityGroup listAffinityGroups && resources InstanceGroup listInstanceGroups &&
            resources Network listNetworks && resources VPC listVPCs && resources Address listPublicIpAddresses
    } | jq -s 'map(select(.is_own).id) as $own | map(.is_own = (.is_own or (.parent | IN($own[]))))'
}

own_resources() { account_resources | jq 'map(select(.is_own))'; }
own_ids() { own_resources | jq -r --arg kind "$1" '.[] | select(.kind == $kind).id'; }

# remove_builds KINDS: removes the run's builds that have left such resources. A plain `image gc` would remove those of others too.
remove_builds() {
    local builds build
    builds=$(own_resources | jq -r --arg kinds "$1" 'map(select(.kind | test($kinds)).name | capture("^mesostack-build-(?<id>[^-]+)").id) | unique[]') || return
    for build in $builds; do mesostack image gc --build "$build" --yes || return; done
}

kept_image() { echo "${KEEP_IMAGE:+$cluster-first}"; }

# Destroyed machines that wait for their expunge make the cloud refuse a plain deletion. An image that another run uses stays.
remove_images() {
    local images image
    images=$(own_resources | jq -r --arg kept "$(kept_image)" '.[] | select(.kind == "Template" and .name != $kept).id') || return
    for image in $images; do
        cloud listVirtualMachines "templateid=$image" | jq 'map(select(.state != "Destroyed").name) | {machines_with_image: .}' |
            holds '.machines_with_image == []' && cloud deleteTemplate "id=$image" forced=true || return
    done
}

remove_vpc() {
    local vpc tiers
    vpc=$(own_ids VPC) && tiers=$(own_ids Network) || return
    [ -z "$vpc" ] || [ -n "$tiers" ] || cloud deleteVPC "id=$vpc"
}

# The file of a run that has created nothing can name what the cloud lacks, so `destroy` runs only if there is something.
remove_resources() {
    remove_builds . || return
    has_none 'Machine|Disk|Snapshot|KeyPair|Group|Network' >/dev/null || destroy_with_disks --delete-snapshots || return
    remove_images && remove_vpc
}

# In an account that may not expunge, networks stay until the cloud has expunged their machines.
has_left_nothing() {
    local expunge line
    expunge=$(may_expunge) && account_resources >after.json || return
    jq --arg kept "$(kept_image)" --argjson expunge "$expunge" \
        'map(select(.is_own and .name != $kept and ($expunge or (.kind | IN("Network", "VPC", "Address") | not))))' after.json | holds '. == []' || return
    while read -r line; do remark "$line"; done < <(jq -r --slurpfile before before.json '
        def without($others): map(select(.id | IN($others[].id) | not));
        def line($text): select(. != []) | "\($text): \(map("\(.kind) \(.name)") | join(", "))";
        . as $after | (map(select(.is_own)) | line("left for a later CLEAN=1")),
        (map(select(.is_own | not)) | without($before[0]) | line("new, but without the name of the run")),
        ($before[0] | without($after) | line("gone since the run began"))' after.json)
}

remove_run() { remove_resources && has_left_nothing; }
stage_removal() { step "the run's resources are removed" remove_run; }

remove_all_runs() {
    local file
    stage=removal
    for file in "$runs"/mstest-*/mesostack.toml; do
        [ -e "$file" ] || continue
        enter_run "${file%/*}"
        [ ! "$runs/current" -ef . ] || rm "$runs/current"
        check "the resources of $cluster are removed" remove_run
    done
    print_summary
}
