# The connections of two teams in Docker and in bridges, on two agents with kernels of their own. Then the teams' databases.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand theirs

container_targets=(shop/site shop/host bank/site shop/remote bank/remote cache)
in_docker_bridge='{env: {LISTEN: "8000"}, networks: [{mode: "container/bridge"}], container: {portMappings: [{containerPort: 8000, hostPort: 0, protocol: "udp,tcp"}]}}'
internal_route() { echo "{labels: {HAPROXY_GROUP: \"internal\", HAPROXY_0_PORT: \"$1\"}}"; }

# deploy_container ID AGENT FIELDS: runs traffic_server.py in Docker. An emulated processor serves only one starting container.
deploy_container() {
    local deploy=(mesostack apps)
    [[ $1 != */* ]] || deploy=(as_team "${1%/*}")
    define_container target "{id: \"/$1\", cpus: 0.7, constraints: [[\"hostname\", \"CLUSTER\", \"mesos-$2\"]],
        cmd: \"exec python3 -c \\\"\$SERVER\\\" \${LISTEN:-\$PORT0}\", env: {SERVER: $(jq -Rs . "$here/parts/team_traffic/traffic_server.py")},
        container: {docker: {image: \"$open_registry/python:oci\"}}} * $3"
    "${deploy[@]}" deploy --deadline 15m target.json
}

deploy_pod_in_bridge() {
    jq -n --rawfile server "$here/parts/team_traffic/traffic_server.py" '{id: "/shop/pod", networks: [{mode: "container/bridge"}],
        scheduling: {placement: {constraints: [{fieldName: "hostname", operator: "CLUSTER", value: "mesos-agent-1"}]}},
        containers: [{name: "server", resources: {cpus: 0.7, mem: 64}, endpoints: [{name: "http", containerPort: 8000, hostPort: 0, protocol: ["tcp", "udp"]}],
            environment: {SERVER: $server}, exec: {command: {shell: "exec python3 -c \"$SERVER\" 8000"}}}]}' >pod.json &&
        as_team shop deploy --deadline 15m pod.json
}

# container_reaches SOURCE PROTOCOL NAMES
container_reaches() {
    local id targets=()
    for id in "${container_targets[@]}"; do targets+=("$id=$2:$(addresses "$id")"); done
    # Mesos' mapping of a port does not serve the pod itself, also without teams.
    [ "$1" = shop/pod ] ||
        targets+=("shop/pod=$2:mesos-agent-1:$(marathon /v2/pods/shop/pod::status | jq '.instances[0].containers[0].endpoints[0].allocatedHostPort')")
    prints "$3" run_client "$1" "${targets[@]}"
}

# check_container SOURCE NAMES
check_container() {
    local protocol balancer=tcp:marathon-lb-internal.marathon.mesos
    for protocol in tcp udp; do check "$1 reaches by $protocol only $2" container_reaches "$1" "$protocol" "$2"; done
    check "$1 reaches only its team's internal route" prints "${1%/*}" run_client "$1" "shop=$balancer:10100" "bank=$balancer:10101"
}

separates_containers() {
    local of_shop='shop/site shop/host shop/remote cache'
    need "shop's container in the bridge" deploy_container shop/site agent-1 "$in_docker_bridge * $(internal_route 10100)"
    need "shop's container in the agent's network" deploy_container shop/host agent-1 '{}'
    need "bank's container in the bridge" deploy_container bank/site agent-1 "$in_docker_bridge"
    need "shop's pod in the bridge" deploy_pod_in_bridge
    need "shop's container in the other agent's bridge" deploy_container shop/remote agent-2 "$in_docker_bridge"
    need "bank's container in that agent's network" deploy_container bank/remote agent-2 "$(internal_route 10101)"
    need "an operator's shared service" deploy_container cache agent-2 "$in_docker_bridge"
    check_container shop/site "$of_shop shop/pod"
    check_container shop/host "$of_shop shop/pod"
    check_container shop/pod "$of_shop"
    check_container bank/site "bank/site bank/remote cache"
    check_container bank/remote "bank/site bank/remote cache"
    check "Docker's proxy and a container's own address are no way around" prints own run_client shop/host "own=tcp:$(addresses shop/host)" \
        "proxy=tcp:127.0.0.1:$(addresses bank/site | cut -d : -f 2)" {first=tcp:172.17.0.2,second=tcp:172.17.0.3}:8000
}

keeps_containers_from_mesos() {
    local source
    need "another user's task" deploy_small victim "$on_first_agent"
    for source in shop/site shop/host shop/pod; do check "the attempts of $source at Mesos' ports are refused" refuses_all "$source" victim; done
    remove victim
}

deploys_database_in_docker() {
    define_container db "{id: \"/$1/db\", cpus: 1, mem: 256, constraints: [[\"hostname\", \"CLUSTER\", \"mesos-agent-2\"]], unreachableStrategy: \"disabled\",
        cmd: \"PATH=\$(echo /usr/lib/postgresql/*/bin):\$PATH; test -d /data/db || initdb -N -D /data/db -U $1 -A scram-sha-256 --pwfile /etc/task-secrets/$1/token-of-$1;
            exec postgres -D /data/db -h 0.0.0.0 -k /tmp\",
        networks: [{mode: \"container/bridge\"}], healthChecks: [{protocol: \"MESOS_TCP\", portIndex: 0, gracePeriodSeconds: 900, intervalSeconds: 30, timeoutSeconds: 25}],
        container: {docker: {image: \"$open_registry/postgres:oci\"}, portMappings: [{containerPort: 5432, hostPort: 0}],
            volumes: [{containerPath: \"data\", mode: \"RW\", persistent: {size: 200}}, {containerPath: \"/data\", hostPath: \"data\", mode: \"RW\"}]}}"
    as_team "$1" deploy --deadline 15m db.json
}

runs_databases_in_docker() {
    local team
    remove shop/host shop/remote bank/remote cache
    need "an image with PostgreSQL" push_package postgres postgresql-15
    for team in shop bank; do
        need "$team deploys a database" deploys_database_in_docker "$team"
        check "$team rotates its password, and opens it with psql" through_tunnel "--login-file $team.login" "/$team/db" rotates_password "$team"
    done
}

part_team_traffic_docker() {
    local public=198.18.$number.10
    local -x MESOSTACK_DEADLINE_FACTOR=5
    patience=600
    need "this computer has psql" command -v psql
    start_zone --qemu
    write_file 3 0 "${with_kernel[@]/#agents = 1/agents = 2}" '[ingress]' "allow = [\"198.18.$number.1\"]" \
        '[teams.shop]' 'ports = [10100]' '[teams.bank]' 'ports = [10101]' '[clients]' '"/cache" = ["all teams"]'
    build_with_limits || return 0
    need "apply" mesostack apply --yes
    log_in
    add_team_logins
    need "an image with Python" push_package python python3
    separates_containers
    keeps_containers_from_mesos
    runs_databases_in_docker
    check "audit" mesostack audit
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --destroy-volumes
}
