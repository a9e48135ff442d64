# The times in which Mesos and Marathon fail or delay requests at the public address. They are the rows of the table in bench/README.md.
# shellcheck shell=bash

# Seconds after a command in which both have to answer all the time, before its measurement ends.
quiet_seconds=10

# watch_answers URL: asks about twice a second, and prints the time of each request, its status and its duration.
watch_answers() {
    local asked answer
    while :; do
        asked=${EPOCHREALTIME/,/.}
        answer=$(LC_ALL=C curl --noproxy '*' --config cluster.curl -s -o /dev/null --max-time 40 -w '%{http_code} %{time_total}' "$1") ||
            answer="000 0"
        # The gateway has a new password, which says nothing about the service behind it.
        if [ "${answer% *}" = 401 ]; then log_in || true; else echo "$asked $answer"; fi
        sleep 0.5
    done
}

# gaps_in FILE: prints the length of each gap, from its first failed request to the next answer.
# A single request that ends with a process is no gap, if the next one is answered.
gaps_in() {
    LC_ALL=C awk '
        function add(text) { all = all (all ? ", " : "") text }
        $2 != 200 { is_gap = since || $2 == 503; if (!since) since = $1 }
        $2 == 200 && since { if (is_gap) add(sprintf("%.1f s", $1 + $3 - since)); since = 0 }
        { last = $1 }
        END {
            if (since) add(sprintf("over %.1f s", last - since))
            print NR ? (all ? all : "never") : "not asked"
        }' "$1"
}

# waits_in FILE: prints the duration of each answered request that took more than a second.
waits_in() {
    LC_ALL=C awk '$2 == 200 && $3 > 1 { all = all (all ? ", " : "") sprintf("%.1f s", $3) } END { print all ? all : "none" }' "$1"
}

is_quiet() { [ "$(tail -q -n $((2 * quiet_seconds)) mesos.answers marathon.answers | grep -c ' 200 ')" = $((4 * quiet_seconds)) ]; }

# with_gaps NAME COMMAND…: runs a command, and notes a row with its gaps and waits.
# Fails if the command does, if a gap does not end, or if Marathon has more than one.
with_gaps() {
    local name=$1 watchers=() status=0 started took urls failures
    shift
    log_in && urls=$(mesostack output --json) || return
    watch_answers "$(jq -r '.mesos_url | rtrimstr("/")' <<<"$urls")/slaves" >mesos.answers &
    watchers+=($!)
    watch_answers "$(jq -r '.marathon_url | rtrimstr("/")' <<<"$urls")/v2/deployments" >marathon.answers &
    watchers+=($!)
    started=$SECONDS
    "$@" || status=$?
    took=$((SECONDS - started))
    sleep "$quiet_seconds"
    within 300 is_quiet || status=1
    kill "${watchers[@]}"
    wait "${watchers[@]}" 2>/dev/null || true
    failures="$(grep -vc ' 200 ' marathon.answers) of $(wc -l <marathon.answers)"
    note "| $name | $took s | $(gaps_in mesos.answers) | $(gaps_in marathon.answers) | $failures | $(waits_in marathon.answers) |"
    [[ $(gaps_in marathon.answers) != *,* ]] && return "$status"
}
