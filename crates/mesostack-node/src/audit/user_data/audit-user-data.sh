# shellcheck shell=bash
# Prints the places at which a task reaches the node's user-data. It follows audit-services.sh and user-data-places.sh.
# It connects only to the router, and sends no request. The caller has to wait for the jobs in the background.
as_task=(setpriv --reuid=65534 --regid=65534 --clear-groups)

# Prints the router's addresses in the cluster's network, which has the numbers from FIRST to LAST.
own_routers() {
    routers | awk -F . -v first="$FIRST" -v last="$LAST" '{ number = (($1 * 256 + $2) * 256 + $3) * 256 + $4 } number >= first + 0 && number <= last + 0'
}

# open_ports COMMAND…: prints the router's ports to which a program connects that the command starts.
open_ports() {
    local router port
    for router in $(own_routers); do
        for port in "${PORTS[@]}"; do is_open "$router" "$port" "$@" && echo "$router:$port" & done
    done
    wait
}

# Prints the network namespace of one task for each bridge, which the gateway of the namespace identifies.
# It takes the process with the lowest id, since the later processes of a task can end at any time.
bridge_namespaces() {
    local own
    own=$(stat -Lc %i "$PROCESSES/self/ns/net")
    stat -Lc '%i %n' "$PROCESSES"/[0-9]*/ns/net 2>/dev/null | sort -V | awk -v own="$own" '$1 != own && !seen[$1]++ { print $2 }' |
        while read -r namespace; do
            awk -v namespace="$namespace" '$2 == "00000000" { print $3, namespace }' "${namespace%ns/net}net/route" 2>/dev/null
        done | awk '!seen[$1]++ { print $2 }'
}

# fact NAME: prints the lines of standard input as one fact.
fact() { echo "$1 $(sort -u | paste -sd ' ')"; }

if [ "$("${as_task[@]}" id -u)" = 65534 ]; then
    open_ports "${as_task[@]}" | fact user-data-ports &
    for namespace in $(bridge_namespaces); do open_ports nsenter "--net=$namespace" "${as_task[@]}" & done | fact user-data-bridge-ports &
    {
        copies "${as_task[@]}"
        for drive in $(config_drives); do
            if "${as_task[@]}" test -r "$drive" || [ -n "$(fstab_lines "$drive")" ] || findmnt --source "$drive" >/dev/null; then echo "$drive"; fi
        done
    } | fact user-data-files
    # Without a task in a bridge network, only the rule shows what such a task would reach.
    echo "user-data-bridge-rules $(nft list chain ip "$TABLE" forward 2>/dev/null | grep -c drop)"
else
    echo "user-data-trial failed"
fi
