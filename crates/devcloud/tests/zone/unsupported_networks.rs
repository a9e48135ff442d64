//! Zones and network offerings that are listed, but do not support isolated networks or machines.

use devcloud::simulator::{Capacity, Latencies};
use devcloud::{Networking, ZoneConfig};
use serde_json::json;

use crate::kit::{self, Caller, World, text};

async fn world(config: ZoneConfig) -> World {
    kit::world_with(config, Latencies::default(), Capacity::default()).await
}

/// Creates a network with the offering of this name, which has to be refused.
async fn network(user: &Caller, offering: &str) -> kit::Refusal {
    let offering = user.only("listNetworkOfferings", "networkoffering", &[("name", offering)]).await;
    let (offering, zone) = (text(&offering["id"]), user.zone_id().await);
    let wanted = [("name", "n"), ("zoneid", zone.as_str()), ("networkofferingid", &offering)];
    user.refused("createNetwork", &wanted).await
}

#[tokio::test(start_paused = true)]
async fn zones_without_isolated_networks_refuse_them() {
    for (networking, kind, groups, why) in [
        (Networking::SecurityGroups, "Advanced", true, "Only shared or L2 guest network can be created"),
        (Networking::Basic, "Basic", false, "For zone of type Basic only offerings of guestType Shared"),
    ] {
        let user = world(ZoneConfig { networking, ..ZoneConfig::simulated_time() }).await.user();
        let zone = user.only("listZones", "zone", &[("networktype", kind)]).await;
        assert_eq!((&zone["networktype"], &zone["securitygroupsenabled"]), (&json!(kind), &json!(groups)));
        let (code, _, said) = network(&user, "DefaultIsolatedNetworkOfferingWithSourceNatService").await;
        assert_eq!(code, 431);
        assert!(said.starts_with(why), "{said}");
    }
}

#[tokio::test(start_paused = true)]
async fn vpc_offerings_cannot_create_networks() {
    let config = ZoneConfig { unsuitable_network_offerings: true, ..ZoneConfig::simulated_time() };
    let user = world(config).await.user();
    let name = "DefaultIsolatedNetworkOfferingForVpcNetworks";
    let offering = user.only("listNetworkOfferings", "networkoffering", &[("name", name)]).await;
    assert_eq!((&offering["forvpc"], &offering["state"]), (&json!(true), &json!("Enabled")));
    let (code, _, why) = network(&user, name).await;
    assert_eq!((code, why.as_str()), (431, "Network offering can be used for VPC networks only"));
    let others = user.call("listNetworkOfferings", &[("forvpc", "false")]).await;
    let others = others["networkoffering"].as_array().expect("offerings");
    assert!(others.iter().all(|offering| offering["forvpc"] == json!(false)), "{others:?}");
}

#[tokio::test(start_paused = true)]
async fn a_network_without_source_nat_accepts_no_addresses_or_machines() {
    let config = ZoneConfig { unsuitable_network_offerings: true, ..ZoneConfig::simulated_time() };
    let world = world(config).await;
    let user = world.user();
    let name = [("name", "DefaultIsolatedNetworkOffering")];
    let offering = text(&user.only("listNetworkOfferings", "networkoffering", &name).await["id"]);
    let zone = user.zone_id().await;
    let wanted = [("name", "n"), ("zoneid", zone.as_str()), ("networkofferingid", &offering)];
    let network = text(&user.call("createNetwork", &wanted).await["network"]["id"]);
    assert_eq!(user.refused("associateIpAddress", &[("networkid", &network)]).await.0, 431);
    let machine = user.machine(&network, "m").await;
    assert_eq!(user.refused("deployVirtualMachine", &kit::borrowed(&machine, &[])).await.0, 530);
}

#[tokio::test(start_paused = true)]
async fn l2_networks_and_routed_networks_are_listed_and_take_no_machines() {
    let config = ZoneConfig { unsuitable_network_offerings: true, ..ZoneConfig::simulated_time() };
    let user = world(config).await.user();
    for (offering, expected) in [
        ("DefaultL2NetworkOffering", json!(["L2", null, null])),
        ("DefaultRoutedNSXNetworkOffering", json!(["Isolated", "10.1.1.0/24", "Static"])),
    ] {
        let offering = user.only("listNetworkOfferings", "networkoffering", &[("name", offering)]).await;
        let (offering, zone) = (text(&offering["id"]), user.zone_id().await);
        let wanted = [("name", "n"), ("zoneid", zone.as_str()), ("networkofferingid", &offering)];
        let id = text(&user.call("createNetwork", &wanted).await["network"]["id"]);
        let network = user.only("listNetworks", "network", &[("id", &id)]).await;
        assert_eq!(json!([network["type"], network["cidr"], network["ip4routing"]]), expected);
        let machine = user.machine(&id, "m").await;
        assert_eq!(user.refused("deployVirtualMachine", &kit::borrowed(&machine, &[])).await.0, 530);
    }
}
