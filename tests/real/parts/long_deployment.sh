# A deployment that outlasts more changes than Marathon keeps versions.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# A new leader ends the continued deployment at once, since its instance is in the queue. So only the log shows the deployment.
has_recovered_deployment() { in_machine master-1 journalctl -u marathon --since -5min | grep -A 3 'Recovering deployment' | grep "$1"; }

# Marathon's own collector rests for 30 s by default, and starts when a deployment ends.
change_for_a_minute() {
    local number
    for number in $(seq 12); do
        marathon '/v2/apps/other?force=true' -X PUT -d "{\"cmd\": \"echo $number\", \"instances\": 0}" >/dev/null && sleep 5 || return
    done
}

upkeep_has_deleted_deployments() { in_machine master-1 journalctl -u mesostack-upkeep | grep 'lacks its versions'; }
has_no_failed_recovery() { ! in_machine master-1 journalctl -u marathon | grep 'Failed to recover deployments'; }

# Marathon's collector runs as it does on a master of 0.1.6, and the versions soon leave Marathon's cache.
deletes_broken_deployment() {
    write_file 1 1 '[marathon]' 'zk_max_versions = 3' 'storage_compaction_interval = 1' 'group_versions_cache_size = 17' 'max_running_deployments = 8' \
        '[tasks]' 'limits = false' 'docker = false'
    need "apply with Marathon's collector" mesostack apply --yes
    need "another deployment that waits for room" marathon /v2/apps -d @waits.json -o /dev/null
    in_machine master-1 systemctl stop mesostack-upkeep.timer
    for _ in 1 2; do need "changes beside the collector" change_for_a_minute; done
    write_small stays true '{cpus: 99}'
    need "a new deployment beside the broken one" marathon /v2/apps -d @stays.json -o /dev/null
    in_machine master-1 systemctl start mesostack-upkeep.{timer,service}
    check "upkeep deletes the broken deployment" within 120 upkeep_has_deleted_deployments
    need "the next leader" mesostack status --wait-healthy 5m
    check "that leader reads the deployments" has_no_failed_recovery
    check "that leader continues the new deployment" within 60 has_recovered_deployment /stays
    check "the deployment's application can be removed" mesostack apps remove /waits --force --yes
    check "an application answers" runs web
}

part_long_deployment() {
    write_file 1 1 '[marathon]' 'zk_max_versions = 3' '[tasks]' 'limits = false' 'docker = false'
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    write_small waits true '{cpus: 99}'
    need "earlier changes" change_for_a_minute
    need "a deployment that waits for room" marathon /v2/apps -d @waits.json -o /dev/null
    need "later changes" change_for_a_minute
    need "the deletion of old versions" in_machine master-1 systemctl start mesostack-upkeep.service
    need "an election" in_machine master-1 systemctl restart marathon.service
    need "the new leader" mesostack status --wait-healthy 5m
    check "the new leader continues the deployment" within 30 has_recovered_deployment /waits
    check "the deployment can be cancelled" mesostack apps remove /waits --force --yes
    [ -e "$packages/marathon.tar" ] || deletes_broken_deployment
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
