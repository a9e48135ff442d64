# shellcheck shell=sh
# Prints a port for an executor that starts now: one of the COUNT ports from FIRST, or 0 if all 20 that it tries are taken.
# Executors that start together have different process ids or different namespaces, so they try different ports.
PATH=/usr/bin:/bin
place=$(($$ + $(stat -Lc %i /proc/self/ns/pid)))
for _ in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do
    port=$((FIRST + place % COUNT))
    if ! grep -qs "^ *[0-9]*: [0-9A-F]*:$(printf %04X "$port") " /proc/net/tcp /proc/net/tcp6; then
        echo "$port"
        exit
    fi
    place=$((place + 1009))
done
echo 0
