# shellcheck shell=bash
# Makes KEYS the only SSH keys of the account LOGIN, and ends the account's connections that another key has opened.
set -euo pipefail
printf '%s\n' "${KEYS[@]}" >"$LIST.new"
mv "$LIST.new" "$LIST"

# cloud-init adds the keys of the first boot again whenever it takes the machine for a new one. It runs this script afterwards.
# It also gives root those keys, with a command that only prints advice.
hook=/var/lib/cloud/scripts/per-instance/mesostack-operators
folder=$(getent passwd "$LOGIN" | cut -d: -f6)/.ssh
mkdir -p "${hook%/*}"
cat >"$hook" <<END
#!/bin/bash -e
# Written by mesostack
install -m 600 -o ${LOGIN@Q} ${LIST@Q} ${folder@Q}/authorized_keys.new
sync ${LIST@Q} ${folder@Q}/authorized_keys.new
mv ${folder@Q}/authorized_keys.new ${folder@Q}/authorized_keys
rm -f ${folder@Q}/authorized_keys2
[ ! -e /root/.ssh/authorized_keys ] || sed -i '/Please login as/d' /root/.ssh/authorized_keys
sync ${folder@Q}
END
chmod 755 "$hook"
bash -e "$hook"

parent_of() { sed -n 's/^PPid:\s*//p' "/proc/$1/status" 2>/dev/null || true; }

# Prints the processes of sshd for the connections of LOGIN.
list_connections() {
    grep -lzsE "^sshd(-session)?: ${LOGIN//./\\.}(\$|[ @])" /proc/[0-9]*/cmdline | cut -d/ -f3 || true
}

# This script's own connection stays, so that the run can end. A task's sshd has another parent than the node's sshd.
own=' ' process=$$
while [ "${process:-0}" -gt 1 ]; do own+="$process " process=$(parent_of "$process"); done
server=$(systemctl show --value --property MainPID ssh.service)
fingerprints=$(ssh-keygen -lf "$LIST" | cut -d' ' -f2)
processes=$(list_connections)
for process in $processes; do
    parent=$(parent_of "$process")
    [[ $own != *" $process "* && ($parent == "$server" || $parent == 1) ]] || continue
    # Only the journal knows the key of a connection. A connection that the journal no longer has is ended too.
    accepted=$(journalctl --quiet --boot --output cat "_PID=$process" _UID=0 | grep '^Accepted ' | tail -n 1 || true)
    if ! grep -qF "$fingerprints" <<<"$accepted"; then
        for one in $processes; do
            [ "$(parent_of "$one")" != "$process" ] || kill -KILL "$one" 2>/dev/null || true
        done
        kill -KILL "$process" 2>/dev/null || true
    fi
done
