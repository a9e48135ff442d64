//! Crashes of a zone, and another zone that opens the same records.

use std::sync::Arc;
use std::time::Duration;

use devcloud::driver::{Driver, LayerId};
use devcloud::simulator::{Capacity, Latencies, Operation, Simulator};
use devcloud::{Records, Zone, ZoneConfig};
use serde_json::json;

use crate::kit::{self, World, text};

/// Drops the zone without a shutdown, and opens another one on a copy of its records, with the same machines.
async fn crash(world: World) -> World {
    let World { zone, driver, disk } = world;
    let config = zone.config();
    let disk = disk.snapshot();
    drop(zone);
    let zone =
        Zone::open(config, driver.clone(), Records::memory(disk.clone())).await.expect("it opens again");
    World { zone, driver, disk }
}

#[tokio::test(start_paused = true)]
async fn acknowledged_resources_and_keys_survive_a_crash() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    let address = user.address(&network).await;
    let machine = user.deploy(&network, "m", &[]).await;
    let forward = kit::ssh_forward(&address, &machine);
    let (made, _) = user.run("createPortForwardingRule", &forward).await;
    let lists = [
        ("listZones", vec![]),
        ("listServiceOfferings", vec![]),
        ("listNetworkOfferings", vec![]),
        ("listNetworks", vec![]),
        ("listPublicIpAddresses", vec![]),
        ("listVirtualMachines", vec![]),
        ("listVolumes", vec![]),
        ("listPortForwardingRules", vec![]),
        ("listFirewallRules", vec![]),
        ("listTemplates", vec![("templatefilter", "executable")]),
        ("queryAsyncJobResult", vec![("jobid", made["jobid"].as_str().expect("an id"))]),
    ];
    let mut before = Vec::new();
    for (list, parameters) in &lists {
        before.push(user.call(list, parameters).await);
    }
    drop(user.zone.clone());
    let keys = user.keys.clone();
    drop(user);
    let world = crash(world).await;
    let user = kit::Caller { zone: world.zone.clone(), keys };
    for ((list, parameters), before) in lists.iter().zip(before) {
        assert_eq!(user.call(list, parameters).await, before, "{list}");
    }
}

#[tokio::test(start_paused = true)]
async fn unrecorded_driver_resources_are_removed_at_start() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    let machine = user.deploy(&network, "m", &[]).await;
    let disk = user.only("listVolumes", "volume", &[("virtualmachineid", &machine)]).await;
    user.run("createSnapshot", &[("volumeid", &text(&disk["id"]))]).await;
    let kept = world.driver.layers();
    assert_eq!(kept.len(), 1);
    // Simulates a crash after the snapshot's record was removed, but before its layer was.
    world.driver.copy_volume(uuid::Uuid::nil(), &LayerId("snapshot-1".into())).await.expect("a layer");
    drop(user);
    let world = crash(world).await;
    assert_eq!(world.driver.layers(), kept);
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_revert_is_completed_at_start() {
    let emptying = Duration::from_secs(3);
    let latencies = Latencies { volume: emptying.into(), ..Latencies::NONE };
    let world = kit::world_with(ZoneConfig::default(), latencies, Capacity::default()).await;
    let user = world.user();
    let network = user.network("n").await;
    let machine = user.deploy(&network, "m", &[]).await;
    let disk = user.only("listVolumes", "volume", &[("virtualmachineid", &machine)]).await;
    let snapshot = user.run("createSnapshot", &[("volumeid", &text(&disk["id"]))]).await.0;
    user.run("stopVirtualMachine", &[("id", &machine)]).await;
    user.call("revertSnapshot", &[("id", &text(&snapshot["id"]))]).await;
    // The volume already uses the layers of the snapshot, and its newer data is being deleted.
    tokio::time::sleep(emptying / 2).await;
    drop(user);
    let before = tokio::time::Instant::now();
    let world = crash(world).await;
    assert_eq!(before.elapsed(), emptying, "the old data is deleted before the next start");
    let before = tokio::time::Instant::now();
    let world = crash(world).await;
    assert_eq!(before.elapsed(), Duration::ZERO, "and once");
    world.user().run("startVirtualMachine", &[("id", &machine)]).await;
}

#[tokio::test(start_paused = true)]
async fn a_deleted_built_in_template_stays_deleted() {
    let world = kit::world().await;
    let template = world.user().template_id().await;
    let renamed = [("id", template.as_str()), ("name", "Debian")];
    world.admin().call("updateTemplate", &renamed).await;
    let world = crash(world).await;
    let all = [("templatefilter", "all"), ("name", "Debian 12")];
    assert_eq!(world.admin().call("listTemplates", &all).await, json!({}), "the old name is gone too");
    world.admin().run("deleteTemplate", &[("id", &template)]).await;
    let world = crash(world).await;
    assert_eq!(world.admin().call("listTemplates", &all[..1]).await, json!({}));
}

#[tokio::test(start_paused = true)]
async fn a_deleted_account_stays_deleted() {
    let world = kit::world().await;
    let account = world.admin().only("listAccounts", "account", &[("name", "mesostack")]).await;
    world.admin().run("deleteAccount", &[("id", account["id"].as_str().expect("an id"))]).await;
    let world = crash(world).await;
    assert!(world.zone.credentials("mesostack").is_none());
}

#[tokio::test(start_paused = true)]
async fn interrupted_jobs_fail_and_their_machines_can_start() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    let machine = user.deploy(&network, "m", &[("startvm", "false")]).await;
    // Crashes during each part of a start: while the router starts, and while the machine starts.
    let mut world = world;
    let mut user = user;
    for instant in [Duration::ZERO, Duration::from_millis(500), Duration::from_millis(2500)] {
        let job = text(&user.call("startVirtualMachine", &[("id", &machine)]).await["jobid"]);
        tokio::time::sleep(instant).await;
        drop(user);
        world = crash(world).await;
        user = world.user();
        let ended = user.call("queryAsyncJobResult", &[("jobid", &job)]).await;
        assert_eq!((&ended["jobstatus"], &ended["jobresultcode"]), (&json!(2), &json!(530)), "{instant:?}");
        assert_eq!(user.machine_state(&machine).await, "Stopped", "{instant:?}");
        assert_eq!(user.call("listAsyncJobs", &[]).await, json!({}));
        assert!(["Allocated", "Implemented"].contains(&user.network_state(&network).await.as_str()));
    }
    user.run("startVirtualMachine", &[("id", &machine)]).await;
    drop(user);
    let world = crash(world).await;
    let user = world.user();
    assert_eq!(user.machine_state(&machine).await, "Running", "running machines keep running");
    world.driver.power_off(machine.parse().expect("an id"));
    drop(user);
    let world = crash(world).await;
    assert_eq!(world.user().machine_state(&machine).await, "Stopped", "stopped machines stay stopped");
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_rule_creation_leaves_no_rule() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    let address = user.address(&network).await;
    user.deploy(&network, "m", &[]).await;
    let rule = [("ipaddressid", address.as_str()), ("protocol", "tcp"), ("startport", "22")];
    user.call("createFirewallRule", &rule).await;
    drop(user);
    let world = crash(world).await;
    let user = world.user();
    assert_eq!(user.call("listFirewallRules", &[]).await, json!({}));
    let router = world.driver.router(network.parse().expect("an id")).expect("a running router");
    assert!(router.ingress.is_empty());
    user.run("createFirewallRule", &rule).await;
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_capture_is_completed() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    let machine = user.deploy(&network, "m", &[]).await;
    user.run("stopVirtualMachine", &[("id", &machine)]).await;
    let volume = text(&user.only("listVolumes", "volume", &[]).await["id"]);
    let os = text(&user.call("listOsTypes", &[]).await["ostype"][0]["id"]);
    user.call("createTemplate", &[("name", "t"), ("ostypeid", &os), ("volumeid", &volume)]).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    drop(user);
    let world = crash(world).await;
    let user = world.user();
    let template = user.only("listTemplates", "template", &[("templatefilter", "self")]).await;
    assert_eq!(template["isready"], json!(true));
    user.run("startVirtualMachine", &[("id", &machine)]).await;
    let started = world.driver.machine(machine.parse().expect("an id")).expect("it runs");
    assert_eq!(started.layers.len(), 2, "the machine uses the captured layer");
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_expunge_is_completed() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    let machine = user.deploy(&network, "m", &[]).await;
    user.call("destroyVirtualMachine", &[("id", &machine), ("expunge", "true")]).await;
    tokio::time::sleep(Duration::from_millis(50)).await;
    drop(user);
    let world = crash(world).await;
    assert_eq!(world.admin().call("listVirtualMachines", &[("listall", "true")]).await, json!({}));
    assert!(world.driver.machine(machine.parse().expect("an id")).is_none());
    world.user().run("deleteNetwork", &[("id", &network)]).await;
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_stop_is_completed() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    let machine = user.deploy(&network, "m", &[]).await;
    user.call("stopVirtualMachine", &[("id", &machine)]).await;
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(user.machine_state(&machine).await, "Stopping");
    drop(user);
    let world = crash(world).await;
    assert_eq!(world.user().machine_state(&machine).await, "Stopped");
    assert!(world.driver.running().await.expect("the running machines").is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_account_deletion_is_completed() {
    let world = kit::world().await;
    let admin = world.admin();
    let clerk = admin.account("clerk", &[]).await;
    let network = clerk.network("n").await;
    let machine = clerk.deploy(&network, "m", &[]).await;
    let account = clerk.only("listAccounts", "account", &[]).await;
    let (id, domain) = (text(&account["id"]), text(&account["domainid"]));
    // The machine takes some time to stop, and the deletion waits for it.
    clerk.call("stopVirtualMachine", &[("id", &machine)]).await;
    admin.call("deleteAccount", &[("id", &id)]).await;
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(clerk.ask("listZones", &[]).await.status, 401);
    let group = [("name", "g"), ("type", "host anti-affinity"), ("account", "clerk"), ("domainid", &domain)];
    let refusal = admin.refused("createAffinityGroup", &group).await;
    assert_eq!(refusal.0, 431, "{refusal:?}");
    assert_eq!(admin.machine_state(&machine).await, "Stopping");
    drop((admin, clerk));
    let world = crash(world).await;
    let admin = world.admin();
    for list in ["listVirtualMachines", "listNetworks", "listVolumes"] {
        assert_eq!(admin.call(list, &[("listall", "true")]).await, json!({}), "{list}");
    }
    assert_eq!(admin.call("listAccounts", &[("name", "clerk"), ("listall", "true")]).await, json!({}));
    assert!(world.driver.running().await.expect("the running machines").is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_template_from_a_snapshot_is_removed() {
    let mut config = ZoneConfig::simulated_time();
    config.pace.jobs.insert("createTemplate".to_owned(), Duration::from_secs(5).into());
    let world = kit::world_with(config, Latencies::default(), Capacity::default()).await;
    let user = world.user();
    let network = user.network("n").await;
    user.deploy(&network, "m", &[]).await;
    let volume = text(&user.only("listVolumes", "volume", &[]).await["id"]);
    let snapshot = text(&user.run("createSnapshot", &[("volumeid", &volume)]).await.0["id"]);
    let os = text(&user.call("listOsTypes", &[]).await["ostype"][0]["id"]);
    user.call("createTemplate", &[("name", "t"), ("ostypeid", &os), ("snapshotid", &snapshot)]).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    drop(user);
    let world = crash(world).await;
    let templates = world.user().call("listTemplates", &[("templatefilter", "self")]).await;
    assert_eq!(templates, json!({}), "the template would be unusable and undeletable");
}

/// Uses a real file, and drops the zone several times during its work.
#[tokio::test]
async fn a_record_file_survives_repeated_crashes() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("zone").join("records.sqlite");
    let latencies = Latencies { start: Duration::from_millis(200).into(), ..Latencies::NONE };
    let driver = Arc::new(Simulator::new(latencies, Capacity::default()));
    let open = || Zone::open(ZoneConfig::default(), driver.clone(), Records::file(&path).expect("a file"));
    let zone = open().await.expect("it opens");
    let keys = zone.credentials("mesostack").expect("keys");
    let user = kit::Caller { zone, keys };
    let network = user.network("n").await;
    let mode =
        std::os::unix::fs::PermissionsExt::mode(&std::fs::metadata(&path).expect("a file").permissions());
    assert_eq!(mode & 0o777, 0o600, "it holds secret keys");
    let mut user = user;
    for round in 0..3 {
        let parameters = user.machine(&network, &format!("m{round}")).await;
        let reply = user.call("deployVirtualMachine", &kit::borrowed(&parameters, &[])).await;
        let kit::Caller { zone, keys } = user;
        drop(zone);
        let zone = open().await.expect("it opens again");
        assert_eq!(zone.credentials("mesostack").expect("keys").api_key, keys.api_key);
        user = kit::Caller { zone, keys };
        let ended = user.call("queryAsyncJobResult", &[("jobid", &text(&reply["jobid"]))]).await;
        assert_eq!(ended["jobstatus"], json!(2));
        assert_eq!(user.call("listVirtualMachines", &[]).await["count"], json!(round + 1));
        assert_eq!(user.machine_state(&text(&reply["id"])).await, "Stopped");
    }
    user.zone.shut_down(tokio::time::Instant::now() + Duration::from_secs(5)).await;
    assert_eq!(user.send("listZones", &[]).await.status, 503);
}

#[tokio::test(start_paused = true)]
async fn a_partly_started_router_is_removed_after_a_crash() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    let machine = user.deploy(&network, "m", &[("startvm", "false")]).await;
    world.driver.fail(Operation::Raise, 1);
    user.fails("startVirtualMachine", &[("id", &machine)]).await;
    drop(user);
    let world = crash(world).await;
    assert_eq!(world.user().network_state(&network).await, "Allocated");
    world.user().run("startVirtualMachine", &[("id", &machine)]).await;
}

/// The simulator loses its state with the process, while real machines would keep running.
#[tokio::test(start_paused = true)]
async fn simulated_machines_survive_a_process_restart() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    let runs = user.deploy(&network, "runs", &[]).await;
    let stopped = user.deploy(&network, "stopped", &[("startvm", "false")]).await;
    let disk = world.disk.snapshot();
    let driver = Arc::new(Simulator::default());
    let zone = Zone::open(world.zone.config().clone(), driver.clone(), Records::memory(disk.clone()));
    let again = World { zone: zone.await.expect("it opens again"), driver, disk };
    let user = again.user();
    assert_eq!(user.machine_state(&runs).await, "Running");
    assert_eq!(user.machine_state(&stopped).await, "Stopped");
    assert!(again.driver.machine(runs.parse().expect("an id")).is_some());
    again.driver.power_off(runs.parse().expect("an id"));
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert_eq!(user.machine_state(&runs).await, "Stopped", "they still shut themselves down");
}
