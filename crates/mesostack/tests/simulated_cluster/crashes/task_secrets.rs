//! Changes of a secret that are killed at their awaits. The same command finishes them on all nodes.

use super::operations::kill_operation;
use crate::{
    task_secrets::{REMOVED, SET, put},
    test_cluster::{TestCluster, file},
};

#[tokio::test(start_paused = true)]
async fn setting_and_removal_of_a_secret_killed_at_polls() {
    let prepared = TestCluster::running(&file(3, 2)).await;
    for (name, user, line) in [("secrets set", Some("nobody"), SET), ("secrets remove", None, REMOVED)] {
        let run = async |cluster: &TestCluster, client| {
            put(cluster, client, user).await.expect("a run without faults").expect("a confirmation");
        };
        let finish = async |cluster: &TestCluster, at: &str| {
            run(cluster, cluster.client()).await;
            assert_eq!(cluster.task_secrets(), [line; 2], "{at}");
            assert_eq!(cluster.secrets().len(), 1, "{at}");
            cluster.assert_complete(file(3, 2)).await;
        };
        kill_operation(name, &prepared, 6, &run, finish).await;
        run(&prepared, prepared.client()).await;
    }
}
