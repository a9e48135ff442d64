//! The connections and the secrets of teams, as far as plans and an operator's commands concern them.

use std::collections::BTreeSet;

use cloudstack::{TagList, resource::DeleteTags};
use mesostack_cluster::OpenChoice;
use mesostack_config::SafeDefault;
use mesostack_node::protection::{LoginKind, SecretName, Secrets, TaskSecret, TaskSecrets};
use mesostack_operations::commands::{
    logins::{LoginChange, change_logins},
    protect::Change,
    restore::restore_secrets,
    task_secrets::{SecretChange, change_secret},
};

use crate::{
    command::TestCommand,
    open_choices::accepting,
    task_secrets::setting,
    test_cluster::{TestCluster, file},
};

fn with_teams(names: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let sections = names.into_iter().map(|name| format!("[teams.{}]\n", name.as_ref()));
    file(1, 1) + "[tasks]\n" + &sections.collect::<String>()
}

#[tokio::test(start_paused = true)]
async fn a_cluster_gets_the_separation_with_its_first_team_and_one_with_earlier_teams_on_request() {
    let cluster = TestCluster::running(&with_teams([""; 0])).await;
    let file = with_teams(["shop"]);
    assert_eq!(cluster.open_after_apply(&file).await.unwrap(), []);
    assert!(cluster.settings_of_nodes(&file).await.separates_teams());

    cluster.forget_defaults([SafeDefault::SeparatedTeams]).await;
    let file = with_teams(["bank", "shop"]);
    assert_eq!(cluster.open_after_apply(&file).await.unwrap(), [OpenChoice::UnseparatedTeams]);
    assert!(!cluster.settings_of_nodes(&file).await.separates_teams());
    let accepted = accepting(&file, "teams_reach_each_other");
    assert!(cluster.plan_of_apply(&accepted).await.to_string().ends_with("no changes"));

    cluster.protect(&TestCommand::of(&cluster), cluster.client(), &file, Change::ToFile).await;
    assert!(cluster.plan_of_apply(&file).await.to_string().ends_with("no changes"));
    assert!(cluster.settings_of_nodes(&file).await.separates_teams());
}

#[tokio::test(start_paused = true)]
async fn a_team_keeps_its_label_while_a_hundred_others_come_and_go() {
    let file = with_teams(["shop"]);
    let cluster = TestCluster::running(&file).await;
    let label = cluster.settings_of_nodes(&file).await.team_labels["shop"];
    let many = with_teams((0..99).map(|at| format!("a{at}")).chain(["shop".to_owned()]));
    cluster.open_after_apply(&many).await.unwrap();
    let labels = cluster.settings_of_nodes(&many).await.team_labels;
    assert_eq!(labels["shop"], label);
    assert_eq!(BTreeSet::from_iter(labels.values()).len(), 100);

    cluster.open_after_apply(&file).await.unwrap();
    let tags = cluster.network().await.unwrap().tags;
    assert_eq!(tags.iter().filter(|tag| tag.key.starts_with("mesostack.label.")).count(), 1);
}

#[tokio::test(start_paused = true)]
async fn the_nodes_keep_the_secrets_of_teams_after_the_last_team_and_get_them_in_a_cluster_of_0_1_8() {
    let file = with_teams(["shop"]);
    let cluster = TestCluster::running(&file).await;
    let network = cluster.network().await.unwrap().id;
    let keys = TagList::keys(vec!["mesostack.team-secrets".to_owned(), "mesostack.label.shop".to_owned()]);
    cluster.delete_tags(DeleteTags::new(vec![network], "Network").tags(keys)).await;
    cluster.delete_copy().await;
    assert_eq!(cluster.open_after_apply(&file).await.unwrap(), []);

    let without = with_teams([""; 0]);
    cluster.open_after_apply(&without).await.unwrap();
    assert!(cluster.settings_of_nodes(&without).await.has_had_teams);
}

/// A cluster with the team shop, whose login has set the secret `token`.
struct WithSecret {
    cluster: TestCluster,
    file: String,
    name: SecretName,
}

impl WithSecret {
    async fn new() -> Self {
        let file = with_teams(["shop"]);
        let cluster = TestCluster::running(&file).await;
        let login = LoginChange::Add("ci".parse().expect("a name"), LoginKind::Full);
        let command = TestCommand::of(&cluster);
        Box::pin(change_logins(&command.operation(&cluster, cluster.client(), &file), &login))
            .await
            .expect("a login");
        let own = Self { cluster, file, name: "token".parse().expect("a name") };
        own.set_by_team(Some(b"team"));
        own
    }

    fn set_by_team(&self, value: Option<&[u8]>) {
        let secret = value.map(|value| TaskSecret::new([].into(), value));
        self.cluster.nodes.passwords.lock().expect("no panic").of_teams.insert(
            "shop",
            &self.name,
            secret.as_ref(),
        );
    }

    fn of_tasks(&self) -> TaskSecrets {
        let of_operators = self.cluster.stored_secrets().of_tasks;
        self.cluster.nodes.passwords.lock().expect("no panic").of_teams.over(&of_operators)
    }

    fn size(&self) -> Option<usize> {
        self.of_tasks().of_user(&self.name, "shop").map(TaskSecret::size)
    }

    async fn change(&self, change: SecretChange) -> Option<bool> {
        let command = TestCommand::of(&self.cluster);
        let operation = command.operation(&self.cluster, self.cluster.client(), &self.file);
        Box::pin(change_secret(&operation, &self.name, &change)).await.expect("a change")
    }
}

impl TestCluster {
    fn stored_secrets(&self) -> Secrets {
        let text = self.secrets().pop_first().expect("secrets");
        Secrets::parse(&text.into()).expect("readable secrets")
    }
}

#[tokio::test(start_paused = true)]
async fn an_operator_removes_and_replaces_what_a_team_has_set() {
    let own = WithSecret::new().await;
    let removal = || SecretChange::Remove(["shop".to_owned()].into());
    assert_eq!((own.change(removal()).await, own.size()), (Some(true), None));
    for _ in 0..2 {
        // The second time, the masters' file has this value already.
        assert_eq!((own.change(setting("shop", b"operator")).await, own.size()), (Some(true), Some(8)));
        assert_eq!(own.change(setting("shop", b"operator")).await, Some(false));
        own.set_by_team(Some(b"team"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_restore_brings_back_what_a_team_has_removed_and_replaces_its_value_only_on_request() {
    let own = WithSecret::new().await;
    let mut saved = own.cluster.stored_secrets();
    saved.of_tasks = own.of_tasks();
    let restore = async |replaces| {
        let command = TestCommand::of(&own.cluster);
        let operation = command.operation(&own.cluster, own.cluster.client(), &own.file);
        let restored = Box::pin(restore_secrets(&operation, &saved, replaces)).await.unwrap().unwrap();
        (restored.len(), own.size())
    };
    assert_eq!(restore(false).await, (0, Some(4)));
    own.set_by_team(None);
    assert_eq!(restore(false).await, (1, Some(4)));
    own.set_by_team(Some(b"later"));
    assert_eq!(restore(false).await, (0, Some(5)));
    assert_eq!(restore(true).await, (1, Some(4)));
}
