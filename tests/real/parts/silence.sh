# The loss of the computer with cron and the watcher, as Prometheus, another computer and a dead man's switch see it.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

ping_port() { echo $((18000 + number)); }
prometheus_port() { echo $((19000 + number)); }

# in_background NAME COMMAND…: starts a process that ends with this run at the latest. NAME.pid has its id, and NAME.log its output.
in_background() {
    setpriv --pdeathsig KILL "${@:2}" >>"$1.log" 2>&1 &
    echo $! >"$1.pid"
}
kill_background() { for name in "$@"; do kill -KILL "$(cat "$name.pid")"; done; }

# Starts the watcher, and a backup each minute that reports as cron.md says.
start_computer() {
    local address
    address=http://127.0.0.1:$(ping_port)
    MESOSTACK_PING_URL=$address/sesame in_background watcher "$program" heal --watch --yes
    awk '/^```/ { inside = $0 == "```bash"; next } inside' "$here/../../docs/guides/cron.md" >report.env
    # shellcheck disable=SC2016 # the inner shell expands them
    in_background cron sh -c '. ./report.env; while :; do "$0" backup --quiet backups/ >/dev/null; report $? "$1"; sleep 60; done' \
        "$program" "$address/backup"
}

start_prometheus() {
    mesostack export prometheus-config >prometheus.yml &&
        mesostack export alerts >mesos-alerts.yml &&
        mesostack credentials add prometheus --password prometheus.password --curl prometheus.curl --yes >/dev/null &&
        printf 'rule_files: [mesos-alerts.yml]\nglobal: { scrape_interval: 15s, evaluation_interval: 15s }\n' >>prometheus.yml &&
        promtool check config prometheus.yml &&
        in_background prometheus prometheus --config.file prometheus.yml --web.listen-address "127.0.0.1:$(prometheus_port)" \
            --storage.tsdb.path prometheus
}

# overdue_alerts STATE: prints the alerts about routines whose state matches a pattern.
overdue_alerts() {
    curl -fsS "http://127.0.0.1:$(prometheus_port)/api/v1/alerts" |
        jq -r --arg state "$1" '[.data.alerts[] | select(.state | test($state)) | .labels.alertname | select(endswith("Overdue"))] | sort | join(" ")'
}
has_recent_metric() {
    curl -fsS "http://127.0.0.1:$(prometheus_port)/api/v1/query" --data-urlencode "query=time() - max(mesostack_last_$1_timestamp_seconds) < 150" |
        jq -e '.data.result | length == 1'
}
# was_called PATH: succeeds if the receiver has had a call at this path within the last 90 s.
was_called() { awk -v since=$(($(date +%s) - 90)) -v path="$1" '$1 >= since && $2 == path { print; found = 1 } END { exit !found }' calls; }
misses_calls() { ! was_called /sesame && ! was_called /backup; }
# The other computer's file is from before [monitoring].
on_other_computer() { mesostack --file other.toml "$@"; }

all_three_are_quiet() {
    check "$1: the strict check passes" within 180 on_other_computer status --strict
    check "$1: the receiver gets the watcher's calls" within 90 was_called /sesame
    check "$1: the receiver gets the backup's calls" within 90 was_called /backup
    check "$1: Prometheus has the last backup" within 180 has_recent_metric backup
    check "$1: Prometheus has the watcher's last reading" within 180 has_recent_metric watcher
    check "$1: no alert is raised" within 120 prints "" overdue_alerts .
}

part_silence() {
    write_file 3 1 "${with_tasks[@]}"
    cp mesostack.toml other.toml
    printf '[monitoring]\nbackup_every = "2m"\nwatcher_every = "2m"\n' >>mesostack.toml
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    check "a backup that has never run is overdue" ends_with 3 "a backup is expected every 2m, and none" on_other_computer status --strict
    check "without --strict, the exit code stays" ends_with 0 "backup none recorded" on_other_computer status
    : >calls
    in_background receiver python3 -B "$here/parts/ping_receiver.py" "$(ping_port)" calls
    need "Prometheus starts" start_prometheus
    start_computer
    all_three_are_quiet "at first"

    touch calls.slow
    need "a service stops" mesostack ssh agent-1 -- sudo systemctl stop mesos-agent
    check "the receiver gets the failure with its reason" within 120 grep "/sesame/fail .*agent-1" calls
    check "a receiver that does not answer delays no repair" within 180 grep "done: restart" watcher.log
    rm calls.slow
    check "the watcher's output lacks the address" says_not sesame cat watcher.log

    kill_background watcher cron
    check "both alerts fire" within 420 prints "BackupOverdue WatcherOverdue" overdue_alerts firing
    check "the strict check fails for the backup" ends_with 3 "and the last one has finished at" on_other_computer status --strict
    check "the strict check fails for the watcher" ends_with 3 "watcher is expected every 2m" on_other_computer status --strict
    check "the receiver misses its calls" misses_calls
    start_computer
    all_three_are_quiet "after the return"
    kill_background watcher cron prometheus receiver
}
