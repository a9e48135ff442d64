# WireGuard between the nodes: what the guest network shows, failed requests while it changes, and nodes that come and go.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# with_encryption true|false [AGENTS]
with_encryption() {
    write_file 3 "${2:-3}" "${with_tasks[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]" 'ports = [10009]' '[security]' "encryption = $1"
}

keys_known_to() { as_root_on "$1" wg show all peers | cut -f2 | sort; }
key_of() { as_root_on "$1" wg show all public-key | cut -f2; }
knows() { keys_known_to "$1" | grep -qxF "$2"; }
forgot() { keys_known_to "$1" >keys.txt && ! grep -qxF "$2" keys.txt; }

# captures COMMAND…: writes the packets between the nodes during a command to nodes.pcap. The guest network's bridge is in the router.
captures() {
    local router bridge nodes capture status=0
    router=$zone-r-$(cloud listNetworks | jq -r '.[].network[0].id | gsub("-"; "")')
    bridge=$(ip -n "$router" -o link show type bridge | awk -F': ' '{ print $2; exit }')
    nodes=$(mesostack output --json | jq -r '[(.masters + .agents)[].address] | join(" or ")')
    ip netns exec "$router" tcpdump -Z root -B 32768 -i "$bridge" -w nodes.pcap "(ip src $nodes) and (ip dst $nodes)" 2>tcpdump.log &
    capture=$!
    within 10 grep -q listening tcpdump.log && "$@" || status=1
    kill "$capture" && wait "$capture" && return "$status"
}

# Sends a request with a marker, deploys the web server again, and makes Mesos and Marathon elect other leaders.
deploy_and_elect() {
    local leader
    says_hello routed web.example "?$marker" && deploy_again && leader=$(mesostack status --json | jq -r .leading_master) &&
        as_root_on "$leader" systemctl restart mesos-master marathon && mesostack status --wait-healthy 3m >/dev/null
}

# Prints how often the capture has the marker, ZooKeeper's password, and the operator's login for Mesos.
count_secrets() {
    local secrets text
    secrets=$(as_root_on master-1 cat /etc/mesostack/secrets.json | jq -r \
        '.generations | to_entries[0] | .value.zookeeper, ("operator-\(.key):\(.value.operator)" | @base64)')
    for text in "$marker" $secrets; do { grep -aoF "$text" nodes.pcap || true; } | wc -l; done | paste -sd' '
}

other_packets() { tcpdump -nr nodes.pcap 'not (udp portrange 507-508 or tcp port 22)' 2>/dev/null; }

# shows PATTERN: succeeds if the counts of a new capture match.
shows() {
    local counts
    captures deploy_and_elect && counts=$(count_secrets) || return
    note "marker, ZooKeeper's and the operator's password: $counts times in $(tcpdump -r nodes.pcap -nq 2>/dev/null | wc -l) packets, of which $(other_packets | wc -l) are neither WireGuard nor SSH"
    [[ $counts =~ $1 ]]
}
shows_nothing() { shows '^0 0 0$' && ! other_packets | grep -m 10 .; }

# Notes the rate of requests through the ingress to HAProxy as a task, which answers faster than any other part.
# At the port 80, the router would close the connection after each request.
note_rate() {
    # shellcheck disable=SC2016 # the task's shell expands it
    start_with_labels web '{HAPROXY_0_VHOST: "fast.example", HAPROXY_0_PORT: "10009"}' '.id = "/fast" | .cpus = 0.1 | .mem = 128 | .cmd = "printf \"global\\nmaxconn 500\\nlisten web\\nmode http\\nbind :$PORT0\\nhttp-request return status 200 content-type text/plain string hello\\n\" >cfg && exec /usr/sbin/haproxy -f cfg"'
    soon_says_hello routed fast.example && sleep 5 && wrk -t1 -c20 -d15s -H 'Host: fast.example' "http://$public:10009/" >wrk.txt || return
    note "$1: $(awk '/^Requests/ { print $2 }' wrk.txt) requests a second"
    remove fast && ! grep Non-2xx wrk.txt
}

pids() { as_root_on "$1" systemctl show --property MainPID zookeeper mesos-master marathon mesos-gateway mesos-agent; }
restarts_nothing() {
    local before
    before=$(pids master-1 && pids agent-1) && "$@" && [ "$(pids master-1 && pids agent-1)" = "$before" ]
}

is_killed_and_continues() {
    timeout --signal KILL 12 "$program" "$@" --lease 15s && return 1
    mesostack "$@" --wait
}

changes_key_of() {
    local before
    before=$(key_of "$1") && knows agent-2 "$before" && "${@:2}" && within 10 forgot agent-2 "$before" && forgot master-1 "$before"
}
joins() { with_encryption true 4 && mesostack apply --yes && within 10 knows agent-2 "$(key_of agent-4)"; }
shrink() { with_encryption true 3 && mesostack apply --yes --remove agent-4; }

# The agent boots without the service of the tunnel. Its Mesos agent keeps trying to reach the masters, and only SSH works.
stays_silent() {
    as_root_on agent-3 systemctl disable --quiet mesostack-encryption && cloud_job rebootVirtualMachine "id=$(machine_id agent-3)" &&
        within 120 as_root_on agent-3 systemctl is-active mesos-agent && sleep 10 &&
        ! as_root_on master-1 curl -s --max-time 3 "http://$(address_of agent-3):9100/" &&
        as_root_on master-1 ssh-keyscan "$(address_of agent-3)" | grep ssh- &&
        as_root_on agent-3 nft list table inet mesostack-encryption | grep 'counter packets [1-9]'
}
fails_closed() { captures stays_silent && ! other_packets | grep -m 10 .; }

# An agent is cut off while all masters get new machines, and so knows no key of a present master.
misses_all_masters() {
    local master machine
    machine=$(machine_id agent-3)
    mesostack zone cut --name "$zone" mesos-agent-3 || return
    for master in master-{1,2,3}; do mesostack replace --yes "$master" || return; done
    mesostack zone reconnect --name "$zone" mesos-agent-3 && within 60 ends_with 3 'agent-3 cannot be reached through WireGuard' mesostack status &&
        mesostack heal --yes | tee heal.txt && ! grep replace heal.txt && [ "$(machine_id agent-3)" = "$machine" ]
}

serves() { "$@" && mesostack status --wait-healthy 5m && log_in && soon_says_hello routed web.example; }
has_no_tunnel() { ! as_root_on "$1" sh -c '"ip link; ip rule; nft list tables; ls /etc/mesostack"' | grep -E 'mesostack-wg|5060|encryption'; }

# start_web_servers true|false
start_web_servers() {
    with_encryption "$1"
    need "image build with [ingress]" build_image "$program"
    need "apply" mesostack apply --yes
    [ -z "${KEEP:-}" ] || need "the protection of the file" mesostack apply --yes --secure
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    remove web
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1'
    need "a host name" soon_says_hello routed web.example
}

# A running cluster gets encryption and new keys, and loses the encryption again.
part_encryption() {
    local public failures marker=marker-$RANDOM$RANDOM
    start_web_servers false
    check "the guest network shows the marker and the passwords" shows '^[1-9][0-9]* [1-9][0-9]* [1-9]'
    check "requests without encryption" note_rate "without encryption"
    with_encryption true
    check "audit misses the encryption" ends_with 3 'is not encrypted' mesostack audit
    need "no request fails while encryption is turned on" restarts_nothing fails_no_request on mesostack apply --secure --yes
    check "the guest network shows nothing of them" shows_nothing
    check "audit" mesostack audit
    check "requests with encryption" note_rate "with encryption"
    check "no request fails while the keys change" changes_key_of agent-1 fails_no_request "new keys" mesostack rotate --all --yes
    log_in
    check "audit with the new keys" mesostack audit
    with_encryption false
    check "no request fails while encryption is turned off" restarts_nothing fails_no_request off mesostack apply --secure --yes
    check "nothing of the tunnel is left" has_no_tunnel agent-1
    with_encryption true
    check "a killed change continues" fails_no_request "on, with a kill" is_killed_and_continues apply --secure --yes
    check "an empty plan" mesostack plan
}

# Nodes of an encrypted cluster come, go, and return.
part_encrypted_nodes() {
    local public failures
    start_web_servers true
    check "a new agent" serves joins
    check "a removed agent's key is gone" changes_key_of agent-4 serves shrink
    check "a replaced agent's key is gone" changes_key_of agent-1 serves mesostack replace --yes agent-1
    check "an agent without its tunnel sends no clear text after a boot" fails_closed
    check "status names that agent" ends_with 3 'agent-3 cannot be reached through WireGuard' mesostack status
    check "the agent returns with its tunnel" serves as_root_on agent-3 systemctl enable --now mesostack-encryption
    check "heal brings back an agent that has missed all new masters" serves misses_all_masters
    need "another image" mesostack image build
    check "no request fails during an upgrade" changes_key_of master-2 fails_no_request upgrade mesostack upgrade --yes
    check "recover after two masters were destroyed" serves recover_without master-2 master-3
    check "audit" mesostack audit
    check "an empty plan" mesostack plan
}

# sends_much NAME: a container in a bridge network sends a file of many packets to a master.
sends_much() {
    local status=0
    change='.cmd |= "mkdir -p /tmp/www && cd /tmp/www && head -c 3000000 /dev/zero >much && echo hello >index.html && " + sub("/www"; ".")' runs "$1" &&
        [ "$(ask "$1" much | wc -c)" = 3000000 ] || status=1
    remove "$1" && return "$status"
}

# The kernel's module and containers in bridge networks, on an agent with a kernel of its own.
part_encrypted_kernel() {
    local name
    patience=600
    start_zone --qemu
    write_file 1 0 "${with_kernel[@]}" '[security]' 'encryption = true'
    build_with_limits || return 0
    need "apply with an agent under QEMU" mesostack apply --yes
    log_in
    check "the agent uses the kernel's module" has_module
    for name in docker bridge; do check "3 MB from a container: $name" sends_much "$name"; done
    check "audit" mesostack audit
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
