#!/bin/sh
# Runs a command with the processor time that other programs leave: low-priority.sh COMMAND…
#
# If Linux has autogroups, it first divides the processors among sessions, and `nice` only counts within a session.
if [ -w /proc/self/autogroup ]; then
    exec setsid --wait sh -c 'echo 19 >/proc/self/autogroup; exec nice -n 19 "$@"' sh "$@"
fi
exec nice -n 19 "$@"
