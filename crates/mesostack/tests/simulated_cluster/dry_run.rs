//! Dry runs of the operations that read the nodes.

use std::{fs, sync::Arc};

use mesostack_backup::Keys;
use mesostack_operations::{
    commands::{
        heal::new_healer,
        protect::{Change, protect},
        recover::{self, recover},
        restore::{self, restore_applications, restore_zookeeper},
    },
    operation::Operation,
};

use crate::{
    command::TestCommand,
    test_cluster::{TestCluster, file},
    transport::{CallObserver, NetworkFaults, TestTransport},
};

/// Fails the test at a call that is no list. A lease is such a call too.
#[derive(Debug)]
struct OnlyLists;

impl CallObserver for OnlyLists {
    fn on_accepted(&self, form: &str, _: &[u8]) {
        assert!(form.split('&').any(|pair| pair.starts_with("command=list")), "{form}");
    }
}

/// Asserts that `work` changes neither the cloud nor the masters' disks, and asks nothing. Returns the names of its events.
async fn dry_run(cluster: &TestCluster, work: impl AsyncFnOnce(&Operation<'_>)) -> Vec<String> {
    let mut command = TestCommand::of(cluster);
    command.is_dry_run = true;
    let transport = TestTransport::new(Arc::clone(&cluster.zone), NetworkFaults::default());
    let client = cluster.client_over(Arc::new(transport.observed_by(Arc::new(OnlyLists))));
    let disks = || {
        let listings = cluster.nodes.master_disks().iter().map(|disk| disk.listing()).collect::<Vec<_>>();
        (listings, fs::read_dir(cluster.nodes.disks.folder()).expect("a folder").count())
    };
    let before = disks();
    Box::pin(work(&command.operation(cluster, client, &file(3, 1)))).await;
    assert!(disks() == before, "a file was changed");
    assert!(command.questions.borrow().is_empty() && command.journals().is_empty());
    command.events.take().into_iter().map(|(name, _)| name).collect()
}

#[tokio::test(start_paused = true)]
async fn a_dry_run_shows_an_operation_and_changes_nothing() {
    let cluster = TestCluster::running(&file(3, 1)).await;
    let (path, backup) = cluster.backup();
    let folder = cluster.nodes.disks.folder();
    // Another run may be copying its data to the masters.
    cluster.nodes.master_disks()[0].run("settings=/etc/mesostack/zookeeper/zoo.cfg; mkdir \"$(sed -n 's/^dataDir=//p' \"$settings\")/restored\"");
    let events = dry_run(&cluster, async |operation| {
        let rotated = Box::pin(protect(operation, Change::NewPasswords { all: true })).await;
        assert_eq!(rotated.expect("no refusal"), None);
        let request =
            restore::RestoreRequest { file: &path, backup: &backup, folder, destroy_volumes: false };
        assert_eq!(
            Box::pin(restore_zookeeper(operation, request, Keys::default())).await.expect("no refusal"),
            None
        );
        assert_eq!(Box::pin(restore_applications(operation, &backup, true)).await.expect("no refusal"), None);
    });
    assert_eq!(events.await, ["protection", "restore", "restore"]);
    assert!(cluster.nodes.applications.lock().expect("no panic").all.is_empty());

    cluster.stop_machine("mesos-agent-1").await;
    dry_run(&cluster, async |operation| {
        let mut healer = new_healer(operation.clone()).expect("a key");
        assert_eq!(Box::pin(healer.overview()).await.expect("an overview").repairs.len(), 1);
    })
    .await;

    cluster.lose_masters().await;
    let events = dry_run(&cluster, async |operation| {
        let request = recover::RecoverRequest { folder, without_data: false, identity: None };
        assert_eq!(Box::pin(recover(operation, request)).await.expect("no refusal"), None);
    });
    assert_eq!(events.await, ["recover"]);
}
