//! Builds for a cluster in a VPC or in an existing network.

use cloudstack::{Effect, Id, JobLength, resource::*};
use mesostack_config::Network;

use super::{existing_network::network_in_use, *};

async fn create_vpc(cloud: &SimulatedCloud) -> Id {
    let client = &cloud.client;
    let zone = client.list(&ListZones::new()).await.unwrap().remove(0).id;
    let offerings = client.raw("listVPCOfferings", Effect::Read, &[]).await.unwrap();
    let offering = offerings["vpcoffering"][0]["id"].as_str().unwrap();
    let wanted =
        [("name", "shop"), ("cidr", "172.16.0.0/16"), ("zoneid", zone.as_str()), ("vpcofferingid", offering)];
    let started = client.raw("createVPC", Effect::Write, &wanted).await.unwrap();
    sleep(Duration::from_secs(120)).await;
    Id::from(started["id"].as_str().unwrap())
}

fn in_vpc() -> Spec {
    let mut spec = spec();
    spec.network.vpc = Some("shop".to_owned());
    spec.network.offering = Network::default_offering(true).to_owned();
    spec
}

/// Builds an image, and asserts that nothing else is new. Returns the calls.
async fn build_cleanly(cloud: &SimulatedCloud, spec: &Spec) -> Vec<String> {
    let before = cloud.contents().await;
    let earlier_calls = cloud.transport.calls().len();
    cloud.builder(&FakeMachines::default()).build(spec, &recipe().await, &options()).await.unwrap();
    let calls = cloud.transport.calls().split_off(earlier_calls);
    let new = cloud.contents().await.into_iter().filter(|one| !before.contains(one)).collect::<Vec<_>>();
    assert_eq!(new, [] as [String; 0]);
    calls
}

#[tokio::test(start_paused = true)]
async fn a_build_in_a_vpc_has_a_temporary_tier_and_an_address_of_its_own() {
    let cloud = SimulatedCloud::start().await;
    create_vpc(&cloud).await;
    let calls = build_cleanly(&cloud, &in_vpc()).await;
    assert!(
        ["createNetwork", "disassociateIpAddress"].iter().all(|call| calls.iter().any(|made| made == call)),
        "{calls:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_build_in_an_existing_tier_lets_only_the_operators_in_and_takes_no_address_of_a_node() {
    let cloud = SimulatedCloud::start().await;
    let vpc = create_vpc(&cloud).await;
    let mut spec = in_vpc();
    spec.network.existing = true;
    let client = &cloud.client;
    let zone = client.list(&ListZones::new()).await.unwrap().remove(0).id;
    let offering =
        client.list(&ListNetworkOfferings::new().name(&spec.network.offering)).await.unwrap().remove(0).id;
    let list = client
        .run(&CreateNetworkAclList::new("theirs", &vpc), JobLength::Short, in_a_while())
        .await
        .unwrap()
        .id;
    let tier =
        CreateNetwork::new("subnet01", offering, zone).gateway([172, 16, 0, 1]).netmask([255, 255, 255, 0]);
    client.call(&tier.vpc_id(vpc).acl_id(&list)).await.unwrap();
    let builder = cloud.builder(&FakeMachines::default());
    let recipe = recipe().await;
    let refused = builder.build(&spec, &recipe, &options()).await.unwrap_err().to_string();
    assert!(refused.contains("does not let SSH in from 198.18.0.1/32"), "{refused}");

    client.run(&CreateNetworkAcl::new(list, Protocol::All), JobLength::Short, in_a_while()).await.unwrap();
    let seen = async {
        loop {
            sleep(Duration::from_millis(200)).await;
            if let Some(rule) = client.list(&ListPortForwardingRules::new()).await.unwrap().pop() {
                return rule;
            }
        }
    };
    let (calls, rule) = tokio::join!(build_cleanly(&cloud, &spec), seen);
    assert!(!calls.iter().any(|call| call == "createNetwork"), "{calls:?}");
    assert_eq!(*rule.cidr_list, ["198.18.0.1/32"]);
    let last = rule.vm_guest_ip.unwrap().octets()[3];
    assert!(last < 100 && !(20..29).contains(&last), "{last}");
}

#[tokio::test(start_paused = true)]
async fn a_build_uses_the_clusters_existing_network_only_if_that_lets_traffic_out() {
    let cloud = SimulatedCloud::start().await;
    network_in_use(&cloud).await;
    let mut spec = spec();
    spec.network.existing = true;
    spec.network.name = "office".to_owned();
    let creates_network =
        async || build_cleanly(&cloud, &spec).await.iter().any(|call| call == "createNetwork");
    assert!(creates_network().await);
    let network = cloud.client.list(&ListNetworks::new()).await.unwrap().remove(0).id;
    cloud
        .client
        .run(&CreateEgressFirewallRule::new(network, Protocol::All), JobLength::Short, in_a_while())
        .await
        .unwrap();
    assert!(!creates_network().await);
}
