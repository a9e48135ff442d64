//! Snapshots and other copies with the settings of `[storage]`.

use std::time::Duration;

use devcloud::faults::FaultsFile;
use devcloud::simulator::{Capacity, Latencies};
use devcloud::{CloudStackVersion, Records, Storage, Zone, ZoneConfig};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::kit::{self, Caller, World, text};

const MINUTE: Duration = Duration::from_secs(60);
const TAG: [(&str, &str); 2] = [("tags[0].key", "of"), ("tags[0].value", "shop")];
const ON_SECONDARY: [(&str, &str); 2] = [("showunique", "false"), ("locationtype", "secondary")];

/// A zone with a running machine that has a data disk of 50 GiB.
struct Cloud {
    world: World,
    user: Caller,
    network: String,
    machine: String,
    disk: String,
}

impl Cloud {
    async fn new(storage: &str) -> Self {
        Self::of_version(CloudStackVersion::default(), storage).await
    }

    async fn of_version(cloudstack: CloudStackVersion, storage: &str) -> Self {
        let config = ZoneConfig { cloudstack, ..ZoneConfig::simulated_time() };
        let world = kit::world_with(config, Latencies::NONE, Capacity::default()).await;
        let user = world.user();
        let network = user.network("n").await;
        let offering =
            text(&user.only("listDiskOfferings", "diskoffering", &[("name", "Custom")]).await["id"]);
        let machine = user.deploy(&network, "m", &[("diskofferingid", &offering), ("size", "50")]).await;
        let disk = text(&user.only("listVolumes", "volume", &[("type", "DATADISK")]).await["id"]);
        let cloud = Self { world, user, network, machine, disk };
        cloud.set(storage);
        cloud
    }

    fn set(&self, storage: &str) {
        let file = FaultsFile::parse(&format!("[storage]\n{storage}")).expect("a file of faults");
        self.world.zone.apply_faults_file(&file).expect("applied");
    }

    /// Starts a job, and lets a minute pass.
    async fn begin(&self, command: &str, parameters: &[(&str, &str)]) -> Value {
        let job = self.user.call(command, parameters).await;
        sleep(MINUTE).await;
        job
    }

    async fn snapshot(&self) -> Value {
        self.begin("createSnapshot", &[("volumeid", &self.disk), TAG[0], TAG[1]]).await
    }

    async fn job(&self, job: &Value) -> Value {
        self.user.call("queryAsyncJobResult", &[("jobid", &text(&job["jobid"]))]).await
    }

    /// Returns the parameters of a policy that keeps three hourly snapshots.
    fn policy<'a>(&'a self, minute: &'a str) -> [(&'a str, &'a str); 5] {
        [
            ("volumeid", &self.disk),
            ("intervaltype", "HOURLY"),
            ("maxsnaps", "3"),
            ("schedule", minute),
            ("timezone", "UTC"),
        ]
    }

    /// Creates the policy, which is due in half an hour.
    async fn add_policy(&self) {
        let minute = ((self.world.zone.now().as_second() / 60 + 30) % 60).to_string();
        self.user.call("createSnapshotPolicy", &self.policy(&minute)).await;
    }

    /// Returns the states of the listed snapshots, the newest first.
    async fn states(&self, filter: &[(&str, &str)]) -> Vec<String> {
        let listed = self.user.call("listSnapshots", filter).await;
        listed["snapshot"].as_array().into_iter().flatten().map(|snapshot| text(&snapshot["state"])).collect()
    }

    async fn volume_state(&self, id: &str) -> String {
        text(&self.user.only("listVolumes", "volume", &[("id", id)]).await["state"])
    }

    async fn usage(&self, field: &str) -> Value {
        self.user.only("listAccounts", "account", &[]).await[field].clone()
    }

    async fn delete_disk(&self) {
        self.user.run("detachVolume", &[("id", &self.disk)]).await;
        self.user.call("deleteVolume", &[("id", &self.disk)]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_holds_the_queue_of_its_machine() {
    for command in ["stopVirtualMachine", "rebootVirtualMachine", "destroyVirtualMachine", "detachVolume"] {
        let cloud = Cloud::new("copy = '30m'").await;
        cloud.snapshot().await;
        let id = if command == "detachVolume" { &cloud.disk } else { &cloud.machine };
        let job = cloud.begin(command, &[("id", id)]).await;
        sleep(27 * MINUTE).await;
        assert_eq!(cloud.states(&[]).await, ["Creating"]);
        assert_eq!(cloud.job(&job).await["jobstatus"], 0);
        sleep(2 * MINUTE).await;
        assert_eq!(cloud.states(&[]).await, ["BackedUp"]);
        assert_eq!(cloud.job(&job).await["jobstatus"], 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_snapshotting_volume_refuses_attachment_snapshots_and_policies() {
    let cloud = Cloud::new("copy = '30m'").await;
    cloud.user.run("detachVolume", &[("id", &cloud.disk)]).await;
    cloud.snapshot().await;
    assert_eq!(cloud.volume_state(&cloud.disk).await, "Snapshotting");
    let attachment = [("id", cloud.disk.as_str()), ("virtualmachineid", &cloud.machine)];
    assert!(cloud.user.fails("attachVolume", &attachment).await.1.starts_with("Volume state must be"));
    assert!(
        cloud
            .user
            .refused("createSnapshot", &[("volumeid", &cloud.disk)])
            .await
            .2
            .contains("but Snapshotting")
    );
    assert!(
        cloud.user.refused("createSnapshotPolicy", &cloud.policy("0")).await.2.contains("but Snapshotting")
    );
    cloud.world.zone.advance_clock(30 * MINUTE, false).await.expect("moved");
    sleep(MINUTE).await;
    cloud.user.run("attachVolume", &attachment).await;
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_of_the_root_disk_prevents_destroy_and_restore() {
    let cloud = Cloud::new("copy = '30m'").await;
    let root = text(&cloud.user.only("listVolumes", "volume", &[("type", "ROOT")]).await["id"]);
    cloud.begin("createSnapshot", &[("volumeid", &root)]).await;
    for (command, name) in [("destroyVirtualMachine", "id"), ("restoreVirtualMachine", "virtualmachineid")] {
        assert!(cloud.user.fails(command, &[(name, &cloud.machine)]).await.1.contains("on ROOT volume"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_books_the_whole_volume_and_a_refused_policy_runs_later() {
    let cloud = Cloud::new("copy = '40m'\nsnapshot_method = 'staged'\nsnapshot_percent = 10\n[limits]\nsecondary_storage_gib = 60").await;
    cloud.user.run("detachVolume", &[("id", &cloud.disk)]).await;
    cloud.add_policy().await;
    cloud.snapshot().await;
    assert_eq!(cloud.usage("secondarystoragetotal").await, 50.0);
    assert_eq!(cloud.user.refused("createSnapshot", &[("volumeid", &cloud.disk)]).await.0, 535);
    sleep(35 * MINUTE).await;
    assert_eq!(cloud.states(&[]).await, ["BackingUp"]);
    sleep(11 * MINUTE).await;
    assert_eq!(cloud.states(&[]).await, ["BackingUp", "BackedUp"]);
    assert_eq!(cloud.usage("secondarystoragetotal").await, 55.0);
}

#[tokio::test(start_paused = true)]
async fn a_direct_copy_fails_after_an_hour_and_is_listed_for_a_day() {
    let cloud = Cloud::new("copy = '90m'").await;
    let job = cloud.snapshot().await;
    sleep(58 * MINUTE).await;
    assert_eq!(cloud.job(&job).await["jobstatus"], 0);
    sleep(2 * MINUTE).await;
    assert!(text(&cloud.job(&job).await["jobresult"]["errortext"]).contains("due to an internal error"));
    assert_eq!(cloud.states(&[]).await, ["Error"]);
    assert_eq!(cloud.volume_state(&cloud.disk).await, "Ready");
    assert_eq!(cloud.usage("snapshottotal").await, 0);
    cloud.world.zone.advance_clock(24 * 60 * MINUTE, false).await.expect("moved");
    assert!(cloud.states(&[]).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_staged_copy_outlasts_its_job_and_gets_no_tags() {
    let cloud = Cloud::new("copy = '90m'\nsnapshot_method = 'staged'").await;
    let job = cloud.snapshot().await;
    assert_eq!(cloud.volume_state(&cloud.disk).await, "Ready");
    cloud.set("copy = '10m'");
    let second = cloud.begin("createSnapshot", &[("volumeid", &cloud.disk)]).await;
    assert_eq!(cloud.states(&[]).await, ["Allocated", "BackingUp"]);
    sleep(70 * MINUTE).await;
    assert_eq!(cloud.job(&job).await["jobstatus"], 2);
    assert_eq!(cloud.job(&second).await["jobstatus"], 2, "the queue is free, but the machine is busy");
    assert_eq!(cloud.states(&[]).await, ["BackingUp"]);
    sleep(20 * MINUTE).await;
    assert_eq!(cloud.states(&[]).await, ["BackedUp"]);
    assert!(cloud.states(&TAG).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn failed_snapshots_count_in_the_rotation() {
    let cloud = Cloud::new("copy = '5m'").await;
    cloud.add_policy().await;
    sleep(60 * MINUTE).await;
    cloud.set("snapshot_fault = 'error'");
    sleep(120 * MINUTE).await;
    assert_eq!(cloud.states(&[]).await, ["Error", "Error", "BackedUp"]);
    cloud.world.zone.set_storage(Storage::default());
    sleep(60 * MINUTE).await;
    assert_eq!(cloud.states(&[]).await, ["BackedUp", "Error", "Error"]);
}

#[tokio::test(start_paused = true)]
async fn a_stuck_snapshot_cannot_be_deleted_and_lets_later_snapshots_fail() {
    let cloud = Cloud::new("snapshot_fault = 'stuck'").await;
    cloud.add_policy().await;
    sleep(60 * MINUTE).await;
    let id = text(&cloud.user.only("listSnapshots", "snapshot", &[]).await["id"]);
    assert!(cloud.user.fails("deleteSnapshot", &[("id", &id)]).await.1.contains("BackingUp"));
    cloud.set("");
    sleep(180 * MINUTE).await;
    assert_eq!(cloud.states(&[]).await, ["BackingUp"]);
}

#[tokio::test(start_paused = true)]
async fn a_volume_from_a_snapshot_fails_if_the_snapshot_is_deleted_meanwhile() {
    let cloud = Cloud::new("").await;
    let snapshot = text(&cloud.snapshot().await["id"]);
    cloud.set("copy = '10m'");
    let early = text(&cloud.begin("createVolume", &[("snapshotid", &snapshot)]).await["id"]);
    sleep(5 * MINUTE).await;
    let job = cloud.begin("createVolume", &[("snapshotid", &snapshot)]).await;
    assert_eq!(cloud.volume_state(&early).await, "Creating");
    sleep(5 * MINUTE).await;
    cloud.user.run("deleteSnapshot", &[("id", &snapshot)]).await;
    sleep(5 * MINUTE).await;
    assert_eq!(cloud.job(&job).await["jobstatus"], 2);
    assert_eq!(cloud.volume_state(&early).await, "Ready");
    assert_eq!(cloud.volume_state(&text(&job["id"])).await, "Destroy");
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_on_primary_storage_ends_with_its_volume() {
    let cloud = Cloud::new("[limits]\nprimary_storage_gib = 120").await;
    cloud.snapshot().await;
    cloud
        .world
        .admin()
        .call("updateConfiguration", &[("name", "snapshot.backup.to.secondary"), ("value", "false")])
        .await;
    let id = text(&cloud.snapshot().await["id"]);
    assert!(
        cloud
            .user
            .refused("createSnapshot", &[("volumeid", &cloud.disk)])
            .await
            .2
            .contains("primary_storage")
    );
    let row = cloud
        .user
        .only("listSnapshots", "snapshot", &[("showunique", "false"), ("locationtype", "primary")])
        .await;
    assert_eq!(row["id"], id);
    assert_eq!(row.get("datastoretype"), None);
    cloud.delete_disk().await;
    assert_ne!(cloud.user.only("listSnapshots", "snapshot", &[]).await["id"], id);
}

#[tokio::test(start_paused = true)]
async fn the_location_filter_needs_showunique_and_a_newer_version() {
    for (version, rows) in [(CloudStackVersion::V4_18, 1), (CloudStackVersion::V4_20, 0)] {
        let cloud = Cloud::of_version(version, "backup_to_secondary = false").await;
        cloud.snapshot().await;
        assert_eq!(cloud.states(&ON_SECONDARY).await.len(), rows);
        assert_eq!(cloud.states(&ON_SECONDARY[1..]).await.len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn the_zone_filter_hides_a_regional_snapshot_of_a_deleted_volume() {
    let cloud = Cloud::new("image_store = 'region'\nsnapshot_method = 'staged'").await;
    let zone = cloud.user.zone_id().await;
    cloud.snapshot().await;
    assert_eq!(cloud.states(&[("showunique", "false")]).await.len(), 2);
    assert_eq!(cloud.states(&[("zoneid", &zone)]).await.len(), 1);
    cloud.delete_disk().await;
    assert!(cloud.states(&[("zoneid", &zone)]).await.is_empty());
    assert_eq!(cloud.user.only("listSnapshots", "snapshot", &[]).await.get("zoneid"), None);
}

#[tokio::test(start_paused = true)]
async fn a_disk_migrates_once_to_another_machine_during_attach_or_start() {
    for started in ["true", "false"] {
        let cloud = Cloud::new("copy = '20m'\nmigrates_disks = true").await;
        let other = cloud.user.deploy(&cloud.network, "other", &[("startvm", started)]).await;
        cloud.user.run("detachVolume", &[("id", &cloud.disk)]).await;
        let mut job = cloud.begin("attachVolume", &[("id", &cloud.disk), ("virtualmachineid", &other)]).await;
        if started == "false" {
            assert_eq!(cloud.job(&job).await["jobstatus"], 1);
            job = cloud.begin("startVirtualMachine", &[("id", &other)]).await;
        }
        assert_eq!(cloud.volume_state(&cloud.disk).await, "Migrating");
        assert_eq!(cloud.job(&job).await["jobstatus"], 0);
        sleep(20 * MINUTE).await;
        assert_eq!(cloud.volume_state(&cloud.disk).await, "Ready");
        assert_eq!(cloud.job(&job).await["jobstatus"], 1);
        let before = Instant::now();
        cloud.user.run("rebootVirtualMachine", &[("id", &other)]).await;
        assert!(before.elapsed() < MINUTE);
    }
}

#[tokio::test(start_paused = true)]
async fn a_restart_frees_a_snapshotting_volume() {
    let cloud = Cloud::new("copy = '30m'").await;
    cloud.snapshot().await;
    let records = Records::memory(cloud.world.disk.snapshot());
    let zone =
        Zone::open(cloud.world.zone.config(), cloud.world.driver.clone(), records).await.expect("opened");
    let cloud = Cloud { user: Caller { zone, ..cloud.user }, ..cloud };
    assert_eq!(cloud.volume_state(&cloud.disk).await, "Ready");
    assert!(cloud.states(&[]).await.is_empty());
}

#[test]
fn wrong_storage_settings_are_refused() {
    for line in ["snapshot_percent = 101", "snapshot_fault = 'slow'", "copies = '1m'"] {
        assert!(FaultsFile::parse(&format!("[storage]\n{line}")).is_err(), "{line}");
    }
}
