#!/usr/bin/env bash
# Runs an entry of docs/guides/cron.md as cron would, while another run has the lease: run-entry.sh PROGRAM WORD
#
# WORD chooses the entry, such as `backup`. The current folder has mesostack.toml, and is also the user's home and ~/cluster.
# The output and the exit status are those of the entry.
set -euo pipefail
[ $# = 2 ] || { echo "usage: $0 PROGRAM WORD" >&2 && exit 64; }
program=$1
guide=$(dirname "$0")/../../docs/guides/cron.md

block() { awk -v start="\`\`\`$1" '/^```/ { inside = $0 == start; next } inside' "$guide"; }
fail() { echo "$1" >&2 && exit 99; }

entry=$(block cron | grep "mesostack $2 " | cut -d' ' -f6-)
# The guide says so for a cluster without data disks.
grep -q data_disk mesostack.toml || entry=${entry/ --snapshots --keep 2/}
[[ $entry != *%* ]] || fail "cron would end the entry at its percent sign"
mkdir -p .cargo/bin
ln -sfn "$program" .cargo/bin/mesostack
ln -sfn . cluster
install -m 600 /dev/null mesostack.env
block env >mesostack.env
for name in "${!CLOUDSTACK_@}"; do printf 'export %s=%q\n' "$name" "${!name}"; done >>mesostack.env

# A run keeps the lease while its question is open. `script` gives that run a terminal.
rm -f question.txt
exec {answer}> >(timeout 1h script -qfc "$(printf %q "$program") stop --wait" question.txt >/dev/null)
asking=$!
answer_no() {
    trap - EXIT
    echo n >&"$answer"
    wait "$asking" || true
}
trap answer_no EXIT
timeout 5m sh -c 'until grep -qsF "[y/N]" question.txt; do sleep 0.2; done' || fail "no run has taken the lease: $(cat question.txt)"

timeout 1h env -i "HOME=$PWD" "LOGNAME=$(id -un)" PATH=/usr/bin:/bin SHELL=/bin/sh /bin/sh -c "$entry" </dev/null &
running=$!
# `timeout` leads the process group of the entry.
is_waiting() { pgrep -g "$running" -f '^mesostack .*--wait=' >/dev/null; }
while kill -0 "$running" 2>/dev/null && ! is_waiting; do sleep 0.2; done
# A backup without snapshots takes no lease.
if [[ $entry == *--wait=* && ($2 != backup || $entry == *--snapshots*) ]]; then
    sleep 5
    is_waiting || fail "the entry has not waited for the lease"
fi
answer_no
wait "$running"
