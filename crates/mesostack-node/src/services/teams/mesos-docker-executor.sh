#!/usr/local/libexec/mesostack/secure-bash -p
# Written by mesostack
# shellcheck shell=bash
# Starts the executor, which runs as root, without the task's variables. The container still gets them.
# The interpreter is a copy of bash with the set-group-ID bit, so the loader ignores variables such as LD_PRELOAD, and bash those
# such as BASH_ENV. The gateway refuses a team's variables with the beginnings that are kept.
set +p
path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
folder=/etc/mesostack/teams
address=$(exec -c /usr/bin/env -C $folder /usr/bin/python3 -B -m confinement settings.json launch-docker "$MESOS_EXECUTOR_ID") || exit
kept=("PATH=$folder/bin:$path" "MESOSTACK_MAC_ADDRESS=$address")
for name in "${!MESOS_@}" "${!LIBPROCESS_@}"; do
    # Every user can read arguments, and this executor needs no token.
    [ "$name" = MESOS_EXECUTOR_AUTHENTICATION_TOKEN ] || kept+=("$name=${!name}")
done
exec -c /usr/bin/env "${kept[@]}" /usr/local/libexec/mesostack/docker-executor "$@"
