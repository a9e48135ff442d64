//! Policies that would delete the snapshot that `restore --disk` is copying.

use super::zone::{AGENT, hourly_file};
use crate::test_cluster::TestCluster;

async fn assert_only_mounted_disk_has_policy(cluster: &TestCluster) {
    let disks = Vec::from_iter(cluster.policies().await.into_iter().map(|policy| policy.volume_id));
    assert_eq!(disks, [cluster.disk_of(AGENT).await.id]);
}

#[tokio::test(start_paused = true)]
async fn the_oldest_snapshot_outlasts_its_restore() {
    let file = &hourly_file(1);
    let cluster = TestCluster::running(file).await;
    let oldest = cluster.snapshot_before_its_rotation(AGENT).await;
    tokio::join!(cluster.slow_down_next_restore(), cluster.restore_first_disk(file, &oldest));
    assert_only_mounted_disk_has_policy(&cluster).await;
}

#[tokio::test(start_paused = true)]
async fn the_policy_returns_whether_a_killed_restore_is_continued_or_given_up() {
    for continues in [true, false] {
        let file = &hourly_file(1);
        let cluster = TestCluster::running(file).await;
        let oldest = cluster.snapshot_before_its_rotation(AGENT).await;
        tokio::select! {
            () = cluster.slow_down_next_restore() => {}
            () = cluster.restore_first_disk(file, &oldest) => panic!("the restore was not killed"),
        }
        assert_eq!(cluster.policies().await, []);
        if continues {
            cluster.restore_first_disk(file, &oldest).await;
        } else {
            cluster.apply(file).await;
        }
        assert_only_mounted_disk_has_policy(&cluster).await;
    }
}
