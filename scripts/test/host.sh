# The host during a run of tests: a network namespace for the tests without machines, and the remains of tests.
# shellcheck shell=bash disable=SC2154,SC2034 # test.sh sets and reads the variables
namespace=mesostack-tests-$$
# The command that runs a program in the namespace. It is empty without one.
only_loopback=()

# Makes a network namespace that has only loopback. It refuses packets to other addresses, and records them.
# Name lookups are refused without a record, since Java and Python look up the host's own name.
make_loopback_namespace() {
    if ! is_root || ! has ip nft nsenter || ! ip netns add "$namespace"; then
        record_skips netns "no network namespace: it needs root, ip, nft and nsenter" <<<"the check that tests connect only to loopback"
        return
    fi
    only_loopback=(nsenter "--net=/run/netns/$namespace")
    ip -n "$namespace" link set lo up
    ip -n "$namespace" route add default dev lo src 127.0.0.1
    "${only_loopback[@]}" nft -f - <<'END'
table ip tests {
    set others { type ipv4_addr . inet_service; flags dynamic; size 1000; }
    chain output {
        type filter hook output priority 0;
        ip daddr != 127.0.0.0/8 meta l4proto { tcp, udp } th dport 53 reject
        ip daddr != 127.0.0.0/8 meta l4proto { tcp, udp } add @others { ip daddr . th dport } reject
    }
}
END
}

no_other_connections() {
    "${only_loopback[@]}" nft --json list set ip tests others >"$work/others.json" || return
    ! jq -r '.nftables[].set.elem[]? | "a test tried to connect to \(.concat | join(":"))"' "$work/others.json" | grep .
}

remove_loopback_namespace() {
    [ ${#only_loopback[@]} != 0 ] || return 0
    ip netns pids "$namespace" | xargs -r kill -KILL
    ip netns delete "$namespace"
}

# Ends nextest, which ends its tests.
stop_jobs() {
    local job
    for job in $(jobs -p); do ps -o pid= --ppid "$job" | xargs -r kill; done
    wait
}

# kill_processes_with NAME=VALUE: kills the processes that have inherited this variable from the run.
# A mesostack that an interrupted test has started would go on for minutes, since it tries to clean up in a zone that is gone.
kill_processes_with() {
    local file
    while read -r file; do
        kill -KILL "${file//[^0-9]/}" 2>/dev/null
    done < <(grep -lszxF -- "$1" /proc/[0-9]*/environ)
}

# Prints what a test could leave on the host, one line each.
host_state() {
    {
        if is_root; then
            ip netns list | awk -v own="$namespace" '$1 != own { print "network namespace " $1 }'
            ip -brief link | awk '{ print "link " $1 }'
            nft list tables
            findmnt --raw --noheadings --output TARGET | awk -v own="$namespace" '/mesostack/ && !index($0, own) { print "mount " $0 }'
            losetup --noheadings --output BACK-FILE | sed 's/^/loop device of /'
            find /sys/fs/cgroup -maxdepth 3 -path '*/mesostack/*' -type d
            find /var/lib/mesostack/zones /var/tmp/mesostack-* -maxdepth 1
        fi
        ps -e -o pid=,args= | awk -v built="$PWD/target/" 'index($2, built) == 1 || ($2 ~ /nspawn|qemu|dnsmasq|haproxy/ && /mesostack/)'
        [ ${#only_loopback[@]} = 0 ] || ip netns pids "$namespace" | xargs -r ps -o pid=,args= -p
    } 2>/dev/null | sort
}

# nothing_added_to_host STATE
nothing_added_to_host() {
    ! comm -13 <(printf '%s\n' "$1") <(host_state) | grep -vx /var/lib/mesostack/zones | sed 's/^/left on the host: /' | grep .
}

# Removes the zones of tests that were ended by a signal. Other tests remove their zones themselves.
remove_test_zones() {
    local folder name
    [ -n "${uses_machines:-}" ] || return 0
    for folder in /var/lib/mesostack/zones/e2e-clusters /var/tmp/mesostack-{t-*,conform}; do
        [ -d "$folder" ] || continue
        name=${folder##*/}
        target/debug/mesostack zone down --quiet --name "${name#mesostack-}"
        findmnt --raw --noheadings --output TARGET | grep "^$folder/" | sort -r | xargs -r umount
        losetup --noheadings --output NAME,BACK-FILE | awk -v folder="$folder/" 'index($2, folder) == 1 { print $1 }' | xargs -r losetup --detach
        rm -rf --one-file-system "$folder"
    done
}
