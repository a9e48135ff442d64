# A cloud that differs from the zone's defaults: a small MTU, encrypted volumes, and a base that keeps its network's configuration.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

offer_encrypted_disks() {
    first_id '.name == "encrypted"' listDiskOfferings >/dev/null ||
        as_admin cloud createDiskOffering name=encrypted customized=true encrypt=true >/dev/null
}

set_mtu() { as_admin cloud updateConfiguration name=vr.private.interface.max.mtu "value=$1" >/dev/null; }

# write_other_file true|false: writes the file with or without encryption between the nodes.
write_other_file() {
    write_file 1 0 'agent_data_disk = "2GB"' 'data_disk_offering = "encrypted"' "${with_kernel[@]}" '[snapshots]' 'daily = 0' \
        '[security]' "encryption = $1"
}

# downloads NAME URL…: succeeds if a task of this application gets 10 MB from each URL. Prints the sizes that the task got.
downloads() {
    local status=0 sizes
    local script="mkdir -p /tmp/www && cd /tmp/www && for url in ${*:2}; do timeout 60 wget -q -O - \$url | wc -c; done >sizes; echo hello >index.html"
    change=".cmd |= \"$script && \" + sub(\".*&& exec\"; \"exec\") | .cmd |= sub(\"-h /www\"; \"-h .\")" runs "$1" && sizes=$(ask "$1" sizes) &&
        echo "sizes: $sizes" && [ "$(sort -u <<<"$sizes")" = 10000000 ] || status=1
    remove "$1" && return "$status"
}

# Shows the fault that the agents' rule prevents. The agent's next start writes the rule again.
hangs_without_the_rule() {
    on_agent sudo nft delete table ip mesostack-bridges && ends_with 1 'sizes: 0' downloads docker "http://$servers/much" &&
        on_agent sudo systemctl restart mesos-agent && mesostack status --wait-healthy 10m
}

# Each kind of bridge network downloads from outside of the cluster, and from the master.
check_downloads() {
    local name master
    master=$(address_of master-1)
    for name in docker bridge; do
        check "10 MB for a task, $1: $name" downloads "$name" "http://$servers/much" "http://$master:31000/much"
    done
}

serve_on_master() {
    as_root_on master-1 truncate -s 10000000 /tmp/much &&
        as_root_on master-1 systemd-run --quiet python3 -m http.server --directory /tmp 31000
}

part_other_clouds() {
    local BASE=saved-network patience=600
    start_zone --qemu
    need "a base whose network only a file of cloud-init configures" make_base "$BASE"
    write_other_file false
    build_with_limits || return 0
    truncate -s 10000000 served/much
    need "an offering of encrypted disks" offer_encrypted_disks
    need "an MTU of 1450" set_mtu 1450
    need "apply with a data disk that does not read as zeros" mesostack apply --yes
    log_in
    check "the work directory is on the data disk" on_agent findmnt /var/lib/mesos/agent
    check "the agent has the small MTU" ends_with 0 'mtu 1450' on_agent ip link
    need "a web server on the master" serve_on_master
    check "without the agent's rule, a download hangs" hangs_without_the_rule
    check_downloads "without encryption"
    write_other_file true
    need "apply with encryption" mesostack apply --yes --secure
    need "the agent has its tunnel" has_module
    check_downloads "with encryption"
    check "destroy" mesostack destroy --yes --delete-data-disks
    set_mtu 1500
}
