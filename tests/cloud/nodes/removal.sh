# The resources of a run, and their removal.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and jq expands its own

# The call that lists each kind. Rules, policies and root disks end with their address, disk or machine.
declare -A list_calls=([Machine]=listVirtualMachines [Disk]='listVolumes type=DATADISK' [Snapshot]=listSnapshots
    [Template]='listTemplates templatefilter=self' [KeyPair]=listSSHKeyPairs [AffinityGroup]=listAffinityGroups
    [InstanceGroup]=listInstanceGroups [Network]=listNetworks [VPC]=listVPCs [Address]=listPublicIpAddresses)

# resources KIND…: lists the account's resources. `is_own` is true if a name or description begins with the run's name or has it
# as a build's user, and for what belongs to such a network or VPC.
resources() {
    local kind call
    for kind in "$@"; do
        read -ra call <<<"${list_calls[$kind]}"
        cloud "${call[@]}" | jq --arg kind "$kind" --arg cluster "$cluster" '.[]
            | select(.state | IN("Destroyed", "Destroy", "Expunging", "Expunged") | not)
            | [.name, .displayname, .displaytext, .vmname, .volumename | strings] as $texts
            | {kind: $kind, id: (.id // .name), name: (.name // .ipaddress), parent: (.vpcid // .associatednetworkid),
               is_own: any($texts[]; startswith($cluster) or contains("\($cluster)@"))}' || exit
    done | jq -s 'map(select(.is_own).id) as $own | map(.is_own = (.is_own or (.parent | IN($own[]))))'
}

account_resources() { resources "${!list_calls[@]}"; }
own_resources() { resources "$@" | jq 'map(select(.is_own))'; }
own_ids() { own_resources "$1" | jq -r '.[].id'; }
has_none() { own_resources "$@" | holds '. == []'; }

# remove_builds KIND…: removes the run's builds that have left such resources. A plain `image gc` would remove those of others too.
remove_builds() {
    local builds build
    builds=$(own_resources "$@" | jq -r 'map(.name | capture("^mesostack-build-(?<id>[^-]+)").id) | unique[]') || return
    for build in $builds; do mesostack image gc --build "$build" --yes || return; done
}

kept_image() { echo "${KEEP_IMAGE:+$cluster-first}"; }

# Destroyed machines that wait for their expunge make the cloud refuse a plain deletion. An image that another run uses stays.
remove_images() {
    local images image
    images=$(own_resources Template | jq -r --arg kept "$(kept_image)" '.[] | select(.name != $kept).id') || return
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
    remove_builds Machine Template Network || return
    has_none Machine Disk Snapshot KeyPair AffinityGroup InstanceGroup Network >/dev/null || destroy_with_disks --delete-snapshots || return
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
