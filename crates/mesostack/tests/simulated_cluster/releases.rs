//! The files that the released programs have stored. `scripts/store-release.sh` makes the archives and lists their contents.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use devcloud::{MemoryRecords, PublicRange, Zone, ZoneConfig, simulator::Simulator};
use flate2::read::GzDecoder;
use jiff::Timestamp;
use mesostack_apps::GatewayLogin;
use mesostack_backup::Keys;
use mesostack_cluster::{OpenChoice, OperatorKey, PlanOptions, SavedPlan, SnapshotOrigin, name_of_copy};
use mesostack_messages::events::Outcome;
use mesostack_operations::{
    commands::{
        apply::change_cluster,
        protect::{Change, Protected},
        restore::{DiskChoice, RestoreRequest, restore_applications, restore_cluster},
    },
    inventory::Inventory,
};
use mesostack_timeline::RecordedRun;
use secrecy::ExposeSecret;
use serde_json::Value;
use tempfile::TempDir;

use crate::{
    command::{TestCommand, document},
    host_keys::machine_of,
    restore::read_backup,
    runs::change_of,
    test_cluster::{TestCluster, file},
    upgrade::Stopped,
};

/// The releases, from the oldest to the newest.
const RELEASES: &[&str] = &[
    "10b1a07", "8cac21e", "a88e1dd", "94ed5e00", "77f7ed69", "353bda0b", "b7d20c18", "f4bff0d9", "5ad3c1fe",
];
/// The saved plans of each release, each with the state of the cluster in which it was saved.
const PLANS: [(&str, &str); 7] = [
    ("empty", "create"),
    ("infrastructure", "more-agents"),
    ("running", "unchanged"),
    ("running", "more-agents"),
    ("running", "fewer-agents"),
    ("running", "more-masters"),
    ("running", "other-allow"),
];

/// A temporary copy of the files of a release.
struct Stored(TempDir);

impl Stored {
    fn of(release: &str) -> Self {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/releases/{release}.tar.gz"));
        let folder = TempDir::new().expect("a folder");
        let mut archive = tar::Archive::new(GzDecoder::new(File::open(path).expect("an archive")));
        archive.unpack(folder.path()).expect("the files");
        Self(folder)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).expect(name)
    }

    /// Opens the zone's records with the simulator, and gives the fake master the data of the real master.
    async fn cluster(&self, state: &str) -> TestCluster {
        let file = self.text("running/unchanged.toml");
        let spec = document(&file).spec;
        let gateway = spec.access.allow[0].addr();
        let range = ipnet::Ipv4Net::new_assert(gateway, 24).trunc();
        let first = (range.addr().to_bits() + 10).into();
        let last = (range.addr().to_bits() + 254).into();
        let public = PublicRange { range, gateway, first, last };
        let config = ZoneConfig { name: spec.cloud.zone, public, ..ZoneConfig::simulated_time() };
        let records =
            MemoryRecords::from_file(&self.path(&format!("{state}/records.sqlite"))).expect("the records");
        let mut cluster =
            TestCluster::with_records(config, Simulator::default().with_hypervisor("KVM"), records).await;
        let saved = serde_json::from_str::<Value>(&self.text("running/unchanged.plan")).expect("JSON");
        cluster.api_url = saved["saved"]["cloud"].as_str().expect("an address").to_owned();
        cluster.key = OperatorKey::from_public(self.text("key.pub").trim().to_owned());
        self.set_clock(&cluster.zone).await;
        if state.starts_with("running") {
            let (_, desired, observed) = cluster.plan(&cluster.client(), &file).await;
            let masters = Inventory { desired: &desired, observed: &observed }.masters().expect("a master");
            let nodes = &cluster.nodes;
            nodes.host_keys.lock().expect("no panic").take_from_record(&observed);
            nodes.voters.lock().expect("no panic").add_serving("master-1", machine_of(&masters[0]), 1);
            if let Ok(secrets) = fs::read_to_string(self.path("secrets.json")) {
                nodes.passwords.lock().expect("no panic").keep(&masters[0], &secrets.into());
            }
        }
        cluster
    }

    /// Moves the zone's clock past the stored times, if this computer has an earlier date.
    async fn set_clock(&self, zone: &Zone) {
        let created = self.text("created").trim().parse::<Timestamp>().expect("a time");
        let behind = created.duration_since(zone.now()).try_into().unwrap_or_default();
        zone.advance_clock(behind, true).await.expect("a later time");
    }

    /// Runs `apply FILE`. Returns the shown plan, or the error.
    async fn apply(&self, cluster: &TestCluster, plan: &str, file: &str) -> Result<String, String> {
        let saved = SavedPlan::parse(self.text(&format!("{plan}.plan")).as_bytes()).expect("a saved plan");
        let command = TestCommand::of(cluster);
        let operation = command.operation(cluster, cluster.client(), file);
        let options = PlanOptions { saved: Some(&saved), ..PlanOptions::default() };
        Box::pin(change_cluster(&operation, change_of(&operation, false), options))
            .await
            .map_err(|error| Stopped::from(error).to_string())?;
        Ok(command.shown.take())
    }
}

fn releases_since(first: &str) -> &'static [&'static str] {
    &RELEASES[RELEASES.iter().position(|release| *release == first).expect("a release")..]
}

#[tokio::test(start_paused = true)]
async fn the_saved_plans_of_each_release_are_carried_out_in_its_zone() {
    let mut failures = Vec::new();
    for release in RELEASES {
        // 10b1a07 could not add masters to a single master.
        for (state, name) in
            PLANS.into_iter().filter(|plan| (*release, plan.1) != ("10b1a07", "more-masters"))
        {
            let stored = Stored::of(release);
            let plan = format!("{state}/{name}");
            let cluster = stored.cluster(state).await;
            let file = stored.text(&format!("{plan}.toml"));
            if let Err(error) = stored.apply(&cluster, &plan, &file).await {
                failures.push(format!("{release}, {plan}: {error}"));
                continue;
            }
            cluster.assert_complete(&file).await;
            if state == "running" && stored.path("secrets.json").exists() {
                let authority = |text: &str| serde_json::from_str::<Value>(text).unwrap()["authority"].take();
                let before = authority(&stored.text("secrets.json"));
                assert!(!before.is_null() && cluster.secrets().iter().all(|now| authority(now) == before));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[tokio::test(start_paused = true)]
async fn a_saved_plan_of_each_release_is_refused_after_a_change_of_the_file_or_of_the_cloud() {
    for release in RELEASES {
        let stored = Stored::of(release);
        let cluster = stored.cluster("running").await;
        let file = stored.text("running/more-agents.toml");
        let refused = async |file: &str, difference: &str| {
            let error = stored.apply(&cluster, "running/more-agents", file).await.unwrap_err();
            assert!(error.contains("out of date") && error.contains(difference), "{release}: {error}");
        };
        refused(&stored.text("running/fewer-agents.toml"), "cluster.agents").await;
        refused(&format!("{file}[mesos.master]\noffer_timeout = '5mins'\n"), "the file as a whole").await;
        cluster.simulator.power_off(cluster.machine("mesos-agent-1").await.as_str().parse().unwrap());
        tokio::time::sleep(std::time::Duration::from_secs(30)).await;
        refused(&file, "start mesos-agent-1").await;
        assert!(cluster.nodes.change_counts().is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn the_plan_names_the_steps_that_the_saved_plan_lacks() {
    let stored = Stored::of("94ed5e00");
    let cluster = stored.cluster("running").await;
    let file = stored.text("running/more-agents.toml");
    let shown = stored.apply(&cluster, "running/more-agents", &file).await.unwrap();
    assert!(
        shown.contains("the saved plan: repair tags, set up mesos-agent-1, set up mesos-master-1"),
        "{shown}"
    );
}

#[test]
fn the_journals_of_each_release_are_read() {
    for release in RELEASES {
        let stored = Stored::of(release);
        let mut kinds = Vec::new();
        for entry in fs::read_dir(stored.path("journals")).unwrap() {
            let run = RecordedRun::read(&fs::read_to_string(entry.unwrap().path()).unwrap()).expect(release);
            assert_eq!(run.ended.map(|ended| ended.outcome), Some(Outcome::Done), "{release}");
            kinds.extend(run.steps.into_iter().filter(|step| step.ended.is_some()).map(|step| step.kind));
        }
        for kind in ["create_network", "deploy", "set_up"] {
            assert!(kinds.iter().any(|found| found == kind), "{release}: {kinds:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_backups_of_each_release_are_read_and_their_applications_are_restored() {
    let cluster = TestCluster::running(&file(1, 0)).await;
    for release in releases_since("8cac21e") {
        let stored = Stored::of(release);
        let keys = Keys::parse(&fs::read_to_string(stored.path("key")).unwrap_or_default().into());
        let backup = read_backup(&stored.path("backup.tar.gz"), &keys).expect(release);
        assert!(backup.contents.nodes > 0, "{release}");
        cluster.nodes.applications.lock().unwrap().all.clear();
        let command = TestCommand::of(&cluster);
        let operation = command.operation(&cluster, cluster.client(), &file(1, 0));
        let sent = Box::pin(restore_applications(&operation, &backup, false)).await.expect(release);
        assert_eq!(sent.unwrap().created, ["/shop/web"], "{release}");
    }
}

#[test]
fn the_secrets_in_the_backups_of_each_release_are_decrypted() {
    for release in releases_since("353bda0b") {
        let stored = Stored::of(release);
        let keys = Keys::parse(&stored.text("key").into());
        let of_master = serde_json::from_str::<Value>(&stored.text("secrets.json")).unwrap();
        assert!(of_master["version"].as_u64() >= Some(6), "{release}");
        for file in ["backup.tar.gz", "whole.tar.gz.age"].map(|name| stored.path(name)) {
            let part = read_backup(&file, &keys).expect(release).manifest.of_cluster.secrets.expect(release);
            let text = part.open(&keys, &file).expect(release).secrets.to_text();
            let saved = serde_json::from_str::<Value>(text.expose_secret()).unwrap();
            let mut of_master = of_master.clone();
            if of_master["version"] == 6 {
                // That version has one value for each name.
                let by_name = of_master["of_tasks"]["by_name"].as_object_mut().expect(release);
                by_name.values_mut().for_each(|value| *value = Value::Array(vec![value.take()]));
            }
            for name in ["authority", "logins", "of_tasks"] {
                assert!(!saved[name].is_null() && saved[name] == of_master[name], "{release}: {name}");
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_cluster_of_each_release_returns_from_a_backup_that_is_read_once() {
    for release in releases_since("353bda0b") {
        let stored = Stored::of(release);
        let cluster = stored.cluster("lost").await;
        assert!(cluster.origins().await.contains(&SnapshotOrigin::Backup), "{release}");
        let path = stored.path("whole.tar.gz.age");
        let keys = Keys::parse(&stored.text("key").into());
        let backup = read_backup(&path, &keys).expect(release);
        fs::remove_file(&path).unwrap();
        cluster.nodes.applications.lock().unwrap().all.clone_from(&backup.definitions.apps);
        let file = stored.text("running/unchanged.toml");
        let command = TestCommand::of(&cluster);
        let operation = command.operation(&cluster, cluster.client(), &file);
        let request =
            RestoreRequest { file: &path, backup: &backup, folder: stored.0.path(), destroy_volumes: false };
        Box::pin(restore_cluster(
            &operation,
            request,
            keys,
            &DiskChoice::default(),
            mesostack_operations::commands::restore::Applications::Hold,
        ))
        .await
        .expect(release);
        cluster.assert_complete(&file).await;
        let snapshot = backup.manifest.of_cluster.agents[0].snapshot.as_deref().expect(release);
        assert_eq!(
            cluster.disk_of("mesos-agent-1").await.name,
            name_of_copy("mesos-agent-1", &snapshot.into())
        );
        assert!(cluster.secrets().iter().any(|text| text.contains("DB_PASSWORD")), "{release}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_stopped_cluster_of_each_release_is_recognized() {
    for release in releases_since("353bda0b") {
        let stored = Stored::of(release);
        let cluster = stored.cluster("stopped").await;
        let (_, _, observed) = cluster.plan(&cluster.client(), &stored.text("running/unchanged.toml")).await;
        assert!(observed.record().stopped_since.is_some(), "{release}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_cluster_of_each_release_with_a_range_and_prevent_destroy_is_updated() {
    for release in releases_since("b7d20c18") {
        let stored = Stored::of(release);
        let cluster = stored.cluster("running-with-range").await;
        let file = stored.text("running-with-range/unchanged.toml");
        stored.apply(&cluster, "running-with-range/unchanged", &file).await.expect(release);
        cluster.assert_complete(&file).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_zookeeper_of_an_earlier_cluster_needs_logins_only_after_apply_secure() {
    let stored = Stored::of("b7d20c18");
    let cluster = stored.cluster("running").await;
    let file = stored.text("running/unchanged.toml");
    let requires_logins = || cluster.nodes.machines.lock().unwrap().zookeeper_requires_logins;
    let is_open =
        async || cluster.plan_of_apply(&file).await.open_choices().contains(&OpenChoice::WritableZooKeeper);
    stored.apply(&cluster, "running/unchanged", &file).await.unwrap();
    assert!(is_open().await && !requires_logins());
    let command = TestCommand::of(&cluster);
    let secure = async || cluster.protect(&command, cluster.client(), &file, Change::ToFile).await;
    assert!(matches!(secure().await, Protected::Changed(_)));
    assert!(command.questions.borrow()[0].contains("ZooKeeper will refuse writes without a login"));
    assert!(!is_open().await && requires_logins());
    assert_eq!(secure().await, Protected::Unchanged);
}

#[tokio::test(start_paused = true)]
async fn the_nodes_of_earlier_releases_get_their_own_host_keys_only_from_apply_secure() {
    // The nodes of later releases have their own keys from the start.
    for release in ["353bda0b", "b7d20c18", "f4bff0d9"] {
        let stored = Stored::of(release);
        let cluster = stored.cluster("running").await;
        let file = stored.text("running/unchanged.toml");
        let shown = stored.apply(&cluster, "running/unchanged", &file).await.unwrap();
        assert!(shown.contains("write `readable_host_keys = true` into [risks]"), "{release}: {shown}");
        let accepting = format!(
            "risks = {{ readable_host_keys = true, writable_zookeeper = true, deploy_logins_can_become_root = true, \
             tasks_can_command_mesos = true }}\n\
             marathon.mesos_user = 'root'\n{file}"
        );
        assert_eq!(cluster.plan_of_apply(&accepting).await.open_choices(), []);
        cluster.protect(&TestCommand::of(&cluster), cluster.client(), &accepting, Change::ToFile).await;
        assert!(cluster.nodes.host_keys.lock().unwrap().shown.is_empty(), "{release}");
        cluster.protect(&TestCommand::of(&cluster), cluster.client(), &file, Change::ToFile).await;
        cluster.own_host_keys(&file).await;
    }
}

#[test]
fn the_login_files_of_each_release_are_read() {
    for release in releases_since("77f7ed69") {
        let stored = Stored::of(release);
        let login = GatewayLogin::read(&stored.path("ci.login")).expect(release);
        let then = stored.text("ci.login").parse::<toml::Table>().unwrap();
        let now = login.to_text().expose_secret().parse::<toml::Table>().unwrap();
        for key in ["address", "user", "password", "certificate"] {
            assert_eq!(then[key], now[key], "{release}");
        }
    }
}
