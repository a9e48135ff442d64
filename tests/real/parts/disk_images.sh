# The part with a template that is a disk image. It needs no packages of Mesos.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

# refuses_image TEXT FILE: succeeds if the file does not become a template, and the error has this text.
refuses_image() {
    ends_with 1 "$1" start_zone --template "$2" &&
        within 10 lacks_template "${2%.*}"
}
lacks_template() { ! first_id ".name == \"$1\"" listTemplates templatefilter=featured >/dev/null; }

check_unusable_images() {
    qemu-img create -q -f qcow2 empty.qcow2 1M
    qemu-img create -q -f qcow2 -b empty.qcow2 -F qcow2 overlay.qcow2
    qemu-img create -q -f qcow2 -o data_file=data.raw external.qcow2 1M
    head -c 5M "${DISK_IMAGE:-debian-12-cloud.qcow2}" >half.qcow2
    check "an empty disk is refused" refuses_image "no boot sector" empty.qcow2
    check "a backing file is refused" refuses_image "has a backing file" overlay.qcow2
    check "an external data file is refused" refuses_image "has an external data file" external.qcow2
    check "a part of an image is refused" refuses_image "download it again" half.qcow2
}

# deploy_guest TEMPLATE [NAME=VALUE…]: starts the machine "guest" with a data disk, and forwards port 22 to it.
deploy_guest() {
    local zone_id address_id
    zone_id=$(first_id true listZones) &&
        (umask 077 && cloud createSSHKeyPair name=guest | jq -er '.[].keypair.privatekey' >guest.key) &&
        guest_network=$(cloud createNetwork name=guest displaytext=guest "zoneid=$zone_id" \
            "networkofferingid=$(first_id '.name == "DefaultIsolatedNetworkOfferingWithSourceNatService"' listNetworkOfferings)" |
            jq -er '.[].network.id') &&
        guest=$(cloud_job deployVirtualMachine name=guest "zoneid=$zone_id" "networkids=$guest_network" keypair=guest \
            "templateid=$(first_id ".name == \"$1\"" listTemplates templatefilter=executable)" \
            "serviceofferingid=$(first_id '.name == "t1.qemu"' listServiceOfferings)" \
            "diskofferingid=$(first_id .iscustomized listDiskOfferings)" size=1 "${@:2}") &&
        read -r address_id guest_address < <(cloud listPublicIpAddresses "associatednetworkid=$guest_network" |
            jq -r '.[].publicipaddress[0] | "\(.id) \(.ipaddress)"') &&
        cloud_job createPortForwardingRule "ipaddressid=$address_id" protocol=tcp publicport=22 privateport=22 openfirewall=true \
            "virtualmachineid=$guest" >/dev/null
}

remove_guest() {
    cloud_job destroyVirtualMachine "id=$guest" expunge=true "volumeids=$(guest_volume DATADISK)" >/dev/null &&
        cloud_job deleteNetwork "id=$guest_network" >/dev/null && cloud deleteSSHKeyPair name=guest >/dev/null
}

in_guest() {
    ssh -F /dev/null -i guest.key -o IdentitiesOnly=yes -o BatchMode=yes -o ConnectTimeout=30 -o LogLevel=ERROR \
        -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null "debian@$guest_address" "$@" </dev/null
}

guest_has_booted() { within 900 in_guest test -e /run/cloud-init/result.json 2>/dev/null; }
guest_volume() { first_id ".type == \"$1\"" listVolumes "virtualmachineid=$guest"; }

# has_serial DEVICE TYPE: succeeds if the device has the serial that KVM gives the guest's volume of this type.
has_serial() { ends_with 0 "$(guest_volume "$2" | tr -d - | cut -c 1-20)" in_guest cat "/sys/block/$1/serial"; }

# root_has GIGABYTES: succeeds if the root file system fills a disk of this size.
root_has() { [ "$(in_guest df --output=size -BG / | tail -n 1 | tr -dc 0-9)" = "$1" ]; }

reinstall_guest() {
    in_guest 'touch written && echo kept | sudo dd of=/dev/vdb conv=fsync status=none' &&
        cloud_job restoreVirtualMachine "virtualmachineid=$guest" >/dev/null && guest_has_booted &&
        ends_with 0 kept in_guest 'test ! -e written && sudo head -c 4 /dev/vdb'
}

part_disk_image() {
    local disk_base guest guest_network guest_address
    need "a disk image becomes a template" add_disk_image
    check "the same file is added only once" add_disk_image
    check_unusable_images
    need "a machine starts from the image" deploy_guest "$disk_base" rootdisksize=5
    need "it boots, and takes the SSH key" guest_has_booted
    check "GRUB has loaded the image's kernel" ends_with 0 BOOT_IMAGE=/boot/vmlinuz in_guest cat /proc/cmdline
    check "cloud-init has found CloudStack" ends_with 0 DataSourceCloudStack in_guest cat /run/cloud-init/result.json
    check "cloud-init has no errors" ends_with 0 '"errors": []' in_guest cat /run/cloud-init/result.json
    check "netplan has configured the network" ends_with 0 /run/systemd/network/10-netplan in_guest 'grep -r NETWORK_FILE= /run/systemd/netif/links'
    check "AppArmor is on" ends_with 0 Y in_guest cat /sys/module/apparmor/parameters/enabled
    check "the root disk is vda" has_serial vda ROOT
    check "the data disk is vdb" has_serial vdb DATADISK
    check "the root file system has grown" root_has 5
    check "a reinstall replaces the root disk, and keeps the data disk" reinstall_guest
    check "the machine is removed" remove_guest
}
