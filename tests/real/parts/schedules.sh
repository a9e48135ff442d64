# The commands for schedules with a CI login, and schedules through a stop and through restores.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand their commands

# is_refused_schedule TEXT TIMES [FILTER]
is_refused_schedule() { write_schedule wrong "$2" true "${3:-.}" && ends_with 1 "$1" as_ci deploy wrong.json; }

# run_ends_with STATUS TEXT COMMAND [FILTER]: deploys /shop/yearly with a command, and starts a run.
run_ends_with() { write_schedule yearly '0 0 29 2 *' "$3" "${4:-.}" && as_ci deploy yearly.json && ends_with "$1" "$2" as_ci start /shop/yearly; }

has_schedule_metric() {
    curl --noproxy '*' --config cluster.curl -fsS "${marathon_url%:*}:5050/metrics/$(address_of master-1)/node" | grep -Fx "mesostack_schedule_$1"
}

# Succeeds if a run refuses a second run, outlasts its killed client, and holds up the deployment of its group.
run_is_left_alone() {
    write_schedule inner '0 0 29 2 *' 'sleep 30' '.id = "/team/long"' && jq '{id: "/team", apps: [.]}' inner.json >group.json
    mesostack apps deploy group.json || return
    "$program" apps start /team/long &
    within 90 ends_with 0 /team/long-run- mesostack apps >/dev/null && kill -KILL $! &&
        ends_with 1 "has not ended" mesostack apps start /team/long &&
        jq '.apps[0].cmd = "true"' group.json | ends_with 0 "waiting for the end of /team/long-run-" mesostack apps deploy - &&
        ends_with 0 succeeded mesostack apps show /team/long
}

checks_schedule_commands() {
    check "a wrong hour is refused" is_refused_schedule "the hour 25" '0 25 * * *'
    check "the 30th of February is refused" is_refused_schedule "never due" '0 0 30 feb *'
    check "an unknown time zone is refused" is_refused_schedule "no time zone" 'CRON_TZ=Europe/Atlantis @daily'
    check "another group is refused" is_refused_schedule "group /shop" @daily '.id = "/bank/a"'
    check "an unknown user is refused" is_refused_schedule "lack its user" @daily '.user = "stranger"'
    check "nothing was changed" says_not wrong mesostack apps
    write_schedule yearly 'CRON_TZ=Europe/Berlin 15 3 29 feb *' true
    check "the plan has the next times" ends_with 0 "02-29T03:15:00+01:00, 20" as_ci deploy yearly.json
    check "the same file has no changes" ends_with 0 "no changes" as_ci deploy yearly.json
    check "a schedule cannot be scaled" ends_with 1 "is a schedule" as_ci scale /shop/yearly 1
    check "a run has its user and its secret" run_ends_with 7 "shop has s3cret" 'echo "$(whoami) has $(cat /etc/task-secrets/shop/word)"; exit 7' '.user = "shop"'
    check "list has the result" ends_with 0 "failed with 7" as_ci list
    check "logs has the output" ends_with 0 "shop has s3cret" as_ci logs /shop/yearly
    check "the strict check fails" ends_with 3 "its exit code is 7" mesostack status --strict
    check "a run ends at its time limit" run_ends_with 1 "time limit of 5 s" 'sleep 987' '.labels.MESOSTACK_TIME_LIMIT = "5s"'
    check "its command has ended" has_no_sleep 987
    check "a failed download is a failed run" run_ends_with 1 "has not started" true ".fetch = [{uri: \"http://$servers/missing\"}]"
    check "the metric has the failure" within 90 has_schedule_metric 'failing{schedule="/shop/yearly"} 1'
    check "a run succeeds" run_ends_with 0 succeeded true
    check "the strict check has no schedule any more" says_not "schedule /shop/yearly" mesostack status --strict
    check "show has the runs" ends_with 0 "7 failed with 7" as_ci show /shop/yearly
    check "pause" ends_with 0 paused as_ci pause /shop/yearly
    check "a deployment keeps the pause" ends_with 0 "stays paused" as_ci deploy yearly.json
    check "a rollback keeps the pause" ends_with 0 paused as_ci rollback /shop/yearly
    check "resume" ends_with 0 02-29T00:00 as_ci resume /shop/yearly
    check "a running run is left alone" run_is_left_alone
    check "the login sees only its own schedules" says_not /team as_ci list
    check "remove" mesostack apps remove /team /shop/yearly --yes
}

part_schedules() {
    write_small_shop_file 1 2
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    need "a login for deployments" mesostack credentials add ci --kind deploy --group /shop --may-become-root --login-file ci.login --yes
    need "a secret" mesostack secrets set word --user shop --yes <<<s3cret
    checks_schedule_commands
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --delete-data-disks
}

copy_is_paused() {
    local rows
    rows=$(written_rows | wc -l)
    sed 's/^\[cluster\]$/&\nname = "copy"/' mesostack.toml >copy.toml
    mesostack --file copy.toml restore schedules.tar.gz --start --yes && sleep 65 &&
        schedule_is rows .paused --file copy.toml && [ "$(written_rows | wc -l)" = "$rows" ]
}

part_schedule_restores() {
    write_small_shop_file 1 2
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    need "a schedule" deploy_rows
    need "a row" writes_another_row
    rm -f schedules.tar.gz
    need "backup" mesostack backup schedules.tar.gz --snapshots
    need "a row after the backup" writes_another_row
    check "restore" mesostack restore schedules.tar.gz --yes
    check "the output has only the command's lines" says_not mesostack_line mesostack apps logs /shop/rows --ended
    check "a row after the restore" writes_another_row
    check "stop waits for the run" ends_with 0 /shop/rows-run- mesostack stop --yes
    sleep 100
    check "start" mesostack start --yes
    check "a row after the start" writes_another_row
    check "the times around the restore are reported" schedule_is rows 'any(.runs[]; .reason // "" | contains("restored"))'
    check "the times of the stop are reported" schedule_is rows 'any(.runs[]; .reason // "" | contains("masters were away"))'
    mesostack apps show /shop/rows
    need "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes
    check "a copy under another name has the schedule paused" copy_is_paused
    check "resume" mesostack --file copy.toml apps resume /shop/rows
    check "a row of the copy" writes_another_row
    check "no minute has two rows" has_no_row_twice
    check "destroy" mesostack --file copy.toml destroy --yes --delete-data-disks --destroy-volumes
}
