# Named logins with the real programs.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

add_login() { mesostack credentials add "$1" --kind "$2" --curl "$1.curl" --yes >/dev/null; }

# gets STATUS LOGIN URL [OPTION…]
gets() { [ "$(curl --noproxy '*' --config "$2.curl" -sS --max-time 20 -o /dev/null -w '%{http_code}' "${@:3}")" = "$1" ]; }
soon_gets() { within 60 gets "$@"; }

# Subscribes as the framework `spark`, with the id of the last time if there was one. Succeeds if the master knows it with this principal.
subscribes() {
    local call
    call=$(jq -cn --arg id "${framework_id:-}" '(if $id == "" then null else {value: $id} end) as $id | {type: "SUBSCRIBE", framework_id: $id,
        subscribe: {framework_info: {id: $id, user: "root", name: "spark", principal: "spark", failover_timeout: 3600}}} | del(.. | nulls)')
    curl --noproxy '*' --config spark.curl -sN --max-time 3 -H 'Content-Type: application/json' -d "$call" \
        "$mesos_url/api/v1/scheduler" >events.txt || true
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
    check "the framework registers with its principal" within 60 subscribes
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
