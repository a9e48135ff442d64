#!/bin/sh
# Makes the node's dnsmasq its first name server, also after a client of DHCP has written the file again.
# A file of systemd-resolved stays as it is: that service has a setting for it.
set -eu
case $(realpath /etc/resolv.conf) in */systemd/*) exit ;; esac
grep -qxF -e 'nameserver 127.0.0.53' -e "nameserver $ADDRESS" /etc/resolv.conf ||
    sed -i --follow-symlinks "1i nameserver $ADDRESS" /etc/resolv.conf
