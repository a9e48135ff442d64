# shellcheck shell=bash
# Gives a node the host key of its first boot again. cloud-init has kept the user-data of that boot, whose second line is JSON.
set -eu
umask 077
file=$(grep -l '"ed25519_private":' /var/lib/cloud/instances/*/user-data.txt | head -n 1)
[ -n "$file" ] || { echo "the machine has no user-data of mesostack with a host key" >&2 && exit 1; }
key=/etc/ssh/ssh_host_ed25519_key
tail -n +2 "$file" | python3 -c 'import json, sys; print(json.load(sys.stdin)["ssh_keys"]["ed25519_private"].strip())' >"$key.new"
ssh-keygen -y -f "$key.new" >"$key.pub"
mv -f "$key.new" "$key"
# A reload would end before sshd listens again.
systemctl try-restart ssh.service
