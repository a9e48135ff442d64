# refresh_lists ATTEMPTS [OPTION…]: fetches package lists. After a failure, `reason` has apt's errors.
# Where packets are dropped, apt would wait for many minutes. So the first answer of a server has 35 s, and only the second
# attempt may begin after that time.
refresh_lists() {
    local log=$workshop/lists.log end=$((SECONDS + $(lengthened 35))) attempt job
    : >"$log"
    set -m
    for attempt in $(seq "$1"); do
        sleep $((2 * attempt - 2))
        apt-get -q -o Acquire::Retries=0 -o Acquire::http::Timeout="$(lengthened 20)" -o Acquire::https::Timeout="$(lengthened 20)" "${@:2}" update 2>&1 |
            tee "$workshop/last-attempt.log" && break
        [ "$attempt" -lt "$1" ] && { [ "$attempt" = 1 ] || [ "$SECONDS" -lt "$end" ]; } || exit 1
    done >>"$log" 2>&1 </dev/null &
    job=$!
    set +m
    while kill -0 "$job" 2>/dev/null && ! grep -qE '^(Get|Hit):[0-9]+ [a-z0-9+]+://[^/]' "$log"; do
        [ "$SECONDS" -lt "$end" ] || kill -- "-$job" || true
        sleep 0.2
    done 2>/dev/null
    if wait "$job"; then cat "$log" && return; fi
    reason=$(awk '/^[EW]:/ && count++ < 3' "$log" | paste -s -d ' ')
    reason="${reason:-no server has answered within $(lengthened 35) s}. $no_connection"
    return 1
}
