#!/usr/bin/env bash
# Runs formatting, lints and tests: test.sh [quick | long]
#
# quick: only the unit tests. long: all kill points, more steps on machines, and the slow tests of devcloud.
# The summary has the time of each part, the slowest tests, and the skipped tests with the reason.
set -uo pipefail
cd "$(dirname "$0")/.." || exit

mode=${1:-all}
[ "$mode" != all ] || [ -z "${MESOSTACK_TEST_LONG:-}" ] || mode=long
case $mode in
all | quick)
    profile_prefix=
    export PROPTEST_CASES=64 PROPTEST_RNG_SEED=${MESOSTACK_SEED:-1}
    ;;
long)
    profile_prefix=long-
    # The repetitions take longer than the build, so optimising the workspace's crates saves time.
    export MESOSTACK_TEST_LONG=1 CARGO_PROFILE_DEV_OPT_LEVEL=1
    ;;
*) echo "usage: $0 [quick | long]" >&2 && exit 64 ;;
esac
export PATH=$PATH:/usr/sbin:/sbin CARGO_TERM_COLOR=never
# nextest would start each test through a second copy of itself, only to be safe from a Ctrl-Z at that moment.
export NEXTEST_DOUBLE_SPAWN=0
work=$(mktemp -d)
touch "$work"/{counts,parts,results,skips,left-out}

# shellcheck source=scripts/test/host.sh
. scripts/test/host.sh
# shellcheck source=scripts/test/requirements.sh
. scripts/test/requirements.sh
# shellcheck source=scripts/test/summary.sh
. scripts/test/summary.sh

finish() {
    trap '' INT TERM
    stop_jobs
    remove_loopback_namespace
    remove_test_zones
    kill_processes_with "MESOSTACK_COUNTS=$work/counts"
    rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT TERM

# part NAME COMMAND…: runs a command and records its result. The run continues after a failure.
part() {
    local name=$1 started=$SECONDS end='done'
    shift
    printf '\n== %s\n' "$name"
    "$@" || end=FAILED
    printf '%-32s %4d s  %s\n' "$name" $((SECONDS - started)) "$end" >>"$work/parts"
    [ "$end" != FAILED ]
}

# Builds all targets: the stand-ins must be in the same directory as mesostack, and all use the same features.
build() {
    cargo build --locked --workspace --all-targets --profile test &&
        cargo metadata --locked --no-deps --format-version 1 >"$work/packages.json" &&
        cargo nextest list --locked --workspace --list-type binaries-only --message-format json >"$work/programs.json"
}

built=(--cargo-metadata "$work/packages.json" --binaries-metadata "$work/programs.json" --run-ignored all)

# list FILTER: prints the tests that match.
list() {
    cargo-nextest nextest list "${built[@]}" --message-format json -E "$1" |
        jq -r '.["rust-suites"][] | .["binary-id"] as $program | .testcases | to_entries[]
            | select(.value["filter-match"].status == "matches") | "\($program) \(.key)"'
}

# run_tests PROFILE FILTER [WRAPPER…]: runs the tests that match and that the host can run, and records their results.
run_tests() {
    local report=target/nextest/$1/junit.xml status=0
    rm -f "$report"
    "${@:3}" cargo-nextest nextest run "${built[@]}" --profile "$1" -E "($2) and ($runnable)" --no-tests pass \
        --status-level slow --final-status-level none --show-progress none || status=1
    record_report "$report" && return "$status"
}

# recorded COMMAND…: runs a command that prints its tests' results as Rust's test harness does, and records them.
recorded() {
    local output
    output=$(mktemp -p "$work")
    "$@" 2>&1 | tee "$output"
    local status=$?
    record_output "$output" && return "$status"
}

clients() {
    if ! scripts/clients.sh install; then
        record_skips pypi "the clients could not be installed from PyPI" < <(printf 'clients %s\n' cs libcloud ansible)
        return
    fi
    recorded "${only_loopback[@]}" scripts/clients.sh simulator
}

# The tests of the programs that run on nodes. Those with HAProxy, NSD, dnsmasq, ZooKeeper and an ACME authority need these programs.
node_programs() {
    local only=() python=target/linters/bin/python3
    has python3 || { record_skips python "no Python" <<<"the tests of the programs on nodes" && return; }
    if ! has haproxy nsd dnsmasq dig openssl lego pebble restic age || ! has_zookeeper; then
        record_skips ingress "no HAProxy, NSD, dnsmasq, dig, lego, pebble, restic, age or ZooKeeper; scripts/host-setup.sh test installs them" \
            <<<"mesostack_node test_certificates, test_changes, test_clients, test_host_names, test_old_versions, test_programs, test_renewal, test_repository, test_saved_volumes and test_with_zookeeper"
        only=(test_confinement test_cron test_decisions test_encryption test_enter_task test_group_filter test_http_server test_jobs test_labels test_marathon_heap test_mesos_filter test_old_sandboxes test_overload test_releases test_rotation test_schedules test_team_secrets test_teams test_traffic test_volume_copies test_watch)
    fi
    git cat-file -e 94ed5e00 2>/dev/null || left_out "the programs on nodes beside those of 94ed5e00, which this clone lacks"
    if ! "$python" -c 'import cronsim' 2>/dev/null; then
        python=python3
        left_out "the comparison of schedules with cronsim; scripts/host-setup.sh test installs it"
    fi
    recorded timeout 1800 "${only_loopback[@]}" "$python" crates/mesostack-node/python/tests/run.py "${only[@]}"
}

oldest_rust() {
    scripts/check-oldest-rust.sh && return
    [ $? = 77 ] && left_out "the check with the oldest Rust, because neither rustup nor micromamba has installed it"
}

part "formatting" cargo fmt --all --check
part "scripts" scripts/lint-scripts.sh
part "the goals of faults" python3 -B -m unittest discover --quiet --start-directory tests/faults
part "the verdict of aging" python3 -B -m unittest discover --quiet --start-directory tests/real/parts/aging --top-level-directory tests/real/parts
part "the marks of pages" python3 -B -m unittest discover --quiet --start-directory tests/manual
if [ "$mode" != quick ] && part "the site and its links" scripts/site/build.sh; then
    part "the tests of the site" python3 -B -m unittest discover --quiet --start-directory tests/manual/site
fi
part "the scripts of a release" python3 -B -m unittest discover --quiet --start-directory tests/release
part "clippy" cargo clippy --locked --workspace --all-targets -- -D warnings
if part "build" build; then
    [ "$mode" != long ] || part "the oldest Rust" oldest_rust
    [ "$mode" = quick ] || part "without devcloud" cargo clippy --locked --package mesostack --no-default-features -- -D warnings
    # The tests of simulated clusters append the numbers of their repeated scenarios to this file.
    # `finish` also recognises the processes of tests by this variable, so the build must not have it.
    export MESOSTACK_COUNTS=$work/counts
    host_before=$(host_state)
    make_loopback_namespace
    if [ "$mode" = quick ]; then
        select_tests "kind(lib) or kind(bin) or package(workspace-checks)"
        part "unit tests" run_tests loopback "all()" "${only_loopback[@]}"
    else
        if [ "$mode" = long ]; then
            select_tests "all()"
        else
            select_tests "not ($only_long)"
        fi
        ! machines_can_run || uses_machines=yes
        # Simulated clusters never sleep and have no deadline in real time, so they get the processor time that the others leave.
        part "tests of simulated clusters" run_tests "${profile_prefix}simulated" "$simulated" scripts/test/low-priority.sh "${only_loopback[@]}" &
        part "tests on loopback" run_tests "${profile_prefix}loopback" "not ($on_machines or $simulated)" "${only_loopback[@]}"
        # On two cores, the tests on loopback would slow the starting clusters until their masters lose their sessions in ZooKeeper.
        part "tests on machines" run_tests machines "$on_machines" &
        on_machines_job=$!
        part "documentation tests" recorded timeout 600 "${only_loopback[@]}" cargo test --locked --workspace --doc
        [ "$mode" != long ] || part "third-party clients" clients
        # The programs on nodes take half a core, without which the machines answer `status` too late.
        wait "$on_machines_job"
        part "programs on nodes" node_programs
        wait
        if [ "$mode" = long ] && [ -n "${uses_machines:-}" ]; then
            part "third-party clients, machines" recorded scripts/clients.sh machines
        fi
        part "nothing left on the host" nothing_added_to_host "$host_before"
    fi
    [ ${#only_loopback[@]} = 0 ] || part "connections to loopback only" no_other_connections
fi

[ "$mode" != quick ] || left_out "integration tests, tests on machines, the manual's site and links, and the program without devcloud (make test)"
if [ "$mode" != long ]; then
    left_out "most kill points, long repetitions, and the check with the oldest Rust (make test-long)"
    left_out "on machines: killed applies, tests/faults, and the imported cluster's own first image (make test-long)"
    left_out "devcloud's QEMU guest, random kills with machines, page in Chromium, fuzzing and third-party clients (make test-long)"
fi
left_out "real Mesos and Marathon (make test-real PACKAGES=DIR); these tests use stand-ins"
left_out "a real CloudStack (make test-cloud); these tests use devcloud"
left_out "the licenses and sources of dependencies (make package)"
print_summary
