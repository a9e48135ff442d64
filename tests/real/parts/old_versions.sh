# A cluster of 0.1.6 with too many stored versions: its cure, its backup, and logins for its ZooKeeper.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand their commands

is_kept_from_tickets() { ends_with 124 "" in_machine agent-1 runuser -u nobody -- timeout 5 bash -c ": </dev/tcp/$zookeeper_address/5051"; }

deploy_word() { write_small word "echo $1 >index.html && exec python3 -m http.server \$PORT0" && mesostack apps deploy word.json; }
says_word() { [ "$(ask word)" = "$1" ]; }
has_same_volume() { [ "$(ask volume data/id)" = "$volume_id" ]; }

# Succeeds if each application answers, a schedule runs, and a rollback brings back a version from before the last deletion.
all_without_data_works() {
    mesostack status --wait-healthy 10m && log_in && within "$patience" works web && within "$patience" works pod &&
        mesostack apps start /shop/yearly &&
        mesostack apps rollback /word && within "$patience" says_word first &&
        mesostack apps rollback /word && within "$patience" says_word second
}

all_still_works() { all_without_data_works && within "$patience" has_same_volume; }

# Kills the leaders of ZooKeeper and Marathon, and the deletion itself, as soon as Marathon can list the versions that are left.
kill_leaders_in_deletion() {
    local status leader left
    on_masters systemctl start mesostack-upkeep.timer && within 900 has_fewer_versions_than 130000 &&
        on_masters systemctl stop mesostack-upkeep.timer || return
    # The cluster is not healthy if a Marathon has exited for the versions.
    status=$(mesostack status --json) || true
    leader=$(jq -er '.zookeeper[] | select(.role == "leader") | .node' <<<"$status") &&
        in_machine "$leader" systemctl kill --signal KILL zookeeper.service &&
        on_masters sh -c 'systemctl kill --signal KILL mesostack-upkeep.service; true' &&
        leader=$(jq -er .leading_marathon <<<"$status") && in_machine "$leader" systemctl kill --signal KILL marathon.service
    status=$?
    within 120 has_fewer_versions_than 160000
    left=$(step_on master-1 count)
    note "$left versions were left after the kill"
    on_masters systemctl start mesostack-upkeep.timer && [ "$status" = 0 ] && [ "$left" -gt 1000 ]
}

# Writes marathon-nodes.json for crates/mesostack-node/python/tests, during a deployment that waits for room.
record_nodes() {
    write_small waits true '{cpus: 99}' && marathon /v2/apps -d @waits.json >/dev/null && sleep 5 &&
        step_on master-1 record >marathon-nodes.json && remove waits
}

makes_cluster_with_old_versions() {
    write_file 3 1 '[mesos.agent]' 'resources = { cpus = 4, mem = "1GB", disk = "2GB" }' '[tasks]' 'limits = false' 'docker = false' \
        '[ingress]' "allow = [\"198.18.$number.1\"]"
    need "image build by the released program" build_image "$RELEASED"
    need "apply by the released program" "$RELEASED" apply --yes
    log_in
    for name in web pod volume; do need "the application $name" runs "$name"; done
    volume_id=$(ask volume data/id)
    need "a first version" deploy_word first
    need "a second version" deploy_word second
    write_schedule yearly '0 0 29 2 *' true && write_schedule minutely '* * * * *' true
    need "a schedule" "$RELEASED" apps deploy yearly.json
    need "the steps on nodes" send_steps master-1 agent-1
    check "Marathon's nodes are recorded" record_nodes
    need "a schedule that is due each minute" "$RELEASED" apps deploy minutely.json
    need "a user's program has a znode" creates_znode /own
    need "160,000 versions" step_on master-1 add-versions 160000
    rm -f old.tar.gz
    need "backup by the released program" "$RELEASED" backup old.tar.gz
}

cures_old_versions() {
    check "status --strict warns before the exits" ends_with 3 "never delete Marathon's old versions" mesostack status --strict
    need "an election" on_masters systemctl restart marathon.service
    check "status names the exits and their cause" within 600 ends_with 3 "is out of range" mesostack status
    check "heal does not call the cluster healthy" within 120 ends_with 3 "is out of range" mesostack heal --dry-run
    check "heal names the cure" ends_with 3 "mesostack apply" mesostack heal --yes
    need "apply" ends_with 1 "all other work is done" mesostack apply --yes
    check "the old versions are deleted" has_fewer_versions_than 200
    check "all works after the cure" all_still_works
    on_masters systemctl stop mesostack-upkeep.timer
    need "160,000 versions again" step_on master-1 add-versions 160000
    check "the leaders are killed in the middle of the deletion" kill_leaders_in_deletion
    check "the next deletion finishes" within 600 has_fewer_versions_than 200
    check "all works after the killed deletion" all_still_works
}

closes_zookeeper() {
    local login
    check "plan names the open ZooKeeper" ends_with 2 "every task can write to ZooKeeper" mesostack plan
    check "audit finds it" ends_with 3 "every task can write to ZooKeeper" mesostack audit
    check "apply --secure restarts nothing" restarts_only 'mesostack-(scheduler|upkeep).*' mesostack apply --secure --yes
    for path in /new /mesostack-jobs/new /zookeeper/new /marathon/new /mesos/new; do
        check "a task cannot create $path" is_refused_znode "$path"
    done
    check "the user's program keeps working" creates_znode /own/new
    check "audit warns of that program's znode" ends_with 0 "your own programs: /own" mesostack audit
    login=$(as_root_on master-1 mesostack-znode /own)
    check "the znode of mesostack-znode needs its login" is_refused_znode /own/second
    check "that login works" creates_znode /own/second "$login"
    check "a task cannot ask the masters for tickets" is_kept_from_tickets
    check "a job runs" mesostack apps run word.json -- true
    login=$(in_machine master-1 sed 's|^zk://||; s|@.*||' /etc/mesostack/mesos-zookeeper)
    check "rotate --all" mesostack rotate --all --yes
    for path in /new /mesostack-jobs/new; do
        check "the earlier password cannot create $path" is_refused_znode "$path" "$login"
    done
}

# The volume was on a root disk, so it ends with the cluster.
restores_new_cluster() {
    need "the cluster is lost" mesostack destroy --yes --destroy-volumes
    need "the same backup makes a new cluster" mesostack restore old.tar.gz --yes
    need "the steps on the new nodes" send_steps master-1 agent-1
    check "the new masters have deleted the old versions" has_fewer_versions_than 200
    check "the new cluster is healthy at once" mesostack status
    check "all but the volume works in the new cluster" all_without_data_works
    check "the new root needs a login" is_refused_znode /new
}

# The program RELEASED has to be 0.1.6, whose masters delete no versions.
part_old_versions() {
    local volume_id zookeeper_address
    : "${RELEASED:?set it to the path of mesostack 0.1.6}"
    makes_cluster_with_old_versions
    cures_old_versions
    closes_zookeeper
    check "the backup with 160,000 versions is restored" mesostack restore old.tar.gz --yes
    check "the restore has deleted the old versions" has_fewer_versions_than 200
    check "all works after the restore" all_still_works
    check "the restored root needs a login" is_refused_znode /new
    restores_new_cluster
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes
}
