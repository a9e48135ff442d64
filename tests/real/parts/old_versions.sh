# What years do to a cluster, brought about at once: too many stored versions, ending certificates, and many ended runs.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand their commands

# send_steps NODE…: copies old_versions/on_node.py to nodes, with the modules that it imports.
send_steps() {
    local node
    for node in "$@"; do
        tar -c -C "$here/parts/old_versions" on_node.py -C "$here/../../crates/mesostack-node/python" mesostack_node |
            mesostack ssh "$node" -- 'mkdir -p /var/tmp/steps && tar -x -C /var/tmp/steps' || return
    done
    zookeeper_address=$(address_of master-1)
}

step_on() { in_machine "$1" python3 -B /var/tmp/steps/on_node.py "$zookeeper_address" "${@:2}"; }
in_masters() { for master in master-{1,2,3}; do in_machine "$master" "$@" || return; done; }
has_fewer_versions_than() { [ "$(step_on master-1 count 2>/dev/null)" -lt "$1" ] 2>/dev/null; }

# creates_znode PATH [LOGIN]: creates a znode as the user `nobody` of an agent.
creates_znode() {
    in_machine agent-1 runuser -u nobody -- env "LOGIN=${2:-}" python3 -B /var/tmp/steps/on_node.py "$zookeeper_address" create "$1"
}
is_refused_znode() { ends_with 1 "its error -102" creates_znode "$@"; }
is_kept_from_tickets() { ends_with 124 "" in_machine agent-1 runuser -u nobody -- timeout 5 bash -c ": </dev/tcp/$zookeeper_address/5051"; }

deploy_word() { write_small word "echo $1 >index.html && exec python3 -m http.server \$PORT0" && mesostack apps deploy word.json; }
says_word() { [ "$(ask word)" = "$1" ]; }
has_same_volume() { [ "$(ask volume data/id)" = "$volume_id" ]; }

# Succeeds if each application answers, a schedule runs, and a rollback brings back a version from before the last deletion.
all_still_works() {
    mesostack status --wait-healthy 10m && log_in && within "$patience" works web && within "$patience" works pod &&
        within "$patience" has_same_volume && mesostack apps start /shop/yearly &&
        mesostack apps rollback /word && within "$patience" says_word first &&
        mesostack apps rollback /word && within "$patience" says_word second
}

# Kills the leaders of ZooKeeper and Marathon, and the deletion itself, as soon as Marathon can list the versions that are left.
kill_leaders_in_deletion() {
    local status leader left
    in_masters systemctl start mesostack-upkeep.timer && within 900 has_fewer_versions_than 130000 &&
        in_masters systemctl stop mesostack-upkeep.timer || return
    # The cluster is not healthy if a Marathon has exited for the versions.
    status=$(mesostack status --json) || true
    leader=$(jq -er '.zookeeper[] | select(.role == "leader") | .node' <<<"$status") &&
        in_machine "$leader" systemctl kill --signal KILL zookeeper.service &&
        in_masters sh -c 'systemctl kill --signal KILL mesostack-upkeep.service; true' &&
        leader=$(jq -er .leading_marathon <<<"$status") && in_machine "$leader" systemctl kill --signal KILL marathon.service
    status=$?
    within 120 has_fewer_versions_than 160000
    left=$(step_on master-1 count)
    note "$left versions were left after the kill"
    in_masters systemctl start mesostack-upkeep.timer && [ "$status" = 0 ] && [ "$left" -gt 1000 ]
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
    need "an election" in_masters systemctl restart marathon.service
    check "status names the exits and their cause" within 600 ends_with 3 "is out of range" mesostack status
    check "heal does not call the cluster healthy" within 120 ends_with 3 "is out of range" mesostack heal --dry-run
    check "heal names the cure" ends_with 3 "mesostack apply" mesostack heal --yes
    need "apply" mesostack apply --yes
    check "the old versions are deleted" has_fewer_versions_than 200
    check "all works after the cure" all_still_works
    in_masters systemctl stop mesostack-upkeep.timer
    need "160,000 versions again" step_on master-1 add-versions 160000
    check "the leaders are killed in the middle of the deletion" kill_leaders_in_deletion
    check "the next deletion finishes" within 600 has_fewer_versions_than 200
    check "all works after the killed deletion" all_still_works
}

closes_zookeeper() {
    local login
    check "plan names the open ZooKeeper" ends_with 0 "every task can write to ZooKeeper" mesostack plan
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

# The program RELEASED has to be 0.1.6, whose masters delete no versions.
part_old_versions() {
    local volume_id zookeeper_address
    : "${RELEASED:?set it to the path of mesostack 0.1.6}"
    makes_cluster_with_old_versions
    cures_old_versions
    closes_zookeeper
    check "the backup with 160,000 versions is restored" mesostack restore old.tar.gz --yes
    check "the timer finishes the deletion that the restore has begun" within 600 has_fewer_versions_than 200
    check "all works after the restore" all_still_works
    check "the restored root needs a login" is_refused_znode /new
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes
}

# lasts DAYS PORT: succeeds if the public address has a certificate of the cluster's authority that lasts these days.
lasts() {
    local host=${marathon_url#*//}
    openssl s_client -connect "${host%:*}:$2" -CAfile first.pem -verify_return_error </dev/null 2>/dev/null |
        openssl x509 -noout -checkend $(($1 * 86400))
}

# Lets an application crash once, and then run.
crash_once() {
    write_small once "test -e /tmp/crashed-$$ && exec sleep infinity; touch /tmp/crashed-$$; echo last words; exit 3"
    marathon /v2/apps -d @once.json >/dev/null && within "$patience" ends_with 0 "last words" mesostack apps logs /once --ended
}

start_runs() { for _ in $(seq "$1"); do mesostack apps start /shop/yearly >/dev/null 2>&1 || return; done; }
count_sandboxes() { in_machine agent-1 find /var/lib/mesos/agent/slaves -mindepth 5 -maxdepth 5 -name '*-run-*' | wc -l; }
has_few_sandboxes() { [ "$(count_sandboxes)" = 12 ]; }

# milliseconds COMMAND…: prints the time that a command takes.
milliseconds() {
    local started=${EPOCHREALTIME//[.,]/}
    "$@" >/dev/null 2>&1 </dev/null && echo $(((${EPOCHREALTIME//[.,]/} - started) / 1000))
}

# compares_times ARGUMENT…: notes the medians of a command on both clusters. The clusters take turns, so both have the same load.
compares_times() {
    local file
    rm -f {new,mesostack}.times
    for _ in $(seq 11); do
        for file in new mesostack; do milliseconds mesostack --file "$file.toml" "$@" >>"$file.times" || return; done
    done
    note "$*: $(sort -n new.times | sed -n 6p) ms on a new cluster, $(sort -n mesostack.times | sed -n 6p) ms after 10,000 runs"
}

# Prints the processor time in seconds of mesostack's programs on the agent during two minutes, with that of ended programs.
agent_seconds() {
    local ticks='for one in 1 $(pgrep -f "^/usr/bin/python3|^python3"); do cut -d ")" -f 2 /proc/$one/stat; done |
        awk "NR > 1 { sum += \$12 + \$13 } { sum += \$14 + \$15 } END { print sum }"'
    in_machine agent-1 bash -c "ticks() { $ticks; }; before=\$(ticks); sleep 120; echo \$((\$(ticks) - before))" | awk '{ print $1 / 100 }'
}

# Notes the figures of bench/README.md. They depend on the host, so they fail no check.
notes_costs() {
    local seconds
    sed 's/^\[cluster\]$/&\nname = "new"/' mesostack.toml >new.toml
    printf '%s\n' '[network]' 'name = "new"' >>new.toml
    mesostack --file new.toml apply --yes && mesostack --file new.toml apps deploy yearly.json once.json &&
        compares_times status && compares_times apps && compares_times apps start /shop/yearly &&
        mesostack --file new.toml destroy --yes &&
        seconds=$(agent_seconds) && note "the agent's programs need $seconds s in 120 s"
}

# Lowers the limit of Marathon's heap, and waits for the restart.
restarts_marathon_for_its_heap() {
    local task
    task=$(marathon /v2/apps/once | jq -er '.app.tasks[0].id') &&
        in_machine master-1 sed -i -E 's/("percent": *)75/\10/; s/("deployments": *)1000/\110/' /etc/mesostack/upkeep/settings.json &&
        within 180 ends_with 0 "Marathon restarts" mesostack logs master-1 --service upkeep &&
        sleep 5 && mesostack status --wait-healthy 5m && start_runs 1 &&
        prints "$task" jq -r '.app.tasks[0].id' <(marathon /v2/apps/once)
}

part_many_runs() {
    local zookeeper_address
    write_file 1 1 "${in_containers[@]}" 'max_completed_executors_per_framework = 5' '[tasks]' 'limits = false' 'docker = false' \
        '[ingress]' "allow = [\"198.18.$number.1\"]"
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in && cp cluster.pem first.pem
    need "the steps on nodes" send_steps master-1 agent-1
    check "a new cluster's ZooKeeper needs a login" is_refused_znode /new
    check "audit" mesostack audit
    write_schedule yearly '0 0 29 2 *' true
    need "a schedule" mesostack apps deploy yearly.json
    need "an application crashes once" crash_once
    need "more runs than the agent lists" start_runs 10
    check "the crashed task's output is found" ends_with 0 "last words" mesostack apps logs /once --ended
    need "copies of a run in ZooKeeper" step_on master-1 add-runs 9990
    # The timer would delete the copies of the agent's records before their sandboxes exist.
    in_machine agent-1 systemctl stop mesostack-upkeep.timer
    need "copies of a run on the agent" step_on agent-1 add-sandboxes 9990
    in_machine agent-1 systemctl start mesostack-upkeep.timer
    need "a run after the copies" start_runs 1
    check "the old versions are deleted" within 300 has_fewer_versions_than 200
    check "the old sandboxes are deleted" within 300 has_few_sandboxes
    check "the costs after 10,000 runs" notes_costs
    check "Marathon restarts when its heap passes a low limit" restarts_marathon_for_its_heap
    in_machine master-1 systemctl stop mesostack-upkeep.timer
    need "the certificates end in 20 days" step_on master-1 shorten-certificates 20
    check "status --strict fails" within 60 ends_with 3 certificate mesostack status --strict
    in_machine master-1 systemctl start mesostack-upkeep.timer
    check "the gateway's certificate is renewed" within 120 lasts 800 8080
    check "the ingress' certificate is renewed" within 120 lasts 800 443
    check "status --strict" within 60 mesostack status --strict
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
