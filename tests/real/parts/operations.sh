# The commands that change or repair a running cluster. The part continues with the cluster of the part `tasks`.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# operation NAME COMMAND…: a command after which the cluster is healthy, and the applications answer.
operation() { check "$1" and_serves "${@:2}"; }
and_serves() {
    "$@" && mesostack status --wait-healthy 5m && log_in && starts_working web && starts_working volume &&
        [ "$(ask volume data/id)" = "$volume_id" ]
}

restore_brings_back() { mesostack backup backup.tar.gz && remove web && mesostack restore --yes backup.tar.gz; }
heal_without() { destroy_machine "$1" && mesostack heal --yes; }

pod_instance() { marathon /v2/pods/pod::status | jq -c '[.instances[].containers[].containerId]'; }
rotate_keeps_pod() {
    local before
    runs pod && before=$(pod_instance) && mesostack rotate --yes && log_in && starts_working pod &&
        [ "$(pod_instance)" = "$before" ] && remove pod
}

verify_fails_without_curl() {
    local agent status=0
    for agent in agent-{1,2,3}; do mesostack ssh "$agent" -- sudo mv /usr/bin/curl /usr/bin/curl.moved; done
    ends_with 3 curl mesostack verify || status=1
    for agent in agent-{1,2,3}; do mesostack ssh "$agent" -- sudo mv /usr/bin/curl.moved /usr/bin/curl; done
    return "$status"
}

# Each day-two command, beside a web server and a persistent volume.
part_operations() {
    local with_volume other
    write_file 3 3 "${with_tasks[@]}"
    log_in
    volume_id=$(ask volume data/id)
    with_volume=$(addresses volume | sed 's/^mesos-//; s/[.:].*//')
    other=$(printf '%s\n' agent-{1,2,3} | grep -vx "$with_volume" | head -n 1)
    operation "verify fails on agents without curl" verify_fails_without_curl
    operation "replace keeps a volume" ends_with 1 --destroy-volumes mesostack replace --yes --allow-outage "$with_volume"
    operation "replace $other" mesostack replace --yes "$other"
    operation "rotate leaves a pod running" rotate_keeps_pod
    operation "rotate --all" mesostack rotate --all --yes
    check "audit" mesostack audit
    operation "backup and restore" restore_brings_back
    operation "heal of a destroyed agent" heal_without "$other"
    operation "recover after two masters were destroyed" recover_without master-2 master-3
    operation "3 to 5 masters" change_masters 5
    operation "5 to 3 masters" change_masters 3
    operation "replace moves a volume" mesostack replace --yes "$with_volume"
    check "replace --destroy-volumes" mesostack replace --yes --allow-outage --destroy-volumes "$(agent_of volume)"
}
