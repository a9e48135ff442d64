# Waits until processes are gone, units run and ports are open. Prints what is still missing after the time limit.
# await-services.sh SECONDS "PROCESS…" "UNIT…" "PORT…"
# shellcheck shell=sh
deadline=$(($(date +%s) + $1))
missing() {
    for process in $1; do
        if name=$(cat "/proc/$process/comm" 2>/dev/null); then echo "$name is still stopped" && return; fi
    done
    for unit in $2; do
        systemctl --quiet is-active "$unit" || { echo "$unit does not run" && return; }
    done
    for port in $3; do
        grep -qE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$port") [0-9A-F:]+ 0A " /proc/net/tcp /proc/net/tcp6 ||
            { echo "port $port is closed" && return; }
    done
}
while what=$(missing "$2" "$3" "$4") && [ -n "$what" ] && [ "$(date +%s)" -lt "$deadline" ]; do sleep 0.5; done
echo "$what"
