# Checks and their summary.
# shellcheck shell=bash
results=()
failed=0
poll_seconds=2

# check NAME COMMAND…: runs a command and records its result. The run continues after a failure.
check() {
    local name=$1 started=$SECONDS result=ok
    shift
    printf '\n== %s\n' "$name"
    "$@" || { result=FAILED && failed=$((failed + 1)); }
    results+=("$(printf '%-6s %4d s  %s' "$result" $((SECONDS - started)) "$name")")
    printf '%s\n' "${results[-1]}"
}

# need NAME COMMAND…: a check that the following ones depend on. The run ends if it fails.
need() {
    local before=$failed
    check "$@"
    [ "$failed" = "$before" ] || exit 1
}

# note TEXT: adds a line to the summary that is no check.
note() {
    results+=("$(printf '%15s%s' '' "$1")")
    printf '%s\n' "$1"
}

# within SECONDS COMMAND…: repeats a command until it succeeds.
within() {
    local end=$((SECONDS + $1))
    shift
    until "$@"; do
        [ "$SECONDS" -lt "$end" ] || return 1
        sleep "$poll_seconds"
    done
}

# ends_with STATUS TEXT COMMAND…: succeeds if the command has this exit status and prints this text.
ends_with() {
    local wanted=$1 text=$2 status=0 said
    shift 2
    said=$("$@" 2>&1) || status=$?
    printf '%s\n' "$said"
    # Messages are wrapped, and have a bar before each further line.
    [ "$status" = "$wanted" ] && [[ $(tr -s '\n ' ' ' <<<"${said//│/}") == *"$text"* ]]
}

print_summary() {
    printf '\n== summary\n'
    printf '%s\n' "${results[@]}"
    echo "$(printf '%s\n' "${results[@]}" | grep -c '^ok') passed, $failed failed"
    [ "$failed" = 0 ]
}

prints() {
    local said
    said=$("${@:2}" 2>/dev/null)
    echo "$said" && [ "$said" = "$1" ]
}

# says_not TEXT COMMAND…: succeeds if the command prints something, but not this text.
says_not() {
    local said
    said=$("${@:2}" 2>&1) || true
    [ -n "$said" ] && ! grep -F -- "$1" <<<"$said"
}
