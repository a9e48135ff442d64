# A cluster that saves itself outside of its zone: backups under load, faults, one application, and the loss of the zone.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and jq and the tasks expand their own

list_znodes='import json
from mesostack_node import znodes
with znodes.session(json.load(open("settings.json"))["changes"]["masters"], 2181, b"", 10) as session: print(znodes.children(session, "/"))'

copies() { mesostack status --json | jq -e ".repository | ${1:-.}"; }
has_all_copies() { copies '.note == null and .failure == null and all(.instances[]; .copy and .failure == null)' >/dev/null; }
confirmed_rows() { in_machine master-1 cat /run/confirmed; }
back_up() { mesostack backup backups/; }
has_no_backup_leftovers() { in_agents sh -c '! ls -d /var/lib/mesos/agent/mesostack-backup/copy /run/mesostack-paused 2>/dev/null && ! ps -eo state= | grep T'; }

add_second_team() { printf '%s\n' '[teams.bank]' 'memory_mb = 512' >>mesostack.toml && add_repository; }
notes_of() { mesostack apps exec "$1" -- python3 -c "$(<"$here/parts/volume_changes/notes.py")" check </dev/null; }
# has_notes APPLICATION NAME_AND_ROWS: succeeds if the database is the same one, is intact, and has at least these rows.
has_notes() {
    local now
    now=$(notes_of "$1") && echo "saved: $2, now: $now" && [ "${2% *}" = "${now% *}" ] && [ "${2#* }" -le "${now#* }" ]
}

deploy_saved_applications() {
    need "rows" fill_postgres 5
    need "a team deploys SQLite" deploy_notes
    need "a second team's login" mesostack credentials add bank --kind deploy --group /bank --login-file bank.login --yes
    jq '.id = "/bank/notes"' notes.json >bank.json
    need "the second team deploys SQLite" as_team bank deploy bank.json
    write_keeping_pod pod '.containers[0].exec.command.shell = "[ -e data/text ] || date +%N >data/text; exec sleep infinity" | .scaling = {kind: "fixed", instances: 2}'
    write_small web 'exec sleep infinity' '{instances: 2}'
    write_small tidy 'true' '{labels: {MESOSTACK_SCHEDULE: "15 3 * * *"}}'
    need "a pod, an application without volumes, and a schedule" mesostack apps deploy pod.json web.json tidy.json
    need "an operator's secret" sh -c 'echo of-operator | "$0" secrets set token --user db --yes' "$program"
    need "a team's secret" sh -c 'echo of-team | "$0" secrets set token --user shop --login-file shop.login --yes' "$program"
    need "a node of a user's program" in_machine master-1 mesostack-znode /own --open
}

reads_without_mesostack() {
    local folder key
    folder=$(copies .folder | jq -r .) && key=$(plain_restic keys mesostack dump --tag "folder=$folder" latest key.age | age -d -i key) &&
        plain_restic "$folder" "$key" dump --tag application=/db latest /data/pg/PG_VERSION &&
        plain_restic "$folder" "$key" dump --tag part=cluster latest cluster.tar.gz.age | age -d -i key | tar -tz | grep -x secrets.json
}

# passes_check_after_restore: saves the database under load, and gives the copy to a second database.
passes_check_after_restore() {
    local rows
    rows=$(confirmed_rows) && back_up >/dev/null && mesostack restore --app /db --into /copy --repository --yes >/dev/null &&
        mesostack restore --app /copy --delete-replaced --yes >/dev/null &&
        on_copy prints "$rows" postgres_says "select count(*) from numbered where number <= $rows" && on_copy passes_own_check
}
on_copy() { postgres_id=/copy postgres_port=31502 "$@"; }

backs_up_under_load() {
    local round task
    task=$(tasks_of db)
    jq '.id = "/copy" | .portDefinitions = [{port: 31502}] | .labels.MESOSTACK_VOLUMES = "cache" | .cmd |= sub("empty-starts"; "other-starts")' postgres.json >copy.json
    need "a second database" mesostack apps deploy copy.json
    for ((round = 1; round <= ${ROUNDS:-20}; round++)); do
        check "backup $round, restored and checked" passes_check_after_restore
        copies '.instances[] | select(.application == "/db") | .copy.pause_seconds' >>pauses
    done
    note "pauses of PostgreSQL: $(median_and_range pauses)"
    check "its task is the same" prints "$task" tasks_of db
    need "the second database is removed" mesostack apps remove /copy --destroy-volumes --yes
}

restores_one_application() {
    local saved time
    saved=$(notes_of /shop/notes)
    need "a backup" back_up
    time=$(date -u +%FT%TZ)
    need "a table is emptied" mesostack apps exec /shop/notes -- python3 -c 'import sqlite3; sqlite3.connect("data/notes.db", 20, isolation_level=None).execute("delete from notes")'
    need "a backup with the damage" back_up
    check "the restore of an earlier time" ends_with 0 "1 volume of /shop/notes restored" mesostack restore --app /shop/notes --repository --before "$time" --yes
    check "has the rows" has_notes /shop/notes "$saved"
    need "the replaced data is deleted" mesostack restore --app /shop/notes --delete-replaced --yes
    check "a time before the first copy is refused" ends_with 1 "the oldest copy is from" mesostack restore --app /shop/notes --repository --before 2020-01-01 --yes
    saved=$(notes_of /bank/notes)
    need "a backup" back_up
    need "an application is removed" mesostack apps remove /bank/notes --destroy-volumes --yes
    need "a backup without it" back_up
    check "it returns" ends_with 0 "/bank/notes runs again" mesostack restore --app /bank/notes --repository --yes
    check "with its rows" has_notes /bank/notes "$saved"
}

part_repository() {
    need "the store" start_store
    create_cluster_for_volumes 3 4GB add_second_team
    check "a new disk has XFS" prints xfs in_machine agent-1 findmnt -no FSTYPE /var/lib/mesos/agent
    deploy_saved_applications
    check "the cluster saves itself" within 180 has_all_copies
    check "backup" ends_with 0 "/db on mesos-agent" back_up
    check "status --strict" mesostack status --strict
    check "restic and age read the copies" reads_without_mesostack
    # systemd keeps each command in a file, so the command has the text backwards.
    check "no file of an agent has the login" in_agents sh -c '! grep -rlsF "$(echo "$0" | rev)" /etc /run /var/lib/mesostack* /var/cache/mesostack*' \
        "$(sed -n 3p store-login | rev)"
    backs_up_under_load
    restores_one_application
    keeps_postgres "the database moves" change_postgres "$(only_on "$(other_agent /db)")"
    keeps_postgres "and may run anywhere" change_postgres 'del(.constraints)'
    check "and is saved again" back_up
    check "no agent keeps a copy or a pause" has_no_backup_leftovers
}

# survives_backup_fault NAME: causes a fault while an agent saves the database. The task has to stay, and the next backup has to work.
survives_backup_fault() {
    local client task own leader watched=/var/lib/mesos/agent/mesostack-backup/copy
    task=$(tasks_of db) own=$(agents_with /db) leader=$(leading_marathon)
    "$program" backup backups/ >client.log 2>&1 &
    client=$!
    [ "$1" != pause ] || watched=/run/mesostack-paused
    in_machine "$own" timeout 90 bash -c 'until [ -s "$0" ]; do :; done
        [ "$1" != pause ] || systemctl kill --signal KILL "mesostack-volume-folders@*"' "$watched" "$1" || echo "the moment was not seen"
    sleep "0.$((RANDOM % 10))"
    case $1 in
    client) kill -KILL "$client" ;;
    agent) in_machine "$own" systemctl kill --signal KILL 'mesostack-volume-folders@*' ;;
    service) in_machine "$leader" systemctl kill --signal KILL mesostack-repository ;;
    marathon) in_machine "$leader" systemctl kill --signal KILL marathon ;;
    store) stop_store && sleep 3 && start_store ;;
    esac
    wait "$client"
    cat client.log
    has_confirmed_rows && mesostack status --wait-healthy 5m >/dev/null && within 300 back_up && prints "$task" tasks_of db && has_no_backup_leftovers
}

# reports_store TEXT: succeeds if a backup and the strict check name the cause, and the database keeps working.
reports_store() { ends_with 3 "$1" back_up && ends_with 3 "$1" mesostack status --strict && has_confirmed_rows; }

refuse_store_login() {
    case $store in
    s3) mv store.json store.kept && jq '.identities[0].credentials[0].secretKey = "other"' store.kept >store.json && start_store ;;
    sftp) mv store-login.pub store.kept ;;
    esac
}
accept_store_login() {
    case $store in
    s3) mv store.kept store.json && start_store ;;
    sftp) mv store.kept store-login.pub ;;
    esac
}

has_new_folder_after_revocation() {
    local folder
    folder=$(copies .folder) && mesostack rotate --revoke --yes && log_in && back_up && [ "$(copies .folder)" != "$folder" ] &&
        mesostack credentials --login shop --login-file shop.login
}

part_repository_faults() {
    local fault
    log_in
    need "the store" start_store
    RANDOM=${SEED:=$RANDOM}
    note "seed $SEED"
    for fault in ${BACKUP_FAULTS:-client pause agent service marathon store}; do
        check "a fault of the $fault during a backup" survives_backup_fault "$fault"
    done
    stop_store
    check "a store that is away" reports_store "the store does not answer"
    need "the store" start_store
    refuse_store_login
    check "a store that refuses the login" reports_store "the store refuses the login"
    accept_store_login
    check "the next backup works" back_up
    check "rotate --revoke begins a new folder" has_new_folder_after_revocation
    check "status --strict" within 120 mesostack status --strict
}

# Goes on in a second zone with other addresses, which has no image, and whose file names packages that do not exist.
lose_zone() {
    local earlier=$number
    stop_store && stop_servers && mesostack zone down --name "$zone" || return
    number=$((number + 1)) zone=$zone-second
    sed -i "s/198.18.$earlier\./198.18.$number./; s/:$((8800 + earlier))/:$((8800 + number))/; s/\"${zone%-second}\"/\"$zone\"/
        s/^agents = 3$/agents = 2/; s/^agent_data_disk = .*/agent_data_disk = \"$1\"/; s|$packages/|/nonexistent/|g" mesostack.toml
    printf '%s\n' '[network]' 'range = "10.77.0.0/24"' >>mesostack.toml
    start_zone && start_store
}

# restore_is_killed_at TEXT: kills a restore up to two seconds after it has printed this text.
restore_is_killed_at() {
    local client status
    "$program" restore --repository --yes --lease 30s --wait 5m >client.log 2>&1 &
    client=$!
    poll_seconds=0.1 within 1500 sh -c 'grep -qF "$0" client.log || ! kill -0 "$1"' "$1" "$client"
    # A later kill would hit the filling of the volumes, which the masters finish by themselves.
    [[ $1 == send* ]] || sleep "$((RANDOM % 2)).$((RANDOM % 10))"
    kill -KILL "$client" && grep -qF "$1" client.log
    status=$?
    cat client.log
    return "$status"
}
store_files_of() { find store -path "*/$1/*" -type f -printf '%p %s %T@\n' | sort | sha256sum; }
runs_nothing() { marathon /v2/tasks | jq -e 'all(.tasks[]; .state != "TASK_RUNNING")' && marathon /v2/apps/tidy | jq -e '.app.labels.MESOSTACK_RUNS_IN == ""'; }

part_repository_zone() {
    local rows shop bank texts folder files text
    log_in
    need "the store" start_store
    rows=$(confirmed_rows) shop=$(notes_of /shop/notes) bank=$(notes_of /bank/notes) texts=$(texts_of pod) folder=$(copies .folder | jq -r .)
    need "the last backup" back_up
    need "the zone is lost" lose_zone 6GB
    files=$(store_files_of "$folder")
    check "a dry run names the data" ends_with 2 "/db returns to" mesostack restore --repository --dry-run
    for text in ${RESTORE_FAULTS-"copy the data to the new masters" "send /tidy" "fill the volumes"}; do
        check "a restore is killed at: $text" restore_is_killed_at "$text"
    done
    need "restore" mesostack restore --repository --yes --lease 30s --wait 5m
    log_in
    check "no application and no schedule runs" runs_nothing
    need "the start" mesostack restore --start --yes
    check "PostgreSQL has each row from before the backup" within 60 prints "$rows" postgres_says "select count(*) from numbered where number <= $rows"
    check "and passes its own check" passes_own_check
    check "no task had an empty volume" prints 0 count_empty_starts
    check "SQLite of the first team" has_notes /shop/notes "$shop"
    check "SQLite of the second team" has_notes /bank/notes "$bank"
    check "both instances of the pod" prints "$texts" texts_of pod
    check "the secrets" prints $'of-operator\nof-team' in_machine agent-1 sh -c 'for user in db shop; do cat "/etc/task-secrets/$user/token" | xargs; done'
    check "the node of the user's program" ends_with 0 own in_machine master-1 sh -c 'cd /etc/mesostack/repository && python3 -Bc "$0"' "$list_znodes"
    check "the schedule is active" prints '"mesos"' eval "marathon /v2/apps/tidy | jq .app.labels.MESOSTACK_RUNS_IN"
    check "the teams' files change nothing" ends_with 0 "no changes" mesostack apps deploy postgres.json web.json --dry-run
    check "the new cluster saves itself" back_up
    check "in another folder" says_not "$folder" copies .folder
    [ "$store" = s3 ] || check "the original's folder is as it was" prints "$files" store_files_of "$folder"
    check "status --strict" within 120 mesostack status --strict
    check "nothing is left to do" mesostack plan
}

# Needs the cluster of the part `repository`, and ends its data.
part_empty_restore() {
    need "a backup" mesostack backup lost.tar.gz.age
    need "the cluster and its disks are lost" destroy_with_data
    need "restore --empty" mesostack restore lost.tar.gz.age --empty --yes
    log_in
    check "the database starts" within 120 prints 1 postgres_says 'select 1'
    check "the schedule is paused" prints '""' eval "marathon /v2/apps/tidy | jq .app.labels.MESOSTACK_RUNS_IN"
}
