# The cron entries of the guide, on a computer whose file is from before an operator's removal.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# write_cron_file OPERATORS [LINE…]: writes the file. The lines follow the keys of [cluster].
write_cron_file() {
    local name list=
    for name in $1; do list+="${list:+, }$name = \"$(cat "$name.pub")\""; done
    write_file 3 1 'agent_data_disk = "2GB"' "${@:2}" '[mesos.agent]' 'resources = { mem = "1GB" }' '[tasks]' 'limits = false' 'docker = false'
    sed -i "/^\[access\]\$/a operators = { $list }" mesostack.toml
    accept_risk removed_operators_know_passwords
}

copy_to_cron() { mkdir -p cron && cp -r mesostack.toml key key.pub certificates cron/; }
cron_entry() { (cd cron && "$here/../cron/run-entry.sh" "$program" "$1" 2>&1); }
with_old_file() { (cd cron && mesostack "$@"); }
policy_count() { cloud listSnapshotPolicies | jq '.[].count'; }
detach_data_disk() { cloud_job detachVolume "id=$(disk_of "$1")"; }

# admits_key KEY: prints the nodes to which a key can log in.
admits_key() {
    local node found=()
    for node in master-{1,2,3} agent-{1,2}; do ! prompts=0 logs_in "$1" root "$node" || found+=("$node"); done
    echo "${found[*]:-none}"
}

runs_outdated_entries() {
    check "the nightly backup leaves eve out" ends_with 0 "not encrypted to a key of eve" cron_entry backup
    check "eve cannot decrypt it" ends_with 1 "no key" mesostack backup --check cron/backups/*.age --identity eve
    check "the group that the file lacks has its snapshot" ends_with 0 "mesos-agent-2" mesostack list --snapshots
    check "the monthly upgrade is refused" ends_with 1 "operators: add eve" cron_entry upgrade
    check "the check sends no mail" prints "" cron_entry status
    need "the database's machine is lost" destroy_machine agent-1
    check "the check sends a mail" ends_with 0 "agent-1 has no virtual machine" cron_entry status
    keeps_rows "heal with the outdated file" with_old_file heal --yes
    check "destroy is refused" ends_with 1 "prevent_destroy" with_old_file destroy --yes
    check "no node admits eve" prints none admits_key eve
    check "all nodes admit the other key" prints "master-1 master-2 master-3 agent-1 agent-2" admits_key key
    check "both disks have their policy" prints 2 policy_count
    check "the cluster matches the present file" mesostack plan
}

part_cron() {
    local public name rows='' later=('[[cluster.group]]' 'name = "db"' 'agents = 1' '[snapshots]' 'daily = 2')
    for name in key eve; do [ -e $name ] || ssh-keygen -q -t ed25519 -N '' -f $name; done
    write_cron_file "key eve"
    sed -i "s|^allow = .*|allow = [\"198.18.$number.0/24\"]|" mesostack.toml
    need "image build" build_image "$program"
    need "apply" mesostack apply --yes
    log_in
    public=$(mesostack output --json | jq -r .public_ip)
    need "the database starts" and_has_rows start database
    prompts=0 check "eve logs in" logs_in eve root agent-1
    copy_to_cron
    write_cron_file key 'prevent_destroy = true' "${later[@]}"
    need "eve is removed, and the cluster gets a group and snapshots" mesostack apply --yes
    runs_outdated_entries

    copy_to_cron
    for name in second third; do check "the $name backup sends no mail" prints "" cron_entry backup; done
    check "the first backup has lost its snapshots" says_not "keep 3" mesostack list --snapshots
    write_cron_file key "${later[@]}"
    need "prevent_destroy is turned off" mesostack apply --yes
    need "stop" mesostack stop --yes
    check "the backup says that the cluster is stopped" ends_with 1 "stopped on purpose" with_old_file backup --snapshots
    check "the volumes keep their guard" ends_with 1 "destroy-volumes" mesostack destroy --yes --delete-data-disks
    need "a disk is detached" detach_data_disk agent-1
    keeps_rows "start" mesostack start --yes
    need "the agent is stopped" cloud_job stopVirtualMachine "id=$(machine_id agent-1)"
    need "its disk is detached" detach_data_disk agent-1
    need "the agent boots without its disk" cloud_job startVirtualMachine "id=$(machine_id agent-1)"
    check "status names the disk" ends_with 3 "is detached" mesostack status
    keeps_rows "heal of a detached disk" mesostack heal --yes
    need "a last backup" mesostack backup --snapshots last.tar.gz
    need "destroy names the last copies" ends_with 0 "is the last copy" destroy_with_disks
    keeps_rows "the restore of the cluster" mesostack restore last.tar.gz --yes
    check "destroy" mesostack destroy --yes --delete-data-disks --destroy-volumes --delete-snapshots
}
