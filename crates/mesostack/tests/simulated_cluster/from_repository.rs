//! Clusters that are created from a run in the repository.
//!
//! `repository-1.tar.gz` has the store of a real cluster of the part `repository` in format 1, with the operator's key. It has one
//! run, without the snapshots of the volumes and without the kept packages.

use std::{sync::LazyLock, time::Duration};

use cloudstack::Client;
use flate2::read::GzDecoder;
use mesostack_backup::{
    Keys, held,
    repository::{SavedRun, WantedRun, open_run},
};
use mesostack_config::{Store, read_text};
use mesostack_node::repository::SavedInstance;
use mesostack_operations::{
    commands::restore::{Applications, RunRequest, restore_run},
    operation::Operation,
};

use crate::{
    command::TestCommand,
    crashes::operations::kill_operation,
    limits::scenario::all_text,
    test_cluster::{TestCluster, file, stock_settings},
};

const STORED: &[u8] = include_bytes!("repository-1.tar.gz");
pub(crate) const WITH_VOLUMES: [&str; 4] = ["/bank/notes", "/db", "/shop/notes", "/v/pod"];

/// The sections that the run's applications need.
pub(crate) const TASKS: &str =
    "[tasks]\nlimits = false\ndocker = false\nusers = ['db']\n[teams.shop]\n[teams.bank]\n";

/// Reads the run in real time, since simulated time would pass while restic works.
pub(crate) fn saved_run() -> SavedRun<'static> {
    let reading = || {
        let folder = tempfile::tempdir().expect("a folder");
        tar::Archive::new(GzDecoder::new(STORED)).unpack(&folder).expect("an archive");
        let store =
            Box::leak(Box::new(Store { url: folder.path().display().to_string(), ..Store::default() }));
        let keys = Keys::parse(&read_text(&folder.path().join("key")).expect("a key").into());
        let wanted = WantedRun { source: "mesos", before: None, application: None };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(open_run(store, &keys, wanted)).expect("a run")
    };
    std::thread::spawn(reading).join().expect("no panic")
}

static FILE: LazyLock<String> = LazyLock::new(|| format!("{}agent_data_disk = '10GB'\n{TASKS}", file(1, 2)));

async fn restore(
    cluster: &TestCluster,
    client: Client,
    run: &SavedRun<'_>,
    allows_empty: bool,
) -> Result<(), String> {
    let command = TestCommand::of(cluster);
    let request = RunRequest { run, applications: Applications::Hold, allows_empty };
    let restored = Box::pin(restore_run(&command.operation(cluster, client, &FILE), request)).await;
    restored.map(drop).map_err(|error| all_text(error.as_ref()))
}

pub(crate) fn filled(cluster: &TestCluster) -> Vec<String> {
    cluster.nodes.runs.lock().expect("no panic").filled.keys().cloned().collect()
}

pub(crate) fn has_ended(cluster: &TestCluster) -> bool {
    cluster.nodes.runs.lock().expect("no panic").has_ended_restore
}

#[tokio::test(start_paused = true)]
async fn a_stored_run_gives_a_new_cluster_each_copy_and_starts_nothing_also_after_a_kill() {
    let run = &saved_run();
    assert_eq!(run.secrets().secrets.totals().to_string(), "2 named logins, 2 secrets of applications");
    let finish = async |cluster: &TestCluster, at: &str| {
        if !has_ended(cluster) {
            restore(cluster, cluster.client(), run, false).await.expect(at);
        }
        assert_eq!(filled(cluster), WITH_VOLUMES, "{at}");
        assert_eq!(cluster.nodes.runs.lock().expect("no panic").filled["/v/pod"].len(), 2);
        let apps = cluster.nodes.applications.lock().expect("no panic").all.clone();
        assert!(has_ended(cluster) && apps.iter().all(|app| app["instances"] == 0), "{at}");
        let web = apps.iter().find(|app| app["id"] == "/web").expect("an application without volumes");
        assert_eq!(held::wanted_instances(web), 2);
    };
    let killed = async |cluster: &TestCluster, client| drop(restore(cluster, client, run, false).await);
    let empty = TestCluster::for_operations(stock_settings()).await;
    kill_operation("restore --repository", &empty, 4, killed, finish).await;
}

#[tokio::test(start_paused = true)]
async fn a_copy_that_cannot_be_fetched_is_left_out_only_on_request() {
    let run = &saved_run();
    let cluster = TestCluster::for_operations(stock_settings()).await;
    cluster.nodes.runs.lock().expect("no panic").unreadable = Some("/db");
    let error = restore(&cluster, cluster.client(), run, false).await.expect_err("no data");
    assert!(error.contains("/db has not got its data") && error.contains("With --empty"), "{error}");
    assert!(!has_ended(&cluster));
    restore(&cluster, cluster.client(), run, true).await.expect("a restore without the database");
    assert_eq!(filled(&cluster), ["/bank/notes", "/shop/notes", "/v/pod"]);
    assert!(has_ended(&cluster));
}

#[tokio::test(start_paused = true)]
async fn at_most_eight_applications_get_their_data_at_once() {
    let mut run = saved_run();
    let definition = run.definitions.apps.iter().find(|app| app["id"] == "/db").expect("a database").clone();
    let instance = run.instances.iter().find(|one| one.application == "/db").expect("an instance").clone();
    for id in (0..20).map(|number| format!("/db{number}")) {
        run.instances.push(SavedInstance { application: id.clone(), ..instance.clone() });
        let mut definition = definition.clone();
        definition["id"] = id.into();
        run.definitions.apps.push(definition);
    }
    let cluster = TestCluster::for_operations(stock_settings()).await;
    restore(&cluster, cluster.client(), &run, false).await.expect("a restore");
    assert_eq!(filled(&cluster).len(), 20 + WITH_VOLUMES.len());
    assert_eq!(cluster.nodes.runs.lock().expect("no panic").most_creations, 8);
}

#[tokio::test(start_paused = true)]
async fn only_data_disks_that_a_machine_has_used_keep_a_restore_from_beginning() {
    let run = &saved_run();
    let cluster = TestCluster::running(&FILE).await;
    cluster.destroy(&FILE).await;
    let error = restore(&cluster, cluster.client(), run, false).await.expect_err("kept disks");
    assert!(error.contains("the zone still has data disks"), "{error}");

    let cluster = TestCluster::for_operations(stock_settings()).await;
    let command = TestCommand::of(&cluster);
    let operation =
        Operation { listener: command.listener(), ..command.operation(&cluster, cluster.client(), &FILE) };
    let request = RunRequest { run, applications: Applications::Hold, allows_empty: false };
    tokio::select! {
        () = command.step_is_done("create the data disk") => {}
        _ = Box::pin(restore_run(&operation, request)) => panic!("no step has created a disk"),
    }
    tokio::time::sleep(Duration::from_secs(120)).await;
    let (.., observed) = cluster.plan(&cluster.client(), &*FILE).await;
    assert!(observed.is_new_cluster() && !observed.data_disks.by_agent.is_empty());
    restore(&cluster, cluster.client(), run, false).await.expect("a restore");
    assert_eq!(filled(&cluster), WITH_VOLUMES);
}
