//! Recoveries of clusters that have lost most of their masters.

use cloudstack::Client;
use mesostack::operations::recover::{Recovered, Request, recover};

use crate::{
    command::TestCommand,
    test_cluster::{TestCluster, file},
};

impl TestCluster {
    /// Destroys two of three masters.
    pub(crate) async fn lose_masters(&self) {
        self.destroy_machine("mesos-master-2").await;
        self.destroy_machine("mesos-master-3").await;
        // The new masters are another ensemble.
        let mut voters = self.nodes.voters.lock().expect("no panic");
        voters.give_up();
        voters.forget();
    }

    pub(crate) async fn recover(&self, client: Client, file: &str) -> miette::Result<Recovered> {
        let command = TestCommand::of(self);
        let request = Request { folder: self.nodes.disks.folder(), without_data: false };
        Ok(Box::pin(recover(&command.operation(self, client, file), request)).await?.expect("a confirmation"))
    }
}

#[tokio::test(start_paused = true)]
async fn new_masters_get_the_data_of_the_remaining_one() {
    let cluster = TestCluster::running(&file(3, 1)).await;
    let before = cluster.machine("mesos-master-1").await;
    cluster.nodes.master_disks()[0].fill();
    cluster.lose_masters().await;
    let recovered = cluster.recover(cluster.client(), &file(3, 1)).await.expect("a recovery");
    assert_eq!(recovered.restored.expect("a restore").nodes, 11);
    assert_ne!(cluster.machine("mesos-master-1").await, before);
    cluster.assert_restored("after one run");
    cluster.assert_complete(&file(3, 1)).await;
}
