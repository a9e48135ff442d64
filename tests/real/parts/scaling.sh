# `heal --watch` adds and removes agents under requests. Each agent has room for two instances of /web.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

start_watcher() {
    [ ! -e watcher.json ] || cat watcher.json >>earlier-watchers.json
    : >watcher.json
    "$program" heal --watch --yes --lease 20s --deadline 1h --json >>watcher.json 2>>watcher.log &
    watcher=$!
}

stop_watcher() { kill "$watcher" && { wait "$watcher" || true; }; }
restart_watcher() { stop_watcher && start_watcher; }
watcher_says() { poll_seconds=0.1 within 400 grep -qE "$1" watcher.json; }

# kill_watcher_when COMMAND…: kills the watcher after a command, and starts the next watcher when the lease has expired.
kill_watcher_when() { "$@" && kill -KILL "$watcher" && sleep 21 && start_watcher; }

has_settled_at() {
    mesostack status --json | jq -e ".healthy and (.agents | length) == $1 and .scaling[0].direction == \"stays\"" >/dev/null &&
        cloud listVirtualMachines | jq -e "[.[].virtualmachine[] | select(.name | contains(\"agent\"))] | length == $1" >/dev/null
}

has_empty_plan() { mesostack plan --json | jq -e '.steps == [] and .drift == [] and .obstacles == []'; }
is_moving() { marathon /v2/apps/web | jq -e '.app.instances > 3' >/dev/null; }
awaits_move() { watcher_says '"removing"' && poll_seconds=0.2 within 120 is_moving; }

# Notes the time from the change of /web to the request for the first machine.
note_time_to_request() {
    local requested changed
    watcher_says '"started".*deploy mesos-agent' || return
    requested=$(date +%s%3N)
    changed=$(date -d "$(marathon /v2/apps/web | jq -r .app.version)" +%s%3N)
    note "from the waiting tasks to the request for a machine: $((requested - changed)) ms"
    [ $((requested - changed)) -lt 30000 ]
}

# grows_during COMMAND…: scales /web to ten instances while a command runs.
grows_during() {
    local scaling status=0
    restart_watcher
    watcher_says '"decided"' || return
    "$program" apps scale web 10 &
    scaling=$!
    "$@" || status=1
    wait "$scaling" && within 120 has_settled_at 5 && return "$status"
}

shrinks_during() { mesostack apps scale web 3 && "$@" && poll_seconds=5 within 400 has_settled_at 2 && within 60 has_three; }

# Restarts a task on each of three agents. Marathon keeps these youngest tasks, so that one task has to move before two agents are enough.
renew_three_tasks() {
    marathon /v2/apps/web | jq '{ids: [.app.tasks | unique_by(.host)[:3][].id]}' | marathon /v2/tasks/delete -d @- >/dev/null &&
        sleep 5 && within "$patience" has_healthy 10
}

has_crashed_twice() { marathon /v2/apps/crashing | jq -e 'any(.app.tasks[]; (.id | split(".")[-1] | tonumber) > 2)' >/dev/null; }

# Asks for more instances than there is room for. Marathon delays no launch, and the new instances run at first.
crashes_slowly() {
    write_small crashing 'sleep 12; exit 1' '{cpus: 0.1, backoffSeconds: 0}' && mesostack apps deploy crashing.json &&
        within "$patience" has_crashed_twice && marathon /v2/apps/crashing -X PATCH -d '{"instances": 30}' >/dev/null && sleep 60
}

limit_machines() {
    as_admin cloud updateResourceLimit account=mesostack "domainid=$(cloud listAccounts | jq -r '.[].account[0].domainid')" resourcetype=0 "max=$1" >/dev/null
}

grows_to_limit() { ends_with 3 "6 of 10 running" mesostack apps scale web 10 && within 60 has_settled_at 3; }

# With a lower number, Marathon kills running instances before those that wait. So each step leaves enough of the running instances.
shrinks_from_limit() {
    marathon '/v2/apps/web?force=true' -X PATCH -d '{"instances": 8}' >/dev/null && sleep 15 &&
        mesostack apps scale web 6 --force && shrinks_during true
}

grows_to_limit_and_shrinks() { grows_to_limit && ends_with 0 user_vm mesostack status && shrinks_from_limit; }

# With a lower number of instances, Marathon sends SIGTERM at once. A server that exits then cuts the answer that it is sending.
start_finishing_servers() {
    # shellcheck disable=SC2016 # the task expands the variable
    SERVER=$(<"$here/shared/finishing_server.py") start_with_labels web '{HAPROXY_0_VHOST: "web.example"}' \
        '.instances = 3 | .cpus = 0.4 | .killSelection = "OLDEST_FIRST" | .env.SERVER = env.SERVER
        | .cmd = "echo hello >index.html && exec python3 -c \"$SERVER\""'
}

part_scaling() {
    local public failures watcher
    write_file 1 2 'max_agents = 5' 'shrink_after = "20s"' '[mesos.agent]' 'resources = { cpus = 1, mem = "1GB", disk = "2GB" }' \
        '[tasks]' 'limits = false' 'docker = false' '[ingress]' "allow = [\"198.18.$number.1\"]"
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    remove web huge crashing
    start_finishing_servers
    need "a web server" soon_says_hello routed web.example
    start_watcher

    write_small huge 'exec sleep infinity' '{cpus: 1000}'
    check "a task with 1,000 processors is not waited for" ends_with 3 "too few cpus" mesostack apps deploy huge.json
    check "status says why no agent comes" ends_with 0 "no new agent would have the resources or meet the constraints of /huge" mesostack status
    check "heal --dry-run shows the decision" ends_with 0 "scaling: 2 agents (2 to 5), stays" mesostack heal --dry-run
    check "no agent was added" has_settled_at 2
    remove huge

    check "an application whose tasks run for a while and then crash" crashes_slowly
    check "status says that this application gets no agent" ends_with 0 "no agent is added for /crashing" mesostack status
    check "no agent was added for this application" has_settled_at 2
    remove crashing

    check "from 2 agents to 5" fails_no_request "growth" grows_during note_time_to_request
    check "plan shows no change" has_empty_plan
    check "the youngest tasks are on three agents" renew_three_tasks
    web_instances=10 check "back to 2 agents, with a move" fails_no_request "shrinking" shrinks_during awaits_move
    check "plan shows no change" has_empty_plan

    check "to 5 agents with a killed watcher" fails_no_request "killed growth" \
        grows_during kill_watcher_when watcher_says '"started".*start mesos-agent'
    check "the youngest tasks are on three agents" renew_three_tasks
    web_instances=10 check "to 2 agents with a killed watcher" fails_no_request "killed shrinking" shrinks_during kill_watcher_when awaits_move
    check "plan shows no change" has_empty_plan

    limit_machines 4
    check "validate remarks on the limit" ends_with 0 "cannot grow to max_agents" mesostack validate
    check "a limit allows one more agent, and back" fails_no_request "with a limit" grows_to_limit_and_shrinks
    check "the watcher has said why" grep -E 'user_vm.*not_added|not_added.*user_vm' watcher.json
    limit_machines -1
    stop_watcher
    check "destroy" mesostack destroy --yes
}
