# Named logins, and requests with them.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

add_login() { mesostack credentials add "$1" --kind "$2" --curl "$1.curl" --yes >/dev/null; }

# gets STATUS LOGIN URL [OPTION…]
gets() { [ "$(curl --noproxy '*' --config "$2.curl" -sS --max-time 20 -o /dev/null -w '%{http_code}' "${@:3}")" = "$1" ]; }
as_ci() { mesostack apps --login-file ci.login "$@"; }

# as NAME COMMAND…: runs a command with a person's home, in that person's folder. Ada's folder has all files.
as() {
    local status=0 back=$PWD
    local -x HOME=$work/homes/$1
    if [ "$1" = ada ]; then cd "$work"; else cd "$HOME"; fi || return
    "${@:2}" || status=$?
    cd "$back" && return "$status"
}
