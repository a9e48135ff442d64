//! `backup --snapshots` and `status` with large, slow and failing snapshots.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use async_trait::async_trait;
use cloudstack::{Client, RawReply, SignedRequest, Transport, TransportError};
use devcloud::{InProcess, Limits, SnapshotFault, SnapshotMethod, Storage, ZoneConfig};
use mesostack_cluster::SnapshotOrigin::Backup;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::zone::{AGENT, MINUTE, assert_says, hourly_file};
use crate::{
    data_disks::file_with_disks,
    test_cluster::{TestCluster, stock_settings},
};

/// A zone that refuses the first snapshots, as CloudStack does under KVM and VMware while the machine has an unfinished snapshot.
#[derive(Debug)]
struct BusyMachine {
    zone: InProcess,
    refusals: usize,
    calls: AtomicUsize,
}

impl BusyMachine {
    fn client(cluster: &TestCluster, refusals: usize) -> Client {
        let zone = InProcess::new(cluster.zone.clone());
        cluster.client_over(Arc::new(Self { zone, refusals, calls: AtomicUsize::new(0) }))
    }
}

#[async_trait]
impl Transport for BusyMachine {
    async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
        if request.command != "createSnapshot" || self.calls.fetch_add(1, Ordering::Relaxed) >= self.refusals
        {
            return self.zone.send(request).await;
        }
        let error = json!({"errorcode": 431, "errortext": "There is other active snapshot tasks"});
        let body = json!({"createsnapshotresponse": error}).to_string().into_bytes();
        Ok(RawReply { status: 431, content_type: Some("application/json".to_owned()), body })
    }
}

/// Returns a file without the default policy, which would add snapshots at some times of the day.
fn large_file() -> String {
    file_with_disks(4).replace("10GB", "100GB") + "[snapshots]\ndaily = 0\n"
}

/// Returns a cluster with CloudStack's default limits, except for the primary storage that the disks themselves need.
async fn with_large_disks(percent_used: u8) -> TestCluster {
    let limits = Limits { primary_storage_gib: -1, ..Limits::CLOUDSTACK };
    let cluster = TestCluster::for_operations(ZoneConfig { limits, ..stock_settings() }).await;
    cluster.apply(large_file()).await;
    cluster.zone.set_storage(Storage { snapshot_percent: Some(percent_used), ..Storage::default() });
    cluster.set_copy_minutes(20);
    cluster
}

#[tokio::test(start_paused = true)]
async fn four_disks_of_100_gb_get_their_backups_in_two_rounds() {
    let cluster = with_large_disks(10).await;
    cluster.back_up_disks(&large_file()).await.expect("the first backup");
    let began = Instant::now();
    cluster.back_up_disks(&large_file()).await.expect("the second backup");
    assert!((40 * MINUTE..50 * MINUTE).contains(&began.elapsed()), "{:?}", began.elapsed());
    assert_eq!(cluster.origins().await, [Backup; 4]);
}

#[tokio::test(start_paused = true)]
async fn a_backup_fails_and_names_the_limit_if_the_data_does_not_fit() {
    let cluster = with_large_disks(60).await;
    cluster.back_up_disks(&large_file()).await.expect("the first backup");
    let saved = cluster.listed_snapshots().await;
    assert_says(&cluster.back_up_disks(&large_file()).await.expect_err("no room"), "secondary_storage");
    assert!(
        saved.iter().map(|one| &one.id).eq(cluster.listed_snapshots().await[..4].iter().map(|one| &one.id))
    );
}

#[tokio::test(start_paused = true)]
async fn a_backup_that_waits_for_room_lets_the_snapshots_of_policies_pass() {
    for snapshot_method in [SnapshotMethod::Direct, SnapshotMethod::Staged] {
        let cluster = with_large_disks(5).await;
        let file = &(large_file() + "hourly = 1\n");
        cluster.zone.set_storage(Storage { snapshot_method, ..cluster.zone.storage() });
        cluster.apply(file).await;
        cluster.wait_for_minute(11).await;
        cluster.back_up_disks(file).await.expect("a backup");
    }
}

#[tokio::test(start_paused = true)]
async fn a_copy_that_the_cloud_gives_up_after_an_hour_is_not_repeated() {
    let file = &file_with_disks(1);
    let cluster = TestCluster::running(file).await;
    cluster.set_copy_minutes(90);
    assert_says(
        &cluster.back_up_disks(file).await.expect_err("too slow"),
        "given up the copy after 60 minutes",
    );
    assert_eq!(cluster.listed_snapshots().await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_copy_that_outlasts_its_job_counts_for_the_backup_and_is_deleted_by_the_next() {
    let file = &file_with_disks(1);
    let cluster = TestCluster::running(file).await;
    cluster.zone.set_storage(Storage { snapshot_method: SnapshotMethod::Staged, ..Storage::default() });
    for minutes in [90, 0] {
        cluster.set_copy_minutes(minutes);
        cluster.back_up_disks(file).await.expect("a backup");
        assert_eq!(cluster.origins().await, [Backup]);
    }
}

#[tokio::test(start_paused = true)]
async fn status_names_a_failed_snapshot_while_a_policy_counts_it() {
    let file = &hourly_file(1);
    let cluster = TestCluster::running(file).await;
    cluster.wait_for_minute(15).await;
    cluster.zone.set_storage(Storage { snapshot_fault: Some(SnapshotFault::Error), ..Storage::default() });
    cluster.wait_for_minute(15).await;
    assert_says(&cluster.snapshot_status(file).await, "has failed");
    cluster.zone.set_storage(Storage::default());
    cluster.wait_for_minute(15).await;
    assert_says(&cluster.snapshot_status(file).await, "has 1 failed snapshot");
    cluster.wait_for_minute(15).await;
    assert_eq!(cluster.snapshot_status(file).await, "");
}

#[tokio::test(start_paused = true)]
async fn a_backup_whose_snapshots_fail_keeps_the_earlier_backup() {
    let file = &file_with_disks(1);
    let cluster = TestCluster::running(file).await;
    cluster.back_up_disks(file).await.expect("a backup");
    sleep(MINUTE).await;
    cluster.zone.set_storage(Storage { snapshot_fault: Some(SnapshotFault::Error), ..Storage::default() });
    assert_says(&cluster.back_up_disks(file).await.expect_err("no snapshot"), "Failed to create snapshot");
    assert_eq!(cluster.origins().await, [Backup]);
}

#[tokio::test(start_paused = true)]
async fn status_and_backup_name_a_stuck_snapshot_without_a_wait() {
    let file = &file_with_disks(1);
    let cluster = TestCluster::running(file).await;
    cluster.zone.set_storage(Storage { snapshot_fault: Some(SnapshotFault::Stuck), ..Storage::default() });
    cluster.begin_snapshot(&cluster.disk_of(AGENT).await.id).await;
    sleep(MINUTE).await;
    cluster.zone.set_storage(Storage::default());
    assert_eq!(cluster.snapshot_status(file).await, "");
    cluster.pass_days(1).await;
    assert_says(&cluster.snapshot_status(file).await, "has never ended");
    let began = Instant::now();
    let said = cluster.back_up_disks(file).await;
    assert_says(&said.expect_err("a refusal"), "has never ended");
    assert!(began.elapsed() < 2 * MINUTE);
}

#[tokio::test(start_paused = true)]
async fn a_backup_whose_own_snapshot_is_stuck_makes_no_second_attempt() {
    let file = &file_with_disks(1);
    let cluster = TestCluster::running(file).await;
    cluster.zone.set_storage(Storage { snapshot_fault: Some(SnapshotFault::Stuck), ..Storage::default() });
    assert_says(&cluster.back_up_disks(file).await.expect_err("no snapshot"), "has never ended");
    assert_eq!(cluster.listed_snapshots().await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_refusal_because_of_another_snapshot_is_repeated_although_the_volume_is_ready() {
    let file = &file_with_disks(1);
    let cluster = TestCluster::running(file).await;
    cluster.back_up_disks_over(BusyMachine::client(&cluster, 1), file).await.expect("a backup");
}
