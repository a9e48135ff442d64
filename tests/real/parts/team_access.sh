# What a team does with its login alone: commands in its tasks, tunnels, its traffic, earlier output, and its share.
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # the other files set and read the variables, and tasks expand theirs

define_database() {
    define db "{id: \"/$1/db\", mem: 128, portDefinitions: [{port: 0, name: \"sql\"}], healthChecks: [{protocol: \"MESOS_TCP\", portIndex: 0, intervalSeconds: 2, delaySeconds: 0}],
        cmd: \"PATH=\$(echo /usr/lib/postgresql/*/bin):\$PATH; test -d data/db || initdb -N -D data/db -U $1 -A scram-sha-256 --pwfile /etc/task-secrets/$1/token-of-$1;
            exec postgres -D data/db -h 0.0.0.0 -p \$PORT0 -k /tmp\",
        unreachableStrategy: \"disabled\", container: {type: \"MESOS\", volumes: [{containerPath: \"data\", mode: \"RW\", persistent: {size: 200}}]}}"
}

deploys_server_and_database() {
    define web "{id: \"/$1/site\", labels: {HAPROXY_GROUP: \"external\", HAPROXY_0_VHOST: \"$1.example\"},
        cmd: \"echo $1 >index.html && exec python3 -m http.server \$PORT0\"}"
    define_database "$1"
    as_team "$1" deploy web.json db.json
}

# through_tunnel OPTIONS WHAT COMMAND…: runs a command with the port of `mesostack open` in the variable `port`.
through_tunnel() {
    local tunnel port status=0
    rm -f tunnel.json
    # shellcheck disable=SC2086 # the options are words
    "$program" open $1 "$2" --json >tunnel.json &
    tunnel=$!
    within 30 test -s tunnel.json && port=$(jq -e .port tunnel.json) && "${@:3}" || status=1
    kill "$tunnel" && wait "$tunnel"
    return "$status"
}
# team_sql TEAM STATEMENT [OPTION…]
team_sql() { PGPASSWORD="secret of $1" timeout 200 psql -XAtq -h 127.0.0.1 -p "$port" -U "$1" -d postgres -c "$2" "${@:3}"; }
page_in_tunnel() { curl --noproxy '*' -fsS --max-time 20 "http://127.0.0.1:$port/"; }
answers_after_restart() { prints shop page_in_tunnel && as_team shop restart /shop/site && within 30 prints shop page_in_tunnel; }

passes_bytes() {
    head -c 20M /dev/urandom >sent && as_team shop exec /shop/site -- cat <sent >returned && cmp sent returned
}
on_terminal() { script -qec "stty rows 33 cols 111; $(printf '%q ' "$@")" /dev/null </dev/null; }

# Prints the median of the seconds that a command takes in 11 runs.
median_seconds() {
    local started
    for _ in {1..11}; do
        started=$EPOCHREALTIME
        "$@" </dev/null >/dev/null 2>&1 || return
        jq -n "$EPOCHREALTIME - $started"
    done | jq -es 'select(length == 11) | sort[5] * 1000 | round / 1000'
}

enters_tasks() {
    check "a command has the task's user" guide team exec --replace ci.login shop.login --replace /shop/web /shop/site
    check "also in a program that overwrites its variables" prints shop as_team shop exec /shop/db -- whoami
    check "and in a pod" prints shop as_team shop exec /shop/pod --task server -- whoami
    check "it has the task's variables, and sees no other sandbox" as_team shop exec /shop/site -- sh -c 'test "$(ls ../../..)" = "$MESOS_TASK_ID"'
    check "it has its exit status and its errors" ends_with 7 wrong as_team shop exec /shop/site -- sh -c 'echo wrong >&2; exit 7'
    check "it passes 20 MB through a pipe" passes_bytes
    check "it gets a terminal" ends_with 0 "33 111" on_terminal "$program" apps --login-file shop.login exec /shop/site -- stty size
    check "it has JSON" ends_with 0 '"stdout": "shop\n"' as_team shop exec /shop/site --json -- whoami
    check "another team's task is unknown" ends_with 1 "has no application" as_team shop exec /bank/site -- true
    check "an operator's application is closed" ends_with 1 "Only an operator can enter" as_team shop exec /shop/monitor -- id
    check "changes names the command's task" ends_with 0 "/exec?task=shop_site" mesostack changes --by shop
    note "apps exec -- true: $(median_seconds as_team shop exec /shop/site -- true) s with a login, $(median_seconds mesostack apps exec /shop/site -- true) s for an operator"
}

opens_ports() {
    local team
    for team in shop bank; do
        check "$team opens its database with psql" through_tunnel "--login-file $team.login" "/$team/db" prints "$team" team_sql "$team" 'select user'
    done
    check "an operator opens it by the port's name" through_tunnel '' /shop/db:sql prints shop team_sql shop 'select user'
    check "a silent connection outlasts the router's limit" through_tunnel '--login-file shop.login' /shop/db team_sql shop 'select pg_sleep(70)'
    check "a tunnel follows its application to a new task" through_tunnel '--login-file shop.login' /shop/site answers_after_restart
    check "a pod's endpoint" through_tunnel '--login-file shop.login' /shop/pod page_in_tunnel
    check "another team's port is refused" ends_with 1 "No program of the team" \
        mesostack open --login-file shop.login "/shop/site:$(addresses bank/site | cut -d : -f 2)"
    check "so is the agent's" ends_with 1 "No program of the team" mesostack open --login-file shop.login /shop/site:5051
}

counts_requests() {
    local before
    before=$(as_team shop top /shop/site --json | jq -e '.[0].ingress.requests') || return
    for _ in {1..30}; do routed shop.example >/dev/null || return; done
    # Python's server answers this method with 501.
    for _ in {1..4}; do ! routed shop.example '' -X PUT 2>/dev/null || return; done
    as_team shop top && as_team shop top --json | jq -e ".[] | select(.id == \"/shop/site\").ingress | .requests == $before + 34 and .errors == 4"
}

shows_only_own_use() { as_team shop top >top.txt && says_not /bank cat top.txt; }

keeps_within_share() {
    define large '{id: "/bank/large", cmd: "exec sleep infinity", cpus: 1.2}'
    need "a large task" as_team bank deploy large.json
    check "the same file is no change" as_team bank deploy large.json
    check "a restart would wait for ever" ends_with 1 '"minimumHealthCapacity": 0' as_team bank restart /bank/large --dry-run
    define large '{id: "/bank/large", cmd: "exec sleep 9d", cpus: 1.2}'
    check "so would a new version" ends_with 1 '"minimumHealthCapacity": 0' as_team bank deploy large.json --dry-run
    check "also for curl" ends_with 22 minimumHealthCapacity sent_by bank /v2/apps/bank/large -X PUT -d @large.json
    check "the advice works" as_team bank deploy - <<<"$(jq '.upgradeStrategy = {minimumHealthCapacity: 0, maximumOverCapacity: 0}' large.json)"
    need "the database stops" as_team bank scale /bank/db 0
    define small '{id: "/bank/small", cmd: "exec sleep infinity", cpus: 0.7}'
    check "its reservation still counts" ends_with 1 "stopped instances of /bank/db" as_team bank deploy small.json
    check "the rest of the share runs" as_team bank deploy - <<<"$(jq '.cpus = 0.6' small.json)"
    as_team bank remove /bank/large /bank/small --yes
}

finds_earlier_output() {
    local agent
    agent=$(mesostack apps show /bank/db --json | jq -er '.volumes[0].agent | ltrimstr("mesos-")') || return
    mesostack replace "$agent" --yes && ends_with 0 "database system is shut down" as_team bank logs /bank/db
}

has_no_command() { ! in_machine agent-1 pgrep -f 'sleep 4321' && ! in_machine agent-2 pgrep -f 'sleep 4321'; }

ends_with_login() {
    local command query status=0
    as_team shop exec /shop/site -- sh -c 'echo runs; sleep 4321' </dev/null >command.txt 2>&1 &
    command=$!
    team_sql shop 'select pg_sleep(190)' &
    query=$!
    within 30 grep -q runs command.txt && mesostack credentials remove shop --yes || status=1
    within 20 grep "the connection to the task has ended" command.txt && within 10 has_no_command || status=1
    ! wait "$command" && ! wait "$query" && ! team_sql shop 'select 1' && return "$status"
}

part_team_access() {
    local public=198.18.$number.10
    need "this computer has psql" command -v psql
    write_file 3 2 'agent_data_disk = "4GB"' '[mesos.agent]' 'resources = { cpus = 4, mem = "2GB" }' '[tasks]' 'limits = false' \
        'docker = false' '[ingress]' "allow = [\"198.18.$number.1\"]" '[teams.shop]' 'hosts = ["shop.example"]' \
        '[teams.bank]' 'hosts = ["bank.example"]' 'cpus = 2'
    add_to_image 'install = ["postgresql"]'
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    add_team_logins
    need "shop deploys a web server and a database" deploys_server_and_database shop
    need "so does bank" deploys_server_and_database bank
    need "a pod" as_team shop deploy - <<<"$(jq '.id = "/shop/pod" | del(.containers[0].healthCheck)' "$here/shared/applications/pod.json")"
    define monitor '{id: "/shop/monitor", cmd: "exec sleep infinity", user: "root"}'
    need "an operator's application" mesostack apps deploy monitor.json
    enters_tasks
    opens_ports
    check "apps top counts the requests and the errors of all masters" counts_requests
    check "and shows none of another team" shows_only_own_use
    keeps_within_share
    check "apps logs finds the output of an agent's earlier machine" finds_earlier_output
    check "a command and a tunnel end with their login" through_tunnel '--login-file shop.login' /shop/db ends_with_login
    [ -n "${KEEP:-}" ] || check "destroy" destroy_with_data
}
