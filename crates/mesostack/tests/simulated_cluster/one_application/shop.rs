//! A cluster with a database and its neighbour on one agent, with the requests and the checks that the tests share.

use std::time::Duration;

use cloudstack::{Client, Id, resource::ListTags};
use futures::FutureExt;
use mesostack_backup::Definitions;
use mesostack_operations::commands::restore::{AppAction, AppRequest, RestoredApp, SavedData, restore_app};
use tokio::time::sleep;

use super::marathon::definition;
use crate::{
    command::TestCommand, limits::scenario::all_text, snapshots::file_without_snapshots,
    test_cluster::TestCluster,
};

pub(super) const DB: &str = "/shop/db";
/// An application whose id begins like that of the database.
pub(super) const NEIGHBOUR: &str = "/shop/db2";
pub(super) const AGENT: &str = "mesos-agent-2";
pub(super) const OTHER_AGENT: &str = "mesos-agent-1";

/// Returns a cluster whose database has one volume.
pub(super) async fn shop() -> TestCluster {
    shop_with(&[AGENT], &["data"]).await
}

/// Returns a cluster whose volumes have the text "saved" in the snapshots, and the text "latest" now.
pub(super) async fn shop_with(hosts: &[&str], volumes: &[&str]) -> TestCluster {
    let cluster = TestCluster::running(&file_without_snapshots(2)).await;
    for host in [AGENT, OTHER_AGENT] {
        let disk = cluster.disk_of(host).await.id.to_string();
        cluster.nodes.residents().disks.by_id.entry(disk.clone()).or_default();
        cluster.nodes.residents().disks.mounted.insert(host.to_owned(), disk);
    }
    cluster.deploy_resident(definition(DB, hosts.len(), volumes), hosts).await;
    cluster.deploy_resident(definition(NEIGHBOUR, 1, &["data"]), &[AGENT]).await;
    save(&cluster, OTHER_AGENT, "saved").await;
    save(&cluster, AGENT, "saved").await;
    cluster
}

/// Takes a snapshot in which the volumes have this text.
pub(super) async fn save(cluster: &TestCluster, host: &str, text: &str) -> Id {
    // The cloud lists times in whole seconds.
    sleep(Duration::from_secs(2)).await;
    let snapshot = cluster.snapshot_by_hand(host).await;
    let mut residents = cluster.nodes.residents();
    let disk = residents.disks.mounted[host].clone();
    residents.write(text);
    residents.disks.notice(snapshot.as_str(), &disk);
    residents.write("latest");
    snapshot
}

pub(super) fn backup_definitions() -> Definitions {
    let apps = [DB, "/unrelated"].map(|id| definition(id, 1, &["data"]));
    Definitions { apps: apps.into(), ..Definitions::default() }
}

pub(super) fn saved_db() -> SavedData<'static> {
    SavedData { application: DB.to_owned(), ..SavedData::default() }
}

pub(super) fn for_db(action: AppAction<'_>) -> AppRequest<'_> {
    AppRequest { target: DB.to_owned(), action }
}

pub(super) fn from(saved: SavedData<'_>) -> AppRequest<'_> {
    AppRequest { target: saved.application.clone(), action: AppAction::Restore(saved) }
}

pub(super) fn newest(id: &str) -> AppRequest<'static> {
    from(SavedData { application: id.to_owned(), ..SavedData::default() })
}

pub(super) fn undo(restored: RestoredApp) -> AppRequest<'static> {
    for_db(AppAction::Undo { run: restored.restore.expect("an id") })
}

pub(super) async fn run_as(
    command: &TestCommand,
    cluster: &TestCluster,
    client: Client,
    request: &AppRequest<'_>,
) -> Result<Option<RestoredApp>, String> {
    let operation = command.operation(cluster, client, &file_without_snapshots(2));
    restore_app(&operation, request).boxed_local().await.map_err(|error| all_text(error.as_ref()))
}

pub(super) async fn try_run(cluster: &TestCluster, request: &AppRequest<'_>) -> Result<RestoredApp, String> {
    Ok(run_as(&TestCommand::of(cluster), cluster, cluster.client(), request).await?.expect("a confirmation"))
}

pub(super) async fn run(cluster: &TestCluster, request: &AppRequest<'_>) -> RestoredApp {
    try_run(cluster, request).await.expect("a restore")
}

/// Lists the replaced data on all agents.
pub(super) fn replaced(cluster: &TestCluster) -> Vec<String> {
    cluster.nodes.residents().disks.in_use().flat_map(|folders| folders.replaced.values().cloned()).collect()
}

/// Lists the data in the volumes of an application.
pub(super) fn data(cluster: &TestCluster, id: &str) -> Vec<String> {
    let mut residents = cluster.nodes.residents();
    let volumes = residents.volumes(id).into_iter();
    volumes
        .map(|volume| residents.disks.of_agent(&volume.agent).expect("a disk").volumes[&volume.id].clone())
        .collect()
}

/// Asserts that an application runs, and that each of its volumes has its own data with this text.
pub(super) fn assert_runs_with(cluster: &TestCluster, id: &str, text: &str) {
    assert_eq!(cluster.nodes.residents().applications[id].task_state(), "TASK_RUNNING", "{id}");
    for (position, data) in data(cluster, id).into_iter().enumerate() {
        assert_eq!(data, format!("{id} {position} {text}"));
    }
}

pub(super) fn assert_untouched(cluster: &TestCluster, id: &str) {
    assert_runs_with(cluster, id, "latest");
    assert_eq!(cluster.nodes.residents().applications[id].stops, 0, "{id} was stopped");
}

/// Asserts that the zone has only the agents' own data disks, and no record of a restore.
pub(super) async fn assert_clean_zone(cluster: &TestCluster) {
    let mut disks = Vec::from_iter(cluster.data_volumes().await.into_iter().map(|disk| disk.name));
    disks.sort();
    assert_eq!(disks, ["mesos-agent-1-data", "mesos-agent-2-data"]);
    for tag in cluster.client().list(&ListTags::new()).await.expect("a list") {
        assert!(!tag.key.starts_with("mesostack.app-"), "{tag:?}");
    }
}

pub(super) async fn assert_no_leftovers(cluster: &TestCluster) {
    assert_clean_zone(cluster).await;
    let disks = &cluster.nodes.residents().disks;
    assert!(
        disks.expecting.is_empty() && disks.in_use().all(|folders| folders.copies.is_empty()),
        "{disks:?}"
    );
}

/// Asserts that the database runs with this text, and that nothing else has changed.
pub(super) async fn assert_db_has(cluster: &TestCluster, text: &str) {
    assert_runs_with(cluster, DB, text);
    assert_untouched(cluster, NEIGHBOUR);
    assert_no_leftovers(cluster).await;
    assert!(cluster.nodes.drained.lock().expect("no panic").is_empty());
    cluster.assert_complete(file_without_snapshots(2)).await;
}
