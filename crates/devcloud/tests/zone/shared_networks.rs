//! Shared networks: their creation, their users and their addresses.

use std::collections::BTreeSet;

use devcloud::simulator::{Capacity, Latencies};
use devcloud::{Networking, SharedNetwork, ZoneConfig};
use serde_json::{Value, json};

use crate::kit::{self, Caller, World, borrowed, text};

/// Creates a zone with the account `other` and the network `shared`. Returns the zone and the network's id.
pub(crate) async fn world(networking: Networking, security_groups: bool) -> (World, String) {
    let config =
        ZoneConfig { networking, accounts: vec!["other".to_owned()], ..ZoneConfig::simulated_time() };
    let world = kit::world_with(config, Latencies::default(), Capacity::default()).await;
    let network = SharedNetwork::new(SharedNetwork::DEFAULT_RANGE, security_groups);
    world.zone.add_shared_network(network).await.expect("a network");
    let id = text(&world.user().only("listNetworks", "network", &[]).await["id"]);
    (world, id)
}

pub(crate) async fn machine(user: &Caller, id: &str) -> Value {
    user.only("listVirtualMachines", "virtualmachine", &[("id", id)]).await
}

/// Returns the parameters of a shared network with a public range, whose pool has the router and three machines.
async fn small_network(admin: &Caller) -> Vec<(String, String)> {
    let offering = [("name", "DefaultSharedNetworkOffering")];
    let offering = text(&admin.only("listNetworkOfferings", "networkoffering", &offering).await["id"]);
    let zone = admin.zone_id().await;
    let range = [("gateway", "203.0.113.1"), ("netmask", "255.255.255.0"), ("vlan", "30")];
    let pool = [("startip", "203.0.113.20"), ("endip", "203.0.113.23")];
    let names = [("name", "small"), ("zoneid", zone.as_str()), ("networkofferingid", &offering)];
    names.iter().chain(&range).chain(&pool).map(|(name, value)| ((*name).into(), (*value).into())).collect()
}

#[tokio::test(start_paused = true)]
async fn users_and_projects_see_a_domain_s_network_and_cannot_change_it() {
    let (world, network) = world(Networking::Advanced, false).await;
    let user = world.user();
    let project = text(&user.run("createProject", &[("name", "p")]).await.0["id"]);
    let found = user.only("listNetworks", "network", &[("projectid", &project), ("type", "shared")]).await;
    let fields = ["name", "state", "acltype", "gateway", "account", "vlan", "networkdomain"];
    assert_eq!(
        json!(fields.map(|name| &found[name])),
        json!(["shared", "Setup", "Domain", "198.19.0.1", null, null, "cs1cloud.internal"])
    );
    let tag = [("resourcetype", "Network"), ("resourceids", &network), ("tags[0].key", "k")];
    assert_eq!(user.fails("createTags", &tag).await.0, 530);
    assert_eq!(user.refused("associateIpAddress", &[("networkid", &network)]).await.0, 531);
    assert_eq!(user.refused("deleteNetwork", &[("id", &network)]).await.0, 531);
    user.deploy(&network, "in-project", &[("projectid", &project)]).await;
    assert_eq!(user.network_state(&network).await, "Setup");
    let addresses = world.admin().call("listPublicIpAddresses", &[("listall", "true")]).await;
    assert_eq!(addresses, json!({}), "the router takes no public address");
    let router = world.admin().only("listRouters", "router", &[("id", &network)]).await;
    assert_eq!(router["guestipaddress"], "198.19.0.10");
}

#[tokio::test(start_paused = true)]
async fn only_a_root_admin_creates_a_shared_network_and_only_its_owner_uses_an_account_s() {
    let world = kit::two_accounts().await;
    let (admin, user, other) = (world.admin(), world.user(), world.caller("other"));
    let wanted = small_network(&admin).await;
    assert_eq!(user.refused("createNetwork", &borrowed(&wanted, &[])).await.0, 431);
    let domain = text(&admin.only("listDomains", "domain", &[]).await["id"]);
    let own = [("acltype", "Account"), ("account", "mesostack"), ("domainid", &domain)];
    let network = text(&admin.call("createNetwork", &borrowed(&wanted, &own)).await["network"]["id"]);
    assert_eq!(admin.refused("createNetwork", &borrowed(&wanted, &[])).await.0, 431, "its VLAN is taken");
    user.run("createTags", &[("resourcetype", "Network"), ("resourceids", &network), ("tags[0].key", "k")])
        .await;
    user.deploy(&network, "mine", &[]).await;
    assert_eq!(other.call("listNetworks", &[]).await, json!({}));
    let theirs = other.machine(&network, "theirs").await;
    assert_eq!(other.refused("deployVirtualMachine", &borrowed(&theirs, &[])).await.0, 531);
}

#[tokio::test(start_paused = true)]
async fn machines_get_all_of_the_pool_except_the_router_s_address() {
    let world = kit::world().await;
    let (admin, user) = (world.admin(), world.user());
    let network = admin.call("createNetwork", &borrowed(&small_network(&admin).await, &[])).await;
    let network = text(&network["network"]["id"]);
    let mut addresses = BTreeSet::new();
    for name in ["a", "b", "c"] {
        let id = user.deploy(&network, name, &[("startvm", "false")]).await;
        addresses.insert(text(&machine(&user, &id).await["ipaddress"]));
    }
    assert_eq!(json!(addresses), json!(["203.0.113.21", "203.0.113.22", "203.0.113.23"]));
    assert_eq!(user.only("listNetworks", "network", &[]).await["canusefordeploy"], false);
    let last = user.machine(&network, "d").await;
    assert_eq!(user.refused("deployVirtualMachine", &borrowed(&last, &[])).await.0, 530);
}

#[tokio::test(start_paused = true)]
async fn free_addresses_come_in_no_order_and_follow_from_the_seed() {
    let mut runs = Vec::new();
    for _ in 0..2 {
        let (world, network) = world(Networking::Advanced, false).await;
        let mut addresses = Vec::<std::net::Ipv4Addr>::new();
        for name in ["a", "b", "c", "d", "e", "f"] {
            let id = world.user().deploy(&network, name, &[("startvm", "false")]).await;
            addresses
                .push(text(&machine(&world.user(), &id).await["ipaddress"]).parse().expect("an address"));
        }
        runs.push(addresses);
    }
    assert!(!runs[0].is_sorted(), "{runs:?}");
    assert_eq!(runs[0], runs[1]);
}

#[tokio::test(start_paused = true)]
async fn names_and_addresses_are_unique_across_accounts_until_the_machine_is_expunged() {
    let (world, network) = world(Networking::Advanced, false).await;
    let (user, other) = (world.user(), world.caller("other"));
    let address = [("ipaddress", "198.19.0.50")];
    let first = user.deploy(&network, "first", &address).await;
    assert_eq!(other.call("listVirtualMachines", &[("networkid", &network)]).await, json!({}));
    let namesake = other.machine(&network, "first").await;
    assert_eq!(other.refused("deployVirtualMachine", &borrowed(&namesake, &[])).await.0, 431);
    user.run("destroyVirtualMachine", &[("id", &first)]).await;
    for (name, address) in [("taken", "198.19.0.50"), ("router", "198.19.0.10"), ("outside", "198.19.0.5")] {
        let wanted = other.machine(&network, name).await;
        let refusal =
            other.refused("deployVirtualMachine", &borrowed(&wanted, &[("ipaddress", address)])).await;
        assert_eq!((refusal.0, refusal.1), (530, Some(0)), "{name}");
    }
    let left = other.only("listVirtualMachines", "virtualmachine", &[("name", "taken")]).await;
    assert_eq!(left["state"], "Error");
    user.run("expungeVirtualMachine", &[("id", &first)]).await;
    other.deploy(&network, "first", &address).await;
}
