#!/usr/bin/env bash
# Makes a QCOW2 image like Debian 12's cloud image "genericcloud" from Debian's packages: make.sh FILE
#
# The packages, partitions and settings are those that the project debian-cloud-images gives that image (config_space/bookworm,
# June 2025). Nothing is changed for mesostack. The image also gets this host's own certificate authorities and apt's proxies
# and checks of dates, so that it reaches Debian's archive wherever this host does.
# Its packages are those of the last point release, so that a build has updates to install, usually also for the kernel.
# Unlike Debian's image, it boots only with a BIOS: its EFI partition is empty.
set -euo pipefail

boot_packages=(linux-image-cloud-amd64 grub-cloud-amd64 cloud-initramfs-growroot apparmor zstd init)
cloud_packages=(cloud-init cloud-guest-utils openssh-server ssh-import-id sudo unattended-upgrades)
system_packages=(netplan.io systemd-resolved systemd-timesyncd libnss-myhostname libpam-systemd polkitd netbase iptables)
tool_packages=(apt-listchanges apt-utils bash-completion bind9-host ca-certificates curl ethtool iputils-ping less man-db manpages
    nano pciutils psmisc reportbug screen socat tcpdump traceroute uuid-runtime vim vim-tiny whiptail xz-utils)

# The first sectors of the partitions 14 (GRUB's core), 15 (EFI) and 1 (root).
core_start=2048 efi_start=8192 root_start=262144

host_apt_settings() { apt-config dump | grep -E '^Acquire::(https?::Proxy|Check-Valid-Until|Check-Date) ' || true; }

install_packages() {
    local packages="${boot_packages[*]} ${cloud_packages[*]} ${system_packages[*]} ${tool_packages[*]}"
    host_apt_settings >"$work/host-settings"
    # shellcheck disable=SC2016 # mmdebstrap gives its hooks the tree as $1
    mmdebstrap --mode=root --variant=minbase --include="$packages" --aptopt="$work/host-settings" --dpkgopt=force-unsafe-io \
        --setup-hook='mkdir -p "$1/etc" && echo "do_symlinks = no" >"$1/etc/kernel-img.conf"' bookworm "$tree" \
        'deb http://deb.debian.org/debian bookworm main'
    rm "$tree/etc/dpkg/dpkg.cfg.d/99mmdebstrap"
}

# put PATH: writes the standard input to a file of the image.
put() { install -D -m 644 /dev/stdin "$tree$1"; }

# apt_source LIST SUITE…: prints a paragraph of apt's sources.
apt_source() {
    printf '%s\n' 'Types: deb deb-src' "URIs: mirror+file:///etc/apt/mirrors/$1.list" "Suites: ${*:2}" 'Components: main' \
        'Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg' ''
}

configure_apt() {
    local archive
    for archive in debian debian-security; do
        echo "https://deb.debian.org/$archive" | put "/etc/apt/mirrors/$archive.list"
    done
    echo '# The sources are in sources.list.d.' | put /etc/apt/sources.list
    { apt_source debian bookworm{,-updates,-backports} && apt_source debian-security bookworm-security; } |
        put /etc/apt/sources.list.d/debian.sources
    if compgen -G '/usr/local/share/ca-certificates/*.crt' >/dev/null; then
        cp /usr/local/share/ca-certificates/*.crt "$tree/usr/local/share/ca-certificates"
        chroot "$tree" update-ca-certificates
    fi
}

configure_system() {
    put /etc/fstab <<END
PARTUUID=$root_id / ext4 rw,discard,errors=remount-ro,x-systemd.growfs 0 1
PARTUUID=$efi_id /boot/efi vfat defaults 0 0
END
    put /etc/cloud/cloud.cfg.d/01_debian_cloud.cfg <<'END'
apt: { generate_mirrorlists: true }
system_info:
  default_user:
    name: debian
    gecos: Debian
    shell: /bin/bash
    lock_passwd: true
    sudo: ["ALL=(ALL) NOPASSWD:ALL"]
    groups: [adm, audio, cdrom, dialout, dip, floppy, plugdev, sudo, video]
END
    printf '%s\n' GRUB_DISABLE_LINUX_UUID=true GRUB_DISABLE_LINUX_PARTUUID= | put /etc/default/grub.d/10_cloud.cfg
    echo GRUB_TIMEOUT=0 | put /etc/default/grub.d/15_timeout.cfg
    # With this file, an upgrade of grub-cloud-amd64 installs the boot loader again.
    put /etc/grub.d/enable_cloud </dev/null
    echo LANG=C.UTF-8 | put /etc/default/locale
    printf 'blacklist %s\n' pcspkr floppy | put /etc/modprobe.d/blacklist.conf
    sed -i -e 's/^#\(PasswordAuthentication\) yes/\1 no/' -e '$a ClientAliveInterval 120' "$tree/etc/ssh/sshd_config"
    chroot "$tree" systemctl enable systemd-networkd.service systemd-resolved.service
    ln -sf /run/systemd/resolve/resolv.conf "$tree/etc/resolv.conf"
    # Each machine makes its own.
    rm -f "$tree"/etc/ssh/ssh_host_* "$tree/var/lib/dbus/machine-id"
    truncate -s 0 "$tree/etc/hostname" "$tree/etc/machine-id"
    mkdir -p "$tree/boot/efi"
}

make_disk() {
    truncate -s 2G "$disk"
    sfdisk --quiet "$disk" <<END
label: gpt
${disk}14: start=$core_start, size=$((efi_start - core_start)), type="BIOS boot"
${disk}15: start=$efi_start, size=$((root_start - efi_start)), type="EFI System", uuid=$efi_id
${disk}1: start=$root_start, type="Linux root (x86-64)", uuid=$root_id
END
    loop=$(losetup --find --show --partscan "$disk")
    # Not every kernel reads a GPT itself.
    [ -e "${loop}p1" ] || partx --add "$loop"
    mkfs.vfat "${loop}p15"
    mkfs.ext4 -q -d "$tree" "${loop}p1"
}

# Runs in a mount namespace of its own, so its mounts end with it.
install_grub() {
    local root=$work/root
    mkdir -p "$root"
    mount "${loop}p1" "$root"
    mount -t proc proc "$root/proc"
    mount -t sysfs -o ro sysfs "$root/sys"
    # GRUB sees no disk but the image. It names the root by its PARTUUID only if udev's link exists.
    mount -t tmpfs tmpfs "$root/dev"
    cp -a /dev/{null,zero,urandom} "$loop" "$loop"p* "$root/dev"
    mkdir -p "$root/dev/disk/by-partuuid"
    ln -s "${loop}p1" "$root/dev/disk/by-partuuid/$root_id"
    chroot "$root" grub-install --target=i386-pc "$loop"
    chroot "$root" update-grub
    umount --recursive "$root"
}

clean_up() {
    [ -z "$loop" ] || losetup --detach "$loop"
    rm -rf --one-file-system "$work"
}

[ $# = 1 ] || { echo "usage: $0 FILE" >&2 && exit 64; }
[ "$(id -u)" = 0 ] || { echo "the image is made on a loop device, which needs root: run this as root" >&2 && exit 64; }
for program in mmdebstrap sfdisk mkfs.vfat qemu-img; do
    command -v "$program" >/dev/null || { echo "this host lacks $program: run scripts/host-setup.sh real" >&2 && exit 69; }
done

work=$(mktemp -d -p /var/tmp) loop=
trap clean_up EXIT
trap 'exit 130' INT TERM
tree=$work/tree disk=$work/disk
root_id=$(</proc/sys/kernel/random/uuid) efi_id=$(</proc/sys/kernel/random/uuid)

install_packages
configure_apt
configure_system
make_disk
export work loop root_id
export -f install_grub
unshare --mount --propagation private bash -euc install_grub
qemu-img convert -f raw -O qcow2 "$disk" "$work/image"
mv "$work/image" "$1"
