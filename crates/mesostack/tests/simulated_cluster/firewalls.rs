//! The nodes' own firewalls while the number of masters changes.

use std::collections::BTreeMap;

use mesostack_config::Role;
use mesostack_node::{Configuration, NodeEndpoint};

use crate::test_cluster::{TestCluster, file};

/// The firewalls of all nodes.
#[derive(Debug, Default)]
pub(crate) struct Firewalls {
    /// Each node's rule for the ports that only masters may use.
    rules: BTreeMap<String, String>,
    /// A line for each node that refused a master when that master was configured.
    refusals: Vec<String>,
}

impl Firewalls {
    pub(crate) fn replace_rules(&mut self, at: &NodeEndpoint, configuration: &Configuration) {
        // The source of the watch has rules too, for faults. Those of a shared network are about its other machines.
        let others = ["/etc/mesostack/watch/", "/etc/mesostack/shared-network/"];
        let files = configuration
            .files
            .iter()
            .filter(|file| !others.iter().any(|folder| file.path.starts_with(folder)));
        let mut lines = files.flat_map(|file| file.contents.lines());
        let rule = lines.find(|line| line.contains("ip saddr"));
        self.rules.extend(rule.map(|rule| (at.node.name(), rule.to_owned())));
    }

    pub(crate) fn set_up(&mut self, at: &NodeEndpoint, configuration: &Configuration) {
        self.replace_rules(at, configuration);
        if at.node.role == Role::Master {
            let address = at.node.address.to_string();
            let refusing =
                self.rules.iter().filter(|(_, rule)| !rule.split([' ', ',']).any(|word| word == address));
            self.refusals.extend(refusing.map(|(node, rule)| format!("{node} refuses {address}: {rule}")));
        }
    }
}

const ADDRESSES: [&str; 4] = ["172.16.0.7", "172.16.0.31", "172.16.0.12", "172.16.0.50"];

fn with_listed_masters(masters: u16) -> String {
    format!("{}master_addresses = {:?}\n", file(masters, 1), &ADDRESSES[..usize::from(masters)])
}

async fn assert_no_master_is_refused(files: &[String]) {
    let cluster = TestCluster::new().await;
    for file in files {
        cluster.apply(file).await;
        cluster.assert_complete(file).await;
    }
    let firewalls = cluster.nodes.firewalls.lock().expect("no panic");
    assert!(firewalls.rules.contains_key("agent-1"));
    assert_eq!(firewalls.refusals, Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn agents_accept_new_masters_before_these_can_lead() {
    assert_no_master_is_refused(&[file(1, 2), file(5, 2)]).await;
}

#[tokio::test(start_paused = true)]
async fn listed_masters_are_accepted_by_their_addresses_while_they_join_and_leave() {
    assert_no_master_is_refused(&[2, 4, 3].map(with_listed_masters)).await;
}

#[tokio::test(start_paused = true)]
async fn no_node_admits_the_address_of_a_removed_master() {
    let cluster = TestCluster::new().await;
    for masters in [4, 3] {
        cluster.apply(&with_listed_masters(masters)).await;
    }
    let rules = &cluster.nodes.firewalls.lock().expect("no panic").rules;
    for node in ["master-1", "master-2", "master-3", "agent-1"] {
        assert!(!rules[node].contains(ADDRESSES[3]), "{node}: {}", rules[node]);
    }
}

#[tokio::test(start_paused = true)]
async fn an_agent_that_does_not_answer_does_not_keep_masters_from_joining() {
    let cluster = TestCluster::new().await;
    cluster.apply(&file(1, 1)).await;
    cluster.nodes.unreachable.lock().expect("no panic").insert("agent-1".to_owned());
    cluster.apply_over(cluster.client(), &file(3, 1)).await.expect_err("the agent is not set up");
    assert!(cluster.nodes.change_counts().contains_key("master-3"));
}

#[tokio::test(start_paused = true)]
async fn agents_accept_a_master_that_could_not_be_removed() {
    let cluster = TestCluster::new().await;
    cluster.apply(&with_listed_masters(3)).await;
    cluster.apply(&with_listed_masters(4)).await;
    cluster.nodes.silent.lock().expect("no panic").insert("master-1".to_owned());
    cluster.apply_over(cluster.client(), &with_listed_masters(3)).await.expect_err("master-1 does not serve");
    let rule = &cluster.nodes.firewalls.lock().expect("no panic").rules["agent-1"];
    assert!(rule.contains(ADDRESSES[3]), "{rule}");
}
