#!/usr/bin/env bash
# Runs apt-get, and waits while another program has one of the locks of apt or dpkg: apt-get-waiting.sh SECONDS ARGUMENT…
#
# apt's own option DPkg::Lock::Timeout waits neither for the lock of the package lists nor for that of the downloads.
set -euo pipefail
[ $# -ge 2 ] || { echo "usage: $0 SECONDS ARGUMENT…" >&2 && exit 64; }
limit=$1
shift

shown=''
while true; do
    status=0
    { errors=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get "$@" 2>&1 >&3) || status=$?; } 3>&1
    if [ "$status" = 0 ] || ! lock=$(grep -m 1 -E 'Could not get lock|locked by another process' <<<"$errors"); then
        [ -z "$errors" ] || echo "$errors" >&2
        exit "$status"
    fi
    if [ "$SECONDS" -ge "$limit" ]; then
        echo "apt-get cannot run, since another program still uses apt after $limit s (${lock#E: }). Run the command again when that program has ended" >&2
        exit "$status"
    fi
    [ "$lock" = "$shown" ] || echo "waiting up to $limit s for another program that uses apt (${lock#E: })"
    shown=$lock
    sleep 2
done
