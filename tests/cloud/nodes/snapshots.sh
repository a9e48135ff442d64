# Snapshots of the data disk of agent-1, and backups.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and jq expands its own

disk_snapshots() {
    local disk
    disk=$(data_disk) && cloud listSnapshots "volumeid=$disk"
}

# Records the snapshots that can lack the newest row.
list_outdated_snapshots() { disk_snapshots | jq 'map(.id)' >outdated.json; }

# Only the cloud's scheduler can make a snapshot of the type HOURLY.
snapshot_of_policy() {
    disk_snapshots | jq -er --slurpfile outdated outdated.json \
        'map(select(.intervaltype == "HOURLY" and .state == "BackedUp" and (.id | IN($outdated[0][]) | not))) | max_by(.created).id // empty'
}

hourly_policy() { cloud listSnapshotPolicies "volumeid=$1" | jq -e '.[] | select(.intervaltype == 0 and .tags[0].key == "mesostack.policy")'; }

# Saves up to an hour: replaces mesostack's policy by a copy that is due in two minutes, unless the policy has made its snapshot.
# CloudStack would keep the next time of a policy that is only overwritten.
advance_policy() {
    local disk present copied
    if [ -e policy.advanced ] || snapshot_of_policy; then return; fi
    disk=$(data_disk) && remember policy.json hourly_policy "$disk" || return
    if present=$(hourly_policy "$disk"); then cloud deleteSnapshotPolicies "id=$(jq -r .id <<<"$present")" || return; fi
    mapfile -t copied < <(jq -r '"maxsnaps=\(.maxsnaps)", "timezone=\(.timezone)", (.tags[0] | "tags[0].key=\(.key)", "tags[0].value=\(.value)")' policy.json)
    cloud createSnapshotPolicy "volumeid=$disk" intervaltype=HOURLY "schedule=$(date -u -d '2 minutes' +%-M)" "${copied[@]}" &&
        remark "the test has moved the minute of the hourly policy" && touch policy.advanced
}

# CloudStack looks for due policies every five minutes.
await_policy() { advance_policy && within $((420 + patience)) snapshot_of_policy >policy.snapshot && cp rows policy.rows; }

lists_snapshot_of_policy() {
    mesostack list --snapshots --json | holds --arg id "$(<policy.snapshot)" 'any(.[][]; .id == $id and .origin == "policy")'
}

# back_up NAME: writes NAME.tar.gz, the id of the snapshot of agent-1 to NAME.snapshot, and the rows to NAME.rows.
back_up() {
    mesostack backup --snapshots --wait "$1.tar.gz" && cp rows "$1.rows" &&
        mesostack backup --check "$1.tar.gz" --json | jq -er '.agents[] | select(.number == 1).snapshot' >"$1.snapshot" &&
        cloud listSnapshots "id=$(<"$1.snapshot")" | jq 'map(.state)' | holds '. == ["BackedUp"]'
}

restore_app() { change restore --app /database --snapshot "$(<policy.snapshot)"; }
restore_disk() { replace_with restore --disk agent-1 --snapshot "$(<disk.snapshot)"; }

has_disk_from() {
    local disk
    disk=$(data_disk) && cloud listVolumes "id=$disk" | jq '.[0].name' | holds --arg snapshot "$(<"$1.snapshot")" 'endswith($snapshot)'
}
