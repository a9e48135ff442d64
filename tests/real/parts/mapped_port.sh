# shellcheck shell=bash
# map_port runs as root on an agent. It does what Docker and Mesos do for a container in a bridge network, which agents
# without a kernel of their own cannot start: a web server gets the port 31999 of all the agent's addresses.
map_port() {
    set -e
    ip netns add mapped
    ip link add mapped up type bridge
    ip address add 192.168.222.1/24 dev mapped
    ip link add to-mapped master mapped up type veth peer name eth0 netns mapped
    printf '%s\n' 'address add 192.168.222.2/24 dev eth0' 'link set eth0 up' 'route add default via 192.168.222.1' | ip -n mapped -batch -
    sysctl -qw net.ipv4.ip_forward=1
    nft 'table ip mapped {
        chain in { type nat hook prerouting priority dstnat; fib daddr type local tcp dport 31999 dnat to 192.168.222.2:8000; }
        chain out { type nat hook postrouting priority srcnat; ip saddr 192.168.222.2 masquerade; }
    }'
    systemd-run --quiet --property NetworkNamespacePath=/run/netns/mapped --property WorkingDirectory=/usr/share/common-licenses \
        python3 -m http.server 8000
}
