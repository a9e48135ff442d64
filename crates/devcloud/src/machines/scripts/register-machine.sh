# shellcheck shell=sh
mount -t tmpfs -o mode=755 tmpfs /run/systemd && mkdir /run/systemd/machines &&
    printf 'LEADER=%s\nCLASS=container\n' "$0" >/run/systemd/machines/machine && exec "$@"
