//! Commands that stop or replace a machine while the cloud copies the machine's disk.

use std::time::Duration;

use cloudstack::Id;
use devcloud::{SnapshotFault, SnapshotMethod, Storage, ZoneConfig};
use futures::FutureExt;
use jiff::Timestamp;
use mesos::DefinitionKind::App;
use mesostack_config::Role;
use mesostack_operations::{
    commands::{
        restore::{DiskChoice, UnknownVolumes, restore_data_disk},
        stop::stop,
        upgrade::{Options, UpgradeRequest, upgrade},
    },
    operation::Operation,
};
use tokio::time::{Instant, sleep, timeout};

use super::zone::{AGENT, MINUTE, assert_says, hourly_file};
use crate::{
    command::TestCommand,
    data_disks::file_with_disks,
    request::Request,
    runs::apply_or_replace,
    scheduler::Application,
    test_cluster::{TestCluster, stock_settings},
    upgrade::OPTIONS,
};

/// A command that ends the tasks of the first agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    Upgrade,
    Replace,
    RestoreDisk,
    Stop,
}

const CHANGES: [Change; 4] = [Change::Upgrade, Change::Replace, Change::RestoreDisk, Change::Stop];

/// A cluster with an application, a finished snapshot and a newer image.
struct Scene {
    cluster: TestCluster,
    file: String,
    disk: Id,
    snapshot: Id,
}

impl Scene {
    async fn new(zone: ZoneConfig, file: String) -> Self {
        let cluster = TestCluster::for_operations(zone).await;
        cluster.apply(&file).await;
        cluster.start_application("/web", Application::new(App, 2)).await;
        cluster.register_image().await;
        cluster.watch_drains();
        cluster.scheduler(|scheduler| scheduler.reports_resources = true);
        let disk = cluster.disk_of(AGENT).await.id;
        let snapshot = cluster.snapshot_by_hand(AGENT).await;
        Self { cluster, file, disk, snapshot }
    }

    /// Runs a command to its successful end. Returns what its steps have waited for.
    async fn run(&self, change: Change) -> String {
        let Self { cluster, file, .. } = self;
        cluster.scheduler(|scheduler| scheduler.keeps_drained_agents = change == Change::Stop);
        let command = TestCommand::of(cluster);
        let operation = command.operation(cluster, cluster.client(), file);
        let result = match change {
            Change::Upgrade => {
                let options = Options { only: Some(Role::Agent), ..OPTIONS };
                upgrade(&operation, UpgradeRequest { options, destroy_volumes: false })
                    .boxed_local()
                    .await
                    .map(drop)
            }
            Change::Replace => {
                let desired = cluster.desired(Request::replacing(file.clone(), "agent-1"));
                let operation = Operation { desired, ..operation };
                apply_or_replace(&operation).boxed_local().await.map(drop)
            }
            Change::RestoreDisk => {
                let choice =
                    DiskChoice { snapshots: vec![self.snapshot.to_string()], ..DiskChoice::default() };
                restore_data_disk(
                    &operation,
                    "agent-1".parse().expect("a node"),
                    &choice,
                    UnknownVolumes::Save,
                )
                .boxed_local()
                .await
                .map(drop)
            }
            Change::Stop => stop(&operation, false).boxed_local().await.map(drop),
        };
        result.unwrap_or_else(|error| panic!("{change:?}: {error:?}"));
        command.waits()
    }

    /// Begins a snapshot that takes 40 minutes, and returns its earliest end. Later copies take no time.
    async fn begin_slow_snapshot(&self) -> Timestamp {
        let end = self.cluster.zone.now() + 40 * MINUTE;
        self.cluster.set_copy_minutes(40);
        self.cluster.begin_snapshot(&self.disk).await;
        sleep(MINUTE).await;
        self.cluster.set_copy_minutes(0);
        end
    }

    /// Runs a command, and begins a slow snapshot as soon as `is_due`.
    async fn run_into_snapshot(&self, change: Change, is_due: impl AsyncFn() -> bool) -> String {
        let disturbing = async {
            while !is_due().await {
                sleep(Duration::from_millis(50)).await;
            }
            self.begin_slow_snapshot().await
        };
        let (waits, end) = tokio::join!(self.run(change), timeout(10 * MINUTE, disturbing));
        assert!(self.cluster.zone.now() > end.expect("a snapshot"), "{change:?}");
        waits
    }

    fn assert_drained_soon_after(&self, end: Timestamp, change: Change) {
        let drains = self.cluster.take_drains();
        let drain = drains.iter().find(|drain| drain.agent == "agent-1").expect("a drain");
        assert!((end..end + 10 * MINUTE).contains(&drain.time), "{change:?}: {drains:?}, end at {end}");
        assert!(drains.iter().all(|drain| !drain.was_blocked), "{change:?}: {drains:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_task_ends_during_a_running_snapshot() {
    for snapshot_method in [SnapshotMethod::Direct, SnapshotMethod::Staged] {
        for change in CHANGES {
            let scene = Scene::new(stock_settings(), file_with_disks(2)).await;
            scene.cluster.zone.set_storage(Storage { snapshot_method, ..Storage::default() });
            let end = scene.begin_slow_snapshot().await;
            assert_says(&scene.run(change).await, "the cloud to finish the snapshot");
            scene.assert_drained_soon_after(end, change);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn no_task_ends_right_before_the_snapshot_of_a_policy() {
    // `stop` pauses the policy instead.
    for change in CHANGES.into_iter().filter(|change| !matches!(change, Change::Stop)) {
        let scene = Scene::new(stock_settings(), hourly_file(2)).await;
        scene.cluster.wait_for_minute(7).await;
        let end = scene.cluster.zone.now() + 42 * MINUTE;
        // The copy of the restore is over by then.
        let slowing_down = async {
            scene.cluster.wait_for_minute(9).await;
            scene.cluster.set_copy_minutes(40);
        };
        let (waits, ()) = tokio::join!(scene.run(change), slowing_down);
        assert_says(&waits, "the snapshot that a policy takes at");
        scene.assert_drained_soon_after(end, change);
    }
}

#[tokio::test(start_paused = true)]
async fn agents_that_are_replaced_together_all_serve_until_the_last_snapshot_has_ended() {
    let scene = Scene::new(ZoneConfig::simulated_time(), file_with_disks(3)).await;
    let end = scene.begin_slow_snapshot().await;
    let agents = ["agent-1", "agent-2"].map(|name| name.parse().expect("a node"));
    scene.cluster.apply(Request::replacing_all(scene.file.clone(), agents.into())).await;
    let drains = scene.cluster.take_drains();
    assert!(drains.len() == 2 && drains.iter().all(|drain| drain.time > end), "{drains:?}");
}

#[tokio::test(start_paused = true)]
async fn a_stuck_snapshot_delays_a_drain_only_as_long_as_its_job_could_run() {
    let scene = Scene::new(stock_settings(), file_with_disks(2)).await;
    scene
        .cluster
        .zone
        .set_storage(Storage { snapshot_fault: Some(SnapshotFault::Stuck), ..Storage::default() });
    let end = scene.cluster.zone.now() + 60 * MINUTE;
    scene.cluster.begin_snapshot(&scene.disk).await;
    scene.run(Change::Replace).await;
    scene.assert_drained_soon_after(end, Change::Replace);
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_that_begins_during_the_drain_is_named_and_awaited() {
    for users_may_expunge in [true, false] {
        for change in CHANGES {
            let scene =
                Scene::new(ZoneConfig { users_may_expunge, ..stock_settings() }, file_with_disks(2)).await;
            let is_draining =
                async || scene.cluster.take_drains().iter().any(|drain| drain.agent == "agent-1");
            assert_says(
                &scene.run_into_snapshot(change, is_draining).await,
                "the cloud to finish the snapshot",
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_between_two_machines_delays_the_attachment() {
    let scene = Scene::new(ZoneConfig::simulated_time(), file_with_disks(2)).await;
    let is_detached =
        async || scene.cluster.data_volumes().await.iter().any(|disk| disk.virtual_machine_id.is_none());
    assert_says(
        &scene.run_into_snapshot(Change::Replace, is_detached).await,
        "to leave the state Snapshotting",
    );
    assert_eq!(scene.cluster.disk_of(AGENT).await.id, scene.disk);
}

#[tokio::test(start_paused = true)]
async fn a_policy_is_set_after_a_running_snapshot() {
    let scene = Scene::new(stock_settings(), file_with_disks(1)).await;
    scene.begin_slow_snapshot().await;
    scene.cluster.apply(hourly_file(1)).await;
    assert_eq!(scene.cluster.policies().await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_migration_may_take_longer_than_other_jobs() {
    for change in [Change::Upgrade, Change::Replace, Change::RestoreDisk] {
        let scene = Scene::new(ZoneConfig::simulated_time(), file_with_disks(2)).await;
        scene.cluster.zone.set_storage(Storage { migrates_disks: true, ..Storage::default() });
        scene.cluster.set_copy_minutes(40);
        let began = Instant::now();
        assert_says(&scene.run(change).await, "to another primary storage");
        assert!(began.elapsed() > 40 * MINUTE, "{change:?}");
    }
}
