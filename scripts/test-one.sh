#!/usr/bin/env bash
# Compiles one crate, and runs its tests whose names contain NAME: test-one.sh CRATE[/TEST] [NAME]
#
# CRATE is a folder of crates/, with or without `mesostack-`, or `cli`. TEST names an integration test, to run in place of the unit tests.
set -euo pipefail
cd "$(dirname "$0")/.."

IFS=/ read -r crate test <<<"${1:-}"
name=${2:-}
target=(--lib)
case $crate in
cli | mesostack) crate=mesostack target=(--bin mesostack) ;;
workspace-checks) target=(--tests) ;;
esac
[ -d "crates/$crate" ] || crate=mesostack-$crate
[ -z "$test" ] || target=(--test "$test")
if [ ! -f "crates/$crate/Cargo.toml" ]; then
    echo "no test was run, since IN='${1:-}' names no folder of crates/: try \`make one IN=config NAME=ports\`" >&2
    exit 64
fi

export PATH=$PATH:/usr/sbin:/sbin
export PROPTEST_CASES=64 PROPTEST_RNG_SEED=${MESOSTACK_SEED:-1}
# Ignored tests can need machines or a real cloud. They run only by name, and those of `no_tests` never run.
# shellcheck source=scripts/test/requirements.sh
. scripts/test/requirements.sh
[ -z "$name" ] || target+=(--run-ignored all -E "not ($no_tests)" -- "$name")
# With workspace-checks, the dependencies have the same features as in `make test`, and are not compiled again.
exec cargo nextest run --locked --package "$crate" --package workspace-checks --profile one "${target[@]}"
