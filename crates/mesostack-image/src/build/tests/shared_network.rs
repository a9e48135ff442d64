//! Builds in a shared network, where no router stands before the machines.

use cloudstack::resource::{DestroyVirtualMachine, ListSecurityGroups};
use devcloud::SharedNetwork;

use super::*;
use crate::{permissions, testing::EXPUNGE_DELAY};

async fn in_shared_network(cloud: &SimulatedCloud, has_groups: bool) -> Spec {
    cloud
        .zone
        .add_shared_network(SharedNetwork::new(SharedNetwork::DEFAULT_RANGE, has_groups))
        .await
        .unwrap();
    let mut spec = spec();
    spec.network.existing = true;
    spec.network.name = "shared".to_owned();
    spec
}

#[tokio::test(start_paused = true)]
async fn a_build_needs_no_address_and_leaves_nothing() {
    for (has_groups, may_expunge) in [(false, true), (true, true), (true, false)] {
        let cloud = if may_expunge {
            SimulatedCloud::start().await
        } else {
            SimulatedCloud::without_user_expunge().await
        };
        let spec = in_shared_network(&cloud, has_groups).await;
        let built =
            cloud.builder(&FakeMachines::default()).build(&spec, &recipe().await, &options()).await.unwrap();
        let calls = cloud.transport.calls();
        let has = |command: &str| calls.iter().any(|call| call == command);
        assert_eq!(
            [has("associateIpAddress"), has("createNetwork"), has("createSecurityGroup")],
            [false, false, has_groups]
        );
        let allowed = [permissions::CLUSTER, permissions::IMAGE, permissions::SHARED_NETWORK].concat();
        assert!(calls.iter().all(|call| allowed.contains(&call.as_str())), "{calls:?}");
        assert_eq!(built.leftovers, None);
        assert_eq!(cloud.contents().await, ["network shared"]);
    }
}

#[tokio::test(start_paused = true)]
async fn the_group_of_a_failed_build_admits_only_ssh_and_is_removed_after_the_expunge() {
    let cloud = SimulatedCloud::without_user_expunge().await;
    let spec = in_shared_network(&cloud, true).await;
    let options = Options { on_error: OnError::Keep, ..options() };
    let machines = FakeMachines { fail: Some("apt-get -q install"), ..FakeMachines::default() };
    cloud.builder(&machines).build(&spec, &recipe().await, &options).await.unwrap_err();
    let machine = cloud.client.list(&ListVirtualMachines::new()).await.unwrap().remove(0);
    let group = cloud
        .client
        .list(&ListSecurityGroups::new().id(&machine.security_groups[0].id))
        .await
        .unwrap()
        .remove(0);
    let mut rules = Vec::from_iter(
        group.ingress_rules.iter().map(|rule| (rule.start_port, rule.end_port, rule.cidr.as_deref())),
    );
    rules.sort();
    assert_eq!(rules, [(Some(22), Some(22), None), (Some(22), Some(22), Some("198.18.0.1/32"))]);

    // Somebody else destroys the machine, which stays in the group.
    cloud.client.run(&DestroyVirtualMachine::new(&machine.id), JobLength::Long, in_a_while()).await.unwrap();
    let removed = leftover::remove(&cloud.client, &options.build, in_a_while(), |_| {}).await.unwrap();
    assert!(removed.remark().unwrap().starts_with("security group"), "{removed:?}");
    sleep(EXPUNGE_DELAY * 2).await;
    let left = leftover::find(&cloud.client).await.unwrap().remove(0);
    assert!(left.expires_at().is_some(), "`image gc` needs the group's age");
    remove(&cloud, &options.build).await;
    assert_eq!(cloud.contents().await, ["network shared"]);
}
