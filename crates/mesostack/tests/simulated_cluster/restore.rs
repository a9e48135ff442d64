//! Backups and restores, with their real scripts on the files of fake masters.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use cloudstack::Client;
use mesostack_backup::{Backup, BackupFile, ClusterPart, Keys, take::BackupSource};
use mesostack_messages::events::NullListener;
use mesostack_operations::{
    commands::restore::{RestoreRequest, Restored, restore_applications, restore_zookeeper},
    inventory::Inventory,
};

use crate::{
    command::TestCommand,
    master_disks::BACKUP,
    test_cluster::{OPERATOR, TestCluster, file},
};

pub(crate) fn read_backup(file: &Path, keys: &Keys) -> Result<Backup, mesostack_backup::Error> {
    Backup::of(&BackupFile::open(file)?, keys)
}

impl TestCluster {
    /// Writes the file of a backup, and returns it with its contents.
    pub(crate) fn backup(&self) -> (PathBuf, Backup) {
        let file = self.nodes.disks.folder().join("backup.tar.gz");
        fs::write(&file, BACKUP).expect("a file");
        let mut backup = read_backup(&file, &Keys::default()).expect("a backup");
        // The file stands for a backup of the test's own cluster.
        backup.manifest.of_cluster.task_user = Some("nobody".to_owned());
        (file, backup)
    }

    /// Restores the backup. Marathon has its applications all the time.
    pub(crate) async fn restore(
        &self,
        command: &TestCommand,
        client: Client,
        file: &str,
    ) -> miette::Result<Restored> {
        let (path, backup) = self.backup();
        self.nodes.applications.lock().expect("no panic").all.clone_from(&backup.definitions.apps);
        let request = RestoreRequest {
            file: &path,
            backup: &backup,
            folder: self.nodes.disks.folder(),
            destroy_volumes: false,
        };
        Ok(Box::pin(restore_zookeeper(&command.operation(self, client, file), request, Keys::default()))
            .await?
            .expect("a confirmation"))
    }

    /// Asserts that all masters run with the data of the backup.
    pub(crate) fn assert_restored(&self, at: &str) {
        for disk in self.nodes.master_disks() {
            assert!(
                disk.is_restored() && disk.is_filled() && !disk.has_unfinished_restore(),
                "{at}: {disk:?}"
            );
            assert!(
                ["zookeeper", "mesos-master", "marathon"].iter().all(|unit| disk.runs(unit)),
                "{at}: {disk:?}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_restore_saves_the_present_state_replaces_it_and_writes_a_journal() {
    let cluster = TestCluster::running(&file(3, 0)).await;
    let command = TestCommand::of(&cluster);
    let restored = cluster.restore(&command, cluster.client(), &file(3, 0)).await.expect("a restore");
    cluster.assert_restored("after one run");
    assert_eq!((restored.nodes, restored.applications), (11, Some(3)));
    let saved = restored.saved.expect("a file");
    assert!(matches!(read_backup(&saved, &Keys::default()), Err(mesostack_backup::Error::WrongKey { .. })));
    let keys = Keys::parse(&OPERATOR.private_openssh().expect("a key"));
    assert_eq!(read_backup(&saved, &keys).expect("a backup").contents.nodes, 3);
    let [journal] = &command.journals()[..] else { panic!("{:?}", command.journals()) };
    assert!(journal.iter().any(|step| step == "replace ZooKeeper's data"), "{journal:?}");
}

#[tokio::test(start_paused = true)]
async fn after_a_failed_deletion_of_old_versions_the_masters_run_and_the_restore_fails() {
    let cluster = TestCluster::running(&file(3, 0)).await;
    cluster.nodes.machines.lock().expect("no panic").fails_to_delete_versions = true;
    let restored = cluster.restore(&TestCommand::of(&cluster), cluster.client(), &file(3, 0)).await;
    let error = restored.expect_err("a failure").to_string();
    assert!(error.contains("the deletion has failed"), "{error}");
    cluster.assert_restored("after the failure");
}

#[tokio::test(start_paused = true)]
async fn an_agent_that_never_registers_is_named_and_does_not_stop_a_restore() {
    let cluster = TestCluster::running(&file(1, 2)).await;
    cluster.nodes.machines.lock().expect("no panic").break_agent("agent-2");
    let command = TestCommand::of(&cluster);
    cluster.restore(&command, cluster.client(), &file(1, 2)).await.expect("a restore");
    cluster.assert_restored("after one run");
    let notes = command.notes.take();
    assert!(notes.contains("agent-2 did not register"), "{notes}");
}

#[tokio::test(start_paused = true)]
async fn only_the_applications_that_marathon_lacks_are_sent() {
    let cluster = TestCluster::running(&file(1, 0)).await;
    let command = TestCommand::of(&cluster);
    let (_, backup) = cluster.backup();
    cluster.nodes.applications.lock().expect("no panic").all = backup.definitions.apps[..1].to_vec();
    let operation = command.operation(&cluster, cluster.client(), &file(1, 0));
    let sent = Box::pin(restore_applications(&operation, &backup, false)).await.expect("a restore");
    assert_eq!(sent.expect("a confirmation").created, ["/shop/web-2", "/shop/web-3"]);
    assert_eq!(cluster.nodes.applications.lock().expect("no panic").all, backup.definitions.apps);
    assert_eq!(command.journals(), [["send /shop/web-2", "send /shop/web-3"]]);
}

#[tokio::test(start_paused = true)]
async fn a_restore_that_is_repeated_after_a_failed_wait_keeps_the_earlier_data() {
    let cluster = TestCluster::running(&file(3, 0)).await;
    let restore = async || cluster.restore(&TestCommand::of(&cluster), cluster.client(), &file(3, 0)).await;
    // Without a leader, the present state cannot be saved: the masters have the only copy.
    cluster.nodes.machines.lock().expect("no panic").has_no_leader = true;
    cluster.nodes.silent.lock().expect("no panic").insert("master-3".to_owned());
    assert_eq!(restore().await.expect_err("master-3 is silent").to_string(), "the restore is not complete");
    cluster.nodes.silent.lock().expect("no panic").clear();
    restore().await.expect("a restore");
    cluster.assert_restored("after the repetition");
    assert!(cluster.nodes.master_disks().iter().all(|disk| disk.keeps_first_data()));
    let later_copies =
        || cluster.nodes.master_disks().iter().map(|disk| disk.later_copies()).collect::<Vec<_>>();
    assert_eq!(later_copies(), [1, 1, 1], "ZooKeeper has run since the first attempt");
    restore().await.expect("a restore");
    assert!(
        !cluster.nodes.master_disks().iter().any(|disk| disk.keeps_first_data()),
        "this one is another restore"
    );
    assert_eq!(later_copies(), [0, 0, 0]);
}

#[tokio::test(start_paused = true)]
async fn a_backup_has_the_data_of_zookeeper_whenever_marathon_restarts() {
    let cluster = TestCluster::running(&file(1, 0)).await;
    let (_, desired, observed) = cluster.plan(&cluster.client(), &file(1, 0)).await;
    let inventory = Inventory { desired: &desired, observed: &observed };
    let masters = inventory.existing_endpoints(desired.spec().masters()).expect("a master");
    cluster.nodes.master_disks()[0].fill();
    let taking = BackupSource {
        cluster: "mesos",
        nodes: &*cluster.nodes,
        masters: &masters,
        listener: Arc::new(NullListener),
    };
    // Marathon is asked three times before the copy, three times after it, and then for its version.
    for (answers, has_definitions) in [(0, false), (4, false), (6, false), (7, true)] {
        cluster.nodes.applications.lock().expect("no panic").answers_left = Some(answers);
        let target = cluster.nodes.disks.folder().join("taken.tar.gz");
        let taken = Box::pin(taking.write_backup(&target, ClusterPart::default(), &[])).await;
        let manifest = taken.unwrap_or_else(|error| panic!("after {answers} answers: {error}")).manifest;
        assert_eq!(
            (manifest.zookeeper.nodes, manifest.marathon.is_some()),
            (11, has_definitions),
            "{answers}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn applications_of_an_older_cluster_lose_root_only_if_the_file_names_their_user() {
    let cluster = TestCluster::running(&file(1, 0)).await;
    let (path, mut backup) = cluster.backup();
    backup.manifest.of_cluster.task_user = None;
    let mut command = TestCommand::of(&cluster);
    command.is_dry_run = true;
    let folder = cluster.nodes.disks.folder();
    for (lines, is_refused) in [("", true), ("[marathon]\nmesos_user = 'nobody'", false)] {
        let request = RestoreRequest { file: &path, backup: &backup, folder, destroy_volumes: false };
        let operation = command.operation(&cluster, cluster.client(), &(file(1, 0) + lines));
        let refusal = Box::pin(restore_zookeeper(&operation, request, Keys::default())).await.err();
        assert_eq!(
            refusal.map(|error| error.to_string().contains("as nobody instead of root")),
            is_refused.then_some(true)
        );
    }
}
