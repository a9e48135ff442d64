# Applications and logins while an agent is replaced, and while a master or an agent is stopped.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

switch_machine() { cloud_job "$1VirtualMachine" "id=$(machine_id "$2")" >/dev/null; }
agents_of() { addresses "$1" | sed 's/^mesos-//; s/[.:].*//' | sort -u; }
is_on_two_agents() { [ "$(agents_of "$1" | wc -l)" = 2 ]; }
has_instances() { [ "$(addresses "$1" | wc -l)" = "$2" ]; }

# answers_throughout HOST COMMAND…: succeeds if none of up to five requests a second for a host name fails during a command.
answers_throughout() {
    local load status=0
    while sleep 0.2; do routed "$1" 2>/dev/null || echo failed; done >answers.txt &
    load=$!
    "${@:2}" || status=1
    kill "$load"
    note "$1: $(grep -c failed answers.txt) of $(wc -l <answers.txt) requests failed"
    ! grep -q failed answers.txt && return "$status"
}

# always_gets STATUS LOGIN URL: the router gives new connections to the masters in turn.
always_gets() { for _ in $(seq 12); do gets "$@" || return; done; }

# has_cause ID CAUSE
has_cause() { { mesostack status --json || true; } | jq -e --arg id "$1" --arg cause "$2" '.applications[]? | select(.id == $id and .cause == $cause)'; }

# has_metric SERVICE PATTERN: succeeds if the metrics of a master have such a line.
has_metric() {
    local address
    for address in $(mesostack output --json | jq -r '.masters[].address'); do
        curl --noproxy '*' --config cluster.curl -sS --max-time 20 "$mesos_url/metrics/$address/$1"
    done | grep -E "$2"
}

# gateway_answers MASTER LOGIN: prints the status with which a master's own gateway answers a login.
gateway_answers() {
    grep '^user' "$2.curl" | mesostack ssh "$1" -- curl --config - -s -o /dev/null -w '%{http_code}' http://127.0.0.1:18080/ping
}

check_moves() {
    local unchecked='del(.healthChecks) | .id = "/slow" | .cpus = 0.1 | .cmd = "sleep 8; " + .cmd'
    start_with_labels web '{HAPROXY_0_VHOST: "slow.example"}' "$unchecked"
    start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' '.instances = 3 | .cpus = 0.1'
    for name in slow web; do need "the route of $name" soon_says_hello routed "$name.example"; done
    within 300 has_three
    check "no request to a task without a health check fails during a replacement" \
        answers_throughout slow.example mesostack replace "$(agents_of slow)" --yes
    check "the web server is on two agents" is_on_two_agents web
    remove slow web
}

check_logins() {
    need "a full login" add_login ann full
    need "a framework's login" add_login spark framework
    need "master-1 is stopped" switch_machine stop master-1
    check "the alerts see a smaller registry" within 90 has_metric mesos-master 'log_ensemble_size 2'
    check "a login is removed without master-1" mesostack credentials remove ann --yes
    check "a framework's login is removed without master-1" mesostack credentials remove spark --yes
    need "master-1 is started" switch_machine start master-1
    need "it joins the others" mesostack status --wait-healthy 5m
    check "the public address refuses the login" always_gets 401 ann "$marathon_url/v2/apps"
    check "the public address refuses the framework" always_gets 401 spark "$mesos_url/redirect"
    check "status names master-1" ends_with 0 'master-1 has missed the removal of a login' mesostack status
    check "heal" ends_with 0 'set up master-1' mesostack heal --yes
    check "master-1 refuses the login" ends_with 0 401 gateway_answers master-1 ann
    check "its Mesos master does not know the framework" ends_with 1 '' mesostack ssh master-1 -- sudo grep -q spark /etc/mesostack/principals.json
    check "plan has no changes" mesostack plan
}

check_lost_volume() {
    need "a database" start database
    need "it runs" within 120 has_instances database 1
    check "the leading Marathon lists its applications" within 60 has_metric applications 'listed 1'
    check "no application lacks an instance" within 60 ends_with 1 '' has_metric applications missing
    need "the database's agent is stopped" switch_machine stop "$(agents_of database)"
    check "status names the database" within 240 has_cause /database waits_for_volume
    check "the metrics name it" within 90 has_metric applications 'missing_instances\{application="/database"\} 1'
    check "heal" mesostack heal --yes
    check "the metrics name nothing again" within 180 ends_with 1 '' has_metric applications missing
    remove database
}

part_absent_nodes() {
    local public mesos_url name
    write_file 3 2 "${with_tasks[@]}" '[ingress]' "allow = [\"198.18.$number.1\"]"
    need "image build with [ingress]" build_image "$program"
    need "apply with [ingress]" mesostack apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    mesos_url=$(mesostack output --json | jq -r '.mesos_url | rtrimstr("/")')
    need "Marathon answers" within 300 has_no_deployment
    remove slow web database
    check_moves
    check_logins
    check_lost_volume
}
