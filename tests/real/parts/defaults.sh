# What a cluster has without a key for it: data disks with snapshots, no volume on a root disk, and no task of root.
# shellcheck shell=bash disable=SC2154,SC2016,SC2034 # the other files set and read the variables, and the tasks expand their own

as_nobody='del(.user)'
task_user_is() { prints "$2" mesostack apps exec "$1" -- whoami; }
deploy_small() { write_small "$1" 'exec sleep infinity' "{id: \"/\(\$id)\"} | ${2:-.}" && mesostack apps deploy "$1.json"; }
keepers_agent() { mesostack apps show "/v/$1" --json | jq -er '.volumes[0].agent | ltrimstr("mesos-")'; }
has_daily_snapshot() { mesostack apps show /v/db --json | jq -e '.volumes[0].state == "saved"'; }
has_no_volumes() { marathon /v2/tasks | jq -e '[.tasks[].localVolumes // [] | .[]] == []'; }
destroy_with_data() { mesostack destroy --yes --destroy-volumes --delete-data-disks --delete-snapshots; }

# Writes the file of `init`, with the connection and the packages of the test's own file.
write_file_of_init() {
    local settings
    write_file 1 2
    mapfile -t settings < <(sed -nE 's/^(api_url|command|zone) = /--set=cloud.\1=/p; s/^(allow|private_key) = /--set=access.\1=/p
        s/^(packages|files) = /--set=image.\1=/p; s/^(masters|agents) = /--set=cluster.\1=/p' mesostack.toml)
    mesostack init --yes --force "${settings[@]}"
}

saves_database_of_init() {
    local agent text slow='trap "sleep 8; touch data/closed; exit" TERM; '
    need "init" write_file_of_init
    need "image build" build_image "$program"
    need "apply" ends_with 0 "daily snapshot policy of mesos-agent-2: keep 3" mesostack apply --yes
    log_in
    need "a database that takes 8 s to close" deploy_keeper db \
        "$as_nobody | .env.PASSWORD = \"hunter2\" | .cmd = $(jq -n --arg slow "$slow" '$slow') + (.cmd | sub(\"exec sleep infinity\"; \"sleep infinity & wait\"))"
    check "the same definition is no change" ends_with 0 "no changes" mesostack apps deploy db.json --dry-run
    need "the database restarts" mesostack apps restart /v/db
    check "it has had the time to close" mesostack apps exec /v/db -- test -e data/closed
    text=$(mesostack apps exec /v/db -- cat data/text) agent=$(keepers_agent db)

    need "a read-only login" mesostack credentials add viewer --kind read-only --login-file viewer.login --curl viewer.curl --yes
    check "it lists the applications" ends_with 0 /v/db mesostack apps --login-file viewer.login
    check "it gets no value of a variable" ends_with 0 '"PASSWORD": "(hidden)"' mesostack apps --login-file viewer.login show /v/db --definition
    for path in /v2/apps //v2/apps /v2/groups /v2/queue /v2/events /v%32/apps /v2/apps/v/db/versions; do
        check "neither at $path" says_not hunter2 curl -si --path-as-is --max-time 10 --config viewer.curl "$marathon_url$path"
    done

    need "the agents write their data" in_machine "$agent" sync
    need "a day passes" mesostack zone clock --name "$zone" --forward 1d
    need "the volume is saved" within 300 has_daily_snapshot
    need "the machine and its disk are deleted" loses_disk
    need "restore --disk" mesostack restore --disk "$agent" --yes
    check "the database has its text" within 120 prints "$text" mesostack apps exec /v/db -- cat data/text
    check "destroy" destroy_with_data
}

refuses_volumes_on_root_disks() {
    closes_root_disks=yes write_file 1 1 "${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false'
    need "image build" build_image "$program"
    need "apply without data disks" mesostack apply --yes
    log_in
    check "apps deploy refuses a volume" ends_with 1 "no agent has a data disk" deploy_keeper root "$as_nobody | $on_first"
    need "Marathon gets that definition" marathon /v2/apps -d @root.json
    check "a task without a volume runs" deploy_small later
    check "Marathon has created no volume" has_no_volumes
    check "a cache runs" deploy_keeper cache "$as_nobody"' | .labels.MESOSTACK_VOLUMES = "cache"'
    check "verify" mesostack verify
    check "destroy" destroy_with_data
}

runs_no_task_as_root() {
    write_file 1 1 "${in_containers[@]}"
    need "apply of the smallest file" mesostack apply --yes
    log_in
    need "an application" deploy_small plain
    check "it runs as nobody" task_user_is plain nobody
    check "verify" mesostack verify
    check "audit" mesostack audit
    check "destroy" destroy_with_data
}

keeps_root_of_released_cluster() {
    local tasks
    write_file 1 1 "${in_containers[@]}"
    need "apply of the smallest file by the released program" "$RELEASED" apply --yes
    log_in
    write_small early 'exec sleep infinity' '{id: "/early"}'
    need "an application by the released program" "$RELEASED" apps deploy early.json
    tasks=$(all_task_ids)
    check "apply names the open choice" ends_with 1 'mesos_user = "root"' mesostack apply --yes
    check "audit fails" ends_with 3 "runs as root" mesostack audit
    need "apply --secure" mesostack apply --secure --yes
    check "no task has restarted" prints "$tasks" all_task_ids
    check "the plan has no changes" mesostack plan
    check "the next version of that application" deploy_small early '.env.NEWER = "1"'
    check "it keeps root" task_user_is early root
    check "a new application" deploy_small new
    check "it runs as nobody" task_user_is new nobody
    check "its definition is no change" ends_with 0 "no changes" mesostack apps deploy new.json --dry-run
    check "destroy" destroy_with_data
}

keeps_volumes_of_released_cluster() {
    local tasks text
    closes_root_disks=yes write_file 1 1 "${in_containers[@]}" '[tasks]' 'limits = false' 'docker = false'
    need "apply with [tasks] by the released program" "$RELEASED" apply --yes
    log_in
    write_keeper early "$as_nobody"
    need "a volume on a root disk" "$RELEASED" apps deploy early.json
    tasks=$(all_task_ids) text=$(mesostack apps exec /v/early -- cat data/text)
    check "apply names the open choice" ends_with 1 "volumes_on_root_disks = true" mesostack apply --yes
    check "status --strict fails" ends_with 3 "is not saved" mesostack status --strict
    check "the same definition is no change" ends_with 0 "no changes" mesostack apps deploy early.json
    need "apply --secure" mesostack apply --secure --yes
    check "no task has restarted" prints "$tasks" all_task_ids
    check "the plan has no changes" mesostack plan
    check "a new volume is refused" ends_with 1 "no agent has a data disk" deploy_keeper new "$as_nobody"
    check "the next version gets 30 s" ends_with 0 taskKillGracePeriodSeconds deploy_keeper early "$as_nobody"' | .env.NEWER = "1"'
    check "it has its text" prints "$text" mesostack apps exec /v/early -- cat data/text
    check "destroy" destroy_with_data
}

# RELEASED names 0.1.8, whose clusters then get the same defaults.
part_defaults() {
    local path
    saves_database_of_init
    refuses_volumes_on_root_disks
    runs_no_task_as_root
    [ -n "${RELEASED:-}" ] || return 0
    keeps_root_of_released_cluster
    keeps_volumes_of_released_cluster
}
