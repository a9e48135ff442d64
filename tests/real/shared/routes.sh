# Requests through the ingress, and the number of those that fail during a command.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# routed HOST [PATH [OPTION…]]: prints what the public address answers for a host name.
routed() { curl --noproxy '*' -fsS --max-time 20 -H "Host: $1" "${@:3}" "http://$public/${2:-}"; }
says_hello() { [ "$("$@" 2>/dev/null)" = hello ]; }
soon_says_hello() { within "$patience" says_hello "$@"; }
secure() { curl --noproxy '*' -fsS --max-time 20 --cacert "$2" --resolve "$1:443:$public" "https://$1/"; }

# start_with_labels NAME LABELS [CHANGE]
start_with_labels() { change=".labels = {HAPROXY_GROUP: \"external\"} + $2 | ${3:-.}" start "$1"; }
has_healthy() { mesostack apps --json | jq -e ".[] | select(.id == \"/web\") | .healthy == $1" >/dev/null && has_no_deployment; }
has_three() { has_healthy 3; }

# counts_failures NAME COMMAND…: sends requests during a command, and sets `failures`.
counts_failures() {
    local load summary status=0
    within 300 has_healthy "${web_instances:-3}" || return
    python3 "$here/shared/load.py" "$public" web.example >load.txt &
    load=$!
    "${@:2}" || status=1
    sleep 5
    kill "$load" && wait "$load"
    read -r failures summary <load.txt
    note "$1: $failures $summary"
    return "$status"
}

fails_no_request() { counts_failures "$@" && [ "$failures" = 0 ]; }
deploy_again() { marathon /v2/apps/web/restart -X POST >/dev/null && within 300 has_no_deployment; }
resolves() { mesostack ssh "$1" -- getent hosts "$2" </dev/null; }
