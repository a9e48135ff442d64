//! Changes of the logins that are killed at their awaits. The same command finishes them on all masters.

use mesostack_node::protection::LoginKind;
use mesostack_operations::commands::logins::{LoginChange, change_logins};

use super::operations::kill_operation;
use crate::{
    command::TestCommand,
    logins::logins,
    test_cluster::{TestCluster, file},
};

/// Kills a change, and repeats it. The masters then have this number of logins, after this number of changes.
async fn kill_change(name: &str, prepared: &TestCluster, change: &LoginChange, count: usize, changes: u32) {
    let run = async |cluster: &TestCluster, client| {
        let command = TestCommand::of(cluster);
        let changed = Box::pin(change_logins(&command.operation(cluster, client, &file(3, 0)), change)).await;
        changed.expect("a run without faults").expect("a confirmation");
    };
    let finish = async |cluster: &TestCluster, at: &str| {
        run(cluster, cluster.client()).await;
        assert_eq!(logins(cluster).len(), count, "{at}");
        cluster.assert_complete(file(3, 0)).await;
        let (.., observed) = cluster.plan(&cluster.client(), file(3, 0)).await;
        assert_eq!(observed.protection().logins.all, changes, "{at}");
    };
    kill_operation(name, prepared, 6, &run, finish).await;
    run(prepared, prepared.client()).await;
}

#[tokio::test(start_paused = true)]
async fn addition_and_removal_of_a_login_killed_at_polls() {
    let prepared = TestCluster::running(&file(3, 0)).await;
    let name = || "alice".parse().expect("a name");
    kill_change("credentials add", &prepared, &LoginChange::Add(name(), LoginKind::Full), 1, 1).await;
    kill_change("credentials remove", &prepared, &LoginChange::Remove(name()), 0, 2).await;
}
