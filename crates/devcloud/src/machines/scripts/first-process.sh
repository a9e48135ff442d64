# shellcheck shell=sh
from=/run/devcloud
put() { mount --bind "$from/$1" "$2" 2>/dev/null; }
put meminfo /proc/meminfo
put cpuinfo /proc/cpuinfo
for list in online present possible; do put processors "/sys/devices/system/cpu/$list"; done
umount -l "$from" 2>/dev/null && rmdir "$from"
for init in /usr/lib/systemd/systemd /lib/systemd/systemd /sbin/init; do [ ! -x "$init" ] || exec "$init"; done
