//! The addresses of masters in a shared network, which clients know.

use std::net::Ipv4Addr;

use cloudstack::{JobLength, resource::*};
use mesostack_node::protection::LoginKind;
use mesostack_operations::commands::{
    logins::{LoginChange, change_logins},
    protect::Change,
};

use super::{Filtering, shared_file};
use crate::{
    absent_masters::cut_off, command::TestCommand, manual_changes::soon, test_cluster::TestCluster,
    upgrade::OPTIONS, upgrade_model::UpgradeModel,
};

const MASTER: &str = "mesos-master-2";

/// Gives an address to a machine of another account.
async fn take_as_neighbour(cluster: &TestCluster, address: Ipv4Addr) {
    let client = cluster.client_for_account("neighbour");
    let network = client.list(&ListNetworks::new()).await.expect("a list").remove(0);
    let offering = client.list(&ListServiceOfferings::new()).await.expect("a list").remove(0);
    let template =
        client.list(&ListTemplates::new(TemplateFilter::Featured)).await.expect("a list").remove(0);
    let command = DeployVirtualMachine::new(&network.zone_id, &offering.id).template_id(&template.id);
    // The stranger has even the node's host name.
    let command = command.name(MASTER).network_ids([&network.id]).ip_address(address);
    client.run(&command, JobLength::Long, soon()).await.expect("a machine");
}

#[tokio::test(start_paused = true)]
async fn masters_keep_their_addresses_through_an_upgrade() {
    for may_expunge in [false, true] {
        let cluster = TestCluster::shared(Filtering::SecurityGroups, may_expunge).await;
        *cluster.nodes.upgrade.lock().expect("no panic") = Some(UpgradeModel::with_max_away(2));
        let file = &shared_file(3, 2);
        cluster.apply(file).await;
        let before = cluster.machine_addresses(file).await;
        let image = cluster.build_newer_image("mesos-agent-1", "1.11.24").await;
        assert_eq!(cluster.upgrade(file, &OPTIONS).await.len(), 5);
        cluster.assert_all_made_from(&image).await;
        cluster.assert_encrypted(file).await;
        let after = cluster.machine_addresses(file).await;
        for master in before.keys().filter(|name| name.contains("master")) {
            assert_eq!(after[master], before[master], "{master}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_master_keeps_its_address_with_another_offering() {
    for may_expunge in [false, true] {
        let cluster = TestCluster::shared(Filtering::SecurityGroups, may_expunge).await;
        cluster.apply(shared_file(3, 1)).await;
        let before = cluster.machine_addresses(&shared_file(3, 1)).await;
        let file = shared_file(3, 1) + "master_offering = 'Medium Instance'\n";
        let changes = mesostack_cluster::RequestedChanges {
            replace: ["master-2".parse().expect("a name")].into(),
            ..Default::default()
        };
        cluster.apply(crate::request::Request { file: file.clone(), changes }).await;
        let (.., observed) = cluster.plan(&cluster.client(), &file).await;
        assert_eq!(observed.machine(MASTER).expect("a machine").offering.name, "Medium Instance");
        assert_eq!(cluster.machine_addresses(&file).await, before);
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_master_returns_at_its_address_while_that_is_free() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    let file = &shared_file(3, 1);
    cluster.apply(file).await;
    let before = cluster.machine_addresses(file).await;
    cluster.destroy_machine(MASTER).await;
    cluster.heal(file).await;
    cluster.assert_encrypted(file).await;
    assert_eq!(cluster.machine_addresses(file).await, before);
}

#[tokio::test(start_paused = true)]
async fn a_lost_master_whose_address_a_stranger_has_returns_at_another_one() {
    for filtering in Filtering::BOTH {
        let cluster = TestCluster::shared(filtering, false).await;
        let file = &shared_file(3, 1);
        cluster.apply(file).await;
        let lost = cluster.machine_addresses(file).await[MASTER];
        cluster.destroy_machine(MASTER).await;
        take_as_neighbour(&cluster, lost).await;
        let changes = cluster.nodes.change_counts();

        let command = TestCommand::of(&cluster);
        cluster.heal_with(&command, cluster.client(), file).await;
        cluster.assert_encrypted(file).await;
        assert_ne!(cluster.machine_addresses(file).await[MASTER], lost);
        for node in ["master-1", "master-3", "agent-1"] {
            assert!(!cluster.tunnels().lines_of(node).contains(&format!("machine={lost}\n")), "{node}");
            assert_eq!(cluster.nodes.change_counts()[node], changes[node], "{node} needs no new files");
        }
        let machines = cluster.client().list(&ListVirtualMachines::new()).await.expect("a list");
        assert_eq!(machines.len(), 4, "the refused call leaves no machine");
    }
}

#[tokio::test(start_paused = true)]
async fn a_plan_names_the_addresses_that_leaving_masters_free() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    cluster.apply(shared_file(3, 1)).await;
    let addresses = cluster.machine_addresses(&shared_file(3, 1)).await;
    let (fewer, desired, observed) = cluster.plan(&cluster.client(), shared_file(1, 1)).await;
    let destruction = mesostack_cluster::planner::plan_destruction(&desired, &observed);
    for (plan, count) in [(fewer.to_string(), 2), (destruction.to_string(), 3)] {
        let warning = plan.lines().find(|line| line.contains("from your DNS records")).expect("a warning");
        assert!(warning.contains(&addresses[MASTER].to_string()), "{warning}");
        assert_eq!(warning.matches("198.19.0.").count(), count, "{warning}");
    }
}

#[tokio::test(start_paused = true)]
async fn masters_join_and_leave_and_all_keys_change() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, false).await;
    for masters in [1, 3, 5, 3] {
        cluster.apply(shared_file(masters, 1)).await;
        cluster.assert_encrypted(&shared_file(masters, 1)).await;
    }
    let file = &shared_file(3, 1);
    let before = cluster.assert_encrypted(file).await;
    cluster.change_protection(file, Change::ToFile).await;
    assert_eq!(cluster.assert_encrypted(file).await, before);
    cluster.change_protection(file, Change::NewPasswords { all: true }).await;
    assert!(cluster.assert_encrypted(file).await.is_disjoint(&before));
}

#[tokio::test(start_paused = true)]
async fn a_master_that_has_missed_the_removal_of_a_login_is_no_peer_until_its_set_up() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    let file = &shared_file(3, 1);
    cluster.apply(file).await;
    let alice = || "alice".parse().expect("a name");
    change(&cluster, file, &LoginChange::Add(alice(), LoginKind::Full)).await;
    cut_off(&cluster, &["master-1"]);
    change(&cluster, file, &LoginChange::Remove(alice())).await;
    for node in ["master-2", "master-3", "agent-1"] {
        assert!(!cluster.tunnels().lines_of(node).contains("master-1"), "{node}");
    }
    cut_off(&cluster, &[]);
    cluster.heal(file).await;
    cluster.assert_encrypted(file).await;
}

async fn change(cluster: &TestCluster, file: &str, change: &LoginChange) {
    let command = TestCommand::of(cluster);
    let operation = command.operation(cluster, cluster.client(), file);
    Box::pin(change_logins(&operation, change)).await.expect("a change");
}
