//! The remarks of plans about storage.

use std::sync::Arc;

use devcloud::{InProcess, Limits, ZoneConfig};

use super::zone::{AGENT, assert_says};
use crate::{
    data_disks::file_with_disks,
    rewritten_replies::RewrittenReplies,
    snapshots::file_with_snapshots,
    test_cluster::{TestCluster, stock_settings},
};

#[tokio::test(start_paused = true)]
async fn a_new_policy_warns_if_the_snapshots_of_full_disks_would_not_fit() {
    for (secondary_storage_gib, warns) in [(49, true), (50, false)] {
        let limits = Limits { secondary_storage_gib, ..Limits::NONE };
        let cluster = TestCluster::for_operations(ZoneConfig { limits, ..stock_settings() }).await;
        let plan = cluster.plan_text(file_with_snapshots(2)).await;
        assert_eq!(plan.contains("full disks need 50 GiB"), warns, "{plan}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_plan_warns_of_an_offering_with_local_storage() {
    let file = &(file_with_disks(1) + "data_disk_offering = 'Custom'\n");
    let cluster = TestCluster::new().await;
    cluster.enable_local_storage().await;
    assert!(!cluster.plan_text(file).await.contains("local storage"));
    let client = cluster.client_over(Arc::new(RewrittenReplies {
        zone: InProcess::new(cluster.zone.clone()),
        command: "listDiskOfferings",
        words: (r#""shared""#, r#""local""#),
    }));
    assert_says(&cluster.plan(&client, file).await.0.to_string(), "offering Custom has local storage");
}

#[tokio::test(start_paused = true)]
async fn destroy_names_the_disk_that_a_restore_has_kept() {
    let file = &file_with_disks(1);
    let cluster = TestCluster::running(file).await;
    let disk = cluster.disk_of(AGENT).await.id;
    cluster.restore_first_disk(file, &cluster.snapshot_by_hand(AGENT).await).await;
    assert_says(&cluster.run_with_snapshots(file, true, false).await, &format!("kept too: {disk}"));
}
