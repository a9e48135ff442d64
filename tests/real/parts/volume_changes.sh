# Databases that get more memory, larger volumes and other agents, with faults at random moments.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and jq and the tasks expand their own

postgres_port=31500
# The task notes each start on an empty volume outside of its volume.
postgres_command='export PATH=$(echo /usr/lib/postgresql/*/bin):$PATH PGDATA=$PWD/data/pg
    if [ ! -e data/pg ]; then date >>/var/tmp/empty-starts && initdb -A trust >/dev/null && echo "host all all all trust" >>data/pg/pg_hba.conf; fi
    rm -f data/pg/postmaster.pid
    postgres -p $PORT0 -h "*" -k /tmp -c shared_buffers=32MB -c max_wal_size=256MB & trap "kill -INT $!" TERM; wait; wait'

# write_postgres [FILTER]: changes postgres.json, which it creates first.
write_postgres() {
    [ -e postgres.json ] || jq -n --arg command "$postgres_command" --argjson port "$postgres_port" '{id: "/db", user: "db", cmd: $command,
        cpus: 0.2, mem: 128, requirePorts: true, portDefinitions: [{port: $port}], taskKillGracePeriodSeconds: 60,
        healthChecks: [{protocol: "MESOS_TCP", portIndex: 0, intervalSeconds: 2, delaySeconds: 0, maxConsecutiveFailures: 0}],
        container: {type: "MESOS", volumes: [{containerPath: "data", mode: "RW", persistent: {size: 600}}]}}' >postgres.json
    jq "${1:-.}" postgres.json >postgres.new && mv postgres.new postgres.json
}
change_postgres() { write_postgres "$1" && mesostack apps deploy postgres.json "${@:2}"; }
agents_with() { mesostack apps show "$1" --json | jq -r '[.volumes[].agent | ltrimstr("mesos-")] | unique | join(" ")'; }
only_on() { echo ".constraints = [[\"hostname\", \"IS\", \"mesos-$1\"]]"; }
other_agent() { if [ "$(agents_with "$1")" = agent-1 ]; then echo agent-2; else echo agent-1; fi; }

# on_postgres PROGRAM ARGUMENT…: runs a client of PostgreSQL on a master.
on_postgres() { in_machine master-1 env PGHOST="$(address_of "$(agents_with "${postgres_id:-/db}")")" PGPORT="$postgres_port" PGUSER=db PGDATABASE=postgres "$@"; }
postgres_says() { on_postgres psql -XAtq -v ON_ERROR_STOP=1 -c "$1"; }

# fill_postgres SCALE [OPTION…]: gives the database pgbench's tables, with 15 MB for each step of the scale, and starts the writer.
fill_postgres() {
    local addresses
    mapfile -t addresses < <(mesostack output --json | jq -r '.agents[].address')
    in_machine master-1 systemctl stop writer 2>/dev/null
    on_postgres pgbench -iq -I dtGvp -s "$1" "${@:2}" && postgres_says 'drop table if exists numbered; create table numbered (number int primary key); checkpoint' &&
        in_machine master-1 rm -f /run/confirmed &&
        in_machine master-1 systemd-run --quiet --collect --unit writer python3 -c "$(<"$here/parts/volume_changes/writer.py")" "$postgres_port" /run "${addresses[@]}" &&
        within 20 in_machine master-1 test -s /run/confirmed
}

# Succeeds if the writer gets new confirmations, the database has each confirmed row, and no task but the first had an empty volume.
has_confirmed_rows() {
    local confirmed
    confirmed=$(in_machine master-1 cat /run/confirmed)
    within 60 in_machine master-1 sh -c "[ \$(cat /run/confirmed) -gt $confirmed ]" &&
        prints "$confirmed" postgres_says "select count(*) from numbered where number <= $confirmed" &&
        prints 1 count_empty_starts
}
count_empty_starts() { in_agents sh -c 'cat /var/tmp/empty-starts 2>/dev/null; true' | wc -l; }
in_agents() {
    local agent
    for agent in $(mesostack output --json | jq -r '.agents[].name'); do in_machine "$agent" "$@" || return; done
}
passes_own_check() { on_postgres sh -c 'exec /usr/lib/postgresql/*/bin/pg_amcheck --install-missing --heapallindexed'; }
and_has_confirmed_rows() { "$@" && has_confirmed_rows; }
keeps_postgres() { check "$1" and_has_confirmed_rows "${@:2}"; }
has_no_leftovers() { in_agents sh -c '! ls -d /var/lib/mesos/agent/mesostack-volumes/* 2>/dev/null'; }

# refuses_postgres TEXT FILTER [OPTION…]: succeeds if a changed definition is refused, and the task stays.
refuses_postgres() {
    local task
    task=$(tasks_of db) && jq "$2" postgres.json >refused.json &&
        ends_with 1 "$1" mesostack apps deploy refused.json "${@:3}" && prints "$task" tasks_of db
}

grows_postgres() {
    keeps_postgres "more memory" ends_with 0 "stays on mesos-$(agents_with /db)" change_postgres '.mem = 192'
    check "the same file changes nothing" ends_with 0 "no changes" mesostack apps deploy postgres.json
    keeps_postgres "more processors, a larger volume and another port" change_postgres \
        '.cpus = 0.3 | .container.volumes[0].persistent.size = 700 | .portDefinitions += [{port: 31501}]'
    keeps_postgres "a second volume" change_postgres '.container.volumes += [{containerPath: "logs", mode: "RW", persistent: {size: 10}}]'
    check "a dropped volume is refused" refuses_postgres "would be destroyed" 'del(.container.volumes[1])'
    keeps_postgres "and goes with --destroy-volumes" change_postgres 'del(.container.volumes[1])' --destroy-volumes
    check "a volume that is too small is refused" refuses_postgres "more than its new size of 20 MB" '.container.volumes[0].persistent.size = 20'
    check "more than any agent has is refused" refuses_postgres "has room for it" '.mem = 100000'
    check "a constraint that no agent meets is refused" refuses_postgres "has room for it" "$(only_on agent-9)"
    check "apps show lists no placeholder" says_not mesostack-placeholder mesostack apps show /db
    jq '.mem = 256 | .cmd = "exit 1"' postgres.json >failing.json
    keeps_postgres "a failing definition is rolled back" ends_with 3 "runs again for /db" mesostack apps deploy failing.json --rollback-on-failure
    keeps_postgres "a new constraint moves the data" ends_with 0 "moves from" change_postgres "$(only_on "$(other_agent /db)")"
    keeps_postgres "apps rollback leaves the data where it fits" mesostack apps rollback /db
    check "the earlier agent has deleted its data" within 60 has_no_leftovers
}

# Another application takes the room of the database's agent.
moves_for_room() {
    local own
    own=$(agents_with /db)
    write_small neighbour 'exec sleep infinity' "{mem: 1500} | $(only_on "$own")"
    mesostack apps deploy neighbour.json && change_postgres 'del(.constraints) | .mem = 700' && [ "$(agents_with /db)" != "$own" ] &&
        mesostack apps remove /neighbour --yes && change_postgres '.mem = 192'
}

# The room vanishes after the plan: the test takes it while the data is copied.
returns_without_room() {
    local own other changing
    own=$(agents_with /db) other=$(other_agent /db)
    in_machine "$other" systemctl stop mesostack-volume-folders.socket
    jq "$(only_on "$other") | .mem = 700" postgres.json >larger.json
    ends_with 1 "has found no room" mesostack apps deploy larger.json &
    changing=$!
    write_small neighbour 'exec sleep infinity' "{mem: 1500} | $(only_on "$other")"
    poll_seconds=0.2 within 20 phase_is /db copying && marathon /v2/apps -d @neighbour.json >/dev/null && sleep 2
    in_machine "$other" systemctl start mesostack-volume-folders.socket
    wait "$changing" && prints "$own" agents_with /db && mesostack apps remove /neighbour --yes
}
phase_is() { marathon /mesostack/volumes | jq -e --arg id "$1" --arg phase "$2" 'any(.changes[]; .id == $id and .phase == $phase)' >/dev/null; }

corrects_first_definition() {
    write_keeper late "$(only_on agent-9) | .user = \"db\""
    ends_with 3 "has not ended in time" mesostack apps deploy late.json --deadline 8s &&
        deploy_late '.user = "db"' && remove_keeper late
}
deploy_late() { write_keeper late "$1" && mesostack apps deploy late.json --force; }

texts_of() { in_agents sh -c "cat /var/lib/mesos/agent/volumes/roles/*/v_$1#*/text 2>/dev/null; true" | sort; }
# keeps_texts NAME COMMAND…: succeeds if each volume of an application of write_keeper has its text after the command.
keeps_texts() {
    local before
    before=$(texts_of "$1") && [ -n "$before" ] && "${@:2}" && within 30 prints "$before" texts_of "$1"
}

changes_other_kinds() {
    local three='.user = "db" | .instances = 3' pod='.containers[0].exec.command.shell = "[ -e data/text ] || date +%N >data/text; exec sleep infinity"'
    need "three instances" deploy_keeper many "$three"
    check "each keeps its data with more memory" keeps_texts many deploy_keeper many "$three | .mem = 64"
    check "and on one agent" keeps_texts many deploy_keeper many "$three | .mem = 64 | $(only_on agent-1)"
    check "and on an agent for each" keeps_texts many deploy_keeper many "$three"' | .mem = 64 | .constraints = [["hostname", "UNIQUE"]]'
    check "fewer instances than volumes are refused" ends_with 1 "would choose any 2" deploy_keeper many "$three | .instances = 2"
    need "no instances" mesostack apps scale /v/many 0
    check "a stopped application keeps its data" keeps_texts many deploy_keeper many "$three | .instances = 0"
    check "and starts on it" keeps_texts many mesostack apps scale /v/many 3
    jq '{id: "/v", apps: [(.mem = 48 | .instances = 3), {id: "/v/web", cmd: "exec sleep infinity", cpus: 0.1, mem: 32}]}' many.json >group.json
    check "a group's definition" keeps_texts many mesostack apps deploy group.json
    check "which then has no changes" mesostack apps deploy group.json --dry-run
    need "the group is removed" mesostack apps remove /v --destroy-volumes --yes
    write_keeping_pod pod "$pod" && need "a pod" mesostack apps deploy pod.json
    write_keeping_pod pod "$pod | .containers[0].resources.mem = 64 | .volumes[0].persistent.size = 20"
    check "the pod grows" keeps_texts pod mesostack apps deploy pod.json
    jq --arg host "mesos-$(other_agent /v/pod)" '.scheduling.placement.constraints = [{fieldName: "hostname", operator: "IS", value: $host}]' pod.json >moved.json
    check "the pod moves" keeps_texts pod mesostack apps deploy moved.json
    need "the pod is removed" remove_keeper pod
    check "a corrected definition starts" corrects_first_definition
}

# deploy_notes [FILTER]: deploys SQLite with the team's login.
deploy_notes() {
    jq -n --rawfile code "$here/parts/volume_changes/notes.py" '{id: "/shop/notes", env: {CODE: $code}, cmd: "exec python3 -c \"$CODE\" write", cpus: 0.1, mem: 64,
        container: {type: "MESOS", volumes: [{containerPath: "data", mode: "RW", persistent: {size: 50}}]}}'" | ${1:-.}" >notes.json &&
        as_team shop deploy notes.json
}
read_notes() { as_team shop exec /shop/notes -- python3 -c "$(<"$here/parts/volume_changes/notes.py")" check </dev/null; }
service_port_of() { marathon "/v2/apps$1" | jq '.app.portDefinitions[0].port'; }
keeps_notes() {
    local before after port
    before=$(read_notes) && port=$(service_port_of /shop/notes) && "$@" && after=$(read_notes) && echo "before: $before, after: $after" &&
        [ "${before% *}" = "${after% *}" ] && [ "${before#* }" -lt "${after#* }" ] && prints "$port" service_port_of /shop/notes
}

changes_with_team_login() {
    need "a team deploys SQLite" deploy_notes
    check "the team gives it more memory" keeps_notes deploy_notes '.mem = 128'
    check "and moves it" keeps_notes ends_with 0 "moves from" deploy_notes ".mem = 128 | $(only_on "$(other_agent /shop/notes)")"
    check "more than its share is refused" ends_with 1 "the gateway refuses" deploy_notes '.mem = 1024'
    check "also for curl" ends_with 22 "share is 512" sent_by shop /mesostack/volumes/shop/notes -d "$(jq '{definition: ., moves: {}}' notes.json)"
    check "and so is root" ends_with 22 "no user of the team" sent_by shop /mesostack/volumes/shop/notes -d "$(jq '{definition: (.mem = 64 | .user = "root"), moves: {}}' notes.json)"
    check "another's application is refused" ends_with 22 "" sent_by shop /mesostack/volumes/db
    check "and is not listed" says_not /db sent_by shop /mesostack/volumes
    check "a task gets no answer of an agent" ends_with 0 "only a master may ask" in_machine agent-1 runuser -u db -- bash -c \
        "exec 3<>/dev/tcp/$(address_of agent-2)/508 && echo '{\"do\": \"measure\", \"volumes\": []}' >&3 && cat <&3"
}

# cause_volume_fault NAME CLIENT LEADER SOURCE TARGET
cause_volume_fault() {
    case $1 in
    client) kill -KILL "$2" 2>/dev/null ;;
    service) in_machine "$3" systemctl kill --signal KILL mesostack-volume-changes ;;
    marathon) in_machine "$3" systemctl kill --signal KILL marathon ;;
    mesos) on_masters systemctl kill --signal KILL mesos-master ;;
    zookeeper) in_machine "$3" systemctl kill --signal KILL zookeeper ;;
    sender) in_machine "$4" systemctl kill --signal KILL 'mesostack-volume-folders@*' ;;
    receiver) in_machine "$5" systemctl kill --signal KILL 'mesostack-volume-folders@*' ;;
    source) restart_machine "$4" ;;
    target) restart_machine "$5" ;;
    scale) marathon '/v2/apps/db?force=true' -X PATCH -d '{"instances": 1}' ;;
    esac
    true
}

# survives_fault NAME PHASE FILTER: causes a fault up to a second after the phase has begun. The same command then has to finish.
survives_fault() {
    local client leader own other
    leader=$(leading_marathon) own=$(agents_with /db) other=$(other_agent /db)
    write_postgres "$3"
    "$program" apps deploy postgres.json >client.log 2>&1 &
    client=$!
    poll_seconds=0.05 within 40 in_machine "$leader" sh -c "journalctl -q --since @$(date +%s) -u mesostack-volume-changes | grep -q '/db: $2'" ||
        echo "the phase was not seen"
    sleep "0.$((RANDOM % 10))"
    cause_volume_fault "$1" "$client" "$leader" "$own" "$other"
    wait "$client"
    cat client.log
    within 400 mesostack apps deploy postgres.json && mesostack apps deploy postgres.json --dry-run &&
        mesostack status --wait-healthy 5m >/dev/null && has_confirmed_rows
}

# create_cluster_for_volumes MASTERS DISK [COMMAND…]: the command can add to the file.
create_cluster_for_volumes() {
    write_file "$1" 3 "agent_data_disk = \"$2\"" '[mesos.agent]' 'resources = { cpus = 2, mem = "2GB" }' '[tasks]' 'limits = false' \
        'docker = false' 'users = ["db"]' '[teams.shop]' 'memory_mb = 512'
    add_to_image 'install = ["postgresql", "python3-psycopg2", "rsync"]'
    "${@:3}"
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    need "a team's login" mesostack credentials add shop --kind deploy --group /shop --login-file shop.login --curl shop.curl --yes
    need "PostgreSQL" change_postgres .
}

# create_cluster_with_file_system MASTERS DISK: only a cluster with a repository gets disks with XFS.
create_cluster_with_file_system() {
    if [ "${FILE_SYSTEM:=xfs}" = xfs ]; then
        need "the store" start_store
        create_cluster_for_volumes "$@" add_repository
    else
        create_cluster_for_volumes "$@"
    fi
    check "the disks have $FILE_SYSTEM" prints "$FILE_SYSTEM" in_machine agent-1 findmnt -no FSTYPE /var/lib/mesos/agent
}

# Prepares a part that continues with that cluster. The store ends with each run.
return_to_cluster() {
    log_in
    ! grep -qxF '[repository]' mesostack.toml || need "the store" start_store
}

removes_agent_with_databases() {
    need "PostgreSQL moves to the last agent" change_postgres "$(only_on agent-3)"
    need "so does SQLite" deploy_notes "$(only_on agent-3)"
    sed -i 's/^agents = 3$/agents = 2/' mesostack.toml
    check "a constraint keeps the agent" ends_with 1 "cannot move to another agent" mesostack apply --yes
    need "PostgreSQL may run anywhere" ends_with 0 "new tasks replace all tasks" change_postgres 'del(.constraints)'
    need "so may SQLite" deploy_notes
    check "the plan names the volumes" ends_with 2 "of /db on mesos-agent-3: is copied to another agent" mesostack plan
    in_machine agent-3 sh -c 'cat /var/tmp/empty-starts 2>/dev/null; true' | mesostack zone exec --name "$zone" mesos-agent-1 -- tee -a /var/tmp/empty-starts
    keeps_postgres "apply removes the agent, and both databases keep their rows" keeps_notes mesostack apply --yes
    check "nothing is left to do" mesostack plan
}

part_volume_changes() {
    create_cluster_with_file_system 3 4GB
    need "rows" fill_postgres 5
    grows_postgres
    keeps_postgres "the data moves if its agent has no room" moves_for_room
    keeps_postgres "the earlier definition returns if the room is gone" returns_without_room
    changes_other_kinds
    changes_with_team_login
    check "PostgreSQL passes its own check" passes_own_check
}

# Each fault meets a move and a growth, in phases that the seed chooses.
part_volume_faults() {
    local fault phase filter phases=(stopping reserving reserving filling starting) memory=192
    return_to_cluster
    RANDOM=${SEED:=$RANDOM}
    note "seed $SEED"
    for fault in ${VOLUME_FAULTS:-client service marathon mesos zookeeper sender receiver source target scale}; do
        for filter in "$(only_on "$(other_agent /db)")" ".mem = $((memory += 8))"; do
            phase=${phases[RANDOM % ${#phases[@]}]}
            check "$fault in the phase $phase of $filter" survives_fault "$fault" "$phase" "$filter"
        done
    done
    check "PostgreSQL passes its own check" passes_own_check
    check "no agent keeps a folder" within 120 has_no_leftovers
}

part_volume_removal() {
    return_to_cluster
    removes_agent_with_databases
    check "PostgreSQL passes its own check" passes_own_check
    check "status --strict" within 60 mesostack status --strict
    [ -n "${KEEP:-}" ] || check "destroy" destroy_with_data
}
