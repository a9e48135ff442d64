#!/usr/bin/env bash
# Runs applications and the day-two commands on a cluster with real Mesos and Marathon: run.sh PACKAGES [PART…]
# docs/reference/real-programs.md describes the packages, the parts and the variables.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

if [ ! -d "${1:-}" ]; then
    echo "name a folder with the packages of Mesos and Marathon: make test-real PACKAGES=DIR" >&2
    exit 64
fi
[ "$(id -u)" = 0 ] || { echo "the zone's machines need root: run this as root" >&2 && exit 64; }
packages=$(realpath "$1")
shift
parts=("$@")
[ ${#parts[@]} != 0 ] || parts=(definitions plain tasks operations limits kernel)
program=$(realpath "${MESOSTACK_PROGRAM:-$here/../../target/debug/mesostack}")
work=${KEEP:-$(mktemp -d)}
mkdir -p "$work"
cd "$work"

# shellcheck source=tests/real/checks.sh
. "$here/checks.sh"
# shellcheck source=tests/real/zone.sh
. "$here/zone.sh"
# shellcheck source=tests/real/bases.sh
. "$here/bases.sh"
# shellcheck source=tests/real/applications.sh
. "$here/applications.sh"
# shellcheck source=tests/real/parts.sh
. "$here/parts.sh"
# shellcheck source=tests/real/data.sh
. "$here/data.sh"
# shellcheck source=tests/real/new_clusters.sh
. "$here/new_clusters.sh"
# shellcheck source=tests/real/gaps.sh
. "$here/gaps.sh"
# shellcheck source=tests/real/service.sh
. "$here/service.sh"
# shellcheck source=tests/real/ingress.sh
. "$here/ingress.sh"
# shellcheck source=tests/real/logins.sh
. "$here/logins.sh"
# shellcheck source=tests/real/faults.sh
. "$here/faults.sh"
# shellcheck source=tests/real/absent_nodes.sh
. "$here/absent_nodes.sh"
# shellcheck source=tests/real/networks.sh
. "$here/networks.sh"
# shellcheck source=tests/real/changes_of_others.sh
. "$here/changes_of_others.sh"
# shellcheck source=tests/real/week.sh
. "$here/week.sh"
# shellcheck source=tests/real/definitions.sh
. "$here/definitions.sh"
# shellcheck source=tests/real/remarks.sh
. "$here/remarks.sh"
# shellcheck source=tests/real/frameworks.sh
. "$here/frameworks.sh"
# shellcheck source=tests/real/encryption.sh
. "$here/encryption.sh"

finish() {
    local status=$?
    trap - EXIT
    stop_servers
    if [ -z "${KEEP:-}" ]; then
        "$program" zone down --name "$zone" || status=1
        rm -rf "$work"
    fi
    print_summary || status=1
    exit "$status"
}
for part in "${parts[@]}"; do
    declare -F "part_$part" >/dev/null || { echo "there is no part $part: see docs/reference/real-programs.md" >&2 && exit 64; }
done
trap finish EXIT
trap 'exit 130' INT TERM

start_zone
start_servers
[ -z "${BASE:-}" ] || need "the base $BASE" make_base "$BASE"
for part in "${parts[@]}"; do
    "part_$part"
done
