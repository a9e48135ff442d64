# The parts with a database on a data disk. Each needs a zone without a cluster, and forbids its users to expunge machines.
# shellcheck shell=bash disable=SC2154,SC2034 # the other files set and read the variables

# write_data_file AGENTS [LINE]: writes the file, with a line for the agents' flags.
write_data_file() {
    write_file 1 "$1" 'agent_data_disk = "2GB"' '[mesos.agent]' 'resources = { mem = "1GB" }' "${2:-}" '[tasks]' 'limits = false' 'docker = false'
}

destroy_without_expunging() { cloud_job destroyVirtualMachine "id=$(machine_id "$1")" >/dev/null; }
heal_after_destruction() { destroy_without_expunging "$1" && mesostack heal --yes; }
change_attribute() { write_data_file 2 'attributes = { rack = "r2" }' && mesostack apply --yes; }

part_data_disks() {
    local agent rows=
    start_zone --stock
    write_data_file 2 'attributes = { rack = "r1" }'
    need "image build" build_image "$program"
    need "apply with data disks" mesostack apply --yes
    log_in
    need "the database starts" and_has_rows start database
    agent=$(addresses database | sed 's/^mesos-//; s/[.:].*//')
    check "the work directory is on the data disk" is_on_data_disk "$agent"
    keeps_rows "replace" mesostack replace --yes "$agent"
    keeps_rows "a reboot" restart_machine "$agent"
    keeps_rows "heal of a destroyed machine" heal_after_destruction "$agent"
    keeps_rows "a new agent id" change_attribute
    need "image build" mesostack image build
    keeps_rows "upgrade" mesostack upgrade --yes --only agents
    note "the database has $(wc -l <<<"$rows") rows"
    check "destroy" mesostack destroy --yes
    check "list shows the kept disks" ends_with 0 "mesos-$agent" mesostack list
    check "destroy --delete-data-disks" ends_with 0 "mesos-$agent-data, with its data" mesostack destroy --yes --delete-data-disks
}

# offers_only AGENT: succeeds if --delete-data-disks would delete this agent's disk, and no other.
offers_only() {
    local plan
    plan=$(mesostack apply --delete-data-disks --dry-run) || [ $? = 2 ] || return
    printf '%s\n' "$plan"
    [ "$(grep -oE 'agent-[0-9]+-data, with its data' <<<"$plan" | sort -u)" = "$1-data, with its data" ]
}

has_agents() { [ "$(mesostack output --json | jq -r '[.agents[].name] | join(" ")')" = "$*" ]; }

# The agent with the highest number is lost after the one with the lowest number was removed. Both have left a disk.
part_lost_agent() {
    local rows='' change='.constraints += [["hostname", "LIKE", "mesos-agent-3([.].*)?"]]'
    start_zone --stock
    write_data_file 3
    need "image build" build_image "$program"
    need "apply with three data disks" mesostack apply --yes
    log_in
    need "the database starts on agent-3" and_has_rows start database
    write_data_file 2
    need "apply --remove agent-1" mesostack apply --yes --remove agent-1
    need "the machine of agent-3 is destroyed" destroy_without_expunging agent-3
    check "--delete-data-disks offers only the disk of agent-1" offers_only agent-1
    need "heal" mesostack heal --yes
    need "agent-3 is back, and agent-1 is not" has_agents agent-2 agent-3
    check "the database answers with its rows" and_has_rows true
    note "the database has $(wc -l <<<"$rows") rows"
    check "destroy --delete-data-disks" mesostack destroy --yes --delete-data-disks --destroy-volumes
}
