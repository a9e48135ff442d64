#!/usr/bin/env bash
# Prints the times of a first `apply` of 3 + 3 on containers with two programs, in turns: first_apply.sh EARLIER_PROGRAM [ROUNDS]
# The earlier program's demo makes the zone and the image. MESOSTACK_PROGRAM names another program than target/debug/mesostack.
# DATA_DISK gives the agents data disks of that size.
# Run `make build` first: the tests leave a program with an optimised devcloud.
set -euo pipefail
earlier=$(realpath "$1")
rounds=${2:-5}
program=$(realpath "${MESOSTACK_PROGRAM:-$(dirname "$0")/../target/debug/mesostack}")
work=$(mktemp -d)
export XDG_STATE_HOME=$work/state

demo() { "$earlier" demo --zone bench --port 8919 --public-range 198.19.19.0/24 --folder "$work/demo" "$@" >/dev/null; }
trap 'cd / && demo --down; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

demo --packages standin
cd "$work/demo"
[ -z "${DATA_DISK:-}" ] || sed -i "/^\[cluster\]\$/a agent_data_disk = \"$DATA_DISK\"" mesostack.toml
for _ in $(seq "$rounds"); do
    for one in earlier program; do
        "$program" destroy --yes --delete-data-disks --delete-snapshots >/dev/null
        started=$EPOCHREALTIME
        "${!one}" apply --yes >/dev/null
        jq -n "($EPOCHREALTIME - $started) * 10 | round / 10" >>"$work/$one"
    done
done
for one in earlier program; do
    jq -sr --arg program "${!one}" 'sort | "\($program): median \(.[length / 2 | floor]) s of \(.)"' "$work/$one"
done
