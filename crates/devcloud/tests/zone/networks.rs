//! Networks and public addresses.

use std::time::Duration;

use devcloud::simulator::{Capacity, Latencies, Operation};
use devcloud::{PublicRange, ZoneConfig};
use serde_json::json;

use crate::kit::{self, text};

#[tokio::test(start_paused = true)]
async fn invalid_networks_are_refused() {
    let world = kit::world().await;
    let user = world.user();
    let zone = user.zone_id().await;
    let offering = text(
        &user.only("listNetworkOfferings", "networkoffering", &[("availability", "Required")]).await["id"],
    );
    let make = |gateway: &'static str, netmask: &'static str| {
        let (user, zone, offering) = (user.clone(), zone.clone(), offering.clone());
        async move {
            let parameters = [
                ("name", "n"),
                ("zoneid", zone.as_str()),
                ("networkofferingid", offering.as_str()),
                ("gateway", gateway),
                ("netmask", netmask),
            ];
            user.refused("createNetwork", &parameters).await
        }
    };
    let is = |text: &str| (431, Some(4350), text.to_owned());
    assert_eq!(
        make("8.8.8.1", "255.255.255.0").await,
        is("Virtual Guest Cidr 8.8.8.0/24 is not RFC 1918 or 6598 compliant")
    );
    assert_eq!(
        make("172.16.0.0", "255.255.255.0").await,
        is("Invalid gateway IP provided. Either the IP is broadcast or network IP.")
    );
    assert_eq!(make("nonsense", "255.255.255.0").await, is("Invalid gateway"));
    assert_eq!(
        make("172.16.0.1", "255.0.255.0").await,
        is("Invalid gateway IP provided. Either the IP is broadcast or network IP.")
    );
    assert_eq!(make("172.16.0.1", "255.255.0.0").await, is("Cidr size can't be less than 22"));
    assert_eq!(user.call("listNetworks", &[]).await, json!({}));
    let parameters = [("name", "n"), ("zoneid", zone.as_str()), ("networkofferingid", offering.as_str())];
    let made = user.call("createNetwork", &parameters).await["network"].clone();
    assert_eq!((&made["cidr"], &made["gateway"]), (&json!("10.1.1.0/24"), &json!("10.1.1.1")));
    assert_eq!((&made["state"], &made["egressdefaultpolicy"]), (&json!("Allocated"), &json!(false)));
}

#[tokio::test(start_paused = true)]
async fn the_first_machine_start_allocates_the_source_nat_address() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    user.deploy(&network, "m", &[]).await;
    let first = user.only("listPublicIpAddresses", "publicipaddress", &[]).await;
    assert_eq!((&first["issourcenat"], &first["associatednetworkid"]), (&json!(true), &json!(network)));
    let (_, made) = user.run("associateIpAddress", &[("networkid", &network)]).await;
    assert_eq!(made["ipaddress"]["issourcenat"], json!(false));
    assert_eq!(
        made["ipaddress"]["state"],
        json!("Allocating"),
        "the job's result is a moment older than the list"
    );
    let (code, why) = user.fails("disassociateIpAddress", &[("id", &text(&first["id"]))]).await;
    assert_eq!(
        (code, why.as_str()),
        (530, "ip address is used for source nat purposes and can not be disassociated.")
    );
    let second = text(&made["ipaddress"]["id"]);
    user.run("disassociateIpAddress", &[("id", &second)]).await;
    assert_eq!(user.call("listPublicIpAddresses", &[("id", &second)]).await, json!({}));
    assert_eq!(user.refused("disassociateIpAddress", &[("id", &second)]).await.0, 530);
    let router = world.driver.router(network.parse().expect("an id")).expect("a running router");
    assert_eq!(router.addresses.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_network_is_deleted_with_its_resources_after_its_last_machine() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    let machine = user.deploy(&network, "m", &[]).await;
    let failed = (530, "Failed to delete network".to_owned());
    assert_eq!(user.fails("deleteNetwork", &[("id", &network)]).await, failed);
    user.run("destroyVirtualMachine", &[("id", &machine)]).await;
    assert_eq!(user.call("listVirtualMachines", &[]).await, json!({}), "users don't see destroyed machines");
    assert_eq!(world.admin().machine_state(&machine).await, "Destroyed");
    assert_eq!(user.fails("deleteNetwork", &[("id", &network)]).await, failed, "destroyed is not expunged");
    user.run("expungeVirtualMachine", &[("id", &machine)]).await;
    let forced = user.fails("deleteNetwork", &[("id", &network), ("forced", "true")]).await;
    assert_eq!(forced.0, 431);
    user.run("deleteNetwork", &[("id", &network)]).await;
    assert_eq!(user.call("listNetworks", &[("id", &network)]).await, json!({}), "its id is still known");
    assert_eq!(user.call("listVirtualMachines", &[("id", &machine)]).await, json!({}));
    assert_eq!(user.refused("deleteNetwork", &[("id", &network)]).await.0, 431, "it is gone");
    assert_eq!(user.call("listPublicIpAddresses", &[]).await, json!({}));
}

#[tokio::test(start_paused = true)]
async fn running_out_of_public_addresses_is_a_masked_capacity_error() {
    let base = ZoneConfig::simulated_time();
    let public = PublicRange { last: base.public.first, ..base.public };
    let world = kit::world_with(ZoneConfig { public, ..base }, Latencies::NONE, Capacity::default()).await;
    let user = world.user();
    let network = user.network("n").await;
    user.address(&network).await;
    let masked = "Internal error executing command, please contact your system administrator";
    assert_eq!(
        user.refused("associateIpAddress", &[("networkid", &network)]).await,
        (533, Some(4320), masked.to_owned())
    );
    let (status, _, why) = world.admin().refused("associateIpAddress", &[("networkid", &network)]).await;
    assert_eq!(status, 533);
    assert!(why.contains("Insufficient address capacity"), "{why}");
}

#[tokio::test(start_paused = true)]
async fn a_failed_router_start_leaves_the_network_allocated() {
    let world = kit::world().await;
    let user = world.user();
    let network = user.network("n").await;
    world.driver.fail(Operation::Raise, 1);
    let parameters = user.machine(&network, "m").await;
    let (code, _) = user.fails("deployVirtualMachine", &kit::borrowed(&parameters, &[])).await;
    assert_eq!(code, 530);
    assert_eq!(user.network_state(&network).await, "Allocated");
    let failed = user.only("listVirtualMachines", "virtualmachine", &[]).await;
    assert_eq!(failed["state"], json!("Error"));
    let (_, _, why) = user.refused("deployVirtualMachine", &kit::borrowed(&parameters, &[])).await;
    assert!(why.starts_with("The vm with hostName m already exists in the network domain: cs"), "{why}");
    user.run("destroyVirtualMachine", &[("id", &text(&failed["id"]))]).await;
    assert_eq!(
        world.admin().call("listVirtualMachines", &[("listall", "true")]).await,
        json!({}),
        "expunged at once"
    );
    user.deploy(&network, "m", &[]).await;
}

#[tokio::test(start_paused = true)]
async fn an_unused_router_is_shut_down_and_restored_with_its_rules() {
    let config = ZoneConfig { network_gc: Some(Duration::from_secs(600)), ..ZoneConfig::simulated_time() };
    let world = kit::world_with(config, Latencies::default(), Capacity::default()).await;
    let user = world.user();
    let network = user.network("n").await;
    let machine = user.deploy(&network, "m", &[]).await;
    user.run("createEgressFirewallRule", &[("networkid", &network), ("protocol", "all")]).await;
    user.run("stopVirtualMachine", &[("id", &machine)]).await;
    tokio::time::sleep(Duration::from_secs(300)).await;
    assert_eq!(user.network_state(&network).await, "Implemented");
    tokio::time::sleep(Duration::from_secs(400)).await;
    assert_eq!(user.network_state(&network).await, "Allocated");
    assert!(world.driver.router(network.parse().expect("an id")).is_none());
    let (code, _) = user.fails("restartNetwork", &[("id", &network)]).await;
    assert_eq!(code, 431);
    user.run("startVirtualMachine", &[("id", &machine)]).await;
    let router = world.driver.router(network.parse().expect("an id")).expect("the router runs again");
    assert_eq!(router.egress.len(), 1);
    user.run("restartNetwork", &[("id", &network), ("cleanup", "true")]).await;
}

#[tokio::test(start_paused = true)]
async fn a_reserved_address_belongs_to_its_account_and_to_no_network() {
    let world = kit::two_accounts().await;
    let (user, other) = (world.user(), world.caller("other"));
    let free = user.call("listPublicIpAddresses", &[("state", "Free")]).await["publicipaddress"][0].clone();
    let (id, address) = (text(&free["id"]), text(&free["ipaddress"]));
    let by_id = [("id", id.as_str())];
    for _ in 0..2 {
        assert_eq!(user.call("reserveIpAddress", &by_id).await["ipaddress"]["state"], json!("Reserved"));
    }
    assert!(other.refused("reserveIpAddress", &by_id).await.2.contains("reserved for another account"));
    assert_eq!(other.refused("releaseIpAddress", &by_id).await.0, 531);
    assert_eq!(user.call("listPublicIpAddresses", &[]).await, json!({}));
    let named = [("ipaddress", address.as_str()), ("allocatedonly", "false")];
    assert_eq!(user.call("listPublicIpAddresses", &named).await["count"], json!(1));
    assert_eq!(other.call("listPublicIpAddresses", &named).await, json!({}));

    let network = user.network("n").await;
    let associate = [("networkid", network.as_str()), named[0]];
    assert_eq!(user.refused("associateIpAddress", &associate).await.0, 533);
    for _ in 0..2 {
        user.call("releaseIpAddress", &by_id).await;
    }
    user.run("associateIpAddress", &associate).await;
    for command in ["reserveIpAddress", "releaseIpAddress"] {
        assert!(user.refused(command, &by_id).await.2.contains("in Allocated state"), "{command}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_network_keeps_the_mtu_of_its_creation() {
    let world = kit::world().await;
    let user = world.user();
    let old = user.network("old").await;
    world
        .admin()
        .call("updateConfiguration", &[("name", "vr.private.interface.max.mtu"), ("value", "1450")])
        .await;
    let new = user.network("new").await;
    user.run("updateNetwork", &[("id", &old), ("privatemtu", "1400"), ("publicmtu", "1400")]).await;
    for (network, mtu) in [(old, 1500), (new, 1450)] {
        assert_eq!(user.only("listNetworks", "network", &[("id", &network)]).await["privatemtu"], mtu);
    }
}
