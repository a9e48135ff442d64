//! Backups with secrets and snapshots, and clusters that are created from them.

use std::{fs, path::PathBuf, time::Duration};

use cloudstack::{Client, JobLength, resource::DeleteSnapshot};
use devcloud::Limits;
use mesos::{DefinitionKind, Instance};
use mesostack_backup::{Backup, Keys, Recipient};
use mesostack_cluster::{OpenChoice, SnapshotOrigin, name_of_copy};
use mesostack_config::SafeDefault;
use mesostack_node::protection::LoginKind;
use mesostack_operations::commands::{
    backup::{BackupRequest, DiskSnapshots, take_backup},
    logins::{LoginChange, change_logins},
    restore::{
        Applications, DiskChoice, RestoreRequest, needs_creation, restore_cluster, restore_secrets,
        restore_zookeeper,
    },
    task_secrets::{SecretChange, change_secret},
};
use remote::Identity;
use serde_json::json;
use tokio::time::timeout;

use crate::{
    command::TestCommand,
    crashes::operations::kill_operation,
    data_disks::soon,
    limits::{changes, scenario::all_text},
    open_choices::accepting,
    recovered_secrets::{kept, with_login_and_secret},
    request::Request,
    restore::read_backup,
    scheduler::Application,
    snapshots::file_with_snapshots,
    test_cluster::TestCluster,
    volumes::DATABASE,
};

/// A wholly encrypted backup, and the key of a second person.
#[derive(Clone)]
struct Saved {
    file: PathBuf,
    backup: Backup,
    keys: Keys,
    applications: Applications,
}

fn keys_of(identity: &Identity) -> Keys {
    Keys::parse(&identity.private_openssh().expect("a key"))
}

impl Saved {
    async fn take(cluster: &TestCluster, client: Client) -> miette::Result<Self> {
        Self::take_with(cluster, client, &file_with_snapshots(1)).await
    }

    async fn take_with(cluster: &TestCluster, client: Client, settings: &str) -> miette::Result<Self> {
        let command = TestCommand::of(cluster);
        let identity = Identity::generate();
        let file = cluster.nodes.disks.folder().join("all.tar.gz.age");
        cluster.nodes.master_disks()[0].fill();
        let recipients = &[Recipient::new("bob", &identity.public_openssh()).expect("a key")];
        let request = BackupRequest { file: &file, recipients, encrypts_all: true };
        Box::pin(take_backup(
            &command.operation(cluster, client, settings),
            request,
            DiskSnapshots::Take { keep: Some(1) },
        ))
        .await?;
        Ok(Self {
            backup: read_backup(&file, &keys_of(&identity))?,
            keys: keys_of(&identity),
            file,
            applications: Applications::Start,
        })
    }

    fn request(&self) -> RestoreRequest<'_> {
        RestoreRequest {
            file: &self.file,
            backup: &self.backup,
            folder: self.file.parent().expect("a folder"),
            destroy_volumes: false,
        }
    }

    fn snapshot(&self) -> cloudstack::Id {
        self.backup.manifest.of_cluster.agents[0].snapshot.as_deref().expect("a snapshot").into()
    }

    /// Creates the cluster of a file. Returns all that the user reads.
    async fn restore(
        &self,
        cluster: &TestCluster,
        client: Client,
        file: &str,
        choice: &DiskChoice,
    ) -> Result<String, String> {
        let command = TestCommand::of(cluster);
        let ended = Box::pin(restore_cluster(
            &command.operation(cluster, client, file),
            self.request(),
            self.keys.clone(),
            choice,
            self.applications,
        ))
        .await;
        ended.map(|_| command.shown.take()).map_err(|error| all_text(error.as_ref()))
    }
}

/// Creates a cluster with a login and a secret, whose only agent is agent-2, and takes its backup.
async fn saved_cluster() -> (TestCluster, Saved) {
    let cluster = with_login_and_secret(&file_with_snapshots(2)).await;
    cluster.apply(Request::without(file_with_snapshots(1), &["agent-1"])).await;
    let saved = Saved::take(&cluster, cluster.client()).await.expect("a backup");
    (cluster, saved)
}

async fn lose(cluster: &TestCluster, request: impl Into<Request>) {
    let plan = cluster.run_with_snapshots(request, true, false).await;
    assert!(
        plan.contains("1 named login, 1 secret of applications, and the certificate authority end"),
        "{plan}"
    );
    clear_remains(cluster).await;
}

async fn clear_remains(cluster: &TestCluster) {
    cluster.expunge_destroyed_machines().await;
    cluster.delete_left_networks().await;
    *cluster.nodes.passwords.lock().expect("no panic") = Default::default();
}

#[tokio::test(start_paused = true)]
async fn a_backup_has_the_defaults_of_the_cluster_also_with_a_file_that_would_end_one() {
    let cluster = TestCluster::running(&file_with_snapshots(1)).await;
    let outdated = accepting(&file_with_snapshots(1), "tasks_can_command_mesos");
    let saved = Saved::take_with(&cluster, cluster.client(), &outdated).await.unwrap();
    assert!(saved.backup.manifest.of_cluster.safe_defaults.contains(&"closed-mesos-ports".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn a_lost_cluster_returns_with_its_agents_disks_and_secrets_also_after_a_kill() {
    let file = &file_with_snapshots(1);
    let (prepared, saved) = saved_cluster().await;
    let before = (kept(&prepared), prepared.task_secrets().pop());
    lose(&prepared, Request::deleting_disks(file.clone())).await;
    let run = async |cluster: &TestCluster, client| {
        let said = saved.restore(cluster, client, file, &DiskChoice::default()).await.expect("a restore");
        assert!(said.contains("does not return: the public address"), "{said}");
    };
    let finish = async |cluster: &TestCluster, at: &str| {
        let (plan, _, observed) = cluster.plan(&cluster.client(), file).await;
        if needs_creation(&observed) {
            assert!(
                observed.machines.is_empty() || plan.obstacles()[0].message.contains("was interrupted"),
                "{at}: {plan}"
            );
            run(cluster, cluster.client()).await;
        }
        cluster.assert_restored(at);
        cluster.assert_complete(file).await;
        assert_eq!((kept(cluster), cluster.task_secrets().pop()), before, "{at}");
        assert_eq!(
            cluster.disk_of("mesos-agent-2").await.name,
            name_of_copy("mesos-agent-2", &saved.snapshot()),
            "{at}"
        );
        assert_eq!(cluster.data_volumes().await.len(), 1, "{at}");
    };
    kill_operation("a restored cluster", &prepared, 6, &run, finish).await;
}

#[tokio::test(start_paused = true)]
async fn a_copy_beside_its_original_needs_the_word_that_its_applications_may_start() {
    let (cluster, saved) = saved_cluster().await;
    let file = file_with_snapshots(1).replace("[cluster]\n", "[cluster]\nname = 'copy'\n");
    let held = Saved { applications: Applications::Hold, ..saved };
    let client = cluster.client();
    let said =
        held.restore(&cluster, client.clone(), &file, &DiskChoice::default()).await.expect_err("no word");
    assert!(said.contains("Add --start") && changes(&client).is_empty(), "{said}");
}

#[tokio::test(start_paused = true)]
async fn a_restored_cluster_keeps_the_open_choice_about_its_earlier_logins() {
    let file = &file_with_snapshots(1);
    let cluster = with_login_and_secret(file).await;
    let unconfined = LoginChange::Add("unconfined".parse().unwrap(), LoginKind::Deploy);
    let command = TestCommand::of(&cluster);
    Box::pin(change_logins(&command.operation(&cluster, cluster.client(), file), &unconfined)).await.unwrap();
    cluster.forget_defaults([SafeDefault::ConfinedLogins]).await;
    let saved = Saved::take(&cluster, cluster.client()).await.unwrap();
    cluster.run_with_snapshots(Request::deleting_disks(file.clone()), true, false).await;
    clear_remains(&cluster).await;
    saved.restore(&cluster, cluster.client(), file, &DiskChoice::default()).await.unwrap();
    assert_eq!(cluster.plan_of_apply(file).await.open_choices(), [OpenChoice::UnconfinedLogins]);
}

#[tokio::test(start_paused = true)]
async fn a_restore_restarts_marathon_only_if_marathon_has_missed_the_end_of_a_task_with_a_volume() {
    let file = &file_with_snapshots(1);
    let (prepared, mut saved) = saved_cluster().await;
    lose(&prepared, Request::deleting_disks(file.clone())).await;
    saved.backup.definitions.apps.push(json!({ "id": "/database" }));
    let ended = Instance { agent_id: "of-the-lost-cluster".to_owned(), ..Instance::default() };
    let running = Instance { is_running: true, is_active: true, ..ended.clone() };
    let unreachable = Instance { is_unreachable: true, ..ended.clone() };
    for (instance, restarts) in [(running, 1), (unreachable, 1), (ended, 0)] {
        let cluster = prepared.fork().await;
        cluster.nodes.applications.lock().expect("no panic").all.clone_from(&saved.backup.definitions.apps);
        let database = Application::new(DefinitionKind::App, 1).restored(instance.clone());
        cluster
            .nodes
            .scheduler
            .lock()
            .expect("no panic")
            .applications
            .insert("/database".to_owned(), database);
        let result = saved.restore(&cluster, cluster.client(), file, &DiskChoice::default()).await;
        assert_eq!(
            cluster.nodes.restarted.lock().expect("no panic").len(),
            restarts,
            "{instance:?}: {result:?}"
        );
        if restarts == 0 {
            let error = result.expect_err("a missing task");
            assert!(error.contains("do not run with their volumes yet: /database"), "{error}");
        } else {
            result.expect("a restore");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_kept_disk_counts_before_the_snapshot_of_the_backup_unless_the_user_names_a_snapshot() {
    let file = &file_with_snapshots(1);
    let (cluster, saved) = saved_cluster().await;
    lose(&cluster, file).await;
    let copy = name_of_copy("mesos-agent-2", &saved.snapshot());
    for (snapshots, disk) in [(vec![], "mesos-agent-2-data"), (vec![saved.snapshot().to_string()], &copy)] {
        let cluster = cluster.fork().await;
        saved
            .restore(&cluster, cluster.client(), file, &DiskChoice { snapshots, ..DiskChoice::default() })
            .await
            .expect("a restore");
        assert_eq!(cluster.disk_of("mesos-agent-2").await.name, disk);
        cluster.assert_restored(disk);
        // Marathon gets its data at once only if it can destroy no volume on a kept disk.
        assert_eq!(cluster.nodes.master_disks()[0].keeps_first_data(), disk != copy);
    }
}

#[tokio::test(start_paused = true)]
async fn the_empty_disk_and_the_newer_snapshot_of_a_mistaken_apply_are_not_restored() {
    let file = &file_with_snapshots(2);
    let (cluster, mut saved) = saved_cluster().await;
    lose(&cluster, Request::deleting_disks(file.clone())).await;
    cluster.apply(file).await;
    cluster.pass_days(1).await;
    cluster.destroy(file).await;
    let copy = name_of_copy("mesos-agent-2", &saved.snapshot());
    saved.backup.manifest.of_cluster.agents[0].snapshot = None;
    saved.restore(&cluster, cluster.client(), file, &DiskChoice::default()).await.expect("a restore");
    assert_eq!(cluster.disk_of("mesos-agent-2").await.name, copy);
}

#[tokio::test(start_paused = true)]
async fn a_wrong_key_a_low_limit_a_smaller_file_and_a_missing_snapshot_change_nothing() {
    let file = &file_with_snapshots(1);
    let (cluster, saved) = saved_cluster().await;
    lose(&cluster, Request::deleting_disks(file.clone())).await;
    let is_refused = async |cluster: &TestCluster, saved: &Saved, file: &str, words: &str| {
        let client = cluster.client();
        let said =
            saved.restore(cluster, client.clone(), file, &DiskChoice::default()).await.expect_err(words);
        assert!(said.contains(words) && changes(&client).is_empty(), "{said}");
    };
    let stranger = Saved { keys: keys_of(&Identity::generate()), ..saved.clone() };
    is_refused(&cluster, &stranger, file, "is encrypted to access.private_key, bob").await;
    is_refused(&cluster, &saved, &file_with_snapshots(0), "has no place").await;
    let limited = async |volumes| {
        cluster.fork_with_limits(Limits { volumes, snapshots: 1, ..cluster.zone.config().limits }).await
    };
    is_refused(&limited(2).await, &saved, file, "limit volume to 3").await;
    let just_enough = limited(3).await;
    let said = saved
        .restore(&just_enough, just_enough.client(), file, &DiskChoice::default())
        .await
        .expect("a restore");
    assert!(said.contains("later snapshots will fail"), "{said}");
    cluster
        .client()
        .run(&DeleteSnapshot::new(saved.snapshot()), JobLength::Long, soon())
        .await
        .expect("deleted");
    is_refused(&cluster, &saved, file, "has no finished snapshot").await;
    let empty = DiskChoice { empty: true, ..DiskChoice::default() };
    let said = saved.restore(&cluster, cluster.client(), file, &empty).await.expect_err("an absent agent");
    assert!(said.contains("no volume was given up, since mesos-agent-2 has not registered"), "{said}");
    cluster.nodes.volumes.lock().expect("no panic").add("agent-2", [10, 0, 0, 2].into(), DATABASE);
    saved.restore(&cluster, cluster.client(), file, &empty).await.expect("a restore");
    assert_eq!(cluster.disk_of("mesos-agent-2").await.name, "mesos-agent-2-data");
}

#[tokio::test(start_paused = true)]
async fn the_log_of_changes_names_a_restored_secret() {
    let (cluster, saved) = saved_cluster().await;
    let command = TestCommand::of(&cluster);
    let operation = command.operation(&cluster, cluster.client(), &file_with_snapshots(1));
    let removal = SecretChange::Remove(["nobody".to_owned()].into());
    Box::pin(change_secret(&operation, &"token".parse().expect("a name"), &removal))
        .await
        .expect("a removal");
    cluster.nodes.machines.lock().expect("no panic").logged_secrets.clear();

    let part = saved.backup.manifest.of_cluster.secrets.as_ref().expect("secrets");
    let secrets = part.open(&saved.keys, &saved.file).expect("a key").secrets;
    Box::pin(restore_secrets(&operation, &secrets, false)).await.expect("a restore");
    assert_eq!(
        cluster.nodes.machines.lock().expect("no panic").logged_secrets,
        ["master-1: SET nobody/token false", "master-1: SET nobody/token true"]
    );
}

#[tokio::test(start_paused = true)]
async fn a_removed_login_returns_to_a_running_cluster_only_on_request() {
    let (cluster, saved) = saved_cluster().await;
    let before = kept(&cluster);
    let command = TestCommand::of(&cluster);
    let operation = command.operation(&cluster, cluster.client(), &file_with_snapshots(1));
    Box::pin(change_logins(&operation, &LoginChange::Remove("ci".parse().expect("a name"))))
        .await
        .expect("a removal");
    Box::pin(restore_zookeeper(&operation, saved.request(), saved.keys.clone())).await.expect("a restore");
    assert_eq!(kept(&cluster).0, [""; 0]);
    let part = saved.backup.manifest.of_cluster.secrets.as_ref().expect("secrets");
    let secrets = part.open(&saved.keys, &saved.file).expect("a key").secrets;
    assert!(secrets.newest().is_none(), "a backup has no password of the running cluster");
    let run = async |cluster: &TestCluster, client| {
        let command = TestCommand::of(cluster);
        Box::pin(restore_secrets(
            &command.operation(cluster, client, &file_with_snapshots(1)),
            &secrets,
            false,
        ))
        .await
        .expect("a restore");
        assert_eq!(kept(cluster), before);
    };
    let finish = async |cluster: &TestCluster, _: &str| {
        run(cluster, cluster.client()).await;
        cluster.assert_complete(file_with_snapshots(1)).await;
    };
    kill_operation("restored secrets", &cluster, 3, &run, finish).await;
}

#[tokio::test(start_paused = true)]
async fn a_backup_keeps_the_earlier_snapshots_until_its_file_is_written() {
    let (prepared, saved) = saved_cluster().await;
    let full = prepared.fork_with_limits(Limits { snapshots: 1, ..prepared.zone.config().limits }).await;
    let said = all_text(Saved::take(&full, full.client()).await.err().expect("no room").as_ref());
    assert!(said.contains("limit snapshot to 2"), "{said}");
    let run =
        async |cluster: &TestCluster, client| drop(Saved::take(cluster, client).await.expect("a backup"));
    let finish = async |cluster: &TestCluster, at: &str| {
        let listed = mesostack_cluster::inventory::snapshots(&cluster.client()).await.expect("a list");
        let is_written = cluster.nodes.disks.folder().join("all.tar.gz.age").exists();
        assert!(
            is_written || listed["mesos-agent-2"].iter().any(|one| one.snapshot.id == saved.snapshot()),
            "{at}"
        );
        run(cluster, cluster.client()).await;
        assert_eq!(cluster.origins().await, [SnapshotOrigin::Backup], "{at}");
    };
    kill_operation("a backup", &prepared, 4, &run, finish).await;

    let whole = fs::read(&saved.file).expect("a file");
    assert!(
        read_backup(&saved.file, &Keys::default()).expect_err("no key").to_string().starts_with("no key")
    );
    let mut changed = whole.clone();
    changed[whole.len() - 100] ^= 1;
    for damaged in [&whole[..40], &whole[..whole.len() - 1], &changed] {
        fs::write(&saved.file, damaged).expect("a file");
        assert!(
            read_backup(&saved.file, &saved.keys).expect_err("damage").to_string().contains("is damaged")
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_restore_that_is_killed_in_its_last_wait_does_not_replace_the_data_again() {
    let file = &file_with_snapshots(1);
    let cluster = with_login_and_secret(file).await;
    cluster.nodes.applications.lock().expect("no panic").all = vec![json!({ "id": "/db" })];
    let saved = Saved::take(&cluster, cluster.client()).await.expect("a backup");
    lose(&cluster, file).await;
    cluster.scheduler(|scheduler| scheduler.is_silent = true);
    let choice = &DiskChoice::default();
    timeout(Duration::from_secs(240), saved.restore(&cluster, cluster.client(), file, choice))
        .await
        .expect_err("a kill");
    cluster.assert_restored("before the last wait");
    assert!(needs_creation(&cluster.plan(&cluster.client(), file).await.2));
    let before = cluster.nodes.master_disks()[0].listing();
    cluster.scheduler(|scheduler| scheduler.is_silent = false);
    saved.restore(&cluster, cluster.client(), file, choice).await.expect("a restore");
    assert!(cluster.nodes.master_disks()[0].listing() == before, "the data was replaced again");
    cluster.assert_complete(file).await;
}

#[tokio::test(start_paused = true)]
async fn a_lost_cluster_whose_file_lacks_the_role_is_not_sent_to_apply() {
    let file = &file_with_snapshots(1);
    let (cluster, mut saved) = saved_cluster().await;
    lose(&cluster, file).await;
    let container = json!({ "volumes": [{ "persistent": { "size": 1 } }] });
    saved.backup.definitions.apps = vec![json!({ "id": "/db", "role": "marathon", "container": container })];
    let said =
        saved.restore(&cluster, cluster.client(), file, &DiskChoice::default()).await.expect_err("no role");
    assert!(said.contains("set `tasks.role` in the file to that role, and run the restore again"), "{said}");
}

#[tokio::test(start_paused = true)]
async fn a_protected_cluster_without_masters_is_destroyed_without_new_machines_and_returns_protected() {
    let with_key = |value| {
        file_with_snapshots(1).replace("[snapshots]", &format!("prevent_destroy = {value}\n[snapshots]"))
    };
    let (cluster, saved) = saved_cluster().await;
    cluster.run_with_snapshots(with_key(true), false, false).await;
    cluster.destroy_machine("mesos-master-1").await;
    let plan = cluster.run_with_snapshots(with_key(false), false, false).await;
    assert!(plan.contains("0 to add, 0 to change, 1 to remove"), "{plan}");
    cluster.run_with_snapshots(with_key(false), true, false).await;
    saved
        .restore(&cluster, cluster.client(), &with_key(true), &DiskChoice::default())
        .await
        .expect("a restore");
    let refused =
        cluster.try_run(cluster.client(), None, &with_key(false).into()).await.expect_err("protection");
    assert!(refused.contains("prevent_destroy"), "{refused}");
}
