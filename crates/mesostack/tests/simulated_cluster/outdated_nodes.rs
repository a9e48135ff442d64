//! Existing nodes that differ from the file: plans show them, and they are replaced one by one.

use std::time::Duration;

use cloudstack::{
    JobLength, TagList,
    resource::{CreateTags, DeleteSshKeyPair, ListSshKeyPairs, RegisterSshKeyPair},
};
use mesostack_cluster::{OperatorKey, Plan, host_key_tag};
use remote::Identity;
use tokio::time::Instant;

use crate::{
    request::Request,
    test_cluster::{TestCluster, file},
};

impl TestCluster {
    async fn lose_host_keys(&self, host_names: &[&str]) {
        self.lose_tags(&host_names.iter().map(|name| host_key_tag(name)).collect::<Vec<_>>()).await;
    }

    async fn key_pairs(&self) -> Vec<String> {
        let pairs = self.client().list(&ListSshKeyPairs::new()).await.expect("a list");
        let mut names = pairs.into_iter().map(|pair| pair.name).collect::<Vec<_>>();
        names.sort_unstable();
        names
    }

    /// Plans a request, and asserts that it has no obstacles.
    async fn plan_without_obstacles(&self, request: impl Into<Request>) -> Plan {
        let (plan, ..) = self.plan(&self.client(), request).await;
        assert!(plan.obstacles().is_empty(), "{plan}");
        plan
    }

    /// Replaces the nodes one after another, and checks that the others are still shown as different.
    async fn replace_one_by_one(&self, file: &str, nodes: &[&str]) {
        for (at, node) in nodes.iter().enumerate() {
            let plan = self.plan_without_obstacles(file).await;
            assert!(plan.is_empty() && plan.unresolved_drift().count() == nodes.len() - at, "{plan}");
            self.apply(Request::replacing(file.to_owned(), node)).await;
        }
        self.assert_complete(file).await;
    }
}

#[tokio::test(start_paused = true)]
async fn agents_with_other_addresses_are_replaced_one_by_one() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(3, 2)).await;
    let moved = |agents| file(3, agents).replace("[cluster]", "[cluster]\nfirst_agent = 150");
    // The apply changes everything else, and the next plan shows the remaining nodes again.
    cluster.apply(&moved(3)).await;
    let plan = cluster.plan_without_obstacles(&moved(3)).await;
    assert!(plan.is_empty() && plan.unresolved_drift().count() == 2, "{plan}");
    cluster.replace_one_by_one(&moved(3), &["agent-1", "agent-2"]).await;
}

#[tokio::test(start_paused = true)]
async fn agents_without_host_keys_are_replaced_one_by_one() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(3, 2)).await;
    cluster.lose_host_keys(&["mesos-agent-1", "mesos-agent-2"]).await;
    cluster.replace_one_by_one(&file(3, 2), &["agent-2", "agent-1"]).await;
}

#[tokio::test(start_paused = true)]
async fn masters_without_host_keys_are_replaced_while_the_others_are_a_quorum() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(5, 1)).await;
    cluster.lose_host_keys(&["mesos-master-1", "mesos-master-4"]).await;
    cluster.replace_one_by_one(&file(5, 1), &["master-1", "master-4"]).await;

    let cluster = TestCluster::new().await;
    cluster.apply(&file(3, 1)).await;
    cluster.lose_host_keys(&["mesos-master-1", "mesos-master-2"]).await;
    let (plan, ..) = cluster.plan(&cluster.client(), Request::replacing(file(3, 1), "master-1")).await;
    assert!(plan.is_empty(), "{plan}");
    let message = "master-2 cannot be configured: without master-1 the quorum could be lost";
    assert_eq!(plan.obstacles()[0].message, message);
}

#[tokio::test(start_paused = true)]
async fn a_master_without_host_key_does_not_make_others_restart_at_each_apply() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(5, 1)).await;
    cluster.lose_host_keys(&["mesos-master-5"]).await;
    // As if a run that configured the masters had been interrupted.
    let network = cluster.network().await.expect("a network").id;
    let tag = [("mesostack.telling", "told")].into_iter().collect::<TagList>();
    let begin = CreateTags::new(vec![network], "Network", tag);
    cluster
        .client()
        .run(&begin, JobLength::Short, Instant::now() + Duration::from_secs(60))
        .await
        .expect("a tag");
    assert!(!cluster.plan_without_obstacles(&file(5, 1)).await.is_empty());
    cluster.apply(&file(5, 1)).await;
    // The others are configured again. Only the one without a host key is left.
    let plan = cluster.plan_without_obstacles(&file(5, 1)).await;
    assert!(plan.is_empty() && plan.unresolved_drift().count() > 0, "{plan}");
    cluster.replace_one_by_one(&file(5, 1), &["master-5"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_key_pair_replaced_by_hand_is_not_deleted() {
    let mut cluster = TestCluster::new().await;
    cluster.apply(&file(3, 0)).await;
    cluster.client().call(&DeleteSshKeyPair::new("mesostack")).await.expect("deleted by hand");
    let theirs = OperatorKey::of(&Identity::generate());
    cluster.client().call(&RegisterSshKeyPair::new("mesostack", &theirs.public)).await.expect("registered");
    cluster.key = OperatorKey::of(&Identity::generate());
    let renamed = file(3, 0).replace("[access]", "[access]\nkey_pair = \"new\"");
    for node in ["master-1", "master-2", "master-3"] {
        cluster.apply(Request::replacing(renamed.clone(), node)).await;
    }
    assert_eq!(cluster.key_pairs().await, ["mesostack", "new"]);
    cluster.assert_complete(&renamed).await;
    cluster.destroy(&renamed).await;
    assert_eq!(cluster.key_pairs().await, ["mesostack"]);
}

#[tokio::test(start_paused = true)]
async fn a_new_key_pair_replaces_the_first_and_none_is_left() {
    let mut cluster = TestCluster::new().await;
    cluster.apply(&file(1, 1)).await;
    cluster.key = OperatorKey::of(&Identity::generate());
    let renamed = |agents| file(1, agents).replace("[access]", "[access]\nkey_pair = \"new\"");
    cluster.apply(&renamed(2)).await;
    assert_eq!(cluster.key_pairs().await, ["mesostack", "new"]);
    let plan = cluster.plan_without_obstacles(&renamed(2)).await;
    assert!(plan.is_empty(), "{plan}");
    assert_eq!(plan.drift().len(), 1, "{plan}");
    assert!(plan.drift()[0].what.contains("created with key pair mesostack instead of new"), "{plan}");
    // A master with the first key pair still exists, so the key pair stays until the cluster is destroyed.
    cluster.apply(Request::replacing(renamed(2), "agent-1")).await;
    assert_eq!(cluster.key_pairs().await, ["mesostack", "new"]);
    cluster.destroy(&renamed(2)).await;
    cluster.assert_empty().await;

    cluster.apply(&file(3, 0)).await;
    cluster.key = OperatorKey::of(&Identity::generate());
    let renamed = file(3, 0).replace("[access]", "[access]\nkey_pair = \"new\"");
    for node in ["master-1", "master-2", "master-3"] {
        cluster.apply(Request::replacing(renamed.clone(), node)).await;
    }
    cluster.assert_complete(&renamed).await;
    assert_eq!(cluster.key_pairs().await, ["new"], "no machine was made with the first one any more");
}
