# Routes and names of applications, and failed requests while the cluster changes.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

lose() { destroy_machine "$1" && sleep 30; }

serves_without_marathon() {
    local status=0
    on_masters systemctl stop marathon && on_masters systemctl restart mesostack-{follower,ingress,names} &&
        soon_says_hello routed web.example && within 20 resolves agent-1 web.marathon.mesos || status=1
    on_masters systemctl stop mesostack-names && resolves agent-1 mesos-agent-2 || status=1
    on_masters systemctl start marathon mesostack-names && mesostack status --wait-healthy 5m && return "$status"
}

bad_labels_are_named() {
    start_with_labels command '{HAPROXY_0_VHOST: "a\n    bind :9 \""}' &&
        within "$patience" ends_with 0 'which is no host name' mesostack status && says_hello routed web.example && remove command &&
        start_with_labels command '{HAPROXY_0_VHOST: "a.example", HAPROXY_0_BACKEND_HEAD: "a\n    bind :9 \""}' &&
        within "$patience" ends_with 0 'which can keep clients out' mesostack status && says_hello routed web.example && remove command
}

# Starts a new application, and notes how long after its first passed health check it has its route and its name.
note_delays() {
    local routed_at healthy_at named_at
    # shellcheck disable=SC2016 # the task's shell expands it
    start_with_labels web '{HAPROXY_0_VHOST: "timed.example"}' '.id = "/timed" | .cpus = 0.1 | .healthChecks[0].delaySeconds = 3
        | .cmd = "(until getent hosts timed.marathon.mesos; do sleep 0.1; done; date +%s.%N >named) & exec python3 -m http.server $PORT0"'
    # A request would wait for a task.
    for _ in $(seq 600); do
        curl --noproxy '*' -fs -o /dev/null --max-time 0.3 -H 'Host: timed.example' "http://$public/" && break
        sleep 0.05
    done
    routed_at=$(date +%s.%N)
    sleep 5
    healthy_at=$(date +%s.%N -d "$(marathon /v2/apps/timed | jq -r '.app.tasks[0].healthCheckResults[0].firstSuccess')") &&
        named_at=$(routed timed.example named) && remove timed || return
    note "after the first health check: $(jq -nr --argjson at "[$healthy_at, $routed_at, $named_at]" \
        '$at | map((. - $at[0]) * 100 | round / 100) | "the route in \(.[1]) s, the name in \(.[2]) s"')"
}

# Keeps the follower of master-2 from Marathon. The watch would restart a follower that is paused.
block_follower() {
    in_machine master-2 nft 'table ip late { chain output { type filter hook output priority 0;
        meta skuid mesostack-ingress tcp dport 8080 reject with tcp reset; }; }'
}
unblock_follower() { in_machine master-2 nft delete table ip late; }

# after_late_follower COMMAND…: runs a command while that follower is blocked, until the command says that it waits for that.
after_late_follower() {
    local command status=0
    block_follower || return
    "$@" >late.txt 2>&1 &
    command=$!
    within "$patience" grep -q 'waiting for the ingress' late.txt || status=1
    sleep 3
    kill -0 "$command" || status=1
    unblock_follower
    wait "$command" || status=1
    cat late.txt
    ! grep -q warning late.txt && return "$status"
}

# late_at_each_master STATUS: succeeds if each master answers one request for late.example with this status.
# Each master asks itself, since it refuses other clients for some seconds after its follower was late.
late_at_each_master() {
    local master
    for master in master-{1,2,3}; do
        prints "$1" in_machine "$master" curl -s -o /dev/null -w '%{http_code}' --max-time 2 -H 'Host: late.example' "http://mesos-$master/" || return
    done
}

# write_late NAME [CHANGE]: writes late.json, which is an application of the folder `applications` with a host name.
write_late() {
    jq ".id = \"/shop/late\" | .labels = {HAPROXY_GROUP: \"external\", HAPROXY_0_VHOST: \"late.example\"} | ${2:-.}" \
        "$here/shared/applications/$1.json" >late.json
}

# waits_for_ingress STATUS ARGUMENT…: succeeds if `apps` waits for a late follower, and each master answers with the status then.
waits_for_ingress() { after_late_follower mesostack apps "${@:2}" && late_at_each_master "$1"; }

warns_of_blocked_follower() {
    local status=0
    block_follower || return
    ends_with 0 'the ingress of master-2 has not followed it for /shop/late' mesostack apps restart shop/late || status=1
    unblock_follower && return "$status"
}

# The subcommands of `apps` end when the ingress of each master has followed their deployment.
part_late_ingress() {
    local kind
    write_file 3 2 "${with_tasks[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]"
    need "image build with [ingress]" build_image "$program"
    need "apply with [ingress]" mesostack apply --yes
    need "a login for deployments" mesostack credentials add late --kind deploy --group /shop --may-become-root --login-file late.login --yes
    for kind in web pod; do
        write_late "$kind"
        check "deploy waits for the ingress: $kind" waits_for_ingress 200 deploy late.json
        check "restart waits for the ingress: $kind" waits_for_ingress 200 restart shop/late
        check "scale waits for the ingress: $kind" waits_for_ingress 200 scale shop/late 2
        check "remove waits for the ingress: $kind" waits_for_ingress 404 remove shop/late --yes
    done
    write_late web '.instances = 0 | .labels.HAPROXY_0_VHOST = "earlier.example"'
    need "an application without tasks" mesostack apps deploy late.json
    write_late web '.instances = 0'
    check "deploy waits for a new host name without tasks" after_late_follower mesostack apps deploy late.json
    write_late web 'del(.healthChecks) | .cmd = "sleep 12; " + .cmd'
    check "a login waits for a port without a health check" ends_with 0 'waiting for the ingress' mesostack apps deploy late.json --login-file late.login
    check "that port answers at each master" late_at_each_master 200
    check "a follower that stays behind causes a warning" warns_of_blocked_follower
    write_late web 'del(.healthChecks) | .cmd = "sleep 3600"'
    check "a port that stays closed causes a warning" ends_with 0 'a task accepts no connection yet' mesostack apps deploy late.json
    need "a follower is stopped" in_machine master-2 systemctl stop mesostack-follower
    check "scale names that master" ends_with 0 'the routes of master-2 are not checked' mesostack apps scale shop/late 0
    need "all followers are stopped" on_masters systemctl stop mesostack-follower
    check "apps lists their last routes" ends_with 0 http://late.example/ mesostack apps
    need "the followers run again" on_masters systemctl start mesostack-follower
    need "a master is frozen" mesostack zone freeze mesos-master-1 --name "$zone"
    sleep 60
    write_late web
    check "deploy names a frozen master" ends_with 0 'the routes of master-1 are not checked' mesostack apps deploy late.json
    check "a login deploys without that master" ends_with 0 http://late.example/ mesostack apps restart shop/late --login-file late.login
    need "the master runs again" mesostack zone thaw mesos-master-1 --name "$zone"
    need "the cluster is healthy" mesostack status --wait-healthy 5m
    check "the application is removed" mesostack apps remove shop/late --yes
}

# finds_web NAME PORT: succeeds if an application reaches the web server by its name, and then serves.
finds_web() {
    local status=0
    change=".cmd = \"until wget -q -O /dev/null http://web.marathon.mesos:$2/; do sleep 2; done; \" + .cmd" runs "$1" || status=1
    remove "$1" && return "$status"
}

# Names inside each kind of container, on an agent with a kernel of its own.
part_names() {
    local name port
    patience=600
    start_zone --qemu
    write_file 1 0 "${with_kernel[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]"
    build_with_limits || return 0
    need "apply with an agent under QEMU" mesostack apply --yes
    log_in
    need "a web server" runs web
    port=$(addresses web | sed 's/.*://')
    for name in docker host image bridge; do check "an application's name in: $name" finds_web "$name" "$port"; done
    remove web
}

part_ingress() {
    local public failures
    openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=own.example -keyout own.key -out own.pem 2>/dev/null
    write_file 3 3 "${with_tasks[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]" 'ports = [10000]' 'names = ["web.example"]' \
        'certificates = [{ certificate = "own.pem", private_key = "own.key" }]'
    need "image build with [ingress]" build_image "$program"
    need "apply with [ingress]" mesostack apply --yes
    need "all nodes have the image" mesostack upgrade --yes --destroy-volumes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    remove web pod
    start_with_labels web '{HAPROXY_0_VHOST: "web.example,own.example", HAPROXY_0_PORT: "10000"}' '.instances = 3 | .cpus = 0.1'
    start_with_labels pod '{HAPROXY_0_VHOST: "pod.example"}'
    need "a host name" soon_says_hello routed web.example
    check "a pod's host name" soon_says_hello routed pod.example
    check "a listed port" says_hello curl --noproxy '*' -fsS --max-time 20 "http://$public:10000/"
    check "a certificate from the cluster's authority" says_hello secure web.example cluster.pem
    check "the user's certificate" says_hello secure own.example own.pem
    check "an application's name" resolves agent-1 web.marathon.mesos
    check "leader.mesos" resolves agent-1 leader.mesos
    for _ in 1 2 3; do check "a new application" note_delays; done
    check "apps" ends_with 0 http://web.example/ mesostack apps
    check "metrics" ends_with 0 'mesostack_ingress_up 1' curl --noproxy '*' --config cluster.curl -fsS \
        "https://$public:5050/metrics/$(mesostack output --json | jq -r '.masters[0].address')/ingress"
    check "labels with newlines and quotes" bad_labels_are_named
    check "verify" mesostack verify
    check "audit" mesostack audit
    check "no request fails during a deployment" fails_no_request deployment deploy_again
    remove pod
    check "routes and names stay without Marathon" serves_without_marathon
    need "another image" mesostack image build
    check "no request fails during an upgrade" fails_no_request upgrade mesostack upgrade --yes
    # An upgrade can leave all tasks on one agent.
    remove web
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1 | .constraints = [["hostname", "UNIQUE"]]'
    need "a task on each agent" within 300 has_three
    check "requests after a destroyed agent" counts_failures "destroyed agent" lose "$(addresses web | sed 's/^mesos-//; s/[.:].*//;q')"
    need "heal of the agent" mesostack heal --yes
    check "requests after a destroyed master" counts_failures "destroyed master" lose master-1
    need "heal of the master" mesostack heal --yes
    remove web
}

# with_client_addresses true|false
with_client_addresses() {
    write_file 3 2 "${with_tasks[@]}" '[ingress]' "allow = [\"198.18.$number.1\", \"$servers\"]" 'ports = [10000, 10001]' \
        "client_addresses = $1"
}

# start_printer ID LABELS: starts a web server that answers with the last X-Forwarded-For.
start_printer() {
    local server='import http.server as h, os
class Printer(h.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(self.headers.get_all("X-Forwarded-For", ["none"])[-1].encode())
h.ThreadingHTTPServer(("", int(os.environ["PORT0"])), Printer).serve_forever()'
    # shellcheck disable=SC2016 # the task's shell expands it
    start_with_labels web "$2" "$(jq -cn --arg id "/$1" --arg server "$server" \
        '{id: $id, cpus: 0.1, env: {SERVER: $server}, cmd: "exec python3 -c \"$SERVER\""}') as \$own | . + \$own"
}

# answer_for HOST PORT [COMMAND…]: prints the status that the command's host gets at the public address; 000 for no answer.
answer_for() { "${@:3}" curl --noproxy '*' -s -o /dev/null -w '%{http_code}' --max-time 20 -H "Host: $1" "http://$public:$2/"; }
# inside HOST PORT
inside() {
    mesostack ssh agent-1 -- wget -q -T 10 -t 1 -O - "--header=Host:$1" "http://marathon-lb-internal.marathon.mesos:$2/" </dev/null
}

# Clients' addresses, address lists and internal routes. The host of the test's servers is the second client.
part_client_addresses() {
    local public client=198.18.$number.1 other=(ip netns exec "$namespace")
    with_client_addresses false
    need "image build with [ingress]" build_image "$program"
    need "apply without client addresses" mesostack apply --yes
    need "all nodes have the image" mesostack upgrade --yes --destroy-volumes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    remove printer listed inner
    # Without a port of its own, the first application would have the listed port 10000 as its service port.
    start_printer printer '{HAPROXY_0_VHOST: "printer.example", HAPROXY_0_PORT: "10009"}'
    start_printer listed "{HAPROXY_0_VHOST: \"listed.example\", HAPROXY_0_PORT: \"10000\", HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL: \"$client\"}"
    start_printer inner '{HAPROXY_GROUP: "internal", HAPROXY_0_VHOST: "inner.example", HAPROXY_0_PORT: "10001"}'
    need "a host name" within "$patience" prints 200 answer_for printer.example 80
    check "without client addresses, an address list leaves no route" prints 404 answer_for listed.example 80
    check "apps names the key" ends_with 0 ingress.client_addresses mesostack apps

    with_client_addresses true
    need "apply with client addresses" mesostack apply --yes
    check "a task prints the client's address" within "$patience" prints "$client" routed printer.example
    note "the task prints $(routed printer.example)"
    check "an address list admits a client" within "$patience" prints 200 answer_for listed.example 80
    check "an address list admits a client at a listed port" within 30 prints 200 answer_for listed.example 10000
    check "another client reaches a route without a list" prints 200 answer_for printer.example 80 "${other[@]}"
    check "an address list refuses that client" prints 403 answer_for listed.example 80 "${other[@]}"
    check "an address list refuses that client at a listed port" prints 403 answer_for listed.example 10000 "${other[@]}"
    check "an internal host name answers inside" within "$patience" inside inner.example 80
    check "an internal port answers inside" inside inner.example 10001
    check "an internal host name does not answer outside" prints 404 answer_for inner.example 80
    check "an internal port does not answer outside" prints 000 answer_for inner.example 10001
    check "verify" mesostack verify
    remove printer listed inner
}
