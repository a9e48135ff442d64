# Named logins, and requests with them.
# shellcheck shell=bash

add_login() { mesostack credentials add "$1" --kind "$2" --curl "$1.curl" --yes >/dev/null; }

# gets STATUS LOGIN URL [OPTION…]
gets() { [ "$(curl --noproxy '*' --config "$2.curl" -sS --max-time 20 -o /dev/null -w '%{http_code}' "${@:3}")" = "$1" ]; }
as_ci() { mesostack apps --login-file ci.login "$@"; }
