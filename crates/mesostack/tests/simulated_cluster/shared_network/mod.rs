//! Clusters in a shared network, beside the machines of other accounts.

mod changes_of_others;
mod facts_of_network;
mod masters;
mod refusals;
mod speed;

use std::{collections::BTreeMap, net::Ipv4Addr};

use cloudstack::{Client, resource::*};
use devcloud::{SharedNetwork, ZoneConfig};
use mesostack_cluster::{inventory::clusters, output::machine_addresses};

use crate::{
    projects::project,
    test_cluster::{TestCluster, file, stock_settings},
};

/// The keys of a file for devcloud's shared network.
pub(crate) const SHARED_NETWORK: &str =
    "[risks]\nneighbours_can_pose_as_nodes = true\n[network]\nexisting = true\nname = 'shared'\n";

/// The filter that the cloud has before the machines of a shared network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Filtering {
    None,
    SecurityGroups,
}

impl Filtering {
    pub(crate) const BOTH: [Self; 2] = [Self::None, Self::SecurityGroups];
}

pub(crate) fn shared_file(masters: u16, agents: u16) -> String {
    format!("{SHARED_NETWORK}{}", file(masters, agents))
}

impl TestCluster {
    pub(crate) async fn add_shared_network(&self, filtering: Filtering) {
        let network =
            SharedNetwork::new(SharedNetwork::DEFAULT_RANGE, filtering == Filtering::SecurityGroups);
        self.zone.add_shared_network(network).await.expect("a shared network");
    }

    /// Opens a zone for operations with a shared network and the account `neighbour`.
    async fn shared(filtering: Filtering, users_may_expunge: bool) -> Self {
        let config =
            ZoneConfig { users_may_expunge, accounts: vec!["neighbour".to_owned()], ..stock_settings() };
        let cluster = Self::for_operations(config).await;
        cluster.add_shared_network(filtering).await;
        cluster
    }

    /// Returns the addresses of the machines, by their nodes' host names.
    async fn machine_addresses(&self, file: &str) -> BTreeMap<String, Ipv4Addr> {
        machine_addresses(&self.plan(&self.client(), file).await.2)
    }

    async fn assert_unchanged(&self, client: &Client, file: &str) {
        let (plan, ..) = self.plan(client, file).await;
        assert!(plan.is_empty() && plan.obstacles().is_empty() && plan.drift().is_empty(), "{plan}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_cluster_is_encrypted_without_a_key_for_that_and_leaves_nothing() {
    for filtering in Filtering::BOTH {
        for may_expunge in [false, true] {
            let cluster = TestCluster::shared(filtering, may_expunge).await;
            let file = &shared_file(3, 2);
            let (plan, ..) = cluster.plan(&cluster.client(), file).await;
            assert_eq!(
                plan.to_string().contains("can forge addresses"),
                filtering == Filtering::None,
                "{plan}"
            );
            cluster.apply(file).await;
            cluster.assert_encrypted(file).await;
            let tunnels = cluster.tunnels();
            for address in cluster.machine_addresses(file).await.values() {
                assert!(tunnels.lines_of("master-1").contains(&format!(" machine={address}\n")), "{address}");
            }
            cluster.destroy(file).await;
            cluster.assert_empty().await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_first_plan_shows_the_groups_and_each_rule() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, false).await;
    let (plan, ..) = cluster.plan(&cluster.client(), shared_file(1, 1)).await;
    let lines = plan.to_string();
    let lines = lines.lines().filter(|line| !line.contains("key pair")).collect::<Vec<_>>();
    insta::assert_snapshot!(lines.join("\n"));
}

#[tokio::test(start_paused = true)]
async fn a_plan_warns_of_a_source_that_has_the_neighbours() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, false).await;
    for (source, warns) in [("198.16.0.0/12", true), ("198.19.0.64/26", true), ("198.19.0.7", false)] {
        let (plan, ..) =
            cluster.plan(&cluster.client(), shared_file(1, 1).replace("10.0.0.0/8", source)).await;
        assert_eq!(plan.to_string().contains("machines of other accounts reach SSH"), warns, "{plan}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_machine_admits_only_the_operators_from_its_first_boot() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    cluster.apply(shared_file(1, 1)).await;
    for node in ["mesos-master-1", "mesos-agent-1"] {
        let user_data = cluster.user_data_of(&cluster.machine(node).await).await;
        for part in ["bootcmd", "policy drop", "ip saddr { 10.0.0.0/8, 198.18.0.1/32 } tcp dport 22 accept"] {
            assert!(user_data.contains(part), "{node} lacks {part}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn clusters_of_one_account_of_a_project_and_of_a_neighbour_share_the_network() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, true).await;
    let named = |name: &str| shared_file(1, 1).replace("[cluster]", &format!("[cluster]\nname = '{name}'"));
    let all = [
        (cluster.client(), named("mesos")),
        (cluster.client(), named("mesos-b")),
        (project(&cluster, "lab").await, named("mesos")),
        (cluster.client_for_account("neighbour"), named("mesos")),
    ];
    let mut views = Vec::new();
    for (client, file) in &all {
        let view = cluster.with_other_nodes();
        // Only the first account has the image, and no machine has to run Mesos.
        let (_, desired, mut observed) = view.plan(client, file).await;
        observed.catalogue.problems.retain(|problem| problem.path != "image.name");
        let plan = mesostack_cluster::planner::plan(&desired, &observed);
        assert!(plan.obstacles().is_empty(), "{plan}");
        crate::runs::apply(&plan, &view.context(client.clone(), desired, observed)).await.expect("a cluster");
        views.push((view, client, file));
    }
    let listed = clusters(&cluster.client()).await.expect("a list");
    assert_eq!(
        Vec::from_iter(listed.iter().map(|one| (one.name.as_str(), one.masters, one.agents))),
        [("mesos", 1, 1), ("mesos-b", 1, 1)]
    );
    while let Some((view, client, file)) = views.pop() {
        view.assert_unchanged(client, file).await;
        view.destroy_over(client.clone(), file).await.expect("a destruction");
    }
    for (client, _) in &all {
        let groups = client.list(&ListSecurityGroups::new()).await.expect("a list");
        assert_eq!(Vec::from_iter(groups.iter().map(|group| group.name.as_str())), [DEFAULT_SECURITY_GROUP]);
        assert!(client.list(&ListVirtualMachines::new()).await.expect("a list").is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn a_key_pair_stays_while_another_cluster_in_the_network_uses_it() {
    for may_expunge in [false, true] {
        let cluster = TestCluster::shared(Filtering::None, may_expunge).await;
        let first = &shared_file(1, 1).replace("[access]", "[access]\nkey_pair = 'team'");
        let second = &first.replace("[cluster]", "[cluster]\nname = 'second'");
        let of_second = cluster.with_other_nodes();
        cluster.apply(first).await;
        of_second.apply(second).await;
        cluster.destroy(first).await;
        assert_eq!(cluster.client().list(&ListSshKeyPairs::new()).await.expect("a list").len(), 1);
        of_second.assert_unchanged(&cluster.client(), second).await;
    }
}
