# What every step of the recipe starts with. Runs as root under bash.
set -euo pipefail
umask 022
export DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 NEEDRESTART_SUSPEND=1
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
workshop=/var/lib/mesostack-build
if [ -n "${http_proxy:-}" ]; then
    no_connection='Check network.proxy, its login and network.no_proxy, and that the proxy admits this server'
else
    no_connection='If the cloud reaches this server only through a proxy, set network.proxy = "http://HOST:PORT"'
fi

# lengthened SECONDS: prints a time limit, multiplied by the user's factor for slow clouds.
lengthened() {
    echo $(($1 * ${DEADLINE_FACTOR:-1}))
}

# fail REASON: ends the step. Where the step has INSTEAD, its reader learns what to do.
fail() {
    printf 'mesostack: %s\n' "$*${INSTEAD:+. $INSTEAD}" >&2
    exit 1
}

# warn TEXT: the builder shows it as a warning of its own, and the step goes on.
warn() {
    printf 'mesostack: warning: %s\n' "$*" >&2
}
