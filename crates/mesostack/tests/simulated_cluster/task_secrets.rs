//! Secrets of applications on a running cluster.

use cloudstack::Client;
use mesostack_node::protection::TaskSecret;
use mesostack_operations::commands::{
    protect::Change,
    task_secrets::{SecretChange, change_secret},
};

use crate::{
    command::TestCommand,
    request::Request,
    test_cluster::{TestCluster, file},
};

/// The secret on an agent that gives the user `nobody` the value "value", and the removed secret.
pub(crate) const SET: &str = r#"[{"base64":"dmFsdWU=","users":["nobody"]}]"#;
pub(crate) const REMOVED: &str = "[]";

/// Sets the secret `token` for a user, or removes the secret.
pub(crate) async fn put(
    cluster: &TestCluster,
    client: Client,
    user: Option<&str>,
) -> miette::Result<Option<bool>> {
    match user {
        Some(user) => change(cluster, client, setting(user, b"value")).await,
        None => change(cluster, client, SecretChange::Remove(["nobody".to_owned()].into())).await,
    }
}

/// Returns the change that gives one user a value.
pub(crate) fn setting(user: &str, value: &[u8]) -> SecretChange {
    SecretChange::Set(TaskSecret::new([user.to_owned()].into(), value))
}

async fn change(cluster: &TestCluster, client: Client, change: SecretChange) -> miette::Result<Option<bool>> {
    let command = TestCommand::of(cluster);
    let operation = command.operation(cluster, client, &file(3, 2));
    Box::pin(change_secret(&operation, &"token".parse().expect("a name"), &change)).await
}

#[tokio::test(start_paused = true)]
async fn no_command_removes_the_secret_of_a_user_that_it_does_not_name() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    let removal = |user: &str| SecretChange::Remove([user.to_owned()].into());
    put(&cluster, cluster.client(), Some("nobody")).await.unwrap();
    change(&cluster, cluster.client(), setting("root", b"a")).await.unwrap();
    let both = r#"[{"base64":"dmFsdWU=","users":["nobody"]},{"base64":"YQ==","users":["root"]}]"#;
    assert_eq!(cluster.task_secrets(), [both; 2]);

    let misspelled = SecretChange::Remove(["nobody", "rot"].map(str::to_owned).into());
    let refusal = change(&cluster, cluster.client(), misspelled).await.unwrap_err().to_string();
    assert_eq!(refusal, "mesostack.toml has no user \"rot\"");
    assert_eq!(cluster.task_secrets(), [both; 2]);

    for changes in [true, false] {
        assert_eq!(change(&cluster, cluster.client(), removal("root")).await.unwrap(), Some(changes));
        assert_eq!(cluster.task_secrets(), [SET; 2]);
    }
}

#[tokio::test(start_paused = true)]
async fn each_master_logs_a_change_of_a_secret_and_copies_its_log_before_it_is_replaced() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    for _ in 0..2 {
        put(&cluster, cluster.client(), Some("nobody")).await.unwrap();
    }
    for node in ["master-2", "agent-1"] {
        cluster.apply(Request::replacing(file(3, 2), node)).await;
    }
    let machines = cluster.nodes.machines.lock().unwrap();
    let lines = |is_done| (1..=3).map(move |number| format!("master-{number}: SET nobody/token {is_done}"));
    assert_eq!(machines.logged_secrets, Vec::from_iter(lines(false).chain(lines(true))));
    assert_eq!(Vec::from_iter(&machines.copied_logs), ["master-2"]);
}

#[tokio::test(start_paused = true)]
async fn a_secret_configures_only_the_agents_and_reaches_new_machines_until_it_is_removed() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    let before = cluster.nodes.change_counts();
    assert_eq!(put(&cluster, cluster.client(), Some("nobody")).await.unwrap(), Some(true));
    let mut changed = cluster.nodes.change_counts();
    changed.retain(|node, count| before[node] != *count);
    assert!(changed.keys().eq(["agent-1", "agent-2"]), "{changed:?}");
    assert_eq!(put(&cluster, cluster.client(), Some("nobody")).await.unwrap(), Some(false));

    for node in ["master-1", "master-2", "master-3"] {
        cluster.apply(Request::replacing(file(3, 2), node)).await;
    }
    let rotate = Change::NewPasswords { all: true };
    cluster.protect(&TestCommand::of(&cluster), cluster.client(), &file(3, 2), rotate).await;
    cluster.nodes.passwords.lock().unwrap().task_secrets.remove("agent-1");
    cluster.apply(Request::replacing(file(3, 2), "agent-1")).await;
    assert_eq!(cluster.task_secrets(), [SET; 2]);

    assert_eq!(put(&cluster, cluster.client(), None).await.unwrap(), Some(true));
    assert_eq!(cluster.task_secrets(), [REMOVED; 2]);
    cluster.assert_complete(file(3, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn an_unknown_user_an_unknown_name_and_a_silent_master_change_nothing() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    let before = cluster.secrets();
    let refusal = async |user| put(&cluster, cluster.client(), user).await.unwrap_err().to_string();
    assert_eq!(refusal(Some("shop")).await, "mesostack.toml has no user \"shop\"");
    assert_eq!(refusal(None).await, "the cluster has no secret token");
    cluster.nodes.unreachable.lock().unwrap().insert("master-2".to_owned());
    assert!(refusal(Some("nobody")).await.contains("needs all masters"));
    assert!(cluster.secrets() == before && cluster.task_secrets().is_empty());
}

#[tokio::test(start_paused = true)]
async fn new_masters_take_the_secrets_from_the_agents_after_a_recovery() {
    let cluster = TestCluster::running(&file(3, 2)).await;
    put(&cluster, cluster.client(), Some("nobody")).await.unwrap();
    cluster.nodes.master_disks()[0].fill();
    cluster.lose_masters().await;
    cluster.recover(cluster.client(), &file(3, 2)).await.unwrap();
    assert_eq!(cluster.task_secrets(), [SET; 2]);
    assert_eq!(put(&cluster, cluster.client(), Some("nobody")).await.unwrap(), Some(false));
}
