# Changes that others make in the cloud, while an application answers.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

tags_of() { cloud listTags "resourceid=$1" | jq -r '.[].tag[]? | "\(.key)=\(.value)"' | sort; }
root_disks() { cloud listVolumes type=ROOT | jq -r '.[].volume[].id' | sort; }
is_still() { diff <(echo "$1") <(printf '%s\n' "$("${@:2}")"); }
sorted_tasks() { addresses web | sort; }

# delete_and_recover_tags NETWORK
delete_and_recover_tags() {
    local tags disks tasks command advice='mesostack repair-tags'
    tags=$(tags_of "$1") disks=$(root_disks) tasks=$(sorted_tasks)
    cloud_job deleteTags "resourceids=$1" resourcetype=Network >/dev/null
    check "status finds the cluster, and names the command" ends_with 0 "$advice" mesostack status
    check "list finds the cluster" ends_with 0 mesos mesostack list
    check "ssh knows the host key" mesostack ssh agent-1 -- true
    for command in plan "apply --yes" "replace agent-1 --yes" "rotate --yes" "destroy --yes"; do
        # shellcheck disable=SC2086 # the words are a command and its arguments
        check "$command is refused" ends_with 1 "$advice" mesostack $command
    done
    check "the network has no tags meanwhile" is_still "" tags_of "$1"
    check "repair-tags" mesostack repair-tags --yes
    check "the network has the same tags again" is_still "$tags" tags_of "$1"
    check "no node was replaced" is_still "$disks" root_disks
    check "no task was replaced" is_still "$tasks" sorted_tasks
    check "plan has no changes" ends_with 0 "no changes" mesostack plan
}

# is_set_up_again NODE: reinstalls a node's machine as another user would, and succeeds if apply repairs the node.
is_set_up_again() {
    cloud_job restoreVirtualMachine "virtualmachineid=$(machine_id "$1")" >/dev/null &&
        ends_with 2 "somebody has reinstalled the machine" mesostack plan && mesostack apply --yes &&
        mesostack status --wait-healthy 5m && ends_with 0 "no changes" mesostack plan
}

# is_set_up_by_heal NODE: reinstalls a node's machine, and succeeds if status names the cause, and heal sets the node up.
# Mesos lists a vanished agent as registered for more than a minute.
is_set_up_by_heal() {
    cloud_job restoreVirtualMachine "virtualmachineid=$(machine_id "$1")" >/dev/null &&
        within 180 ends_with 3 "its root disk is newer than its set-up" mesostack status &&
        ! { mesostack status 2>&1 || true; } | grep -e --restore-host-key &&
        ends_with 0 "set up $1" mesostack heal --yes && ends_with 0 "no changes" mesostack plan
}

# The program RELEASED makes the cluster, if the variable is set.
part_changes_of_others() {
    local network public failures
    network=$(create_existing_network)
    write_file 3 2 "${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false' '[ingress]' "allow = [\"198.18.$number.1\"]" \
        '[security]' 'encryption = true' '[network]' 'name = "office"' 'range = "10.9.1.0/24"' 'existing = true'
    need "image build" build_image "${RELEASED:-$program}"
    need "first apply" "${RELEASED:-$program}" apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1'
    need "an application answers" soon_says_hello routed web.example
    need "the next apply" mesostack apply --yes
    check "no request fails while the tags are deleted and written back" fails_no_request "deleted tags" \
        delete_and_recover_tags "$network"
    check "a reinstalled agent is set up again" is_set_up_again agent-2
    check "a reinstalled master is set up again" is_set_up_again master-1
    check "heal sets up a reinstalled agent" is_set_up_by_heal agent-1
    check "heal sets up a reinstalled master" is_set_up_by_heal master-2
    check "the application answers afterwards" soon_says_hello routed web.example
    need "destroy" mesostack destroy --yes
}
