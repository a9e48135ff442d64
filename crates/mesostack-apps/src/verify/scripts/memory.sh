#!/bin/sh
# Takes TAKEN_MB of memory, and gives it back if the task is still there.
echo "$TOKEN takes"
perl -e 'push @taken, chr(1 + $_ % 100) x (1 << 20) for 1 .. $ENV{TAKEN_MB}' || exit
echo "$TOKEN has taken"
exec sleep infinity
