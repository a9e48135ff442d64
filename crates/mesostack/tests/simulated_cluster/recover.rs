//! Recoveries of clusters that have lost most of their masters.

use std::time::Duration;

use cloudstack::Client;
use mesostack_cluster::planner::after_masters_removal;
use mesostack_operations::commands::recover::{RecoverRequest, Recovered, recover};

use crate::{
    command::TestCommand,
    test_cluster::{TestCluster, file},
};

impl TestCluster {
    /// Destroys two of three masters.
    pub(crate) async fn lose_masters(&self) {
        self.destroy_machine("mesos-master-2").await;
        self.destroy_machine("mesos-master-3").await;
        self.give_up_ensemble();
    }

    /// Lets the new masters be another ensemble.
    pub(crate) fn give_up_ensemble(&self) {
        let mut voters = self.nodes.voters.lock().expect("no panic");
        voters.give_up();
        voters.forget();
    }

    pub(crate) async fn recover(&self, client: Client, file: &str) -> miette::Result<Recovered> {
        let command = TestCommand::of(self);
        let request =
            RecoverRequest { folder: self.nodes.disks.folder(), without_data: false, identity: None };
        Ok(Box::pin(recover(&command.operation(self, client, file), request)).await?.expect("a confirmation"))
    }
}

#[tokio::test(start_paused = true)]
async fn new_masters_get_the_data_of_the_remaining_one() {
    let cluster = TestCluster::running(&file(3, 1)).await;
    let before = cluster.root_disk("mesos-master-1").await;
    cluster.nodes.master_disks()[0].fill();
    cluster.lose_masters().await;
    let recovered = cluster.recover(cluster.client(), &file(3, 1)).await.expect("a recovery");
    assert_eq!(recovered.restored.expect("a restore").nodes, 11);
    assert_ne!(cluster.root_disk("mesos-master-1").await, before);
    cluster.assert_restored("after one run");
    cluster.assert_complete(&file(3, 1)).await;
}

/// Real masters report the tasks of an agent outside of their registry as unknown, and Marathon gives them up.
#[tokio::test(start_paused = true)]
async fn the_data_comes_back_after_the_agents_have_registered_with_the_new_masters() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    cluster.nodes.master_disks()[0].fill();
    cluster.lose_masters().await;
    cluster.nodes.machines.lock().expect("no panic").registration_delay = Duration::from_secs(100);
    cluster.recover(cluster.client(), &file(3, 2)).await.expect("a recovery");
    cluster.assert_restored("after one run");
    assert!(!cluster.nodes.machines.lock().expect("no panic").was_stopped_without_agents);
}

/// Asserts that a recovery is refused for a reason, and leaves the remaining master as it is.
async fn assert_refused(cluster: &TestCluster, file: &str, reason: &str) {
    let before = (cluster.machine("mesos-master-1").await, cluster.inventory().await["machines"]);
    let refused = cluster.recover(cluster.client(), file).await.expect_err("a refusal");
    assert!(refused.to_string().contains(reason), "{refused:?}");
    assert_eq!(cluster.inventory().await["machines"], before.1, "a master was destroyed");
    assert_eq!(cluster.machine("mesos-master-1").await, before.0);
}

#[tokio::test(start_paused = true)]
async fn the_remaining_master_stays_if_new_ones_have_no_image() {
    let cluster = TestCluster::running(&file(3, 0)).await;
    cluster.lose_masters().await;
    assert_refused(&cluster, &file(3, 0).replace("Debian 12", "deleted"), "no image called deleted").await;
}

#[tokio::test(start_paused = true)]
async fn masters_whose_addresses_destroyed_machines_keep_are_recovered_at_other_addresses() {
    let cluster = TestCluster::running(&file(3, 1)).await;
    cluster.nodes.master_disks()[0].fill();
    for name in ["mesos-master-2", "mesos-master-3"] {
        cluster.destroy_without_expunge(&cluster.machine(name).await).await;
    }
    cluster.give_up_ensemble();
    assert_refused(&cluster, &file(3, 1), "2 problems").await;
    let (plan, ..) = cluster.plan(&cluster.client(), &file(3, 1)).await;
    assert!(plan.to_string().contains("a destroyed one keeps its address 172.16.0.21"), "{plan}");
    let moved = file(3, 1) + "first_master = 30\n";
    cluster.recover(cluster.client(), &moved).await.expect("a recovery");
    cluster.assert_restored("at other addresses");
    cluster.assert_complete(&moved).await;
}

#[tokio::test(start_paused = true)]
async fn the_limits_of_the_account_have_to_suffice_for_the_new_masters_alone() {
    let cluster = TestCluster::running(&file(3, 0)).await;
    cluster.lose_masters().await;
    let limited = async |machines| {
        let mut config = cluster.zone.config();
        config.limits.machines = machines;
        cluster.fork_with(config).await
    };
    assert_refused(&limited(2).await, &file(3, 0), "not enough virtual machines").await;
    let cluster = limited(3).await;
    cluster.nodes.master_disks()[0].fill();
    cluster.recover(cluster.client(), &file(3, 0)).await.expect("a recovery");
    cluster.assert_complete(&file(3, 0)).await;
}

#[tokio::test(start_paused = true)]
async fn a_recovery_does_not_bring_a_newer_image_into_the_cluster() {
    let cluster = TestCluster::running(&file(3, 1)).await;
    let (.., observed) = cluster.plan(&cluster.client(), &file(3, 1)).await;
    cluster.build_newer_image("mesos-agent-1", "2.0.0").await;
    cluster.nodes.master_disks()[0].fill();
    cluster.lose_masters().await;
    cluster.recover(cluster.client(), &file(3, 1)).await.expect("a recovery");
    cluster.assert_all_made_from(&observed.catalogue.template.expect("an image").id).await;
}

/// CloudStack cannot change a tag, so a run that is killed can leave the agents without theirs.
#[tokio::test(start_paused = true)]
async fn agents_get_new_passwords_after_a_recovery_that_was_killed_without_their_tags() {
    let cluster = TestCluster::running(&file(3, 1)).await;
    cluster.lose_masters().await;
    let (_, desired, observed) = cluster.plan(&cluster.client(), &file(3, 1)).await;
    let mut after = after_masters_removal(&desired, &observed);
    let mark = "mesostack.node.mesos-agent-1".to_owned();
    assert!(after.tag(&mark).is_some());
    after.network.as_mut().expect("a network").change_record(&[], &[mark]);
    assert_eq!(desired.protection(&after).generation, 2);
}
