//! Named logins and secrets of applications through the loss of masters.

use std::{fs, os::unix::fs::PermissionsExt, path::PathBuf, time::Duration};

use mesostack_node::protection::{LoginKind, Secrets};
use mesostack_operations::commands::{
    logins::{LoginChange, change_logins},
    recover::{RecoverRequest, recover},
    task_secrets::change_secret,
};
use secrecy::ExposeSecret;

use crate::{
    absent_masters::cut_off,
    command::TestCommand,
    crashes::operations::kill_operation,
    logins::change,
    task_secrets::SET,
    task_secrets::setting,
    test_cluster::{TestCluster, file},
};

/// Creates a cluster with the login `ci` and the secret `token`.
pub(crate) async fn with_login_and_secret(file: &str) -> TestCluster {
    let cluster = TestCluster::running(file).await;
    let command = TestCommand::of(&cluster);
    let operation = command.operation(&cluster, cluster.client(), file);
    let login = LoginChange::Add("ci".parse().expect("a name"), LoginKind::Framework);
    let secret = setting("nobody", b"value");
    Box::pin(change_logins(&operation, &login)).await.expect("a login");
    Box::pin(change_secret(&operation, &"token".parse().expect("a name"), &secret)).await.expect("a secret");
    cluster
}

/// Returns the logins' passwords, the number of secrets and the authority of the master that was set up last.
pub(crate) fn kept(cluster: &TestCluster) -> (Vec<String>, usize, String) {
    let text = cluster.nodes.passwords.lock().expect("no panic").newest.clone().expect("secrets");
    let secrets = Secrets::parse(&text).expect("readable secrets");
    let passwords = secrets.logins.iter().map(|(_, login)| login.password.expose_secret().to_owned());
    (passwords.collect(), secrets.of_tasks.iter().count(), secrets.authority_certificate().to_owned())
}

fn local_files(cluster: &TestCluster) -> Vec<PathBuf> {
    let files = fs::read_dir(cluster.nodes.disks.folder())
        .expect("a folder")
        .map(|file| file.expect("a file").path());
    files.filter(|path| path.extension().is_some_and(|end| end == "secrets")).collect()
}

#[tokio::test(start_paused = true)]
async fn the_logins_and_secrets_of_the_remaining_master_outlast_a_killed_recovery() {
    let file = &file(3, 0);
    let prepared = with_login_and_secret(file).await;
    let before = kept(&prepared);
    prepared.lose_masters().await;
    let run = async |cluster: &TestCluster, client| {
        cluster.nodes.master_disks()[0].fill();
        cluster.recover(client, file).await.expect("a recovery");
        assert_eq!((kept(cluster), local_files(cluster)), (before.clone(), Vec::new()));
    };
    let finish = async |cluster: &TestCluster, at: &str| {
        assert!(
            local_files(cluster)
                .iter()
                .all(|path| fs::metadata(path).unwrap().permissions().mode() & 0o777 == 0o600)
        );
        for file in fs::read_dir(cluster.nodes.disks.folder()).unwrap().map(|file| file.unwrap().path()) {
            if file.to_string_lossy().contains("-before-recovery-") {
                let text = String::from_utf8_lossy(&fs::read(&file).unwrap()).into_owned();
                let is_encrypted = text.starts_with("age-encryption.org/");
                assert!(is_encrypted && !text.contains(&before.0[0]), "{at}: {}", file.display());
            }
        }
        if let Err(refused) = cluster.recover(cluster.client(), file).await {
            assert!(refused.to_string().contains("still have their data"), "{at}: {refused:?}");
        }
        assert_eq!(kept(cluster), before, "{at}");
        cluster.assert_complete(file).await;
    };
    kill_operation("recover with secrets", &prepared, 4, run, finish).await;
}

#[tokio::test(start_paused = true)]
async fn a_silent_master_is_not_destroyed_and_a_login_whose_removal_it_has_missed_stays_removed() {
    let cluster = with_login_and_secret(&file(3, 1)).await;
    cut_off(&cluster, &["master-1"]);
    change(&cluster, &LoginChange::Remove("ci".parse().unwrap())).await.unwrap();
    cluster.nodes.master_disks()[0].fill();
    cluster.lose_masters().await;
    let disk = cluster.root_disk("mesos-master-1").await;
    let refused = cluster.recover(cluster.client(), &file(3, 1)).await.unwrap_err();
    assert_eq!(cluster.root_disk("mesos-master-1").await, disk);
    assert!(refused.to_string().contains("secrets of master-1 could not be read"), "{refused}");

    cut_off(&cluster, &[]);
    cluster.recover(cluster.client(), &file(3, 1)).await.unwrap();
    let (logins, secrets, _) = kept(&cluster);
    assert_eq!((logins.len(), secrets), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn a_silent_agent_does_not_count_as_an_agent_without_secrets() {
    let cluster = with_login_and_secret(&file(1, 1)).await;
    cluster.destroy_machine("mesos-master-1").await;
    cluster.give_up_ensemble();
    cut_off(&cluster, &["agent-1"]);
    let unfinished = cluster.apply_over(cluster.client(), file(1, 1)).await.unwrap_err();
    let failures = unfinished.failures.iter().map(ToString::to_string).collect::<String>();
    assert!(failures.contains("agent-1 may have the only copy"), "{failures}");
    assert!(failures.contains("To give the secrets up, destroy the agent's machine"), "{failures}");
    cut_off(&cluster, &[]);
    cluster.apply(file(1, 1)).await;
    assert_eq!((kept(&cluster).1, cluster.task_secrets()), (1, vec![SET.to_owned()]));
}

#[tokio::test(start_paused = true)]
async fn a_recovery_without_data_keeps_the_saved_secrets_beside_a_damaged_backup() {
    let file = &file(3, 0);
    let cluster = with_login_and_secret(file).await;
    let before = kept(&cluster);
    cluster.nodes.master_disks()[0].fill();
    cluster.lose_masters().await;
    let folder = cluster.nodes.disks.folder();
    let request = RecoverRequest { folder, without_data: false, identity: None };
    let command = TestCommand::of(&cluster);
    let operation = command.operation(&cluster, cluster.client(), file);
    cut_off_after_saving(&cluster, Box::pin(recover(&operation, request))).await;

    let files = fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    let backup = files.into_iter().find(|path| path.extension().is_some_and(|end| end == "age")).unwrap();
    fs::write(backup, "damaged").unwrap();
    assert!(Box::pin(recover(&operation, request)).await.is_err());
    Box::pin(recover(&operation, RecoverRequest { without_data: true, ..request })).await.unwrap();
    assert_eq!(kept(&cluster), before);
}

/// Lets a recovery save its files and remove the old masters, and then fail at the new masters.
async fn cut_off_after_saving<T>(cluster: &TestCluster, recovery: impl Future<Output = miette::Result<T>>) {
    let cutting = async {
        while local_files(cluster).is_empty() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        cut_off(cluster, &["master-1", "master-2", "master-3"]);
    };
    let (result, cut) = tokio::join!(recovery, tokio::time::timeout(Duration::from_secs(3600), cutting));
    assert!(result.is_err() && cut.is_ok());
    cut_off(cluster, &[]);
}
