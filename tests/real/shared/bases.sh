# Templates beside the zone's Debian 12. Each is a disk image, or is made from a machine of Debian 12 on which a script has run.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# Each function base_NAME prints the script of the base NAME.
base_debian_13() {
    cat <<'END'
sed -i s/bookworm/trixie/ /etc/apt/sources.list
apt-get -q update
apt-get -qy -o Dpkg::Options::=--force-confold full-upgrade
# Debian's own images of this release look names up with it.
apt-get -qy install libnss-resolve
grep -q trixie /etc/os-release
END
}

# Ubuntu 22.04 has the same versions of ZooKeeper and Java as Debian 11.
base_zookeeper_3_4() {
    cat <<'END'
sed -n '/ bookworm main/s/bookworm/bullseye/p' /etc/apt/sources.list >/etc/apt/sources.list.d/bullseye.list
cat >/etc/apt/preferences.d/bullseye <<PINS
Package: src:zookeeper src:java-common src:openjdk-11 src:ca-certificates-java
Pin: release n=bullseye
Pin-Priority: 990

Package: src:openjdk-17
Pin: release *
Pin-Priority: -1
PINS
END
}

# CloudStack's manual has the makers of templates name the default user so, and lets its sudo ask for a password.
base_cloud_user() {
    cat <<'END'
userdel --remove debian
rm /etc/sudoers.d/90-cloud-init-users
cat >/etc/cloud/cloud.cfg.d/80-user.cfg <<SETTINGS
system_info:
  default_user: { name: cloud-user, lock_passwd: false, sudo: ["ALL=(ALL) ALL"] }
disable_root: false
ssh_pwauth: true
SETTINGS
END
}

# CloudStack's manual has the makers of templates turn cloud-init's configuration of the network off, and keep the file that it wrote.
base_saved_network() { echo 'mv /etc/systemd/network/10-eth0.network /etc/systemd/network/10-cloud-init-eth0.network'; }

# All settings of that manual: modules of cloud-init that run at each boot, and the user and the network of the two bases above.
# Root has a password too, which sshd accepts.
base_template_guide() {
    base_cloud_user && base_saved_network && cat <<'END'
sed -i -E 's/^( *- )(ssh|set.passwords|runcmd|scripts.user)$/\1[\2, always]/' /etc/cloud/cloud.cfg
[ "$(grep -c ', always]' /etc/cloud/cloud.cfg)" = 4 ]
cat >/etc/cloud/cloud.cfg.d/99_guide.cfg <<SETTINGS
datasource_list: [ConfigDrive, CloudStack, None]
ssh_deletekeys: false
growpart: { mode: auto, devices: [/] }
SETTINGS
# A container has no firmware by which cloud-init could recognise CloudStack.
echo 'datasource: CloudStack' >/etc/cloud/ds-identify.cfg
echo root:password | chpasswd
printf '%s\n' 'PermitRootLogin yes' 'PasswordAuthentication yes' >/etc/ssh/sshd_config.d/10-provider.conf
END
}

# The packages of the last point release, without later updates. rsyslog runs, as on Ubuntu's images.
base_outdated() {
    cat <<'END'
printf '%s\n' 'Package: *' 'Pin: release n=bookworm' 'Pin-Priority: 1001' >/etc/apt/preferences.d/outdated
apt-get -q update
apt-get -qy --allow-downgrades --no-install-recommends dist-upgrade rsyslog
rm /etc/apt/preferences.d/outdated
END
}

# first_id FILTER COMMAND [NAME=VALUE…]: prints the id of the first listed resource that passes a filter of jq.
first_id() { cloud "${@:2}" | jq -er "first(.[] | .[] | arrays[] | select($1)) | .id"; }

in_base_machine() { mesostack zone exec --name "$zone" base -- "$@"; }

# make_base NAME: makes the template, unless a kept zone has it.
make_base() {
    local zone_id network machine template os_type script
    ! first_id ".name == \"$1\"" listTemplates templatefilter=self >/dev/null || return 0
    script=$("base_${1//[-.]/_}") || { echo "there is no base $1: see docs/contributing/real-programs.md" >&2 && return 1; }
    zone_id=$(first_id true listZones) &&
        read -r template os_type < <(cloud listTemplates templatefilter=featured |
            jq -r '.[].template[] | select(.name == "Debian 12") | "\(.id) \(.ostypeid)"') &&
        network=$(cloud createNetwork name=base displaytext=base "zoneid=$zone_id" \
            "networkofferingid=$(first_id '.name == "DefaultIsolatedNetworkOfferingWithSourceNatService"' listNetworkOfferings)" |
            jq -er '.[].network.id') &&
        machine=$(cloud_job deployVirtualMachine name=base "zoneid=$zone_id" "templateid=$template" "networkids=$network" \
            "serviceofferingid=$(first_id '.name == "t1.medium"' listServiceOfferings)") &&
        cloud_job createEgressFirewallRule "networkid=$network" protocol=all >/dev/null &&
        within 120 in_base_machine test -e /var/lib/cloud/instance/boot-finished &&
        in_base_machine env DEBIAN_FRONTEND=noninteractive sh -ec "$script
            apt-get clean
            rm -rf /var/lib/cloud/* /etc/ssh/ssh_host_* /var/lib/dbus/machine-id
            : >/etc/machine-id" >base.log &&
        cloud_job stopVirtualMachine "id=$machine" >/dev/null &&
        cloud_job createTemplate "name=$1" "displaytext=$1" "ostypeid=$os_type" \
            "volumeid=$(first_id true listVolumes "virtualmachineid=$machine")" >/dev/null &&
        cloud_job destroyVirtualMachine "id=$machine" expunge=true >/dev/null &&
        cloud_job deleteNetwork "id=$network" >/dev/null
}

# Adds the image in DISK_IMAGE to the zone, or else a new one like Debian's cloud image. Sets disk_base to the template's name.
add_disk_image() {
    local file=${DISK_IMAGE:-$work/debian-12-cloud.qcow2}
    [ -n "${DISK_IMAGE:-}" ] || [ -e "$file" ] || "$here/shared/disk_image/make.sh" "$file" || return
    disk_base=$(basename "${file%.*}")
    start_zone --template "$file"
}
