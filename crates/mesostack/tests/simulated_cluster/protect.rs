//! Changes of the protection of a running cluster.

use cloudstack::Client;
use mesostack_config::Measures;
use mesostack_node::protection::{DataAccess, Protection};
use mesostack_operations::commands::protect::{Change, Protected, protect};

use crate::{
    command::TestCommand,
    test_cluster::{TestCluster, file},
};

/// Returns the same file for a cluster without any protection.
pub(crate) fn unprotected(file: &str) -> String {
    format!("{file}[security]\ntls = false\npassword = false\nauthentication = false\nfirewall = false\n")
}

impl TestCluster {
    pub(crate) async fn protect(
        &self,
        command: &TestCommand,
        client: Client,
        file: &str,
        change: Change,
    ) -> Protected {
        let protected = Box::pin(protect(&command.operation(self, client, file), change)).await;
        protected.expect("a run without errors").expect("a confirmation")
    }

    /// Asserts that the cluster is complete, requires all measures, and accepts one generation of passwords.
    pub(crate) async fn assert_protected(&self, file: &str, at: &str) -> Protection {
        self.assert_complete(file).await;
        let (.., observed) = self.plan(&self.client(), file).await;
        let protection = observed.protection();
        assert_eq!((protection.required, protection.other_generation), (Measures::ALL, None), "{at}");
        assert_eq!(
            self.nodes.machines.lock().expect("no panic").data_access,
            Some(DataAccess::Owner),
            "{at}"
        );
        protection
    }
}

#[tokio::test(start_paused = true)]
async fn an_open_cluster_gets_the_protection_of_the_file() {
    let cluster = TestCluster::running(&unprotected(&file(3, 1))).await;
    let command = TestCommand::of(&cluster);
    let secure = async || cluster.protect(&command, cluster.client(), &file(3, 1), Change::ToFile).await;
    assert!(matches!(secure().await, Protected::Changed(goal) if goal.measures == Measures::ALL));
    cluster.assert_protected(&file(3, 1), "after one run").await;
    assert!(cluster.nodes.machines.lock().expect("no panic").zookeeper_requires_logins);
    assert_eq!(secure().await, Protected::Unchanged);
    assert_eq!(command.questions.borrow().len(), 1);
    let journals = command.journals();
    assert!(journals.iter().any(|steps| *steps == ["change ZooKeeper's access rights"]), "{journals:?}");
}

#[tokio::test(start_paused = true)]
async fn the_question_names_lost_protection_also_if_other_changes_come_first() {
    let cluster = TestCluster::running(&file(1, 0)).await;
    let command = TestCommand::of(&cluster);
    let file = file(1, 1) + "[security]\nfirewall = false\n";
    cluster.protect(&command, cluster.client(), &file, Change::ToFile).await;
    let questions = command.questions.borrow();
    let [question] = &questions[..] else { panic!("{questions:?}") };
    assert!(question.contains("mesos-agent-1"), "{question}");
    assert!(question.contains("Without protection afterwards: firewall."), "{question}");
}

#[tokio::test(start_paused = true)]
async fn the_rights_of_zookeepers_root_follow_a_new_password() {
    let cluster = TestCluster::running(&file(1, 0)).await;
    cluster.nodes.machines.lock().expect("no panic").zookeeper_requires_logins = false;
    cluster
        .protect(
            &TestCommand::of(&cluster),
            cluster.client(),
            &file(1, 0),
            Change::NewPasswords { all: true },
        )
        .await;
    assert!(cluster.nodes.machines.lock().expect("no panic").zookeeper_requires_logins);
}

#[tokio::test(start_paused = true)]
async fn zookeeper_needs_logins_in_a_new_cluster_and_again_after_a_restore() {
    for (file, is_protected) in [(file(1, 0), true), (unprotected(&file(1, 0)), false)] {
        let cluster = TestCluster::running(&file).await;
        let take = || {
            std::mem::take(&mut cluster.nodes.machines.lock().expect("no panic").zookeeper_requires_logins)
        };
        assert_eq!(take(), is_protected);
        cluster.restore(&TestCommand::of(&cluster), cluster.client(), &file).await.unwrap();
        assert_eq!(take(), is_protected);
    }
}
