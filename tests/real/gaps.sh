# The times in which Mesos and Marathon do not answer at the public address. They are the rows of the table in bench/README.md.
# shellcheck shell=bash

# Seconds after a command in which both have to answer all the time, before its measurement ends.
quiet_seconds=10

# watch_answers URL: asks about twice a second, and prints the time of each request and its status. A reply after 3 s is none.
watch_answers() {
    local asked status
    while :; do
        asked=${EPOCHREALTIME/,/.}
        status=$(curl --noproxy '*' --config cluster.curl -s -o /dev/null --max-time 3 -w '%{http_code}' "$1") || status=000
        # The gateway has a new password, which says nothing about the service behind it.
        if [ "$status" = 401 ]; then log_in || true; else echo "$asked $status"; fi
        sleep 0.5
    done
}

# gaps_in FILE: prints the length of each gap, from its first request without an answer to the next one with an answer.
gaps_in() {
    LC_ALL=C awk '
        function add(text) { all = all (all ? ", " : "") text }
        $2 != 200 && !since { since = $1 }
        $2 == 200 && since { add(sprintf("%.1f s", $1 - since)); since = 0 }
        { last = $1 }
        END {
            if (since) add(sprintf("over %.1f s", last - since))
            print NR ? (all ? all : "never") : "not asked"
        }' "$1"
}

is_quiet() { [ "$(tail -q -n $((2 * quiet_seconds)) mesos.answers marathon.answers | grep -c ' 200$')" = $((4 * quiet_seconds)) ]; }

# with_gaps NAME COMMAND…: runs a command, and notes a row with its gaps. Fails if the command does, or if a gap does not end.
# Afterwards `marathon_gaps` has the number of Marathon's gaps.
with_gaps() {
    local name=$1 watchers=() status=0 started took urls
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
    marathon_gaps=$(gaps_in marathon.answers | awk '{ print gsub(/[0-9] s/, "") }')
    note "| $name | $took s | $(gaps_in mesos.answers) | $(gaps_in marathon.answers) |"
    return "$status"
}

# with_at_most_gaps NUMBER NAME COMMAND…: like with_gaps, and fails if Marathon was away more often.
with_at_most_gaps() { with_gaps "${@:2}" && [ "$marathon_gaps" -le "$1" ]; }
