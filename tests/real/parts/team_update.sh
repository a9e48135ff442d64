# A cluster of 0.1.8 with teams gets their separation under load. The part measures what that costs, and upgrades the cluster.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand theirs

# on_agent_number NUMBER: prints the field that keeps an application on one agent.
on_agent_number() { echo "constraints: [[\"hostname\", \"CLUSTER\", \"mesos-agent-$1\"]]"; }

deploys_fast_server() {
    define fast "{id: \"/shop/fast\", $(on_agent_number 1), labels: {HAPROXY_GROUP: \"internal\", HAPROXY_0_PORT: \"10100\", HAPROXY_0_MODE: \"http\"},
        cmd: \"printf 'frontend f\\\\n mode http\\\\n timeout client 1m\\\\n bind :%s\\\\n http-request return status 200\\\\n' \$PORT0 >cfg && exec /usr/sbin/haproxy -n 500 -f cfg\"}"
    define client "{id: \"/shop/client\", $(on_agent_number 2), cmd: \"exec sleep infinity\"}"
    define started '{id: "/shop/started", cmd: "exec sleep infinity", upgradeStrategy: {minimumHealthCapacity: 0, maximumOverCapacity: 0}}'
    "$RELEASED" apps deploy fast.json client.json started.json
}

# rate_of_team URL [OPTION…]: prints the median of five rates that wrk reaches as the team's user on the second agent.
rate_of_team() {
    for _ in {1..5}; do
        in_machine agent-2 setpriv --reuid shop --regid shop --clear-groups wrk -t 1 -c 16 -d 4s "${@:2}" "$1" >wrk.txt
        ! grep -E 'Non-2xx|connect [1-9]' wrk.txt >&2 && awk '/^Requests.sec/ { print $2 }' wrk.txt
    done | jq -es 'select(length == 5) | sort[2] | round'
}

# Prints the median of the seconds from a task's launch by Marathon until it runs, in 11 restarts.
time_of_start() {
    for _ in {1..11}; do
        marathon /v2/apps/shop/started/restart -X POST >/dev/null && within 60 has_no_deployment &&
            marathon /v2/apps/shop/started | jq -r '.app.tasks[0] | .stagedAt, .startedAt' | date -f - +%s.%N | jq -s '.[1] - .[0]'
    done | jq -es 'select(length == 11) | sort[5] * 1000 | round / 1000'
}

measures_teams() {
    local direct route
    direct=http://$(addresses shop/fast)/ route=http://$(address_of master-1):10100/
    note "$1: between two tasks, $(rate_of_team "$direct") requests a second, and $(rate_of_team "$direct" -H 'Connection: close') with a connection each"
    note "$1: through the ingress, $(rate_of_team "$route"), and $(rate_of_team "$route" -H 'Connection: close') with a connection each"
    note "$1: a task starts in $(time_of_start) s"
}

starts_team_load() {
    define load "{id: \"/shop/load\", $(on_agent_number 2), env: {LOAD: $(jq -Rs . "$here/parts/team_traffic/team_load.py")},
        cmd: \"exec python3 -c \\\"\$LOAD\\\" http://$(addresses shop/fast)/ http://marathon-lb-internal.marathon.mesos:10100/\"}"
    "$RELEASED" apps deploy load.json
}

team_load_has_not_failed() {
    mesostack apps logs /shop/load -n 10000 >load.txt && mesostack apps remove /shop/load --yes >/dev/null &&
        note "the team's own load: $(grep -c failed: load.txt || true) failures in $(grep -o '[0-9]* requests' load.txt | tail -1)" && ! grep -m 10 failed: load.txt
}

bank_connects() { in_machine agent-2 setpriv --reuid bank --regid bank --clear-groups curl --noproxy '*' -fsS --max-time 10 "http://$(addresses shop/fast)/"; }

part_team_update() {
    local public=198.18.$number.10 failures closes_mesos_ports=yes web_instances=2
    need "RELEASED is 0.1.8" ends_with 0 0.1.8 "${RELEASED:-false}" --version
    write_file 3 2 '[mesos.agent]' 'resources = { cpus = 4, mem = "2GB" }' '[tasks]' 'limits = false' 'docker = false' \
        '[ingress]' "allow = [\"198.18.$number.1\"]" '[teams.shop]' 'ports = [10100]' '[teams.bank]'
    add_to_image 'install = ["wrk"]'
    need "image build" build_image "$RELEASED"
    need "apply by 0.1.8" "$RELEASED" apply --yes
    log_in
    need "a team's server and client" deploys_fast_server
    measures_teams 0.1.8
    check "another team reaches the server" bank_connects
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 2 | .cpus = 0.1'
    need "the team's own load" starts_team_load
    check "apply leaves the choice open" fails_no_request apply ends_with 1 "teams_reach_each_other = true" mesostack apply --yes
    check "and the other team's connections" bank_connects
    check "apply --secure" fails_no_request "apply --secure" mesostack apply --secure --yes
    check "the other team is refused" ends_with 7 connect bank_connects
    check "no request of the team has failed" team_load_has_not_failed
    need "the web server ends" mesostack apps remove web --yes
    measures_teams today
    need "the pinned applications end" mesostack apps remove /shop/fast /shop/client --yes
    add_team_logins
    need "a team's secret" secrets_of shop set kept --user shop <<<kept
    define site '{id: "/shop/web", instances: 2, labels: {HAPROXY_GROUP: "external", HAPROXY_0_VHOST: "web.example"}, healthChecks: [{protocol: "MESOS_HTTP", intervalSeconds: 2, delaySeconds: 0}],
        cmd: "grep -q kept /etc/task-secrets/shop/kept && echo hello >index.html && exec python3 -m http.server $PORT0"}'
    sed -i 's/^\[teams.shop\]$/&\nhosts = ["web.example"]/' mesostack.toml
    need "the team gets a host name" mesostack apply --yes
    need "the team's web server" as_team shop deploy site.json
    # The load begins when /web is healthy.
    start_with_labels web '{HAPROXY_0_VHOST: "other.example"}' '.instances = 2 | .cpus = 0.1'
    need "a new image" mesostack image build
    check "upgrade" fails_no_request upgrade mesostack upgrade --yes
    check "the new agents have the team's secret" ends_with 0 kept as_team shop exec /shop/web --task "$(marathon /v2/apps/shop/web | jq -r '.app.tasks[0].id')" -- cat /etc/task-secrets/shop/kept
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes
}
