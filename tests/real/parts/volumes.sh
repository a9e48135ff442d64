# The places of persistent volumes beside a range without data disks, the findings about these volumes, and their restores.
# shellcheck shell=bash disable=SC2154,SC2016 # the other files set the variables, and jq and the tasks expand their own

on_burst='.constraints = [["group", "IS", "burst"]]'
on_first='.constraints = [["hostname", "IS", "mesos-agent-1"]]'

# write_keeper NAME [FILTER]: writes an application that puts a private random text into its volume once, and exits for a file `bad`.
write_keeper() {
    write_small "$1" 'umask 077; [ -e data/text ] || cat /proc/sys/kernel/random/uuid >data/text
        if [ -e data/bad ]; then echo "the data is bad" >&2; exit 1; fi; cat data/text && exec sleep infinity' \
        '{id: "/v/\($id)", user: "shop", portDefinitions: [], unreachableStrategy: "disabled",
        container: {type: "MESOS", volumes: [{containerPath: "data", mode: "RW", persistent: {size: 10}}]},
        upgradeStrategy: {minimumHealthCapacity: 0, maximumOverCapacity: 0}}'" | ${2:-.}"
}

# write_keeping_pod NAME [FILTER]
write_keeping_pod() {
    jq -n --arg id "/v/$1" '{id: $id, networks: [{mode: "host"}], volumes: [{name: "data", persistent: {size: 10}}],
        scheduling: {unreachableStrategy: "disabled", upgrade: {minimumHealthCapacity: 0, maximumOverCapacity: 0}},
        containers: [{name: "main", resources: {cpus: 0.1, mem: 32}, volumeMounts: [{name: "data", mountPath: "data"}],
            exec: {command: {shell: "exec sleep infinity"}}}]}'" | ${2:-.}" >"$1.json"
}

deploy_keeper() { write_keeper "$@" && mesostack apps deploy "$1.json"; }
remove_keeper() { mesostack apps remove "/v/$1" --destroy-volumes --yes; }
restore_keeper() { mesostack restore --app "/v/$1" "${@:2}" --yes; }
# volumes_are NAME CONDITION: succeeds if an application has volumes, and each volume meets a condition of jq.
volumes_are() { mesostack apps show "/v/$1" --json | jq -e ".volumes | length > 0 and all($2)"; }
lies_on_data_disks() { within 60 volumes_are "$1" '.agent == "mesos-agent-1"'; }
in_keepers_volume() { in_machine agent-1 sh -c "cd /var/lib/mesos/agent/volumes/roles/*/v_$1#* && $2"; }
all_task_ids() { marathon /v2/tasks | jq -c '[.tasks[].id] | sort'; }
snapshot_disks() { rm -f volumes.tar.gz && mesostack backup --snapshots volumes.tar.gz "$@"; }
count_backup_snapshots() { mesostack list --snapshots --json | jq '[.[][] | select(.origin == "backup")] | length'; }
keeper_runs() { mesostack apps show "/v/$1" --json | jq -e '.application.healthy == 1 and all(.volumes[]; .state != "lost")'; }

# follow_advice_for NAME: sends the request and runs the restore that `status` advises for a lost volume.
follow_advice_for() {
    local advice restore
    advice=$(mesostack status --json | jq -er --arg words "of /v/$1 " '.advice[] | select(.message | contains($words)) | .next_step') || return
    echo "$advice"
    restore=$(cut -d '`' -f 4 <<<"$advice")
    marathon "$(cut -d '`' -f 2 <<<"$advice" | cut -d ' ' -f 2)" -X DELETE && within 120 keeper_runs "$1" &&
        { [ -z "$restore" ] || eval "$restore --yes"; }
}

# The released program makes a Marathon without the plugin. The application has more instances than agents with data disks.
keeps_earlier_volumes() {
    local tasks
    need "apply by the released program" "$RELEASED" apply --yes
    log_in
    need "an application with a volume on each agent" deploy_keeper early '.instances = 2 | .constraints = [["hostname", "UNIQUE"]]'
    tasks=$(all_task_ids)
    need "apply adds the plugin" mesostack apply --yes
    check "no task has restarted" prints "$tasks" all_task_ids
    check "the application restarts on its root disk" ends_with 0 "mesos-agent-2 is not saved" mesostack apps restart /v/early
    need "the application is removed" remove_keeper early
}

# Prints the output in data-disks.md for /v/db, without the time.
line_of_guide() { sed -n 's|^\(the persistent volume data of\) /notes\(.* from\) .*|\1 /v/db\2|p' "$here/../../docs/guides/data-disks.md" | grep . || echo "no line"; }

places_volumes() {
    local name plugin=/var/lib/mesostack-volume-placement
    check "Marathon has the plugin" ends_with 0 mesostack-volume-placement marathon /v2/plugins
    write_keeper ci && write_keeper curl && write_keeping_pod pod
    need "a login for deployments" mesostack credentials add ci --kind deploy --group /v --may-become-root --login-file ci.login --yes
    check "a deployment by an operator" deploy_keeper db
    check "a deployment by that login" as_ci deploy ci.json
    check "a pod" mesostack apps deploy pod.json
    check "a request to Marathon" marathon /v2/apps -d @curl.json
    for name in db ci pod curl; do check "the volume of $name is on a data disk" lies_on_data_disks "$name"; done
    check "an application that fits only a root disk waits" ends_with 3 "too few cpus" deploy_keeper large \
        '.cpus = 3 | .constraints = [["image", "LIKE", ".*"], ["hostname", "UNLIKE", "other"], ["hostname", "CLUSTER"]]'
    need "that application is removed" mesostack apps remove /v/large --destroy-volumes --yes --force
    check "as a cache, it runs" deploy_keeper cache '.cpus = 3 | .labels.MESOSTACK_VOLUMES = "cache"'
    check "backup --snapshots" snapshot_disks
    check "status --strict" within 60 mesostack status --strict
    check "apps show has the guide's line" ends_with 0 "$(line_of_guide)" mesostack apps show /v/db
    check "status misses no plugin" says_not "lacks mesostack's plugin" mesostack status
    in_machine master-1 mv "$plugin" "$plugin.away"
    check "status names a master without the plugin" ends_with 0 "lacks mesostack's plugin" mesostack status
    in_machine master-1 mv "$plugin.away" "$plugin"
    need "the cache is removed" remove_keeper cache
}

reports_unsaved_and_lost_volumes() {
    local name unsaved="of /v/root on mesos-agent-2"
    write_keeping_pod rootpod '.scheduling.placement.constraints = [{fieldName: "group", operator: "IS", value: "burst"}]'
    check "apps deploy names a volume that is not saved" ends_with 0 "$unsaved is not saved" deploy_keeper root "$on_burst"
    check "also that of a pod" ends_with 0 "is not saved" mesostack apps deploy rootpod.json
    check "status --strict fails" ends_with 3 "$unsaved is not saved" mesostack status --strict
    check "backup --snapshots exits with 3" ends_with 3 "$unsaved" snapshot_disks --keep 1
    check "its snapshots are rotated" prints 1 count_backup_snapshots
    need "the agent's machine is lost" destroy_machine agent-2
    check "heal names the lost volume before the repair" ends_with 2 "$unsaved is lost" mesostack heal --dry-run
    need "heal" save_result mesostack heal --yes
    check "heal names both volumes after the repair" jq -e '.lost_volumes | length == 2' result.json
    check "apps show advises no restore" says_not "restore --app" mesostack apps show /v/root
    for name in root rootpod; do
        check "the advice works for $name" follow_advice_for "$name"
        need "$name is removed" remove_keeper "$name"
    done
}

restores_keepers() {
    local text
    text=$(in_keepers_volume db 'cat text')
    need "bad data in a snapshot" in_keepers_volume ci 'touch bad'
    need "snapshots" snapshot_disks
    in_keepers_volume ci 'rm bad'
    check "a restore after which the task exits" ends_with 3 "the data is bad" save_result restore_keeper ci
    check "its undo" restore_keeper ci --undo "$(jq -r .restore result.json)"
    check "a removal names the replaced data" ends_with 0 --delete-replaced remove_keeper ci
    check "status names that data" within 60 ends_with 0 "/v/ci --delete-replaced" mesostack status
    check "--delete-replaced" ends_with 0 "1 folder" restore_keeper ci --delete-replaced
    need "the database is removed" remove_keeper db
    check "restore FILE --app" restore_keeper db volumes.tar.gz
    check "the restored volume is on a data disk" lies_on_data_disks db
    in_keepers_volume db 'rm text'
    need "the application gets another user" deploy_keeper db '.user = "bank"'
    check "the restore names the new owner" ends_with 0 "user shop get the task's present user bank" restore_keeper db
    check "that user reads the earlier text" prints "$text" in_keepers_volume db 'runuser -u bank cat text'
}

restores_volume_of_newer_snapshot() {
    local older text
    older=$(mesostack list --snapshots --json | jq -r '.["mesos-agent-1"][0].id')
    need "a newer application" deploy_keeper new "$on_first"
    text=$(in_keepers_volume new 'cat text')
    need "newer snapshots" snapshot_disks
    need "the disk returns to the older snapshot" mesostack restore --disk agent-1 --snapshot "$older" --yes
    check "status names the kept disk" ends_with 0 --kept-disk mesostack status
    check "a restore before the wipe is refused" ends_with 1 "is lost" restore_keeper new
    check "the advice works for the newer volume" follow_advice_for new
    check "the newer volume has its text" prints "$text" in_keepers_volume new 'cat text'
}

# Only the agent without a data disk has room for three processors.
part_volumes() {
    write_file 1 1 'agent_data_disk = "4GB"' '[[cluster.group]]' 'name = "burst"' 'data_disk = "none"' 'agents = 1' 'max_agents = 2' \
        'mesos = { resources = { cpus = 4, mem = "2GB" } }' '[mesos.agent]' 'resources = { cpus = 2, mem = "2GB" }' \
        '[tasks]' 'limits = false' 'docker = false' 'users = ["shop", "bank"]' '[snapshots]' 'daily = 1'
    accept_risk volumes_on_root_disks
    need "image build" build_image "${RELEASED:-$program}"
    [ -z "${RELEASED:-}" ] || keeps_earlier_volumes
    need "apply" mesostack apply --yes
    log_in
    places_volumes
    reports_unsaved_and_lost_volumes
    restores_keepers
    restores_volume_of_newer_snapshot
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes --delete-data-disks --delete-snapshots
}
