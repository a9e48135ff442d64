# shellcheck shell=sh disable=SC2086 # recipe.rs puts lists of units in the place of the variables
set -eu
systemctl enable $ENABLED
systemctl mask $MASKED
update-ca-certificates
# cloud-init sets the password at every boot, as CloudStack's manual describes. By default it does so at the first boot only.
sed -i 's/^ *- set-passwords$/ - [set-passwords, always]/' /etc/cloud/cloud.cfg
grep -q 'set-passwords, always' /etc/cloud/cloud.cfg
# Each clone makes its own host keys and machine-id.
rm -f /etc/ssh/ssh_host_*_key /etc/ssh/ssh_host_*_key.pub /var/lib/dbus/machine-id /etc/hostname
: > /etc/machine-id
rm -rf /var/lib/cloud/* /var/log/*.log /var/log/apt /tmp/* /var/tmp/*
apt-get clean
