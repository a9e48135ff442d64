# Docker and Mesos' bridge in a shared network without security groups, on an agent with a kernel of its own.
# The part replaces the zone, and leaves no cluster.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# An emulated machine may answer too late for a scan, so each connection here has ten seconds.
stranger_connects() { as_stranger timeout 10 bash -c ": </dev/tcp/${1/:/\/}" </dev/null; }

# Prints the addresses and ports of the applications docker and bridge: those of the machine, of the node and of the containers.
ports_of_containers() {
    local name port
    for name in docker bridge; do
        port=$(addresses "$name" | cut -d: -f2 | grep .) || return
        printf '%s\n' "$(machine_address_of agent-1):$port" "$(address_of agent-1):$port"
        marathon "/v2/apps/$name" | jq -er '.app | "\(.tasks[0].ipAddresses[0].ipAddress):\(.container.portMappings[0].containerPort)"' || return
    done
}

# Prints those of the containers' ports that the stranger reaches, with routes through the agent's machine.
ports_that_stranger_reaches() {
    local machine targets target
    machine=$(machine_address_of agent-1) && targets=$(ports_of_containers) || return
    for target in $targets; do
        [ "${target%:*}" = "$machine" ] || as_stranger ip route replace "${target%:*}" via "$machine" </dev/null || return
        if stranger_connects "$target"; then echo "$target"; fi
    done
}

containers_are_closed() {
    ports_that_stranger_reaches >open.txt && as_stranger python3 - "$(machine_address_of agent-1)" <"$here/parts/open_ports.py" >>open.txt || return
    note "open among $(ports_of_containers | paste -sd' ') and all ports of the machine: [$(paste -sd, open.txt)]"
    [ ! -s open.txt ]
}

# Shows that only the node's rules close the ports that Docker and Mesos map.
containers_are_open_without_rules() {
    local status=0
    as_root_on agent-1 systemctl stop mesostack-shared-network &&
        as_root_on agent-1 nft "'add rule inet mesostack-shared incoming accept; add rule inet mesostack-shared forwarded accept'" &&
        ports_that_stranger_reaches >open.txt || status=1
    as_root_on agent-1 systemctl start mesostack-shared-network || return
    note "open without the rules: [$(paste -sd, open.txt)]"
    [ "$status" = 0 ] && prints 2 grep -c "^$(machine_address_of agent-1):" open.txt
}

# reaches_agent_by_name NAME PORT: an application gets the web server's page from mesos-agent-1, and then serves.
reaches_agent_by_name() {
    change=".cmd = \"until wget -q -O /dev/null http://mesos-agent-1:$2/; do sleep 2; done; \" + .cmd" runs "$1"
}

router_names_stranger() { as_stranger getent -s dns ahostsv4 mesos-agent-1 </dev/null | grep "^198.19.$number.200 .* mesos-agent-1\."; }

closes_router_but_not_gateway() {
    as_root_on agent-1 nft list table ip mesostack-user-data >rules.txt &&
        grep -wF "198.19.$number.10" rules.txt && ! grep -wF "198.19.$number.1" rules.txt
}

part_shared_docker() {
    local name port public stranger_id stranger_name=mesos-agent-1 patience=600
    local -x MESOSTACK_DEADLINE_FACTOR=5
    start_shared_zone --shared-network --qemu
    write_file 1 0 "${with_kernel[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]" '[risks]' 'neighbours_can_pose_as_nodes = true' \
        '[network]' 'existing = true' 'name = "shared"'
    need "a stranger has the agent's host name" deploy_stranger "198.19.$number.200"
    build_with_limits || return 0
    need "apply with an agent under QEMU" mesostack apply --yes
    log_in
    public=$(masters_addresses)
    check "the agent uses the kernel's module" has_module
    check "tasks may reach the gateway, but not the router's user-data" closes_router_but_not_gateway
    for name in docker bridge; do check "3 MB from a container: $name" sends_much "$name"; done
    need "a web server" runs web
    port=$(addresses web | cut -d: -f2)
    check "the router gives the stranger's address for the agent's name" router_names_stranger
    for name in host image; do
        check "the agent's name leads to the agent in: $name" reaches_agent_by_name "$name" "$port"
        remove "$name"
    done
    for name in docker bridge; do need "the agent's name leads to the agent in: $name" reaches_agent_by_name "$name" "$port"; done
    check "the stranger reaches no container" containers_are_closed
    check "it reaches both mapped ports without the node's rules" containers_are_open_without_rules
    check "audit" mesostack audit
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
