# shellcheck shell=bash
# Mounts the volume VOLUME as the agent's work directory. DEVICES is /dev, and STATE is a folder on the root disk.
set -eu
fail() { echo "the data disk $VOLUME $1" >&2; exit 1; }
property() { blkid -p -s "$1" -o value "$2" 2>/dev/null || true; }

# Prints the device that KVM names by the volume's id.
named_device() {
    local serial=${VOLUME//-/} device
    for device in "$DEVICES"/disk/by-id/*"${serial:0:20}"; do
        if [ -e "$device" ]; then readlink -f "$device" && return; fi
    done
    false
}

# Prints the disk's device. XenServer and VMware do not name it: there it is the disk with the known file system, or at a machine's
# first start the only one that is not in use.
find_device() {
    local known device unused=()
    named_device && return
    known=$(cat "$STATE/data-disk.uuid" 2>/dev/null) || known=
    for device in "$DEVICES"/{xvd,sd}[a-z]; do
        [ -e "$device" ] || continue
        if [ "$(property UUID "$(file_system_of "$device")")" = "${known:-$VOLUME}" ]; then echo "$device" && return; fi
        case $(property TYPE "$device") in iso9660 | swap) continue ;; esac
        lsblk -nro MOUNTPOINT "$device" | grep -q . || unused+=("$device")
    done
    [ -z "$known" ] && [ ${#unused[@]} = 1 ] && ! compgen -G "$DEVICES/disk/by-id/*QEMU_HARDDISK*" >/dev/null && echo "${unused[0]}"
}

# Prints the only partition of a disk that has one, or else the disk.
file_system_of() { if [ -e "${1}1" ] && [ ! -e "${1}2" ]; then echo "${1}1"; else echo "$1"; fi; }

# Succeeds if the device is the volume, and nobody has written to it. IS_NEW says that no machine had used the volume before this one.
# It stays true when others reinstall the machine, so the spare superblock of an earlier ext4 or XFS counts too.
is_new() {
    [ "$IS_NEW" = true ] && [ "$(named_device)" = "$1" ] && [ ! -e "$STATE/data-disk.uuid" ] &&
        ! dumpe2fs -h -o superblock=32768 -o blocksize=4096 "$1" 2>/dev/null | grep -q '^Filesystem UUID' &&
        ! cmp -s -n 4 -i "$(($(blockdev --getsize64 "$1" 2>/dev/null || stat -Lc %s "$1") / 4)):0" "$1" <(echo XFSB)
}

# Succeeds if nothing is lost when the device is formatted. A new volume can have any bytes if it is encrypted or on CLVM.
is_empty() {
    local status=0
    blkid -p "$1" >/dev/null || status=$?
    # 2 means no signature.
    [ "$status" = 2 ] && { is_new "$1" || cmp -s -n 64M "$1" /dev/zero; }
}

mount_data_disk() {
    local work_dir=$MESOS_WORK_DIR device attempt=0
    until device=$(find_device); do
        [ $((attempt += 1)) -lt 30 ] || fail "is not attached, or is one of several unused disks: \`mesostack apply\` attaches it"
        sleep 2
    done
    device=$(file_system_of "$device")
    if [ -z "$(property TYPE "$device")" ]; then
        is_empty "$device" || fail "($device) has data, but no file system, and is not formatted: repair it, or run mkfs.ext4 on it"
        # An image from before the cluster's repository lacks the program.
        if [ "${FILE_SYSTEM-}" = xfs ] && command -v mkfs.xfs >/dev/null; then
            mkfs.xfs -q -K -L mesos-data -d agcount=4 -m "reflink=1,uuid=$VOLUME" "$device"
        else
            mkfs.ext4 -q -m 0 -E nodiscard -L mesos-data -U "$VOLUME" "$device"
        fi
    fi
    property UUID "$device" >"$STATE/data-disk.uuid"
    mkdir -p "$work_dir"
    if [ "$(mountpoint -d "$work_dir" 2>/dev/null)" != "$(mountpoint -x "$device")" ]; then
        [ -z "$(ls -A "$work_dir")" ] || fail "would hide the files in $work_dir: move them away"
        # The volume may have been enlarged. A restored disk has the UUID of its original, which the same kernel may have mounted.
        case $(property TYPE "$device") in
        xfs) mount -o nouuid "$device" "$work_dir" && { xfs_growfs "$work_dir" >/dev/null 2>&1 || true; } ;;
        ext4) mount "$device" "$work_dir" && { resize2fs "$device" >/dev/null 2>&1 || true; } ;;
        *) mount "$device" "$work_dir" ;;
        esac || fail "($device) cannot be mounted"
    fi
    [ "$(cat "$STATE/data-disk.used" 2>/dev/null)" != "$work_dir" ] || return 0
    # The masters of another cluster do not know the agent's tasks.
    [ "$(cat "$work_dir/mesostack-network" 2>/dev/null)" = "$NETWORK" ] || rm -f "$work_dir/meta/slaves/latest"
    case ${AGENT_ID-inherited} in
    inherited) inherit_agent_id "$work_dir" "$MESOS_HOSTNAME" ;;
    '') rm -f "$work_dir/meta/slaves/latest" ;;
    *) take_agent_id "$work_dir" "$MESOS_HOSTNAME" "$AGENT_ID" ;;
    esac
    echo "$NETWORK" >"$work_dir/mesostack-network"
    echo "$work_dir" >"$STATE/data-disk.used"
    sync "$work_dir/mesostack-network" "$STATE/data-disk.used" "$STATE/data-disk.uuid"
}
