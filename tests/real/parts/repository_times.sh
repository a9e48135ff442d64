# The times of backups and of a whole restore, beside restic alone on the same agent. Needs an idle host, and STORE=sftp.
# shellcheck shell=bash disable=SC2154,SC2016 # the other files set the variables, and the agents expand their own

# timed FILE COMMAND…: adds the command's seconds to the file.
timed() {
    local began=$EPOCHREALTIME
    "${@:2}" && awk -v began="$began" -v ended="$EPOCHREALTIME" 'BEGIN { printf "%.2f\n", ended - began }' | tee -a "$1"
}

# restic_on_agent AGENT ARGUMENT…: runs restic with a folder of the store that the cluster does not use.
restic_on_agent() {
    mesostack zone exec --name "$zone" "mesos-$1" -- sh -c 'umask 077 && cat >/run/plain-key' <store-login &&
        in_machine "$1" env RESTIC_PASSWORD=plain RESTIC_CACHE_DIR=/var/tmp/plain restic -q -r "$(store_url)/plain" -o \
            "sftp.command=ssh -i /run/plain-key -o StrictHostKeyChecking=no -p $store_port root@198.18.$number.1 -s sftp" "${@:2}"
}
plain_backup() { restic_on_agent "$1" backup /var/lib/mesos/agent/volumes || [ $? = 3 ]; }
megabytes_of_folder() { du -sm "store/$(copies .folder | jq -r .)" | cut -f 1; }

# sent_after WHAT STATEMENT: notes how much a backup sends after a change.
sent_after() {
    local before
    back_up >/dev/null && before=$(megabytes_of_folder) && postgres_says "$2; checkpoint" && back_up >/dev/null &&
        note "$1: $(($(megabytes_of_folder) - before)) MB sent, beside $before MB in the store"
}

times_of_size() {
    local size=$1 round agent rows=$(($1 * 750000))
    agent=$(agents_with /db)
    need "$size GB of rows" fill_postgres $((size * 15 / 2)) --fillfactor 10
    need "a backup of the new rows" timed "new-$size" back_up
    need "restic's backup of them" timed "new-restic-$size" plain_backup "$agent"
    note "$size GB of new rows: $(cat "new-$size") s, and $(cat "new-restic-$size") s for restic"
    for round in 1 2 3; do
        check "backup $round" timed "backup-$size" back_up
        copies '.instances[0].copy.pause_seconds' >>"pause-$size"
        check "restic $round" timed "restic-$size" plain_backup "$agent"
    done
    for kind in pause backup restic; do note "$size GB, $kind: $(median_and_range "$kind-$size")"; done
    in_machine master-1 systemctl stop writer
    check "1 % of the rows, in one piece" sent_after "$size GB, in one piece" "update pgbench_accounts set abalance = 7 where aid <= $((rows / 100))"
    check "1 % of the pages, spread evenly" sent_after "$size GB, spread" "update pgbench_accounts set abalance = 8 where aid % 600 = 0"
    need "a last backup of restic" plain_backup "$agent"
}

times_of_restore() {
    need "the zone is lost" lose_zone 30GB
    need "restore" timed whole command time -o memory.txt -f %M "$program" restore --repository --start --yes
    note "the whole restore: $(cat whole) s, and $(cat memory.txt) kB on this host"
    check "restic's own restore" timed plain restic_on_agent "$(other_agent /db)" restore latest --target /var/lib/mesos/agent/plain
    need "destroy" destroy_with_data
    sed -i "s|/nonexistent/|$packages/|g" mesostack.toml
    check "image build" timed build mesostack image build
    check "apply" timed apply mesostack apply --yes
    note "an image build: $(cat build) s; a first apply: $(cat apply) s; restic's own restore: $(cat plain) s"
}

part_repository_times() {
    local size
    need "the store" start_store
    create_cluster_for_volumes 1 30GB add_repository
    need "a large volume" change_postgres '.container.volumes[0].persistent.size = 16000'
    need "restic's own folder" restic_on_agent agent-1 init
    for size in ${GIGABYTES:-1 10}; do times_of_size "$size"; done
    times_of_restore
}
