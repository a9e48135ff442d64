//! Snapshot policies on the zone's clock. The conformance suite checks their commands.

use std::sync::Arc;
use std::time::Duration;

use devcloud::simulator::{Capacity, Latencies, Simulator};
use devcloud::{CloudStackVersion, MemoryRecords, Records, Zone, ZoneConfig};
use serde_json::json;

use crate::kit::{World, text};

const HOUR: Duration = Duration::from_secs(3600);
const TAG: [(&str, &str); 2] = [("tags[0].key", "of"), ("tags[0].value", "shop")];

/// Creates a KVM zone with a running machine, of whose disk two hourly snapshots are kept. Returns the disk too.
async fn with_policy(config: ZoneConfig) -> (World, String) {
    let driver = Arc::new(Simulator::new(Latencies::NONE, Capacity::default()).with_hypervisor("KVM"));
    let disk = MemoryRecords::default();
    let zone = Zone::open(config, driver.clone(), Records::memory(disk.clone())).await.expect("opened");
    let world = World { zone, driver, disk };
    let user = world.user();
    user.deploy(&user.network("n").await, "m", &[]).await;
    let volume = text(&user.only("listVolumes", "volume", &[]).await["id"]);
    let minute = ((world.zone.now().as_second() / 60 + 30) % 60).to_string();
    let policy = [
        ("volumeid", volume.as_str()),
        ("intervaltype", "HOURLY"),
        ("maxsnaps", "2"),
        ("schedule", minute.as_str()),
        ("timezone", "UTC"),
        TAG[0],
        TAG[1],
    ];
    user.call("createSnapshotPolicy", &policy).await;
    (world, volume)
}

/// Moves the clock, and returns the ids of the policy's snapshots, the newest first.
async fn after(world: &World, time: Duration) -> Vec<String> {
    world.zone.advance_clock(time, false).await.expect("moved");
    let listed = world.user().call("listSnapshots", &TAG).await;
    listed["snapshot"].as_array().into_iter().flatten().map(|snapshot| text(&snapshot["id"])).collect()
}

#[tokio::test(start_paused = true)]
async fn a_policy_takes_snapshots_and_prunes_only_its_own() {
    let (world, volume) = with_policy(ZoneConfig::simulated_time()).await;
    let user = world.user();
    user.run("createSnapshot", &[("volumeid", &volume)]).await;
    tokio::time::sleep(HOUR).await;
    let first = user.only("listSnapshots", "snapshot", &TAG).await;
    assert_eq!(first["intervaltype"], "HOURLY");
    let two = after(&world, 5 * HOUR).await;
    assert_eq!(two[1..], [text(&first["id"])], "missed times give one snapshot");
    assert_eq!(after(&world, HOUR).await[1..], two[..1]);
    user.only("listSnapshots", "snapshot", &[("snapshottype", "MANUAL")]).await;
}

#[tokio::test(start_paused = true)]
async fn a_full_quota_stops_the_rotation() {
    let mut config = ZoneConfig::simulated_time();
    config.limits.snapshots = 2;
    let (world, _) = with_policy(config).await;
    after(&world, HOUR).await;
    let full = after(&world, HOUR).await;
    assert_eq!(after(&world, HOUR).await, full);
    world.user().run("deleteSnapshot", &[("id", &full[1])]).await;
    assert_eq!(after(&world, HOUR / 10).await.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_needs_secondary_storage() {
    let mut config = ZoneConfig::simulated_time();
    config.limits.secondary_storage_gib = 0;
    let (world, volume) = with_policy(config).await;
    assert_eq!(world.user().refused("createSnapshot", &[("volumeid", &volume)]).await.0, 535);
}

#[tokio::test(start_paused = true)]
async fn a_policy_survives_a_restart() {
    let (World { zone, driver, disk }, _) = with_policy(ZoneConfig::simulated_time()).await;
    let (config, disk) = (zone.config(), disk.snapshot());
    drop(zone);
    let zone = Zone::open(config, driver.clone(), Records::memory(disk.clone())).await.expect("opened");
    assert_eq!(after(&World { zone, driver, disk }, HOUR).await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn kvm_can_refuse_snapshots_of_running_machines() {
    let (world, _) = with_policy(ZoneConfig::simulated_time()).await;
    world.admin().call("updateConfiguration", &[("name", "kvm.snapshot.enabled"), ("value", "false")]).await;
    let shown = world.user().call("listCapabilities", &[]).await;
    assert_eq!(shown["capability"]["kvmsnapshotenabled"], json!(false));
    assert!(after(&world, HOUR).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn older_versions_list_policies_only_by_volume() {
    let config = ZoneConfig { cloudstack: CloudStackVersion::V4_20, ..ZoneConfig::simulated_time() };
    let (world, volume) = with_policy(config).await;
    assert_eq!(world.user().refused("listSnapshotPolicies", &[]).await.0, 431);
    world.user().only("listSnapshotPolicies", "snapshotpolicy", &[("volumeid", &volume)]).await;
}
