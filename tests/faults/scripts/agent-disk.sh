# Fills an agent's data disk, or frees it: agent-disk.sh fill|free
# shellcheck shell=sh
disk=/var/lib/mesos/agent
if [ "$1" = free ]; then exec rm -f $disk/filler $disk/filler-rest; fi
# The machine's root is on the host's disk, and so is the file behind the data disk. The host needs room for all of that file.
size=$(df --output=size -k $disk | tr -dc 0-9)
if [ "$(findmnt --noheadings --output FSTYPE --mountpoint $disk)" != ext4 ] ||
    [ "$(df --output=avail -k / | tr -dc 0-9)" -lt $((2 * size)) ]; then
    echo "$disk is no data disk, or filling it could fill the host's disk" >&2
    exit 1
fi
# Both commands end with an error when the disk is full.
fallocate --length "${size}K" $disk/filler 2>/dev/null || true
dd if=/dev/zero of=$disk/filler-rest bs=4k count=$((size / 4)) 2>/dev/null || true
[ "$(df --output=avail -k $disk | tr -dc 0-9)" = 0 ]
