# The restore of one application beside its neighbours, the time of that restore, and volumes that Marathon no longer knows.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# The databases in the group /one. The file NAME.rows has the rows that a database has acknowledged.
declare -A database_agent=([db]=agent-1 [neighbour]=agent-1 [copy]=agent-2 [timed]=agent-1 [old]=agent-2 [new]=agent-2)
declare -A database_port=([db]=31501 [neighbour]=31502 [copy]=31503 [timed]=31504 [old]=31505 [new]=31506)
agent_directory=/var/lib/mesos/agent

# query NAME STATEMENT
query() { in_machine "${database_agent[$1]}" timeout 20 psql -qAt -h 127.0.0.1 -p "${database_port[$1]}" -U db postgres -c "$2"; }
accepts_queries() { query "$1" 'select 1' >/dev/null 2>&1; }
refuses_queries() { ! accepts_queries "$1"; }
add_row() { query "$1" "insert into orders values ($(date +%s%N)) returning number" >>"$1.rows"; }
lacks_table() { within 60 accepts_queries "$1" && ends_with 1 '"orders" does not exist' query "$1" 'table orders'; }

# holds_rows NAME FILE: succeeds if the database has all rows of the file.
holds_rows() { [ -s "$2" ] && within 120 accepts_queries "$1" && query "$1" 'table orders' >found.txt && ! grep -vxFf found.txt "$2"; }

# deploy_postgres NAME [MEGABYTES]: starts a database, and gives it a table with one row.
deploy_postgres() {
    jq -n --arg name "$1" --arg agent "${database_agent[$1]}" --argjson port "${database_port[$1]}" --argjson size "${2:-200}" '{
        id: "/one/\($name)", user: "db", cpus: 0.2, mem: 128, constraints: [["hostname", "LIKE", "mesos-\($agent)([.].*)?"]],
        cmd: ("PATH=$(echo /usr/lib/postgresql/*/bin):$PATH; [ -e data/main/PG_VERSION ] || initdb -D data/main -U db -A trust; "
            + "exec postgres -D data/main -h 0.0.0.0 -p $PORT0 -k \"\""),
        container: {type: "MESOS", volumes: [{containerPath: "data", mode: "RW", persistent: {size: $size}}]},
        portDefinitions: [{port: $port}], requirePorts: true,
        healthChecks: [{protocol: "MESOS_TCP", portIndex: 0, delaySeconds: 0, intervalSeconds: 3}],
        unreachableStrategy: "disabled", taskKillGracePeriodSeconds: 30,
        upgradeStrategy: {minimumHealthCapacity: 0, maximumOverCapacity: 0}}' >"$1.json"
    : >"$1.rows"
    mesostack apps deploy "$1.json" && within 60 accepts_queries "$1" && query "$1" 'create table orders (number bigint)' && add_row "$1"
}

# keep_adding_rows NAME: adds rows while agent-1 has the file /run/adding-rows. NAME.failures gets the time of each failed request.
# The loop runs in the machine, since `zone exec` starts no command while the zone freezes that machine for a snapshot.
keep_adding_rows() {
    # shellcheck disable=SC2016 # the machine's shell expands them
    in_machine agent-1 timeout 1h sh -c 'while [ -e /run/adding-rows ]; do
        timeout 20 psql -qAt -h 127.0.0.1 -p "$0" -U db postgres -c "insert into orders values ($(date +%s%N)) returning number" || date >&2
        sleep 0.5
    done' "${database_port[$1]}" >>"$1.rows" 2>"$1.failures"
}

back_up_disks() { rm -f one.tar.gz && mesostack backup --snapshots one.tar.gz; }
restore_one() { mesostack restore --app "/one/$1" "${@:2}" --yes --wait=3m; }
running_task_of() { mesostack apps show "/one/$1" --json | jq -er '.tasks[] | select(.state == "TASK_RUNNING") | .id'; }
all_machine_ids() { cloud listVirtualMachines | jq -er '[.[].virtualmachine[].id] | sort | join(" ")'; }
count_temporary_disks() { cloud listVolumes | jq '[.[].volume[] | select(.name | contains("-temporary-copy-of-"))] | length'; }

# save_result COMMAND…: runs a command with --json, and writes its result to result.json.
save_result() { "$@" --json | jq 'select(.event == "result")' | tee result.json; }

# Removes the applications, the snapshots and the unfinished restore of an earlier part or run.
clear_group_one() {
    local name id
    log_in
    marathon '/v2/groups/one?force=true' -X DELETE >/dev/null 2>&1 || true
    within "$patience" has_no_deployment || return
    if ! restore_one db --cancel; then
        # A restore that has stopped its application ends when it finds that the application was removed.
        for name in "${!database_agent[@]}" pod; do restore_one "$name" >/dev/null 2>&1 || true; done
        restore_one db --cancel || return
    fi
    for name in agent-1 agent-2; do in_machine "$name" rm -rf /run/adding-rows /usr/local/bin/ionice "$agent_directory/mesostack-restore" || return; done
    for id in $(cloud listSnapshots | jq -r '.[].snapshot[]?.id'); do cloud_job deleteSnapshot "id=$id" >/dev/null || return; done
}

# Creates the cluster of these parts, unless the cluster exists. The image is that of the guide to a web application.
prepare_cluster_for_one() {
    write_file 1 2 'agent_data_disk = "4GB"' '[mesos.agent]' 'resources = { cpus = 4, mem = "2GB" }' \
        '[tasks]' 'limits = false' 'docker = false' 'users = ["shop", "db"]'
    sed -i "/^\[image\]\$/r /dev/stdin" mesostack.toml < <(grep -E '^(install|scripts) = ' "$here/../../docs/guides/web-application.md")
    guide web-application prepare
    need "image build" build_image "$program"
    [ ! -e one.applied ] || need "the earlier applications are removed" clear_group_one
    need "apply" mesostack apply --yes --delete-data-disks
    touch one.applied
    log_in
}

# Starts a pod with two instances on one agent. Each instance has two volumes, and writes a random text to each volume once.
# The pod names no user, since Mesos gives the volumes of a pod to the user of its executor.
deploy_pod_with_volumes() {
    jq -n '{id: "/one/pod", networks: [{mode: "host"}], scaling: {kind: "fixed", instances: 2},
        scheduling: {unreachableStrategy: "disabled", upgrade: {minimumHealthCapacity: 0, maximumOverCapacity: 0},
            placement: {constraints: [{fieldName: "hostname", operator: "LIKE", value: "mesos-agent-1([.].*)?"}]}},
        volumes: [("a", "b") | {name: ., persistent: {size: 10}}],
        containers: [{name: "main", resources: {cpus: 0.1, mem: 32}, volumeMounts: [("a", "b") | {name: ., mountPath: .}],
            exec: {command: {shell: "for v in a b; do [ -e $v/text ] || cat /proc/sys/kernel/random/uuid >$v/text; done; exec sleep infinity"}}}]
        }' >one-pod.json
    mesostack apps deploy one-pod.json && within 60 save_pod_texts && in_machine agent-1 sync -f "$agent_directory"
}

on_pod_texts() { in_machine agent-1 sh -c "$1 $agent_directory/volumes/roles/*/one_pod#*/text"; }
save_pod_texts() { on_pod_texts 'grep .' >pod.texts && has_lines pod.texts 4; }

shows_snapshot_time() {
    local created
    created=$(mesostack list --snapshots --json | jq -er '.["mesos-agent-1"][0].created') &&
        ends_with 0 "$(date -ud "$created" '+%F %R')" mesostack apps show /one/db
}

restores_dropped_table() {
    need "the table is dropped" query db 'drop table orders'
    need "restore --app" save_result restore_one db
    check "the rows from before the snapshot are back" holds_rows db saved.rows
    need "the undo" ends_with 0 "--undo" restore_one db --undo "$(jq -r .restore result.json)"
    check "the table is gone again" lacks_table db
}

# kill_restore_when CONDITION [OPTION…]: starts the restore of /one/db, and kills it when this function succeeds.
kill_restore_when() {
    local running status=0
    "$program" restore --app /one/db "${@:2}" --yes --lease 30s &
    running=$!
    within 180 "$1" || status=1
    kill -KILL "$running" || status=1
    wait "$running" || true
    return "$status"
}

# kill_during_copy AGENT [OPTION…]: kills a restore whose copy still runs, and lacks the tables.
# A small copy ends too soon for that. So a script takes the place of ionice, which starts the copy, for one call.
kill_during_copy() {
    local copying_agent=$1
    # shellcheck disable=SC2016 # the machine's shells expand them
    in_machine "$1" sh -c 'rm -f /run/half-copied && printf "#!/bin/bash\n%s\n" "$1" >"$0" && chmod 755 "$0"' /usr/local/bin/ionice \
        'rm "$0" && /usr/bin/ionice "$@" && rm -r "${!#}/main/base" && touch /run/half-copied && sleep 600; exit 1' &&
        kill_restore_when is_half_copied "${@:2}"
}

is_half_copied() { in_machine "$copying_agent" test -e /run/half-copied; }
is_stopped_for_swap() { marathon /v2/apps/one/db | jq -e '.app.instances == 0' >/dev/null && refuses_queries db; }

# Kills a restore that has stopped the database. The lock delays the swap until then.
kill_while_stopped() {
    local status=0
    in_machine agent-1 systemd-run --collect --unit delay-swap flock /run/mesostack-restore/swap-lock sleep 300 || return
    kill_restore_when is_stopped_for_swap --wait=3m || status=1
    in_machine agent-1 systemctl stop delay-swap && return "$status"
}

finishes_killed_restores() {
    local task
    task=$(running_task_of db)
    need "a kill during the copy" kill_during_copy agent-1
    check "the database has the same task" prints "$task" running_task_of db
    check "the database has the same data" lacks_table db
    need "a kill while the database is stopped" kill_while_stopped
    need "the same command" restore_one db
    check "the rows are back after both kills" holds_rows db saved.rows
    check "the kills have left no temporary disk" prints 0 count_temporary_disks
}

# refuses_before_stop NAME TEXT ARGUMENT…: succeeds if a restore fails with this text, and the application NAME keeps its task.
refuses_before_stop() {
    local task
    task=$(running_task_of "$1") && ends_with 1 "$2" restore_one "${@:3}" && prints "$task" running_task_of "$1" && prints 0 count_temporary_disks
}

refuses_impossible_restores() {
    check "a snapshot without the volume" refuses_before_stop copy "have no volume of /one/copy" copy
    jq '.id = "/one/small" | .cmd = "exec sleep infinity" | .container.volumes[0].persistent.size = 5 | .portDefinitions = []
        | del(.healthChecks, .requirePorts)' copy.json >small.json
    need "an application with a small volume" mesostack apps deploy small.json
    check "a volume that is too small" refuses_before_stop small "has 5 MiB" db --into /one/small
}

restores_into_copy() {
    local task
    task=$(running_task_of db)
    need "a kill during the copy of --into" kill_during_copy agent-2 --into /one/copy
    check "the temporary disk is left" prints 1 count_temporary_disks
    need "the agent reboots with that disk" cloud_job rebootVirtualMachine "id=$(machine_id agent-2)"
    check "the agent has mounted its own disk" holds_rows copy copy.rows
    need "restore --into" restore_one db --into /one/copy
    check "the other database has the rows" holds_rows copy saved.rows
    check "the original has the same task" prints "$task" running_task_of db
}

restores_removed_database() {
    check "the removal names a snapshot" ends_with 0 snapshot mesostack apps remove /one/db --destroy-volumes --yes
    check "a restore needs the definition" ends_with 1 "has no application or pod" restore_one db
    need "restore FILE --app" restore_one db one.tar.gz
    check "the rows of the removed database are back" holds_rows db saved.rows
    check "it has the backup's labels" says_not AWAITS marathon /v2/apps/one/db
}

restores_pod() {
    need "the pod's volumes are changed" on_pod_texts 'sed -i s/^/changed/'
    check "restore --app of the pod" ends_with 0 "4 volumes" restore_one pod
    check "each volume has its own text" prints "$(cat pod.texts)" on_pod_texts 'grep .'
    check "--delete-replaced" ends_with 0 "4 folders" restore_one pod --delete-replaced
    need "the pod is removed" mesostack apps remove /one/pod --destroy-volumes --yes
    check "restore FILE --app of the pod" ends_with 0 "4 volumes" restore_one pod one.tar.gz
    check "its new volumes have the texts" within 60 prints "$(cut -d : -f 2 pod.texts | sort)" on_pod_texts 'sort'
}

part_one_application() {
    local name machines neighbour_task writers=()
    prepare_cluster_for_one
    in_machine agent-1 touch /run/adding-rows
    for name in db neighbour; do
        need "the database /one/$name" deploy_postgres "$name"
        keep_adding_rows "$name" &
        writers+=($!)
    done
    need "a pod with two instances and two volumes" deploy_pod_with_volumes
    machines=$(all_machine_ids) neighbour_task=$(running_task_of neighbour)
    cp db.rows saved.rows
    need "snapshots under writes" back_up_disks
    check "apps show has the snapshot's time" shows_snapshot_time
    restores_dropped_table
    finishes_killed_restores
    need "a database on the other agent" deploy_postgres copy
    refuses_impossible_restores
    restores_into_copy
    restores_removed_database
    restores_pod
    in_machine agent-1 rm /run/adding-rows && wait "${writers[@]}"
    check "no temporary disk is left" prints 0 count_temporary_disks
    check "no machine was replaced" prints "$machines" all_machine_ids
    check "the neighbour has all $(wc -l <neighbour.rows) rows" holds_rows neighbour neighbour.rows
    check "the neighbour has failed no request" prints '' cat neighbour.failures
    check "the neighbour has the same task" prints "$neighbour_task" running_task_of neighbour
}

# record_outage FILE COMMAND…: adds the longest time between two answers of /one/timed to the file, in milliseconds.
record_outage() {
    local asking status=0
    in_machine agent-1 touch /run/asking && : >answers.txt || return
    # shellcheck disable=SC2016 # the machine's shell expands them
    in_machine agent-1 timeout 900 sh -c 'ask() { /usr/lib/postgresql/*/bin/pg_isready -q -h 127.0.0.1 -p "$0" -U db -d postgres && date +%s%3N; }
        while [ -e /run/asking ]; do ask; sleep 0.2; done; ask' "${database_port[timed]}" >>answers.txt &
    asking=$!
    within 30 has_lines answers.txt 1 && "${@:2}" && within 120 accepts_queries timed || status=1
    in_machine agent-1 rm /run/asking && wait "$asking" || status=1
    awk 'NR > 1 && $1 - last > longest { longest = $1 - last } { last = $1 } END { print longest + 0 }' answers.txt >>"$1"
    return "$status"
}

in_timed_volume() { in_machine agent-1 sh -ec "cd $agent_directory/volumes/roles/*/one_timed#*; $1"; }
median_of_three() { sort -n "$1" | sed -n 2p; }

record_plain_copy() {
    in_timed_volume "began=\$(date +%s%3N); cp -a . $agent_directory/plain-copy; echo \$((\$(date +%s%3N) - began))
        rm -r $agent_directory/plain-copy" >>copy.ms
}

# record_peak_memory FILE: restores /one/timed, and adds the client's peak memory to the file, in KiB.
record_peak_memory() { /usr/bin/time -a -o "$1" -f %M "$program" restore --app /one/timed --yes; }

part_one_application_time() {
    local round restore restart copy small large
    need "GNU time" test -x /usr/bin/time
    prepare_cluster_for_one
    rm -f {restore,restart,copy}.ms {small,large}.kib
    need "a database" deploy_postgres timed 1300
    need "snapshots of the small volume" back_up_disks
    need "the restore of the small volume" record_peak_memory small.kib
    need "1 GB in 1024 files" in_timed_volume 'head -c 1G /dev/urandom | split -a 3 -b 1M - file-; sync -f .'
    need "snapshots of the large volume" back_up_disks
    for round in 1 2 3; do
        need "restore $round" record_outage restore.ms record_peak_memory large.kib
        need "the replaced data is deleted" restore_one timed --delete-replaced
        need "restart $round" record_outage restart.ms mesostack apps restart /one/timed
        need "cp -a $round" record_plain_copy
    done
    restore=$(median_of_three restore.ms) restart=$(median_of_three restart.ms) copy=$(median_of_three copy.ms)
    small=$(cat small.kib) large=$(median_of_three large.kib)
    note "medians: no answer for $restore ms in a restore, and for $restart ms in a restart; cp -a takes $copy ms"
    note "the client's peak memory: $small KiB for the small volume, and $large KiB for 1 GB"
    check "the stop is at most 15 s longer than a restart and cp -a" test "$restore" -le $((restart + copy + 15000))
    check "the client's memory grows by less than 10 MiB" test "$large" -lt $((small + 10240))
}

# wipe_database NAME: gives a database whose volume is missing a new volume.
wipe_database() {
    within 60 marathon "/v2/apps/one/$1/tasks?wipe=true&force=true" -X DELETE && within 180 accepts_queries "$1" && lacks_table "$1"
}

restore_second_disk() { mesostack restore --disk agent-2 --yes 2>&1 | tee disk-restore.txt; }

part_unknown_volumes() {
    local kept
    prepare_cluster_for_one
    need "a database" deploy_postgres old
    need "snapshots" back_up_disks
    need "the database is removed" mesostack apps remove /one/old --destroy-volumes --yes
    need "a database that is newer than the snapshots" deploy_postgres new
    kept=$(disk_of agent-2)
    need "restore --disk" restore_second_disk
    check "it names the removed application" grep -F /one/old disk-restore.txt
    check "it advises --app" grep -wF -- --app disk-restore.txt
    need "the newer database is wiped" wipe_database new
    need "restore --kept-disk" save_result mesostack restore --disk agent-2 --kept-disk "$kept" --yes
    need "the result has the unknown volume and its snapshot" jq -e \
        '.snapshot_of_unknown and any(.unknown[]; .agent == "mesos-agent-2" and .application == "/one/new" and .id)' result.json
    # The volume that the first wipe has created is on the other disk.
    need "the newer database is wiped again" wipe_database new
    need "restore --app with that snapshot" restore_one new --snapshot "$(jq -r .snapshot_of_unknown result.json)"
    check "the row of the newer database is back" holds_rows new new.rows
    check "no temporary disk is left" prints 0 count_temporary_disks
}
