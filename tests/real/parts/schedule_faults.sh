# A schedule that is due each minute, through 30 minutes of faults and an upgrade.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

print_reported_runs() { mesostack apps --json | jq -c '.[] | select(.id == "/shop/rows") | .schedule.runs[]?'; }

# The masters keep only ten runs.
collect_runs() {
    while [ ! -e stop ] && kill -0 $$; do
        print_reported_runs || true
        sleep 90
    done
}

at_second() { sleep $((($1 + 60 - $(date +%-S)) % 60)); }
leading_marathon() { mesostack status --json | jq -r .leading_marathon; }

# Switches off the machine of Marathon's leader at a due time.
loses_leader_at_due_time() {
    local id
    id=$(machine_id "$(leading_marathon)") && at_second 0 && cloud_job stopVirtualMachine "id=$id" forced=true &&
        sleep 20 && writes_another_row && mesostack heal --yes && mesostack status --wait-healthy 5m
}

# freezes_masters SECONDS MASTER…: freezes masters right after a due time.
freezes_masters() {
    local master
    at_second 0
    for master in "${@:2}"; do mesostack zone freeze --name "$zone" "mesos-$master" || return; done
    sleep "$1"
    for master in "${@:2}"; do mesostack zone thaw --name "$zone" "mesos-$master" || return; done
    mesostack status --wait-healthy 5m && writes_another_row
}

# reports_each_missing_minute FIRST LAST
reports_each_missing_minute() {
    written_rows | cut -d ' ' -f 1 | sort >written.txt
    seq "$1" 60 "$2" | comm -23 - written.txt >missing.txt
    jq 'def time: .[:19] + "Z" | fromdate; select(.state == "missed" or .state == "failed")
        | range(.due_at | time; (.missed_until // .due_at | time) + 1; 60)' runs.jsonl | sort -u >reported.txt
    note "$(wc -l <missing.txt) of 30 minutes have no row; $(wc -l <reported.txt) minutes are reported as missed or failed"
    ! comm -23 missing.txt reported.txt | grep .
}

note_delays_of_runs() {
    note "seconds from each due time to its command: $(written_rows | awk '{ printf "%.1f ", $2 - $1 }')"
}

part_schedule_faults() {
    local first
    write_small_shop_file 3 2
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    need "a schedule" deploy_rows
    need "a row" writes_another_row
    first=$(written_rows | awk 'NR == 1 { print $1 }')
    rm -f stop
    collect_runs >runs.jsonl 2>/dev/null &
    check "the leader's machine is switched off" loses_leader_at_due_time
    check "the leading Mesos master is frozen" freezes_masters 75 "$(leading_master)"
    check "two masters are frozen" freezes_masters 130 master-1 master-2
    need "a newer image" mesostack image build
    check "upgrade of the agents" mesostack upgrade --only agents --yes
    check "all that has happened within the 30 minutes" test "$(date +%s)" -lt $((first + 1800))
    while [ "$(date +%s)" -lt $((first + 1810)) ]; do sleep 5; done
    touch stop && print_reported_runs >>runs.jsonl
    check "no minute has two rows" has_no_row_twice
    check "each missing minute is reported" reports_each_missing_minute "$first" $((first + 1740))
    note_delays_of_runs
    check "remove" mesostack apps remove /shop/rows --yes
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --delete-data-disks
}
