#!/usr/bin/env bash
# Runs applications and the day-two commands on a cluster with real Mesos and Marathon: run.sh PACKAGES [PART…]
# docs/contributing/real-programs.md describes the packages, the parts and the variables.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

if [ ! -d "${1:-}" ]; then
    echo "name a folder with the packages of Mesos and Marathon: make test-real PACKAGES=DIR" >&2
    exit 64
fi
[ "$(id -u)" = 0 ] || { echo "the zone's machines need root: run this as root" >&2 && exit 64; }
# shellcheck disable=SC2034 # the other files read the variables
packages=$(realpath "$1") number=${ZONE_NUMBER:-77}
zone=${ZONE:-real}
program=$(realpath "${MESOSTACK_PROGRAM:-$here/../../target/debug/mesostack}")
shift

# A part is a function part_NAME in parts/, and shared/ has what the parts share. Paths in both folders start at $here.
# These files only define functions and variables, so their order does not matter.
for file in "$here"/{shared,parts}/*.sh; do
    # shellcheck source=/dev/null # each file is checked by itself
    . "$file"
done

[ $# != 0 ] || set -- definitions plain tasks operations limits kernel
parts=("$@")
for part in "$@"; do
    declare -F "part_$part" >/dev/null || { echo "there is no part $part: see docs/contributing/real-programs.md" >&2 && exit 64; }
done

work=${KEEP:-$(mktemp -d)}
mkdir -p "$work"
cd "$work"

# Releases up to 0.1.8 refuse the section [risks], so they get a copy of the file without it.
if [ -n "${RELEASED:-}" ]; then
    cat >released <<END
#!/bin/sh
sed '/^\[risks\]\$/,/^\[/ { /^\[risks\]\$/d; /^\[/!d; }' mesostack.toml >released.toml
MESOSTACK_FILE=released.toml exec $(printf %q "$RELEASED") "\$@"
END
    chmod +x released
    RELEASED=$work/released
fi

finish() {
    local status=$?
    trap - EXIT
    stop_servers
    stop_store
    if [ -z "${KEEP:-}" ]; then
        "$program" zone down --name "$zone" || status=1
        rm -rf "$work"
    fi
    print_summary || status=1
    exit "$status"
}
trap finish EXIT
trap 'exit 130' INT TERM

start_zone
start_servers
[ -z "${BASE:-}" ] || need "the base $BASE" make_base "$BASE"
for part in "${parts[@]}"; do
    "part_$part"
done
