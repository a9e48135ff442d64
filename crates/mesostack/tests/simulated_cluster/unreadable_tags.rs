//! A tag that a later version has written stops every command that changes the cluster.

use std::time::Duration;

use cloudstack::{JobLength, TagList, resource::CreateTags};
use mesostack_backup::Keys;
use mesostack_cluster::PlanOptions;
use mesostack_node::protection::LoginKind;
use mesostack_operations::commands::{
    apply::change_cluster,
    heal::new_healer,
    logins::{LoginChange, change_logins},
    protect::{Change, protect},
    recover::{self, recover},
    restore::{self, restore_applications, restore_zookeeper},
};
use tokio::time::Instant;

use crate::{
    command::TestCommand,
    data_disks::file_with_disks,
    request::Request,
    runs::change_of,
    test_cluster::{TestCluster, file},
    upgrade::OPTIONS,
};

/// The tag of a protection with a fifth measure.
const LATER_TAG: &str = "mesostack.security.2.tpafxm.tpafx.tpafx.1";

#[track_caller]
fn assert_refused<T>(ended: miette::Result<T>) {
    let text = format!("{:?}", ended.err().expect("a refusal"));
    assert!(text.contains(LATER_TAG) && text.contains("mesostack, since"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn no_command_changes_a_cluster_with_an_unknown_measure_of_protection() {
    let three = file(3, 2);
    let cluster = TestCluster::with_upgrade_model(&three).await;
    cluster.build_newer_image("mesos-agent-1", "1.11.24").await;
    let (path, backup) = cluster.backup();
    let folder = cluster.nodes.disks.folder();
    let network = cluster.network().await.expect("a network").id;
    let write = CreateTags::new(vec![network], "Network", TagList::from_iter([(LATER_TAG, "told")]));
    cluster
        .client()
        .run(&write, JobLength::Short, Instant::now() + Duration::from_secs(60))
        .await
        .expect("a tag");
    let command = TestCommand::of(&cluster);
    let changes = cluster.nodes.change_counts();
    let operation = command.operation(&cluster, cluster.client(), &three);

    for destroys in [false, true] {
        assert_refused(
            Box::pin(change_cluster(&operation, change_of(&operation, destroys), PlanOptions::default()))
                .await,
        );
    }
    for change in [Change::NewPasswords { all: true }, Change::ToFile] {
        assert_refused(Box::pin(protect(&operation, change)).await);
    }
    let name = || "ann".parse().expect("a name");
    for change in [LoginChange::Add(name(), LoginKind::Full), LoginChange::Remove(name())] {
        assert_refused(Box::pin(change_logins(&operation, &change)).await);
    }
    let request = restore::RestoreRequest { file: &path, backup: &backup, folder, destroy_volumes: false };
    assert_refused(Box::pin(restore_zookeeper(&operation, request, Keys::default())).await);
    assert_refused(Box::pin(restore_applications(&operation, &backup, true)).await);
    let stopped = cluster.try_upgrade(cluster.client(), &three, &OPTIONS).await.expect_err("a refusal");
    assert!(stopped.to_string().contains(LATER_TAG), "{stopped}");
    cluster.break_agent("agent-1");
    assert_refused(Box::pin(new_healer(operation.clone()).expect("a key").repair_all()).await);
    cluster.lose_masters().await;
    assert_refused(
        Box::pin(recover(&operation, recover::RecoverRequest { folder, without_data: true, identity: None }))
            .await,
    );

    assert!(command.questions.borrow().is_empty() && command.journals().is_empty());
    assert_eq!(cluster.nodes.change_counts(), changes);
}

#[tokio::test(start_paused = true)]
async fn a_data_disk_with_an_unknown_tag_is_not_deleted() {
    let cluster = TestCluster::running(&file_with_disks(1)).await;
    let request = Request::deleting_disks(file_with_disks(1));
    let disks = cluster.data_disks().await;
    let write = CreateTags::new(
        Vec::from_iter(disks.values().cloned()),
        "Volume",
        TagList::from_iter([("mesostack.keep", "yes")]),
    );
    cluster
        .client()
        .run(&write, JobLength::Short, Instant::now() + Duration::from_secs(60))
        .await
        .expect("a tag");
    let refused = cluster.try_run(cluster.client(), None, &request).await.expect_err("a refusal");
    assert!(refused.contains("mesostack.keep"), "{refused}");
    assert_eq!(cluster.data_disks().await, disks);
}
