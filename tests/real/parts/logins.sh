# Named logins with the real programs.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

soon_gets() { within 60 gets "$@"; }

# call_scheduler JSON [OPTION…]
call_scheduler() { curl --noproxy '*' --config spark.curl -sN -H 'Content-Type: application/json' -d "$@" "$mesos_url/api/v1/scheduler"; }

# subscribe SECONDS: writes the events of the framework `spark`. It has the id of the last time if there was one.
subscribe() {
    local call
    call=$(jq -cn --arg id "${framework_id:-}" '(if $id == "" then null else {value: $id} end) as $id | {type: "SUBSCRIBE", framework_id: $id,
        subscribe: {framework_info: {id: $id, user: "root", name: "spark", principal: "spark", failover_timeout: 3600}}} | del(.. | nulls)')
    call_scheduler "$call" --max-time "$1" --dump-header stream.txt >events.txt || true
}

# Accepts an offer for a command. Succeeds if the framework learns that its task runs.
launches_task() {
    local call stream
    : >events.txt
    subscribe 30 &
    within 20 grep -q '"OFFERS"' events.txt || return
    # Each event follows a line with its length.
    call=$(sed 's/[0-9]*$//' events.txt | jq -cs 'first(.[].offers.offers[]?) | {type: "ACCEPT", framework_id, accept: {offer_ids: [.id],
        operations: [{type: "LAUNCH", launch: {task_infos: [{name: "job", task_id: {value: "job"}, agent_id, command: {value: "sleep 5"},
        resources: ({cpus: 0.1, mem: 32} | to_entries | map({name: .key, type: "SCALAR", scalar: {value}}))}]}}]}}')
    stream=$(grep -i '^mesos-stream-id' stream.txt | tr -d '\r')
    call_scheduler "$call" -f -H "$stream" && wait $! && grep -qE 'TASK_(STARTING|RUNNING)' events.txt
}

# python_client LOGIN: lists, creates and deletes an application with the client `marathon` from PyPI.
python_client() {
    [ -d client ] || { python3 -m venv client && client/bin/pip install --quiet marathon==0.13.0; } || return
    sed -n 's/^user = "\(.*\)"$/\1/p' "$1.curl" | no_proxy='*' client/bin/python -c '
import sys, marathon
name, password = input().split(":")
client = marathon.MarathonClient(sys.argv[1], username=name, password=password, verify="cluster.pem")
print("listed", len(client.list_apps()), flush=True)
client.create_app("/python", marathon.MarathonApp(cmd="sleep 60", cpus=0.1, mem=32, instances=0))
client.delete_app("/python", force=True)' "$marathon_url"
}

# Succeeds if the master knows the framework with its principal.
subscribes() {
    subscribe 3
    grep -q '"SUBSCRIBED"' events.txt || return
    framework_id=$(curl --noproxy '*' --config ann.curl -fsS --max-time 20 "$mesos_url/frameworks" |
        jq -er '[.frameworks[] | select(.principal == "spark") | .id] | select(length == 1)[0]')
}

# Prints the status of a call that sets the weight of a role, sent from inside the cluster with the framework's login.
sets_weight_inside() {
    local leader
    leader=$(mesostack status --json | jq -r .leading_master)
    grep '^user' spark.curl | mesostack ssh agent-1 -- curl --config - -s -o /dev/null -w '%{http_code}' -X PUT \
        -d "'[{\"role\": \"spark\", \"weight\": 2}]'" "http://mesos-$leader:5050/weights"
}

part_logins() {
    local mesos_url framework_id=
    log_in
    mesos_url=$(mesostack output --json | jq -r '.mesos_url | rtrimstr("/")')
    need "a full login" add_login ann full
    need "a read-only login" add_login prometheus read-only
    need "a framework's login" add_login spark framework
    check "the full login changes Marathon" soon_gets 404 ann "$marathon_url/v2/apps/none" -X DELETE
    check "the read-only login reads metrics" soon_gets 200 prometheus "$mesos_url/metrics/snapshot"
    check "the read-only login changes nothing" gets 403 prometheus "$marathon_url/v2/apps/none" -X DELETE
    check "Python's client works with the full login" python_client ann
    check "it only lists with the read-only login" ends_with 1 listed python_client prometheus
    check "the framework registers with its principal" within 60 subscribes
    check "the framework launches a task" launches_task
    check "the framework's login does not open Marathon" gets 403 spark "$marathon_url/v2/apps"
    check "Mesos refuses an operator's call of the framework" ends_with 0 403 sets_weight_inside
    need "rotate" mesostack rotate --yes
    check "the framework comes back with its id and principal" within 60 subscribes
    check "audit" mesostack audit
    check "an operator ends the framework" gets 200 ann "$mesos_url/teardown" -d "frameworkId=$framework_id"
    check "a login is removed" mesostack credentials remove ann --yes
    check "it opens nothing" soon_gets 401 ann "$marathon_url/v2/apps"
    log_in
}
