//! The commands that a cluster needs: `mesostack doctor` compares them with the role of the account.

use mesostack_cluster::RequestedChanges;
use mesostack_image::permissions;

use crate::{
    account::{Account, Place},
    data_disks::file_with_disks,
    plan_calls,
    request::Request,
    shared_network::Filtering,
    test_cluster::stock_settings,
    test_cluster::{TestCluster, file},
};

#[tokio::test(start_paused = true)]
async fn a_cluster_needs_no_other_commands() {
    let cluster = TestCluster::new().await;
    let client = cluster.client();
    cluster.apply_over(client.clone(), &file(3, 3)).await.expect("a cluster");
    cluster
        .apply_over(client.clone(), Request::without(file(3, 2), &["agent-1"]))
        .await
        .expect("an agent less");
    cluster
        .apply_over(client.clone(), Request::replacing(file(3, 2), "agent-2"))
        .await
        .expect("a replacement");
    cluster.destroy_over(client.clone(), &file(3, 2)).await.expect("nothing is left of it");
    for command in client.counts().by_command.keys() {
        assert!(
            [permissions::CLUSTER, permissions::ROUTER].concat().contains(&command.as_str()),
            "{command}"
        );
    }
    // A drain asks for the policies, but has to do without them.
    let client = plan_calls::client(&cluster, &["listSnapshotPolicies"]);
    let replacement = Request::replacing(file_with_disks(1), "agent-1");
    for request in [file_with_disks(1).into(), replacement] {
        cluster.apply_over(client.clone(), request).await.expect("a cluster with a data disk");
    }
    for command in client.counts().by_command.keys().filter(|command| *command != "listSnapshotPolicies") {
        assert!(
            [permissions::CLUSTER, permissions::ROUTER, permissions::DATA_DISKS]
                .concat()
                .contains(&command.as_str()),
            "{command}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_cluster_in_a_shared_network_needs_no_command_of_a_router() {
    // An account that may not expunge needs further commands.
    let zone = TestCluster::with(stock_settings()).await;
    zone.add_shared_network(Filtering::SecurityGroups).await;
    let account = Account::open(zone.client(), zone.key.clone(), |_| None).await;
    let file = |agents| account.file(Place::Shared, agents);
    account.apply(&file(2), RequestedChanges::default()).await;
    let replace = ["master-2".parse().expect("a name")].into();
    account.apply(&file(2), RequestedChanges { replace, ..RequestedChanges::default() }).await;
    account.apply(&file(1), RequestedChanges::default()).await;
    account.destroy(&file(1)).await;
    mesostack_cluster::inventory::left_networks(&account.client).await.expect("a list");
    let allowed = [permissions::CLUSTER, permissions::SHARED_NETWORK].concat();
    let commands = account.client.counts().by_command;
    assert!(commands.contains_key("destroyVirtualMachine"), "{commands:?}");
    assert_eq!(
        Vec::from_iter(commands.keys().filter(|command| !allowed.contains(&command.as_str()))),
        [""; 0]
    );
}
