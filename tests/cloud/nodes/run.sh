#!/usr/bin/env bash
# Runs a part with real nodes in the account whose keys are in the environment, or continues that part: run.sh PART
# docs/contributing/real-cloudstack.md describes the parts and the variables.
# shellcheck disable=SC2034 # the other files read the variables
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

for file in "$here"/../../real/shared/{checks,images,nodes,routes}.sh \
    "$here"/{calls,cluster,configuration,database,progress,removal,snapshots,stages}.sh; do
    # shellcheck source=/dev/null # each file is checked by itself
    . "$file"
done

refuse() { echo "$1: see docs/contributing/real-cloudstack.md" >&2 && exit 64; }

require() {
    local variable
    for variable in "$@"; do [ -n "${!variable:-}" ] || refuse "set $variable"; done
}

part=${1:-}
case $part in
nodes) stages=(first_apply database upgrade snapshots restarts lost_cluster) ;;
nodes-leader) stages=(first_apply database lost_leader) ;;
nodes-vpc) stages=(first_apply_in_vpc database) ;;
*) refuse "name one of the parts nodes, nodes-leader and nodes-vpc" ;;
esac

require CLOUDSTACK_API_URL CLOUDSTACK_API_KEY CLOUDSTACK_SECRET_KEY
program=$(realpath -m "${MESOSTACK_PROGRAM:-$here/../../../target/debug/mesostack}")
for tool in "$program" curl flock jq openssl python3; do command -v "$tool" >/dev/null || refuse "$tool is missing"; done
slowness=${SLOWNESS:-1}
[[ $slowness =~ ^[1-9][0-9]?$ ]] || refuse "SLOWNESS has to be a number from 1 to 99"
export MESOSTACK_DEADLINE_FACTOR=$slowness
patience=$((180 * slowness))
poll_seconds=$((slowness > 1 ? 10 : 2))
for variable in CLEAN KEEP_IMAGE; do [[ ${!variable:-1} = 1 ]] || refuse "$variable has to be 1 or empty"; done

if [ -z "${CLEAN:-}" ]; then
    require CLOUDSTACK_ZONE CLOUDSTACK_OFFERING ALLOW
    [ -n "${IMAGE:-}" ] || require BASE
    [ -z "${PACKAGES:-}" ] || compgen -G "$PACKAGES/*.deb" >/dev/null || refuse "PACKAGES has to be a folder with .deb files"
    [ -z "${SETTINGS:-}" ] || [ -f "$SETTINGS" ] || refuse "SETTINGS has to be a file"
    for stage in ${STAGES:-}; do [[ $stage = [1-${#stages[@]}] ]] || refuse "the part $part has no stage $stage"; done
    packages=${PACKAGES:+$(realpath "$PACKAGES")}
    own_settings=$(realpath "${SETTINGS:-/dev/null}")
    # With the name of an existing cluster, the test would change that cluster, and destroy it with its disks.
    ! grep -E '^\s*(\[|((cluster|network|image)\.name|network\.vpc|access\.key_pair|cloud\.project)\s*=)' "$own_settings" >&2 ||
        refuse "remove the lines above from SETTINGS"
fi

# The caller's own cluster, key and login stay out of the test.
unset MESOSTACK_{FILE,SSH_KEY,LOGIN_FILE,ADDRESS,USER,PASSWORD,CERTIFICATE}
umask 077
runs=$(realpath -m "${STATE:-${XDG_STATE_HOME:-$HOME/.local/state}/mesostack-test}/$part")
mkdir -p "$runs"
exec {lock}>"$runs/lock"
flock --nonblock "$lock" || refuse "another test is using $runs"
trap 'exit 130' INT TERM HUP

if [ -n "${CLEAN:-}" ]; then remove_all_runs; else run_part; fi
