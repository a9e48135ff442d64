//! Snapshots on S3, and snapshots that only primary storage has.

use cloudstack::{
    JobLength,
    resource::{DeleteVolume, DetachVolume},
};
use devcloud::{CloudStackVersion, ImageStore, Limits, SnapshotMethod, Storage, ZoneConfig};
use mesostack_cluster::{ONLY_PRIMARY_STORAGE, SnapshotOrigin};

use super::zone::{AGENT, assert_says};
use crate::{
    data_disks::soon,
    request::Request,
    snapshots::{file_with_snapshots, file_without_snapshots},
    test_cluster::{TestCluster, stock_settings},
};

fn only_primary() -> Storage {
    Storage { backup_to_secondary: false, ..Storage::default() }
}

#[tokio::test(start_paused = true)]
async fn a_lost_disk_returns_from_a_snapshot_on_s3() {
    let file = &file_with_snapshots(1);
    let cluster = TestCluster::running(file).await;
    cluster.zone.set_storage(Storage {
        image_store: ImageStore::Region,
        snapshot_method: SnapshotMethod::Staged,
        ..Storage::default()
    });
    cluster.pass_days(1).await;
    let disk = cluster.disk_of(AGENT).await.id;
    cluster.client().run(&DetachVolume::new(&disk), JobLength::Long, soon()).await.expect("detached");
    cluster.client().call(&DeleteVolume::new(&disk)).await.expect("deleted");
    assert!(!cluster.heal(file).await.healthy);
    assert!(cluster.data_volumes().await.iter().all(|other| other.id == disk), "heal has made an empty disk");
    assert_eq!(cluster.origins().await, [SnapshotOrigin::Policy]);
    cluster.restore_first_disk(file, &cluster.listed_snapshots().await[0].id).await;
    cluster.run_with_snapshots(file, true, true).await;
    assert!(cluster.listed_snapshots().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn plans_name_the_snapshots_that_end_with_a_disk_and_do_not_call_them_kept() {
    for (cloudstack, reason) in [
        (CloudStackVersion::V4_22, "since only primary storage has a copy"),
        (CloudStackVersion::V4_18, "if snapshot.backup.to.secondary is off"),
    ] {
        let cluster = TestCluster::for_operations(ZoneConfig { cloudstack, ..stock_settings() }).await;
        cluster.zone.set_storage(only_primary());
        let setting = [("name", "kvm.snapshot.enabled"), ("value", "true")];
        cluster
            .client_for_account("admin")
            .raw("updateConfiguration", cloudstack::Effect::Write, &setting)
            .await
            .expect("a setting");
        cluster.apply(file_with_snapshots(2)).await;
        cluster.pass_days(2).await;
        for (agent, destroys) in [("mesos-agent-2", false), (AGENT, true)] {
            let disk = cluster.disk_of(agent).await.id;
            let request = Request::deleting_disks(file_with_snapshots(1));
            let plan = cluster.run_with_snapshots(request, destroys, false).await;
            assert_says(&plan, &format!("deletes 2 snapshots together with the data disk {disk}, {reason}"));
            assert!(!plan.contains("kept: ") && !plan.contains("the writes since"), "{plan}");
        }
        assert!(cluster.listed_snapshots().await.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn snapshots_are_kept_if_their_disk_stays_or_secondary_storage_has_them() {
    let file = &file_with_snapshots(1);
    let staged = Storage { snapshot_method: SnapshotMethod::Staged, ..Storage::default() };
    for (storage, request) in
        [(only_primary(), Request::from(file)), (staged, Request::deleting_disks(file.clone()))]
    {
        let cluster = TestCluster::running(file).await;
        cluster.zone.set_storage(storage);
        cluster.pass_days(2).await;
        assert_says(&cluster.run_with_snapshots(request, true, false).await, "kept: 2 snapshots");
        assert_eq!(cluster.listed_snapshots().await.len(), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn destroy_deletes_disks_together_with_their_snapshots_on_primary_storage() {
    let file = file_with_snapshots(1);
    let cluster = TestCluster::running(&file).await;
    cluster.zone.set_storage(only_primary());
    cluster.pass_days(2).await;
    cluster.run_with_snapshots(Request::deleting_disks(file), true, true).await;
    assert!(cluster.listed_snapshots().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_first_backup_and_status_warn_of_primary_storage_and_only_its_limit_counts() {
    let file = &file_without_snapshots(1);
    let cluster = TestCluster::running(file).await;
    cluster.zone.set_storage(only_primary());
    assert_says(&cluster.back_up_disks(file).await.expect("a backup"), ONLY_PRIMARY_STORAGE);
    assert_says(&cluster.snapshot_status(file).await, ONLY_PRIMARY_STORAGE);
    assert_says(&cluster.plan_text(file_with_snapshots(1)).await, ONLY_PRIMARY_STORAGE);
    let back_up_within = async |limits| {
        let limited = cluster.fork_with_limits(limits).await;
        limited.zone.set_storage(only_primary());
        limited.pass_days(1).await;
        limited.back_up_disks(file).await
    };
    let said = back_up_within(Limits { secondary_storage_gib: 1, ..Limits::NONE }).await;
    assert!(!said.expect("a backup").contains(ONLY_PRIMARY_STORAGE));
    let said = back_up_within(Limits { primary_storage_gib: 1, ..Limits::NONE }).await;
    assert_says(&said.expect_err("no room"), "primary_storage");
}
