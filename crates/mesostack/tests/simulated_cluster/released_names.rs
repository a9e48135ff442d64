//! The released forms of operations, which the program itself does not call.

use std::sync::Arc;

use mesostack_backup::{Backup, BackupSource};
use mesostack_cluster::Request;
use mesostack_messages::events::NullListener;
use mesostack_operations::{
    Inventory,
    apply::{ApplyRequest, apply, apply_with_snapshots, preview},
    restore::{RestoreRequest, restore},
};

use crate::{
    command::TestCommand,
    snapshots::file_with_snapshots,
    test_cluster::{TestCluster, file},
};

#[tokio::test(start_paused = true)]
async fn the_released_functions_apply_restore_and_take_a_backup() {
    let cluster = TestCluster::running(&file(1, 0)).await;
    let command = TestCommand::of(&cluster);
    let operation = command.operation(&cluster, cluster.client(), &file(1, 1));
    let outcome = Box::pin(apply(&operation, ApplyRequest::default())).await.expect("a run");
    assert!(outcome.expect("a confirmation").applied.is_some());
    let outcome = Box::pin(apply_with_snapshots(&operation, ApplyRequest::default(), false)).await;
    let planned = outcome.expect("a run").expect("no question").planned;
    assert!(planned.plan.is_empty(), "{planned}");

    let (path, backup) = cluster.backup();
    cluster.nodes.applications.lock().expect("no panic").all.clone_from(&backup.definitions.apps);
    let folder = cluster.nodes.disks.folder();
    let request = RestoreRequest { file: &path, backup: &backup, folder, destroy_volumes: false };
    Box::pin(restore(&operation, request)).await.expect("a restore");
    cluster.assert_restored("after one run");

    let inventory = Inventory { desired: &planned.desired, observed: &planned.observed };
    let source = BackupSource {
        cluster: "mesos",
        nodes: &*cluster.nodes,
        masters: &inventory.masters().expect("a master"),
        listener: Arc::new(NullListener),
    };
    let taken = Box::pin(source.take(&folder.join("taken.tar.gz"))).await.expect("a backup");
    assert_eq!(Backup::read(&taken.file).expect("a backup").contents.nodes, backup.contents.nodes);
}

#[tokio::test(start_paused = true)]
async fn the_preview_of_a_destruction_lists_no_snapshots_and_returns_no_request_to_destroy() {
    let file = file_with_snapshots(1);
    let cluster = TestCluster::running(&file).await;
    cluster.pass_days(3).await;
    let command = TestCommand::destroying(&cluster);
    let operation = command.operation(&cluster, cluster.client(), &file);
    let request = ApplyRequest { destroys: true, ..ApplyRequest::default() };
    let previewed = Box::pin(preview(&operation, request)).await.expect("a plan");
    assert!(!previewed.observed.snapshots.are_known(), "{previewed}");
    assert_eq!(*previewed.desired.request(), Request::MatchFile);

    let applied = Box::pin(apply(&operation, request)).await.expect("a run").expect("a confirmation").planned;
    assert!(applied.to_string().contains("kept: 2 snapshots"), "{applied}");
    assert_eq!(*applied.desired.request(), Request::MatchFile);
}
