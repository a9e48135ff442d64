# The README's cluster on whole virtual machines: each machine boots from a disk image like Debian's cloud image.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# Deadlines of Mesos and Marathon. ZooKeeper grants sessions of at most 40 s.
longer_deadlines=('[mesos.master]' 'registry_fetch_timeout = "5m"' 'registry_store_timeout = "5m"' 'zk_session_timeout = "40s"'
    '[marathon]' 'zk_session_timeout = "40s"' 'zk_timeout = "2m"')

# Writes the README's file for one master and one agent, with deadlines for emulated processors. Both nodes have 1 GB.
# The master has two processors: with one, the checks of its services use up an emulated processor, and ZooKeeper's sessions expire.
write_default_file() {
    BASE=$disk_base write_file 1 1 'master_offering = "t1.medium"' 'agent_offering = "Medium Instance"' 'agent_data_disk = "2GB"' \
        '[tasks]' 'registry_logins = "docker.json"' '[ingress]' "allow = [\"198.18.$number.1\"]" "${longer_deadlines[@]}"
    sed -i -e 's/^\[image\]$/&\noffering = "Medium Instance"/' -e 's/^\(set_up\|health\) = .*/\1 = "40m"/' mesostack.toml
}

has_boot_option() { [[ $(as_root_on agent-1 cat /proc/cmdline) == BOOT_IMAGE=*"$1"* ]]; }

# Succeeds if podman runs Marathon with the defaults of a whole machine, which the recipe changes only in containers.
podman_has_its_defaults() {
    local found
    found=$(as_root_on master-1 podman info --format json | jq -r '"storage \(.store.graphDriverName) on \(.store.graphStatus["Backing Filesystem"]), "
        + (.host | "cgroups \(.cgroupVersion) by \(.cgroupManager), runtime \(.ociRuntime.name), AppArmor \(.security.apparmorEnabled)")') &&
        note "podman info: $found" && [[ $found == 'storage overlay'*'cgroups v2'*'AppArmor true' ]]
}

note_memory() {
    note "memory of $1: $(as_root_on "$1" free -m | awk '$1 == "Mem:" { print $2, "MB in all,", $3, "used,", $4, "free,", $7, "available" }')"
}

# is_undisturbed NODE: succeeds if no unit has failed since the node's boot, and the kernel has killed no service for its memory.
is_undisturbed() {
    local failed_units kernel_log
    failed_units=$(as_root_on "$1" systemctl list-units --failed --plain --no-legend) && kernel_log=$(as_root_on "$1" dmesg) || return
    ! grep -e . <<<"$failed_units" && ! grep -e 'Out of memory' -e 'apparmor="DENIED"' <<<"$kernel_log"
}

# Succeeds if the agent resolves a name of the cluster and a short name of the router, and learns soon that another name does not exist.
resolves_all_names() {
    resolves agent-1 leader.mesos && resolves agent-1 data-server &&
        ends_with 2 '' mesostack ssh agent-1 -- timeout 15 getent hosts nothing.example.com </dev/null
}

boot_id() { as_root_on "$1" cat /proc/sys/kernel/random/boot_id 2>/dev/null; }
has_another_boot() { local now && now=$(boot_id "$1") && [ "$now" != "$2" ]; }

reboot_both_nodes() {
    local master agent
    master=$(boot_id master-1) && agent=$(boot_id agent-1) && restart_machine master-1 && restart_machine agent-1 &&
        within "$patience" has_another_boot master-1 "$master" && within "$patience" has_another_boot agent-1 "$agent"
}

routes_the_rows() { [ "$(routed database.example rows 2>/dev/null)" = "$rows" ]; }

check_default_applications() {
    local name change
    change=$(change_for_limits)
    for name in "${eight[@]}"; do
        check "application: $name" runs "$name"
        remove "$name"
    done
}

check_default_changes() {
    local node rows='' public
    public=$(mesostack output --json | jq -r .public_ip)
    need "a database with a volume" and_has_rows start_with_labels database '{HAPROXY_0_VHOST: "database.example"}'
    check "the work directory is on the data disk" is_on_data_disk agent-1
    check "the ingress routes to the database" within "$patience" routes_the_rows
    for node in master-1 agent-1; do
        note_memory "$node"
        check "nothing has failed on $node" is_undisturbed "$node"
    done
    keeps_rows "a reboot of both nodes" reboot_both_nodes
    check "the ingress routes after the reboot" within "$patience" routes_the_rows
    keeps_rows "replace of the agent" mesostack replace --yes agent-1
    check "the ingress routes to the new agent" within "$patience" routes_the_rows
}

part_default_cluster() {
    local disk_base patience=1200 request_seconds=180 healthy_within=40m
    need "a disk image becomes a template" add_disk_image
    write_default_file
    need "image build" build_image "$program" --deadline 3h
    need "apply" mesostack apply --yes
    log_in
    if is_clusterd; then
        check "Marathon runs under podman with overlay, cgroups and AppArmor" podman_has_its_defaults
    else
        check "GRUB passes the option for cgroup v1" has_boot_option systemd.unified_cgroup_hierarchy=0
    fi
    check "names resolve through systemd-resolved" resolves_all_names
    check "verify" verify_in_turns 1
    check_default_applications
    check_default_changes
    [ -n "${KEEP:-}" ] || check "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes
}
