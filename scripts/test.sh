#!/usr/bin/env bash
# Runs all checks: formatting, lints, all tests, and, as root on Linux, the tests on real machines.
#
# Prints the time of each part and the parts that were left out, with the reason. The last line has the number of tests.
set -uo pipefail
cd "$(dirname "$0")/.."

log=$(mktemp)
# The tests of simulated clusters append the numbers of their repeated scenarios to this file.
MESOSTACK_COUNTS=$(mktemp)
export MESOSTACK_COUNTS
trap 'rm -f "$log" "$MESOSTACK_COUNTS"' EXIT
failed=0
parts=()

# part NAME COMMAND…: runs a command, saves its output for the summary, and continues after a failure.
part() {
    local name=$1 started=$SECONDS end=done
    shift
    printf '\n== %s\n' "$name"
    if ! "$@" 2>&1 | tee -a "$log"; then
        failed=1
        end=FAILED
    fi
    parts+=("$(printf '%-32s %4d s  %s' "$name" $((SECONDS - started)) "$end")")
}

# Prints the reason why the tests on real machines cannot run; nothing if they can.
no_machines() {
    [ "$(uname -s)" = Linux ] || { echo "this is not Linux"; return; }
    [ "$(id -u)" = 0 ] || { echo "not root"; return; }
    local tool
    for tool in systemd-nspawn mmdebstrap nft haproxy dnsmasq ip; do
        command -v "$tool" >/dev/null || { echo "no $tool; see scripts/host-setup.sh"; return; }
    done
    [ -z "${MESOSTACK_TEST_NO_MACHINES:-}" ] || echo "MESOSTACK_TEST_NO_MACHINES is set"
}

# Prints the reason why the test of the zone's page is skipped; nothing if it runs. The test uses the same path.
no_browser() {
    [ -x /usr/bin/chromium ] || echo "no /usr/bin/chromium; see scripts/host-setup.sh"
}

part "formatting" cargo fmt --all --check
part "lints" cargo clippy --locked --workspace --all-targets -- -D warnings
part "shell scripts" shellcheck --external-sources tests/real/*.sh crates/mesostack/src/{node,verify}/scripts/*.sh \
    crates/mesostack/src/image/recipe/scripts/{tasks,clusterd_version}.sh
# One build for all targets: the stand-ins must be in the same directory as mesostack, and all use the same features.
part "build" cargo build --locked --workspace --all-targets
part "tests" cargo test --locked --workspace --no-fail-fast
part "third-party clients" scripts/clients.sh
machines_left_out=$(no_machines)
browser_left_out=$(no_browser)
if [ -z "$machines_left_out" ]; then
    # One test at a time, because they share the host's network. The skipped ones are helper processes of other tests.
    part "tests on real machines" cargo test --locked --workspace --no-fail-fast --tests -- --ignored --nocapture --test-threads=1 --skip serves_until_it_is_killed \
        --skip log_in_with_the_agent
    # This takes many minutes, so it runs only on request.
    [ -z "${MESOSTACK_TEST_LONG:-}" ] || part "third-party clients, machines" scripts/clients.sh machines
fi

printf '\n== summary\n'
printf '%s\n' "${parts[@]}"
echo "left out: real Mesos and Marathon (make test-real PACKAGES=DIR); the tests above use stand-ins"
[ -z "$browser_left_out" ] || echo "left out: the zone's page in a browser ($browser_left_out)"
if [ -n "$machines_left_out" ]; then
    echo "left out: tests on real machines, third-party clients among them ($machines_left_out)"
elif [ -z "${MESOSTACK_TEST_LONG:-}" ]; then
    echo "left out: third-party clients on real machines (they take long; set MESOSTACK_TEST_LONG=1)"
fi
counted=$(sort -k 2 "$MESOSTACK_COUNTS" | awk '{ count = $1; $1 = "" } $0 != what { print_sum(); what = $0; sum = 0 } { sum += count }
    function print_sum() { if (what) printf "%s%d%s", (printed++ ? ", " : ""), sum, what }
    END { print_sum() }')
failures=$(awk '/^test result:/ { failed += $6 } END { print failed + 0 }' "$log")
[ -z "$counted" ] || echo "repeated scenarios: $counted; failed tests: $failures"
awk '/^test result:/ { passed += $4; failed += $6 } END { printf "%d passed, %d failed\n", passed, failed; exit failed > 0 }' "$log" || failed=1
exit "$failed"
