# The applications of the folder `applications`, and requests to them.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables
eight=(command web pod docker image bridge volume memory)
# Time in which an application has to work.
patience=120
# Time in which Marathon has to answer.
request_seconds=20

log_in() {
    mesostack credentials --certificate cluster.pem --curl cluster.curl >/dev/null
    marathon_url=$(mesostack output --json | jq -r '.marathon_url | rtrimstr("/")')
}

# marathon PATH [OPTION…]
marathon() {
    curl --noproxy '*' --config cluster.curl -sS --fail-with-body --max-time "$request_seconds" -H 'Content-Type: application/json' "${@:2}" "$marathon_url$1"
}

kind() { [ "$1" = pod ] && echo pods || echo apps; }

start() {
    sed "s|OPEN_REGISTRY|$open_registry|; s|PRIVATE_REGISTRY|$private_registry|; s|SERVERS|$servers|g" "$here/shared/applications/$1.json" |
        jq "${change:-.}" |
        marathon "/v2/$(kind "$1")" -d @- >"$1.reply"
}

has_no_deployment() { marathon /v2/deployments | jq -e 'length == 0' >/dev/null; }

remove() {
    local name
    for name in "$@"; do marathon "/v2/$(kind "$name")/$name?force=true" -X DELETE >/dev/null 2>&1 || true; done
    within "$patience" has_no_deployment
}

# Prints the address and port of each healthy task.
addresses() {
    if [ "$1" = pod ]; then
        marathon /v2/pods/pod::status |
            jq -r '.instances[]? | select(.status == "STABLE") | "\(.agentHostname):\(.containers[].endpoints[]?.allocatedHostPort)"'
    else
        marathon "/v2/apps/$1" | jq -r '(.app.healthChecks | length) as $checks | .app.tasks[]?
            | select(.state == "TASK_RUNNING" and ([.healthCheckResults[]? | select(.alive)] | length) == $checks) | "\(.host):\(.ports[0])"'
    fi 2>/dev/null
}

# ask NAME [PATH]: prints what a healthy task answers to another node.
ask() {
    local address
    address=$(addresses "$1" | head -n 1)
    [ -n "$address" ] && mesostack ssh master-1 -- wget -q -T 10 -t 1 -O - "http://$address/${2:-}" </dev/null 2>/dev/null
}

last_failure() { marathon "/v2/apps/$1?embed=app.lastTaskFailure" 2>/dev/null | jq -r '.app.lastTaskFailure.message // empty'; }

# Succeeds if an application does what it should. The one that takes 600 MB should be ended.
works() {
    case $1 in
    memory) [[ $(last_failure memory) == *'Memory limit exceeded'* ]] ;;
    volume) [ "$(ask volume data/first)" = hello ] ;;
    *) [ "$(ask "$1")" = hello ] ;;
    esac
}

# Prints why an application does not work.
reason() {
    local text
    text=$(jq -r 'select(.message) | .details[0].errors[0] // .message' "$1.reply" 2>/dev/null)
    [ -n "$text" ] || text=$(last_failure "$1")
    [ -n "$text" ] || [ "$1" != memory ] || text=$(ask memory held)
    tr '\n' ' ' <<<"${text:-no healthy task}" | cut -c 1-150
}

starts_working() { within "$patience" works "$1" || { reason "$1" && false; }; }
runs() { { start "$1" || { reason "$1" && false; }; } && starts_working "$1"; }
runs_as() { [ "$(ask "$1" user)" = "$2" ]; }
is_running_as() { within "$patience" runs_as "$@"; }

# write_small ID COMMAND [FIELDS]: writes ID.json, with further fields in the language of jq.
write_small() { jq -n --arg id "$1" --arg command "$2" "{id: \$id, cmd: \$command, cpus: 0.1, mem: 32} + ${3:-{\}}" >"$1.json"; }
has_no_job() { mesostack apps --json | jq -e 'all(.id | contains("-job-") | not)' >/dev/null; }

# Prints the change that definitions need on agents with limits, where ClusterD 0.9 cannot run the command checks of pods.
change_for_limits() { if is_clusterd; then echo 'del(.containers[]?.healthCheck | select(.exec))'; else echo .; fi; }

# verify_in_turns PROCESSORS: an emulated agent cannot start all of verify's tasks at once. This application leaves room for two.
verify_in_turns() {
    local status=0
    marathon /v2/apps -d "{\"id\": \"/idle\", \"cmd\": \"exec sleep infinity\", \"cpus\": $(($1 - 1)).8, \"mem\": 32}" >/dev/null &&
        within "$patience" has_no_deployment && mesostack status --wait-healthy 10m &&
        mesostack verify --deadline 20m --image "$open_registry/web:v2s2" || status=1
    remove idle
    return "$status"
}

# add_unconfined_login NAME OPTION…: adds a login for deployments that can become root, with RELEASED if that variable is set.
add_unconfined_login() {
    local adding=("${RELEASED:-$program}" credentials add "$@" --kind deploy --yes)
    ! "${RELEASED:-$program}" credentials add --help | grep -qF -- --may-become-root || adding+=(--may-become-root)
    "${adding[@]}"
}
