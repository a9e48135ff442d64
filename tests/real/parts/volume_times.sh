# The time for which PostgreSQL is away in a growth and in a move, beside a restart and beside rsync. Needs an idle host.
# shellcheck shell=bash disable=SC2154,SC2016 # the other files set the variables, and the agents expand their own

# note_pause FILE COMMAND…: adds the writer's longest pause during the command to the file.
note_pause() {
    within 120 has_no_leftovers >/dev/null && sleep 5 && in_machine master-1 rm -f /run/pauses && "${@:2}" && has_confirmed_rows &&
        in_machine master-1 sort -n /run/pauses | tail -n 1 | tee -a "$1"
}

# Stops the database, copies its volume to another agent with rsync's own protocol, and starts the database again where it was.
stops_for_rsync() {
    local other
    other=$(other_agent /db)
    in_machine "$other" sh -c 'mkdir /var/lib/mesos/agent/rsync && printf "%s\n" "[copy]" "path = /var/lib/mesos/agent/rsync" "read only = no" "uid = 0" "gid = 0" >/run/rsyncd.conf' &&
        in_machine "$other" systemd-run --quiet --collect --unit rsync-copy rsync --daemon --no-detach --config /run/rsyncd.conf &&
        in_machine "$(agents_with /db)" sh -c 'until rsync "rsync://$0/" >/dev/null 2>&1; do sleep 0.1; done' "$(address_of "$other")" || return
    copy_while_stopped "$(agents_with /db)" "$other" "$(address_of "$other")" && within 120 has_no_deployment
}
copy_while_stopped() {
    marathon /v2/apps/db -X PATCH -d '{"instances": 0}' >/dev/null && poll_seconds=0.1 within 120 has_no_deployment &&
        in_machine "$1" sh -c 'rsync -aHAX --numeric-ids /var/lib/mesos/agent/volumes/roles/*/db#*/ "rsync://$0/copy"' "$3" &&
        in_machine "$2" sync -f /var/lib/mesos/agent && marathon /v2/apps/db -X PATCH -d '{"instances": 1}' >/dev/null
}
remove_rsync_copy() { in_machine "$(other_agent /db)" sh -c 'systemctl stop rsync-copy; rm -rf /var/lib/mesos/agent/rsync; fstrim /var/lib/mesos/agent; true'; }

median_and_range() { sort -n "$1" | awk '{ all[NR] = $1 } END { printf "%s s (%s to %s)", all[int((NR + 1) / 2)], all[1], all[NR] }'; }

part_volume_times() {
    local size round kind memory=128
    create_cluster_with_file_system 1 30GB
    need "a large volume" change_postgres '.container.volumes[0].persistent.size = 16000'
    for size in ${GIGABYTES:-1 10}; do
        # Pages that are a tenth full give a large database in a short time.
        need "$size GB of rows" fill_postgres $((size * 15 / 2)) --fillfactor 10
        note "the volume has $(in_machine "$(agents_with /db)" sh -c 'du -sm /var/lib/mesos/agent/volumes' | cut -f 1) MB"
        for round in 1 2 3; do
            check "restart $round" note_pause "restart-$size" mesostack apps restart /db
            check "growth $round" note_pause "growth-$size" change_postgres ".mem = $((memory += 16)) | .container.volumes[0].persistent.size += 10"
            check "move $round" note_pause "move-$size" change_postgres "$(only_on "$(other_agent /db)")"
            check "rsync $round" note_pause "rsync-$size" stops_for_rsync
            remove_rsync_copy
        done
        for kind in restart growth move rsync; do note "$size GB, $kind: $(median_and_range "$kind-$size")"; done
    done
    [ -n "${KEEP:-}" ] || check "destroy" destroy_with_data
}
