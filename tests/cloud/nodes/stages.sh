# The stages of the parts. A change and its checks are separate steps, so that a failed check does not repeat the change.
# shellcheck shell=bash disable=SC2154 # the other files set the variables

stage_first_apply() {
    if [ -n "${IMAGE:-}" ]; then
        step "IMAGE has the programs that PACKAGES asks for" has_same_programs "$IMAGE"
        remark "no image build: the nodes have the image $IMAGE"
    else
        step "image build" build
    fi
    step "apply" change apply
    step "the next plan is empty" mesostack plan
    step "verify" mesostack verify
}

stage_first_apply_in_vpc() {
    step "a new VPC" create_vpc
    stage_first_apply
    step "the cluster's network is a tier of the VPC" is_in_vpc
}

stage_database() {
    step "secrets set" set_secret
    step "apps deploy" deploy_database
    step "the database takes a row at the public address" write_row first
    step "the database refuses another password than the secret" refuses_other_passwords
    step "the rows are on the data disk, and belong to the database's user" has_file_on_data_disk
}

# The new agent gets the second image at once, which saves a boot.
stage_upgrade() {
    local image=${SECOND_IMAGE:-$cluster-second}
    if [ -n "${SECOND_IMAGE:-}" ]; then
        step "SECOND_IMAGE has the programs that PACKAGES asks for" has_same_programs "$image"
        remark "no image build: the agents get the image $image"
    else
        step "image build on top of the first image" build_second_image
    fi
    step "the policy's snapshot for the next stage is made or due" advance_policy
    step "apply with one more agent" add_agent "$image"
    step "upgrade of the agents" upgrade_agents "$image"
    step "agent-1 runs the second image" runs_image agent-1 "$image"
    step "agent-2 runs the second image" runs_image agent-2 "$image"
    step "the database has its rows" has_rows
    step "the cluster is healthy with two agents" within "$patience" has_agents 2
}

stage_snapshots() {
    step "the cloud has made a snapshot by the policy" await_policy
    step "list shows the policy's snapshot" lists_snapshot_of_policy
    if has_real_programs; then
        step "a row after the policy's snapshot" write_row after-policy
        step "restore --app" restore_app
        step "the database has exactly the rows of the policy's snapshot" has_rows_of policy.rows
    else
        remark "no restore --app: the stand-ins have no persistent volumes"
    fi
    step "a row before the backup" write_row before-backup
    step "backup --snapshots" back_up disk
    step "a row after the backup" write_row after-backup
    step "restore --disk" restore_disk
    step "the agent's disk is from the backup's snapshot" has_disk_from disk
    step "the database has exactly the rows of the backup" has_rows_of disk.rows
}

stage_restarts() {
    step "the router's restart with clean-up" restart_router
    step "the database takes a row through the new router" write_row after-router
    step "the cluster is healthy behind the new router" is_healthy
    step "stop" change stop
    step "all machines are stopped" has_machines Stopped
    step "the database does not answer" is_silent
    step "start" change start
    step "the database has its rows after start, and takes a row" write_row after-start
    step "the cloud destroys the database's agent" destroy_agent
    step "heal" heal_agent
    step "the agent has another machine" differs_from lost.machine of_machine agent-1 .id
    step "the agent has the same data disk" equals_file lost.disk data_disk
    step "the database has its rows after heal" has_rows
}

stage_lost_cluster() {
    step "backup --snapshots" back_up cluster
    step "a row after the backup" write_row before-destroy
    step "destroy with the data disks" destroy_with_disks
    step "the cloud lists no machine and no data disk" has_none Machine Disk
    step "restore of the whole cluster" change restore cluster.tar.gz
    if ! has_real_programs; then
        remark "the test restarts the database: the stand-in for Marathon does not notice that a restored task is gone"
        step "apps restart" mesostack apps restart /database --yes --force
    fi
    step "the agent's disk is from the backup's snapshot" has_disk_from cluster
    step "the database has its secret, and exactly the rows of the backup" has_rows_of cluster.rows
    step "the next plan is empty" mesostack plan
    step "destroy with the data disks and snapshots" destroy_with_disks --delete-snapshots
    step "the cloud lists no machine, no data disk and no snapshot" has_none Machine Disk Snapshot
}

stage_lost_leader() {
    step "the cloud powers the leader's machine off" power_leader_off
    step "other masters lead Mesos and Marathon" within "$patience" has_other_leaders
    step "the database takes a row" write_row without-leader
    step "the database's task has kept running" within "$patience" equals_file database.task database_task
    step "apps restart with two masters" mesostack apps restart /database --yes --force
    step "the database has a new task" differs_from database.task database_task
    step "heal" change heal
    step "all machines run" has_machines Running
    step "the database has its rows" has_rows
}
