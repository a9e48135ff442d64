# The connections between the tasks of teams, on one agent and across two, and at internal routes.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand theirs

listed_clients=('[clients]' '"/bank/api" = ["shop"]' '"/cache" = ["all teams"]')
# The ids of the targets. The position gives each its ports.
traffic_targets=(shop/web bank/db bank/api wiki cache)

# define_target POSITION: writes target.json, with a task on each agent, an internal route, and a port that it does not ask for.
define_target() {
    local id=${traffic_targets[$1]}
    define target "{id: \"/$id\", instances: 2, constraints: [[\"hostname\", \"UNIQUE\"]], cmd: \"exec python3 -c \\\"\$SERVER\\\" \$PORT0 $((7000 + $1))\",
        env: {SERVER: $(jq -Rs . "$here/parts/team_traffic/traffic_server.py")}, upgradeStrategy: {minimumHealthCapacity: 0, maximumOverCapacity: 0},
        healthChecks: [{protocol: \"MESOS_HTTP\", intervalSeconds: 2, delaySeconds: 0}, {protocol: \"HTTP\", intervalSeconds: 2}],
        labels: {HAPROXY_GROUP: \"internal\", HAPROXY_0_PORT: \"$((10100 + $1))\", HAPROXY_0_VHOST: \"${id##*/}.${id%/*}.example\"}}"
}

deploy_targets() {
    local at id
    for at in "${!traffic_targets[@]}"; do
        id=${traffic_targets[$at]}
        define_target "$at"
        if [[ $id == */* ]]; then as_team "${id%/*}" deploy target.json; else mesostack apps deploy target.json; fi || return
    done
}

# Prints the arguments of traffic_client.py for one way to each target.
targets_by() {
    local at id address balancer=marathon-lb-internal.marathon.mesos
    for at in "${!traffic_targets[@]}"; do
        id=${traffic_targets[$at]}
        case $1 in
        tcp | udp) for address in $(addresses "$id"); do echo "$id=$1:$address"; done ;;
        unasked-port) echo "$id=tcp:"{mesos-agent-1,mesos-agent-2,127.0.0.1}":$((7000 + at))" ;;
        route-port) echo "$id=tcp:$balancer:$((10100 + at))" ;;
        route-name) echo "$id=tcp:$balancer:80:${id##*/}.${id%/*}.example" ;;
        esac
    done
}

# run_client SOURCE TARGET…: runs traffic_client.py in a task of the application SOURCE.
run_client() {
    local enter=(mesostack apps)
    [[ $1 != */* ]] || enter=(as_team "${1%/*}")
    "${enter[@]}" exec "/$1" -- python3 -c "$(cat "$here/parts/team_traffic/traffic_client.py")" "${@:2}" </dev/null
}

# reaches SOURCE WAY NAMES
# shellcheck disable=SC2046 # the targets are words
reaches() { prints "$3" run_client "$1" $(targets_by "$2"); }

# check_source SOURCE NAMES NAMES_AT_UNASKED_PORTS
check_source() {
    local way
    for way in tcp udp route-port route-name; do check "$1 reaches by $way only $2" reaches "$1" "$way" "$2"; done
    check "$1 reaches at other ports only $3" reaches "$1" unasked-port "$3"
}

deploy_sources() {
    local team
    for team in shop bank; do
        define client "{id: \"/$team/client\", cmd: \"exec sleep infinity\"}"
        as_team "$team" deploy client.json || return
    done
    define client '{id: "/client", cmd: "exec sleep infinity"}'
    mesostack apps deploy client.json &&
        as_team shop deploy - <<<"$(jq '.id = "/shop/pod" | .containers |= [.[1] | .exec.command.shell |= "echo hello >site/index.html && " + .]' "$here/shared/applications/pod.json")"
}

# Checks who reaches the endpoint of shop's pod.
pod_admits_only_team() {
    local target
    target=$(marathon /v2/pods/shop/pod::status | jq -er '.instances[0] | "pod=tcp:\(.agentHostname):\(.containers[].endpoints[]?.allocatedHostPort)"') &&
        prints pod run_client shop/client "$target" && prints "" run_client bank/client "$target" && prints "" run_client client "$target" &&
        within 20 mentions_pod
}
mentions_pod() { { mesostack logs agent-1 --service teams && mesostack logs agent-2 --service teams; } | grep 'the team bank at the port .* of /shop/pod'; }

# The pod answers each check with a redirect to a closed port, so it becomes healthy only if the check does not follow.
check_stays_at_pod() {
    local server='import http.server as h, os
class Redirect(h.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(302); self.send_header("Location", "http://127.0.0.1:7999/"); self.end_headers()
h.HTTPServer(("", int(os.environ["ENDPOINT_HTTP"])), Redirect).serve_forever()'
    jq --arg server "$server" '.id = "/shop/redirect" | .containers |= [.[1] | .environment.SERVER = $server | .healthCheck += {intervalSeconds: 3, timeoutSeconds: 2}
        | .exec.command.shell = "exec python3 -c \"$SERVER\""]' "$here/shared/applications/pod.json" >redirect.json &&
        as_team shop deploy --deadline 2m redirect.json && as_team shop remove /shop/redirect --yes
}

serves_public_route() {
    define site '{id: "/shop/site", labels: {HAPROXY_GROUP: "external", HAPROXY_0_VHOST: "shop.example"}, cmd: "echo hello >index.html && exec python3 -m http.server $PORT0"}'
    as_team shop deploy site.json && soon_says_hello routed shop.example &&
        prints site run_client bank/client site=tcp:marathon-lb.marathon.mesos:80:shop.example
}

logs_refusal() { mesostack logs agent-1 --service teams | grep -E 'refused the team shop at the port [0-9]+ of /bank/db: \[clients\]'; }

changes_clients() {
    sed -i 's|^\[clients\]$|&\n"/bank" = ["shop", "outside of teams"]|' mesostack.toml
    check "only apply widens the list" ends_with 1 "/shop may also have connections to /bank" mesostack secrets set x --user shop --yes <<<x
    need "apply with more clients" mesostack apply --yes
    check "a whole group is open at each port" within 30 reaches shop/client unasked-port "shop/web bank/db bank/api"
    check "and to tasks outside of teams" reaches client route-port "bank/db bank/api wiki cache"
    sed -i '\|^"/bank" = |d' mesostack.toml
    accept_risk teams_reach_each_other
    need "apply with the line of [risks]" mesostack apply --yes
    check "which opens everything" within 30 reaches bank/client tcp "${traffic_targets[*]}"
    sed -i '/^teams_reach_each_other/d' mesostack.toml
    check "without that line, the choice is open" ends_with 1 "teams_reach_each_other = true" mesostack apply --yes
    check "and audit finds the open ports" ends_with 3 "agent-2: a team's task can connect to the ports of other users" mesostack audit
    need "apply --secure" mesostack apply --secure --yes
    check "which separates running tasks" within 30 reaches bank/client tcp "bank/db bank/api cache"
    check "and their routes" reaches bank/client route-name "bank/db bank/api cache"
    check "audit passes" mesostack audit
}

pod_status() { marathon /v2/pods/shop/pod::status | jq -ec "$1"; }

# pod_stays_healthy INSTANCE: the instance passes the health checks of the next minute. The third failure ends a pod.
pod_stays_healthy() { sleep 70 && prints "[$1,\"STABLE\"]" pod_status '[.instances[0].id, .status]'; }

checks_pod_without_filter() {
    local instance
    accept_risk tasks_can_command_mesos
    need "apply without the filter for Mesos' ports" mesostack apply --yes
    check "a pod whose executor has Marathon's user becomes healthy" as_team shop restart --deadline 3m /shop/pod
    instance=$(pod_status '.instances[0].id')
    sed -i '/^tasks_can_command_mesos/d' mesostack.toml
    need "apply --secure" mesostack apply --secure --yes
    check "and stays healthy with the filter" pod_stays_healthy "$instance"
}

part_team_traffic() {
    local public=198.18.$number.10
    write_file 3 2 '[mesos.agent]' 'resources = { cpus = 4, mem = "2GB" }' '[tasks]' 'limits = false' 'docker = false' \
        '[ingress]' "allow = [\"198.18.$number.1\"]" '[teams.shop]' 'hosts = ["shop.example", "*.shop.example"]' 'ports = [10100]' \
        '[teams.bank]' 'hosts = ["*.bank.example"]' 'ports = [10101, 10102]' "${listed_clients[@]}" ${ENCRYPTION:+'[security]' 'encryption = true'}
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    add_team_logins
    need "servers with the health checks of Mesos and of Marathon" deploy_targets
    need "clients, and a pod with a health check" deploy_sources
    check_source shop/client "shop/web bank/api cache" shop/web
    check_source shop/pod "shop/web bank/api cache" shop/web
    check_source bank/client "bank/db bank/api cache" "bank/db bank/api"
    check_source client "wiki cache" "wiki cache"
    check "a pod's endpoint admits only its team" pod_admits_only_team
    check "a redirect leads no health check to another team" check_stays_at_pod
    check "a public route serves everybody" serves_public_route
    check "an operator's tunnel reaches a team" through_tunnel '' /bank/db prints hello page_in_tunnel
    check "also at its internal route" through_tunnel '' master-1:10101 prints hello page_in_tunnel
    check "the agent's log explains a refusal" within 20 logs_refusal
    changes_clients
    checks_pod_without_filter
    need "an agent reboots" reboot_node agent-1
    check "and separates its new tasks" within 300 reaches shop/client tcp "shop/web bank/api cache"
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
