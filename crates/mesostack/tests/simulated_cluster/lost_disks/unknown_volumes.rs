//! Volumes on a restored disk that Marathon no longer knows, and the snapshot that keeps their data.

use super::*;

/// Restores the agent's disk, and returns the choice that undoes the restore.
async fn restore_for_undo(cluster: &TestCluster) -> DiskChoice {
    cluster.snapshot_by_hand(AGENT).await;
    let restored = restore(cluster, cluster.client(), &DiskChoice::default()).await;
    DiskChoice { kept_disk: restored.kept_disk.map(|id| id.to_string()), ..DiskChoice::default() }
}

fn set_restored_volumes(cluster: &TestCluster, ids: &[&str]) {
    cluster.nodes.volumes.lock().expect("no panic").restored =
        Some(ids.iter().map(ToString::to_string).collect());
}

async fn extra_snapshots(cluster: &TestCluster) -> Vec<Id> {
    let all = inventory::snapshots(&cluster.client()).await.expect("a list").into_values().flatten();
    let all = all.map(|judged| judged.snapshot);
    all.filter(|snapshot| snapshot.origin == SnapshotOrigin::Restore).map(|snapshot| snapshot.id).collect()
}

#[tokio::test(start_paused = true)]
async fn a_restore_names_the_unknown_volumes_and_their_snapshot() {
    let cluster = running(true).await;
    let snapshot = cluster.snapshot_by_hand(AGENT).await;
    set_restored_volumes(&cluster, &[DATABASE, "of-another-framework"]);
    let restored = restore(&cluster, cluster.client(), &DiskChoice::default()).await;
    assert_eq!(Vec::from_iter(restored.unknown.iter().map(|volume| &volume.id)), [DATABASE]);
    let advice = restored.advice().join("\n");
    assert!(advice.contains(&format!("restore --app /shop/db --snapshot {snapshot}")), "{advice}");
}

#[tokio::test(start_paused = true)]
async fn an_undo_saves_the_unknown_volumes_until_a_plan_names_their_snapshot() {
    let cluster = running(false).await;
    let undo = restore_for_undo(&cluster).await;
    cluster.create_volume(OLD_AND_NEW[1]);
    set_restored_volumes(&cluster, &[OLD_AND_NEW[0]]);
    let restored = restore(&cluster, cluster.client(), &undo).await;
    assert_eq!([&restored.unknown[0].id, &restored.missing[0].id], OLD_AND_NEW);
    let snapshot = restored.snapshot_of_unknown.expect("a snapshot");

    // Marathon has destroyed the volume, so the machine of a repeated undo finds nothing.
    set_restored_volumes(&cluster, &[]);
    let repeated = restore(&cluster, cluster.client(), &undo).await;
    assert_eq!(repeated.snapshot_of_unknown.as_ref(), Some(&snapshot));
    cluster.pass_days(4).await;
    let plan = cluster.run_with_snapshots(&file_with_snapshots(2), false, true).await;
    assert!(plan.contains(&format!("{snapshot} is the last copy of any volumes")), "{plan}");
}

#[tokio::test(start_paused = true)]
async fn an_undo_deletes_its_snapshot_only_after_it_has_read_the_list() {
    for is_hidden in [false, true] {
        let cluster = running(true).await;
        let undo = restore_for_undo(&cluster).await;
        cluster.nodes.volumes.lock().expect("no panic").hides_restored = is_hidden;
        let restored = restore(&cluster, cluster.client(), &undo).await;
        assert_eq!(restored.advice().concat().contains("could not check"), is_hidden);
        assert_eq!(restored.snapshot_of_unknown.is_some(), is_hidden);
        assert_eq!(extra_snapshots(&cluster).await, restored.snapshot_of_unknown.as_slice());
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_without_room_for_a_snapshot_needs_the_option() {
    let prepared = running(true).await;
    let undo = restore_for_undo(&prepared).await;
    let cluster = prepared.fork_with_limits(Limits { snapshots: 1, ..prepared.zone.config().limits }).await;
    let client = cluster.client();
    let command = TestCommand::of(&cluster);
    let said = restore_as(&command, &cluster, client.clone(), &undo).await.expect_err("a limit");
    assert!(said.contains("--destroy-volumes"), "{said}");
    assert_eq!(changes(&client), [""; 0]);

    let operation = command.operation(&cluster, client, &file_with_snapshots(2));
    let node = "agent-2".parse().expect("a node");
    Box::pin(restore_data_disk(&operation, node, &undo, UnknownVolumes::Destroy)).await.expect("an undo");
    assert_eq!(Some(cluster.disk_of(AGENT).await.id.to_string()), undo.kept_disk);
}

#[tokio::test(start_paused = true)]
async fn the_undo_of_a_restore_killed_at_polls() {
    let prepared = running(true).await;
    let undo = restore_for_undo(&prepared).await;
    let run = async |cluster: &TestCluster, client| {
        set_restored_volumes(cluster, &[DATABASE]);
        restore(cluster, client, &undo).await;
    };
    let finish = async |cluster: &TestCluster, at: &str| {
        set_restored_volumes(cluster, &[DATABASE]);
        let restored = restore(cluster, cluster.client(), &undo).await;
        let snapshot = restored.snapshot_of_unknown.expect(at);
        assert_eq!(extra_snapshots(cluster).await, [snapshot], "{at}");
    };
    kill_operation("the undo of a restored disk", &prepared, 3, &run, finish).await;
}
