//! The logins of a cluster from before the safe defaults: they keep their rights until the user chooses.

use mesostack_cluster::OpenChoice;
use mesostack_config::SafeDefault;
use mesostack_node::protection::LoginKind;
use mesostack_operations::commands::{
    logins::{LoginChange, change_logins},
    protect::Change,
    revoke::revoke,
};

use crate::{
    command::TestCommand,
    crashes::operations::kill_operation,
    logins,
    open_choices::accepting,
    test_cluster::{TestCluster, file},
};

/// Returns an older cluster with these logins.
async fn with_earlier_logins(logins: &[(&str, LoginKind)]) -> TestCluster {
    let cluster = TestCluster::running(&file(3, 1)).await;
    for (name, kind) in logins {
        logins::change(&cluster, &LoginChange::Add(name.parse().expect("a name"), *kind))
            .await
            .expect("a login");
    }
    cluster.forget_defaults(SafeDefault::OF_LOGINS).await;
    cluster
}

#[tokio::test(start_paused = true)]
async fn earlier_logins_keep_their_rights_until_the_user_chooses() {
    let cluster = with_earlier_logins(&[("ci", LoginKind::Deploy), ("monitor", LoginKind::ReadOnly)]).await;
    let file = file(3, 1);
    let open = [OpenChoice::UnconfinedLogins, OpenChoice::VisibleVariables];
    assert_eq!(cluster.open_after_apply(&file).await.unwrap(), open);
    assert!(!cluster.settings_of_nodes(&file).await.hides_variables());
    let accepted =
        accepting(&accepting(&file, "deploy_logins_can_become_root"), "read_only_logins_see_variables");
    assert!(cluster.plan_of_apply(&accepted).await.to_string().ends_with("no changes"));

    cluster.protect(&TestCommand::of(&cluster), cluster.client(), &file, Change::ToFile).await;
    assert!(cluster.settings_of_nodes(&file).await.hides_variables());
    assert_eq!(cluster.open_after_apply(&file).await.unwrap(), [OpenChoice::UnconfinedLogins]);
    logins::change(&cluster, &LoginChange::Remove("ci".parse().unwrap())).await.unwrap();
    assert_eq!(cluster.open_after_apply(&file).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn apply_adds_the_defaults_that_no_earlier_login_notices() {
    let cluster = with_earlier_logins(&[("ann", LoginKind::Full)]).await;
    let plan = cluster.plan_of_apply(&file(3, 1)).await.to_string();
    assert!(plan.contains("safe defaults: hidden-variables, confined-logins"), "{plan}");
    assert_eq!(cluster.open_after_apply(&file(3, 1)).await.unwrap(), []);
    assert_eq!(cluster.settings_of_nodes(&file(3, 1)).await.safe_defaults, SafeDefault::of_new_cluster());
    assert!(cluster.plan_of_apply(&file(3, 1)).await.to_string().ends_with("no changes"));
}

#[tokio::test(start_paused = true)]
async fn the_first_read_only_login_of_an_older_cluster_gets_no_variables() {
    for earlier in [&[][..], &[("ann", LoginKind::Full)]] {
        let cluster = with_earlier_logins(earlier).await;
        let monitor = LoginChange::Add("monitor".parse().unwrap(), LoginKind::ReadOnly);
        logins::change(&cluster, &monitor).await.unwrap();
        assert!(cluster.settings_of_nodes(&file(3, 1)).await.hides_variables(), "{earlier:?}");
        assert!(cluster.plan_of_apply(&file(3, 1)).await.to_string().ends_with("no changes"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_revocation_opens_no_choice_in_an_older_cluster_without_logins() {
    let cluster = with_earlier_logins(&[]).await;
    let command = TestCommand::of(&cluster);
    Box::pin(revoke(&command.operation(&cluster, cluster.client(), &file(3, 1)))).await.unwrap();
    assert_eq!(cluster.settings_of_nodes(&file(3, 1)).await.safe_defaults, SafeDefault::of_new_cluster());
}

#[tokio::test(start_paused = true)]
async fn a_continued_addition_of_a_read_only_login_hides_the_variables_too() {
    let prepared = with_earlier_logins(&[("ann", LoginKind::Full)]).await;
    let monitor = LoginChange::Add("monitor".parse().unwrap(), LoginKind::ReadOnly);
    let run = async |cluster: &TestCluster, client| {
        let command = TestCommand::of(cluster);
        Box::pin(change_logins(&command.operation(cluster, client, &file(3, 1)), &monitor)).await.unwrap();
    };
    let finish = async |cluster: &TestCluster, at: &str| {
        run(cluster, cluster.client()).await;
        assert!(cluster.settings_of_nodes(&file(3, 1)).await.hides_variables(), "{at}");
    };
    kill_operation("credentials add in an older cluster", &prepared, 40, &run, finish).await;
}

#[tokio::test(start_paused = true)]
async fn a_first_login_gets_no_variables_also_if_another_command_finishes_its_addition() {
    let prepared = with_earlier_logins(&[]).await;
    let monitor = LoginChange::Add("monitor".parse().unwrap(), LoginKind::ReadOnly);
    let run = async |cluster: &TestCluster, client| {
        let command = TestCommand::of(cluster);
        Box::pin(change_logins(&command.operation(cluster, client, &file(3, 1)), &monitor)).await.unwrap();
    };
    let finish = async |cluster: &TestCluster, at: &str| {
        logins::change(cluster, &LoginChange::Add("ann".parse().unwrap(), LoginKind::Full)).await.unwrap();
        assert!(cluster.settings_of_nodes(&file(3, 1)).await.hides_variables(), "{at}");
    };
    kill_operation("the first credentials add in an older cluster", &prepared, 40, &run, finish).await;
}
