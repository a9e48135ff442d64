# A cluster in a shared network, beside a machine of another account. Each part replaces the zone, and leaves no cluster.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

machine_address_of() { mesostack output --json | jq -er --arg name "mesos-$1" '.machine_addresses[$name]'; }
masters_addresses() { mesostack output --json | jq -r '.public_addresses | join(",")'; }
as_stranger() { mesostack zone exec --name "$zone" "${stranger_name:-stranger}" -- "$@"; }
keeps_addresses() {
    local before
    before=$(masters_addresses) && "$@" && [ "$(masters_addresses)" = "$before" ]
}

# deploy_stranger ADDRESS: the root admin's account is another account too. Sets `stranger_id`.
deploy_stranger() {
    stranger_id=$(as_admin cloud_job deployVirtualMachine "name=${stranger_name:-stranger}" "ipaddress=$1" "zoneid=$(first_id true listZones)" \
        "networkids=$(first_id true listNetworks)" "serviceofferingid=$(first_id '.name == "t1.small"' listServiceOfferings)" \
        "templateid=$(first_id '.name == "Debian 12"' listTemplates templatefilter=featured)") &&
        within 120 as_stranger systemctl is-active --quiet ssh </dev/null
}

# Prints the name and the address of the account's first machine, which has to run.
first_machine() { cloud listVirtualMachines state=Running | jq -er 'first(.[].virtualmachine[]?) | "\(.name) \(.nic[0].ipaddress)"'; }

# Gives that machine a server at a low and at a high port, and scans the machine once it has a firewall.
first_machine_is_closed() {
    local name address link port
    within 300 first_machine >machine.txt && read -r name address <machine.txt || return
    local inside=(mesostack zone exec --name "$zone" "$name" --)
    within 600 "${inside[@]}" sh -c 'nft list tables | grep -q mesostack' </dev/null || return
    for port in 8000 40000; do
        "${inside[@]}" systemd-run --property RuntimeMaxSec=60 python3 -m http.server --bind :: "$port" </dev/null &&
            within 30 "${inside[@]}" bash -c ": </dev/tcp/$address/$port" </dev/null || return
    done
    link=$("${inside[@]}" ip -json -6 address show dev eth0 scope link </dev/null | jq -er 'first(.[].addr_info[].local // empty)') &&
        as_stranger python3 - "$address" "$link%eth0" <"$here/parts/open_ports.py" >open.txt || return
    note "open ports of $name: [$(paste -sd, open.txt)]"
    # An empty list counts only if the servers have run until now.
    [ ! -s open.txt ] && "${inside[@]}" bash -c ": </dev/tcp/$address/40000" </dev/null
}

build_beside_stranger() {
    deploy_stranger "198.19.$number.200" || return
    build_image "$program" &
    local build=$!
    check "the stranger finds no open port of the build machine" first_machine_is_closed
    wait "$build"
}

# Scans each machine, the link-local IPv6 addresses of two nodes, and their addresses inside of WireGuard.
stranger_finds_no_port() {
    local node link targets
    mapfile -t targets < <(mesostack output --json | jq -r '.machine_addresses[]')
    for node in master-1 agent-1; do
        link=$(as_root_on "$node" ip -json -6 address show dev eth0 scope link | jq -er 'first(.[].addr_info[].local // empty)') &&
            as_stranger ip route replace "$(address_of "$node")" via "$(machine_address_of "$node")" </dev/null || return
        targets+=("$link%eth0" "$(address_of "$node")")
    done
    # The stranger's own SSH shows that the scan finds ports.
    as_stranger python3 - "$1" "${targets[@]}" <"$here/parts/open_ports.py" >open.txt || return
    note "open ports of ${#targets[@]} addresses of nodes: [$(grep -v "^$1 " open.txt | paste -sd,)]"
    grep -qx "$1 22" open.txt && ! grep -v "^$1 " open.txt
}

gets_page() { as_root_on "$1" "${@:3}" wget -q -T 5 -t 1 -O /dev/null "http://$2/"; }
mapped_port_works() {
    printf '%s\nmap_port\n' "$(declare -f map_port)" | mesostack ssh agent-1 -- sudo bash &&
        within 30 gets_page master-2 "$(address_of agent-1):31999" &&
        gets_page agent-1 "$(address_of master-2):9100" ip netns exec mapped &&
        as_root_on agent-1 ip netns exec mapped timeout 5 bash -c "':</dev/tcp/198.18.$number.1/53'"
}

every_master_routes() {
    local public
    for public in $(masters_addresses | tr , ' '); do soon_says_hello routed web.example || return; done
}

audit_notices_missing_rules() {
    local status=0
    as_root_on agent-1 systemctl stop mesostack-shared-network && as_root_on agent-1 nft add rule inet mesostack-shared incoming accept &&
        ends_with 3 'are not in force' mesostack audit || status=1
    as_root_on agent-1 systemctl start mesostack-shared-network && return "$status"
}

# Both a name and the address of a balancer lead to the first master here.
serves_public_names() {
    local name first
    first=$(machine_address_of master-1)
    echo 'public_names = ["mesos.example", "192.0.2.9"]' >>mesostack.toml && mesostack apply --yes || return
    for name in mesos.example 192.0.2.9; do
        curl --noproxy '*' --config cluster.curl -fsS --max-time 20 --connect-to "::$first:" "https://$name:8080/ping" || return
    done
}

# A restart of the relay would refuse clients until its connections have ended.
gets_further_port() {
    local started start_time=(as_root_on master-1 systemctl show --property ExecMainStartTimestamp mesostack-relay)
    sed -i 's/^\[ingress\]$/&\nports = [10001]/' mesostack.toml
    started=$("${start_time[@]}") && mesostack apply --yes &&
        within 10 bash -c ": </dev/tcp/$(machine_address_of master-1)/10001" && prints "$started" "${start_time[@]}"
}

refuses_connections() { ends_with 1 'Connection refused' timeout 5 bash -c ": </dev/tcp/$1/$2"; }

# Clients then try another master at once.
cut_master_refuses() {
    local address status=0
    address=$(machine_address_of master-3)
    as_root_on master-3 nft "'table inet cut { chain tunnels { type filter hook input priority 0; udp dport 507-508 drop; }; }'" &&
        within 60 refuses_connections "$address" 80 && within 60 refuses_connections "$address" 8080 || status=1
    as_root_on master-3 nft delete table inet cut && mesostack status --wait-healthy 5m && return "$status"
}

reboots() { restart_machine "$1" && sleep 15 && mesostack status --wait-healthy 5m; }
has_no_groups_or_machines() {
    cloud listSecurityGroups | jq -e '[.[].securitygroup[].name] == ["default"]' && cloud listVirtualMachines | jq -e '.[].virtualmachine == null'
}

# A build without SSH takes no files of this computer.
serve_packages() {
    local package sources=()
    ! is_clusterd || return 0
    for package in "$packages"/*.deb; do
        cp "$package" served/
        sources+=("{ url = \"http://$servers/${package##*/}\", sha256 = \"$(sha256sum <"$package" | cut -d' ' -f1)\" },")
    done
    sed -i "s|^packages = .*|packages = { debs = [${sources[*]}] }|" mesostack.toml
}

# start_shared_zone OPTION…: replaces the zone. The options of `zone up` choose its kind.
start_shared_zone() {
    stop_servers
    mesostack zone down --name "$zone"
    start_zone "$@" --shared-range "198.19.$number.0/24"
    start_servers
}

# create_in_shared_network OPTION
create_in_shared_network() {
    start_shared_zone "$1"
    write_file 3 2 'agent_data_disk = "2GB"' '[mesos.agent]' 'resources = { mem = "1GB" }' '[tasks]' 'limits = false' 'docker = false' \
        '[ingress]' "allow = [\"198.18.$number.1\"]" '[risks]' 'neighbours_can_pose_as_nodes = true' \
        '[network]' 'existing = true' 'name = "shared"'
    serve_packages
    need "image build" build_beside_stranger
    need "the machines" mesostack apply --yes --only infrastructure
    check "the stranger finds no open port of a node before its set-up" first_machine_is_closed
    as_admin cloud_job destroyVirtualMachine "id=$stranger_id" expunge=true >/dev/null
    need "apply" mesostack apply --yes
    log_in
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1'
    check "each master routes to the web server" every_master_routes
    need "the database starts" and_has_rows start database
    check "audit" mesostack audit
    check "audit notices a changed firewall" audit_notices_missing_rules
    mesostack credentials --login-file login.toml >/dev/null
}

# On a busy master, the relay can still accept clients after the ingress has stopped. A drop-in delays its stop by two seconds.
delay_stop_of_relay() {
    printf '[Service]\nExecStop=/bin/sleep 2\n' |
        mesostack ssh "$1" -- sudo install -D -m 0644 /dev/stdin /run/systemd/system/mesostack-relay.service.d/late.conf &&
        as_root_on "$1" systemctl daemon-reload
}

upgrade_in_shared_network() {
    local public
    public=$(masters_addresses)
    add_to_image 'access = "none"'
    need "image build without SSH, beside the cluster" mesostack image build --deadline 20m
    need "the relay of the clients' first master will stop late" delay_stop_of_relay master-1
    keeps_rows "an upgrade under load" keeps_addresses fails_no_request upgrade mesostack upgrade --yes
}

# The first address of the login file is that of master-1.
lose_master_to_stranger() {
    local lost
    lost=$(machine_address_of master-1)
    destroy_machine master-1
    need "a stranger takes the address of a destroyed master" deploy_stranger "$lost"
    check "the login file works meanwhile" within 120 ends_with 0 /web mesostack apps --login-file login.toml
    check "heal gives the master another address" ends_with 0 "has refused its earlier address $lost" mesostack heal --yes
    check "the cluster is healthy" mesostack status --wait-healthy 5m
    check "each master routes to the web server" every_master_routes
    check "a port that is mapped to a bridge network works within the cluster" mapped_port_works
    check "the stranger finds no open port" stranger_finds_no_port "$lost"
}

lose_cluster_in_shared_network() {
    check "recover after the loss of two masters" eval 'recover_without master-2 master-3 && log_in'
    check "each master routes to the web server" every_master_routes
    need "backup" mesostack backup shared.tar.gz
    need "destroy keeps the data disks" mesostack destroy --yes
    keeps_rows "the restore of the cluster" mesostack restore shared.tar.gz --yes
    check "each master routes to the web server" every_master_routes
}

# An agent that kept its id would report the tasks of the earlier cluster, and with them that cluster's Marathon.
knows_only_its_marathon() {
    curl --noproxy '*' --config cluster.curl -fsS --max-time 20 "$(mesostack output --json | jq -r .mesos_url)state" |
        jq -e '(.frameworks + .completed_frameworks | length) == 1 and (.id[:36] as $master | .slaves | length == 2 and all(.id | startswith($master)))'
}

follow_cluster_of_same_name() {
    need "destroy keeps the data disks" mesostack destroy --yes
    need "a new cluster of the same name" mesostack apply --yes
    log_in
    check "its agents have new ids, and it knows only its own Marathon" knows_only_its_marathon
}

# The operator's computer gets a second address, and uses that one towards the machines.
change_own_address() {
    local old=198.18.$number.1 new=198.18.$number.9 device route
    device=$(ip -json address show to "$old" | jq -er 'first(.[].ifname // empty)')
    read -ra route < <(ip route show "198.19.$number.0/24" | sed -E 's/ src [0-9.]+//')
    need "this computer gets another address" ip address add "$new/32" dev "$device"
    ip route replace "${route[@]}" src "$new"
    check "the nodes drop the new address" ends_with 124 '' timeout 3 bash -c ": </dev/tcp/$(machine_address_of master-1)/22"
    echo 'not the token of the machine' >"/dev/udp/$(machine_address_of master-1)/22"
    check "a wrong token admits nobody" ends_with 124 '' timeout 3 bash -c ": </dev/tcp/$(machine_address_of master-1)/22"
    sed -i "0,/^allow = .*/s//allow = [\"$old\", \"$new\"]/" mesostack.toml
    check "apply gets in with the API keys" ends_with 0 'admitted by 2 of 2 nodes' mesostack apply --yes
    check "audit" mesostack audit
    sed -i "0,/^allow = .*/s//allow = [\"$new\"]/" mesostack.toml
    check "a second apply removes the earlier address" mesostack apply --yes
    check "an application answers" mesostack verify
    check "destroy" mesostack destroy --yes
    ip route replace "${route[@]}" src "$old"
    ip address delete "$new/32" dev "$device"
}

live_in_shared_network() {
    local rows='' failures stranger_id
    create_in_shared_network "$1"
    upgrade_in_shared_network
    lose_master_to_stranger
    check "a master and an agent return after a reboot" eval 'reboots master-2 && reboots agent-1'
    check "a master that is cut off from the nodes refuses clients" cut_master_refuses
    check "a further port of the ingress needs no restart" gets_further_port
    check "verify" mesostack verify
    check "audit" mesostack audit
    lose_cluster_in_shared_network
    follow_cluster_of_same_name
    check "the certificates get the public names" serves_public_names
    need "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes
    check "the account has no machine and no group" has_no_groups_or_machines
}

part_shared_network() { live_in_shared_network --shared-network; }
part_security_groups() { live_in_shared_network --security-groups; }

part_changed_address() {
    local kind
    for kind in --shared-network --security-groups; do
        start_shared_zone "$kind"
        SHARED_NETWORK=yes write_file 1 1 "${in_containers[@]}"
        need "image build" build_image "$program"
        need "apply" mesostack apply --yes
        change_own_address
    done
}
