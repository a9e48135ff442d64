# A cluster in a shared network, beside a machine of another account. Each part replaces the zone, and leaves no cluster.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

machine_address_of() { mesostack output --json | jq -er --arg name "mesos-$1" '.machine_addresses[$name]'; }
masters_addresses() { mesostack output --json | jq -r '.public_addresses | join(",")'; }
as_stranger() { mesostack zone exec --name "$zone" stranger -- "$@"; }
keeps_addresses() {
    local before
    before=$(masters_addresses) && "$@" && [ "$(masters_addresses)" = "$before" ]
}

# deploy_stranger ADDRESS: the root admin's account is another account too.
deploy_stranger() {
    as_admin cloud_job deployVirtualMachine name=stranger "ipaddress=$1" "zoneid=$(first_id true listZones)" \
        "networkids=$(first_id true listNetworks)" "serviceofferingid=$(first_id '.name == "t1.small"' listServiceOfferings)" \
        "templateid=$(first_id '.name == "Debian 12"' listTemplates templatefilter=featured)" >/dev/null &&
        within 120 as_stranger systemctl is-active --quiet ssh </dev/null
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

reboots() { restart_machine "$1" && sleep 15 && mesostack status --wait-healthy 5m; }
has_no_groups_or_machines() {
    cloud listSecurityGroups | jq -e '[.[].securitygroup[].name] == ["default"]' && cloud listVirtualMachines | jq -e '.[].virtualmachine == null'
}

# create_in_shared_network OPTION: the option of `zone up` chooses the kind of zone.
create_in_shared_network() {
    stop_servers
    mesostack zone down --name "$zone"
    start_zone "$1" --shared-range "198.19.$number.0/24"
    start_servers
    write_file 3 2 'agent_data_disk = "2GB"' '[mesos.agent]' 'resources = { mem = "1GB" }' '[tasks]' 'limits = false' 'docker = false' \
        '[ingress]' "allow = [\"198.18.$number.1\"]" '[network]' 'existing = true' 'name = "shared"'
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1'
    check "each master routes to the web server" every_master_routes
    need "the database starts" and_has_rows start database
    check "audit" mesostack audit
    check "audit notices a changed firewall" audit_notices_missing_rules
    mesostack credentials --login-file login.toml >/dev/null
}

upgrade_in_shared_network() {
    local public
    public=$(masters_addresses)
    need "image build beside the cluster" mesostack image build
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

live_in_shared_network() {
    local rows='' failures
    create_in_shared_network "$1"
    upgrade_in_shared_network
    lose_master_to_stranger
    check "a master and an agent return after a reboot" eval 'reboots master-2 && reboots agent-1'
    check "verify" mesostack verify
    check "audit" mesostack audit
    check "the certificates get the public names" serves_public_names
    need "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes
    check "the account has no machine and no group" has_no_groups_or_machines
}

part_shared_network() { live_in_shared_network --shared-network; }
part_security_groups() { live_in_shared_network --security-groups; }
