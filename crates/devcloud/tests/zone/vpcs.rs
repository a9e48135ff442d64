//! VPCs: what the routers of tiers get, owners, limits, versions and recovery. The conformance suite checks the replies.

use std::time::Duration;

use devcloud::driver::{EgressDefault, Network, Ports};
use devcloud::simulator::{Capacity, Latencies, Operation};
use devcloud::{CloudStackVersion, Records, Zone, ZoneConfig};
use serde_json::{Value, json};

use crate::kit::{self, Caller, World, borrowed, load_balancer_rule, ssh_forward, text};

const OFFERING: &str = "DefaultIsolatedNetworkOfferingForVpcNetworks";

impl Caller {
    async fn vpc_parameters(&self) -> Vec<(String, String)> {
        let offering =
            self.only("listVPCOfferings", "vpcoffering", &[("name", "Default VPC offering")]).await;
        let (offering, zone) = (text(&offering["id"]), self.zone_id().await);
        owned(&[("name", "v"), ("cidr", "10.8.0.0/16"), ("vpcofferingid", &offering), ("zoneid", &zone)])
    }

    async fn vpc(&self, more: &[(&str, &str)]) -> String {
        text(&self.run("createVPC", &borrowed(&self.vpc_parameters().await, more)).await.1["vpc"]["id"])
    }

    /// Returns the parameters of a tier with the range 10.8.`third`.0/24.
    async fn tier_parameters(&self, vpc: &str, third: u8, offering: &str) -> Vec<(String, String)> {
        let offering = self.only("listNetworkOfferings", "networkoffering", &[("name", offering)]).await;
        let zone = self.zone_id().await;
        owned(&[
            ("name", "t"),
            ("vpcid", vpc),
            ("zoneid", &zone),
            ("networkofferingid", &text(&offering["id"])),
            ("gateway", &format!("10.8.{third}.1")),
            ("netmask", "255.255.255.0"),
        ])
    }

    async fn tier(&self, vpc: &str, third: u8, more: &[(&str, &str)]) -> String {
        let parameters = self.tier_parameters(vpc, third, OFFERING).await;
        text(&self.call("createNetwork", &borrowed(&parameters, more)).await["network"]["id"])
    }

    async fn acl_list(&self, vpc: &str) -> String {
        text(&self.run("createNetworkACLList", &[("vpcid", vpc), ("name", "l")]).await.0["id"])
    }

    async fn vpc_address(&self, vpc: &str) -> String {
        text(&self.run("associateIpAddress", &[("vpcid", vpc)]).await.0["id"])
    }

    async fn tier_of(&self, address: &str) -> Value {
        self.only("listPublicIpAddresses", "publicipaddress", &[("id", address)]).await["associatednetworkid"]
            .clone()
    }
}

fn owned(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn with<'a>(first: &[(&'a str, &'a str)], more: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
    [first, more].concat()
}

fn router(world: &World, tier: &str) -> Network {
    world.driver.router(tier.parse().expect("an id")).expect("a running router")
}

async fn free_addresses(world: &World) -> Value {
    world.admin().call("listPublicIpAddresses", &[("state", "Free")]).await["count"].clone()
}

#[tokio::test(start_paused = true)]
async fn two_tiers_run_with_addresses_of_their_own() {
    let world = kit::world().await;
    let user = world.user();
    let vpc = user.vpc(&[]).await;
    let mut held = Vec::new();
    for third in [1, 2] {
        let tier = user.tier(&vpc, third, &[]).await;
        let (machine, address) =
            (user.deploy(&tier, &format!("m{third}"), &[]).await, user.vpc_address(&vpc).await);
        let more = [("networkid", tier.as_str()), ("cidrlist", "192.0.2.0/24")];
        let made =
            user.run("createPortForwardingRule", &with(&ssh_forward(&address, &machine), &more)).await.1;
        assert_eq!(made["portforwardingrule"]["cidrlist"], json!("192.0.2.0/24"));
        let router = router(&world, &tier);
        assert_eq!(router.addresses.iter().filter(|held| held.source_nat).count(), 1);
        assert_eq!((router.egress_default, router.acl), (EgressDefault::Allow, Some(Default::default())));
        assert_eq!((router.forwards[0].sources.len(), router.ingress.len()), (1, 0));
        held.extend(router.addresses.iter().map(|held| held.address));
        let firewall = [("ipaddressid", address.as_str()), ("protocol", "tcp")];
        assert_eq!(user.refused("createFirewallRule", &firewall).await.0, 530);
        user.only("listPublicIpAddresses", "publicipaddress", &[("associatednetworkid", &tier)]).await;
    }
    held.sort_unstable();
    held.dedup();
    assert_eq!(held.len(), 4, "no address is on two routers");
    let account = user.only("listAccounts", "account", &[]).await;
    assert_eq!((&account["iptotal"], &account["vpctotal"]), (&json!(3), &json!(1)));
    assert_eq!(user.call("listVirtualMachines", &[("vpcid", &vpc)]).await["count"], json!(2));
    user.run("restartVPC", &[("id", &vpc), ("cleanup", "true")]).await;
}

#[tokio::test(start_paused = true)]
async fn an_address_leaves_the_router_of_its_tier_with_its_last_use() {
    let world = kit::world().await;
    let user = world.user();
    let vpc = user.vpc(&[]).await;
    let (tier, address) = (user.tier(&vpc, 1, &[]).await, user.vpc_address(&vpc).await);
    let machine = user.deploy(&tier, "m", &[]).await;
    let in_tier = [("networkid", tier.as_str())];
    let on_router =
        async || (user.tier_of(&address).await == json!(tier), router(&world, &tier).addresses.len());

    let rule =
        user.run("createLoadBalancerRule", &with(&load_balancer_rule(&address, "80"), &in_tier)).await.0;
    let forward = user.run("createPortForwardingRule", &ssh_forward(&address, &machine)).await.0;
    user.run("deletePortForwardingRule", &[("id", &text(&forward["id"]))]).await;
    assert_eq!(on_router().await, (true, 2));
    user.run("deleteLoadBalancerRule", &[("id", &text(&rule["id"]))]).await;
    assert_eq!(on_router().await, (false, 1));

    user.call("enableStaticNat", &[("ipaddressid", &address), ("virtualmachineid", &machine), in_tier[0]])
        .await;
    assert_eq!(on_router().await, (true, 2));
    user.run("disableStaticNat", &[("ipaddressid", &address)]).await;
    assert_eq!(on_router().await, (false, 1));

    let forward = with(&ssh_forward(&address, &machine), &in_tier);
    world.driver.fail(Operation::Program, 1);
    user.fails("createPortForwardingRule", &forward).await;
    assert_eq!(on_router().await, (false, 1));

    let other = user.vpc_address(&vpc).await;
    user.run("createPortForwardingRule", &with(&ssh_forward(&other, &machine), &in_tier)).await;
    user.run("disassociateIpAddress", &[("id", &other)]).await;
    assert_eq!(user.call("listPortForwardingRules", &[]).await, json!({}));
    assert_eq!(on_router().await, (false, 1));

    user.run("createPortForwardingRule", &forward).await;
    user.run("destroyVirtualMachine", &[("id", &machine), ("expunge", "true")]).await;
    assert_eq!(on_router().await, (false, 1));
}

#[tokio::test(start_paused = true)]
async fn the_routers_of_all_tiers_with_a_list_get_its_rules_by_number() {
    let world = kit::world().await;
    let user = world.user();
    let vpc = user.vpc(&[]).await;
    let list = user.acl_list(&vpc).await;
    let of_list = ("aclid", list.as_str());
    let tiers = [user.tier(&vpc, 1, &[of_list]).await, user.tier(&vpc, 2, &[of_list]).await];
    user.deploy(&tiers[0], "a", &[]).await;
    user.deploy(&tiers[1], "b", &[]).await;
    let ssh = [of_list, ("protocol", "tcp"), ("startport", "22"), ("number", "20")];
    let ssh = text(&user.run("createNetworkACL", &ssh).await.0["id"]);
    for more in [
        [("number", "10"), ("action", "deny"), ("cidrlist", "192.0.2.0/24")],
        [("number", "5"), ("action", "deny"), ("cidrlist", "2001:db8::/32")],
        [("number", "1"), ("action", "deny"), ("traffictype", "egress")],
    ] {
        user.run("createNetworkACL", &with(&[of_list, ("protocol", "all")], &more)).await;
    }
    let incoming = |tier: &str| -> Vec<_> {
        let acl = router(&world, tier).acl.expect("an ACL");
        assert_eq!(acl.egress.len(), 1);
        acl.ingress.iter().map(|rule| (rule.allows, rule.protocol, rule.ports)).collect()
    };
    let (denied, allowed) = ((false, None, None), (true, Some(6), Some(Ports { first: 22, last: 22 })));
    assert_eq!([incoming(&tiers[0]), incoming(&tiers[1])], [[denied, allowed]; 2]);
    user.run("updateNetworkACLItem", &[("id", &ssh), ("number", "2")]).await;
    assert_eq!(incoming(&tiers[1]), [allowed, denied]);
    world.driver.fail(Operation::Program, 1);
    assert_eq!(user.fails("deleteNetworkACL", &[("id", &ssh)]).await.0, 530);
    assert_eq!(user.only("listNetworkACLs", "networkacl", &[("id", &ssh)]).await["state"], json!("Active"));
    assert_eq!(incoming(&tiers[0]), [allowed, denied]);
    user.run("deleteNetworkACL", &[("id", &ssh)]).await;
    assert_eq!(incoming(&tiers[0]), [denied]);
    let all = user.only("listNetworkACLLists", "networkacllist", &[("name", "default_allow")]).await;
    user.run("replaceNetworkACLList", &[("aclid", &text(&all["id"])), ("networkid", &tiers[0])]).await;
    assert_eq!([incoming(&tiers[0]), incoming(&tiers[1])], [[(true, None, None)], [denied]]);
}

#[tokio::test(start_paused = true)]
async fn invalid_acl_rules_are_refused() {
    let user = kit::world().await.user();
    let list = user.acl_list(&user.vpc(&[]).await).await;
    for (protocol, wrong) in [
        ("tcp", ("number", "0")),
        ("tcp", ("action", "maybe")),
        ("tcp", ("traffictype", "sideways")),
        ("tcp", ("cidrlist", "192.0.2.1")),
        ("tcp", ("startport", "65536")),
        ("tcp", ("icmptype", "8")),
        ("icmp", ("startport", "1")),
        ("all", ("startport", "1")),
        ("256", ("number", "1")),
    ] {
        let rule = [("aclid", list.as_str()), ("protocol", protocol), wrong];
        assert_eq!(user.refused("createNetworkACL", &rule).await.0, 431, "{rule:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_rule_for_a_tier_without_a_list_creates_the_list() {
    let user = kit::world().await.user();
    let tier = user.tier(&user.vpc(&[]).await, 1, &[]).await;
    let of_tier = [("networkid", tier.as_str())];
    assert_eq!(user.call("listNetworkACLs", &of_tier).await, json!({}));
    let rule = text(&user.run("createNetworkACL", &with(&of_tier, &[("protocol", "47")])).await.0["id"]);
    let tag = [("resourceids", rule.as_str()), ("resourcetype", "NetworkACL"), ("tags[0].key", "k")];
    user.run("createTags", &tag).await;
    assert_eq!(user.only("listNetworkACLs", "networkacl", &of_tier).await["tags"][0]["key"], json!("k"));
    let list = text(&user.only("listNetworkACLLists", "networkacllist", &of_tier).await["id"]);
    let renamed = user.run("updateNetworkACLList", &[("id", &list), ("name", "n")]).await.1;
    assert_eq!(renamed["networkacllist"]["name"], json!("n"));
}

#[tokio::test(start_paused = true)]
async fn a_vpc_has_three_tiers_and_an_account_has_a_limit_of_vpcs() {
    let world = kit::world().await;
    let (user, admin) = (world.user(), world.admin());
    let vpc = user.vpc(&[]).await;
    let foreign = user.acl_list(&user.vpc(&[]).await).await;
    let fourth = user.tier_parameters(&vpc, 4, OFFERING).await;
    assert_eq!(user.refused("createNetwork", &borrowed(&fourth, &[("aclid", &foreign)])).await.0, 431);
    for third in 1..=3 {
        user.tier(&vpc, third, &[]).await;
    }
    assert_eq!(user.refused("createNetwork", &borrowed(&fourth, &[])).await.0, 530);
    let domain = text(&user.only("listAccounts", "account", &[]).await["domainid"]);
    let limit = [("account", "mesostack"), ("domainid", &domain), ("resourcetype", "7"), ("max", "2")];
    admin.call("updateResourceLimit", &limit).await;
    assert_eq!(user.refused("createVPC", &borrowed(&user.vpc_parameters().await, &[])).await.0, 535);
}

#[tokio::test(start_paused = true)]
async fn other_accounts_neither_see_nor_change_a_vpc() {
    let world = kit::two_accounts().await;
    let (user, other) = (world.user(), world.caller("other"));
    let vpc = user.vpc(&[]).await;
    let list = user.acl_list(&vpc).await;
    let rule = text(&user.run("createNetworkACL", &[("aclid", &list), ("protocol", "all")]).await.0["id"]);
    for (command, id) in [("listVPCs", &vpc), ("listNetworkACLLists", &list), ("listNetworkACLs", &rule)] {
        assert_eq!(other.call(command, &[("id", id)]).await, json!({}), "{command}");
    }
    for (command, name, id) in [
        ("deleteVPC", "id", &vpc),
        ("associateIpAddress", "vpcid", &vpc),
        ("listNetworkACLLists", "vpcid", &vpc),
        ("listNetworkACLs", "aclid", &list),
        ("deleteNetworkACLList", "id", &list),
        ("deleteNetworkACL", "id", &rule),
    ] {
        assert_eq!(other.refused(command, &[(name, id)]).await.0, 531, "{command}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_project_is_deleted_with_its_vpc_and_frees_all_addresses() {
    let world = kit::world().await;
    let (admin, free) = (world.admin(), free_addresses(&world).await);
    let project = text(&admin.run("createProject", &[("name", "p"), ("displaytext", "p")]).await.0["id"]);
    let of_project = [("projectid", project.as_str())];
    let vpc = admin.vpc(&of_project).await;
    assert_eq!(admin.call("listVPCs", &[]).await, json!({}));
    let renamed = admin.run("updateVPC", &[("id", &vpc), ("name", "w")]).await.1;
    assert_eq!((&renamed["vpc"]["name"], &renamed["vpc"]["projectid"]), (&json!("w"), &json!(project)));
    let outside = admin.tier_parameters(&vpc, 1, OFFERING).await;
    assert_eq!(admin.refused("createNetwork", &borrowed(&outside, &[])).await.0, 431);
    let list = admin.acl_list(&vpc).await;
    let tier = admin.tier(&vpc, 1, &[of_project[0], ("aclid", &list)]).await;
    admin.deploy(&tier, "m", &of_project).await;
    admin.vpc_address(&vpc).await;
    admin.only("listEvents", "event", &[of_project[0], ("type", "VPC.UPDATE"), ("state", "Completed")]).await;
    admin.run("deleteProject", &[("id", &project), ("cleanup", "true")]).await;
    assert_eq!(admin.call("listVPCs", &[("id", &vpc)]).await, json!({}));
    assert_eq!(admin.call("listNetworkACLLists", &[("listall", "true")]).await["count"], json!(2));
    assert_eq!(free_addresses(&world).await, free);
}

#[tokio::test(start_paused = true)]
async fn a_kill_keeps_tiers_and_removes_their_unfinished_rules() {
    let world = kit::world().await;
    let user = world.user();
    let vpc = user.vpc(&[]).await;
    let (list, address) = (user.acl_list(&vpc).await, user.vpc_address(&vpc).await);
    let tier = user.tier(&vpc, 1, &[("aclid", &list)]).await;
    let machine = user.deploy(&tier, "m", &[]).await;
    let rule = [("aclid", list.as_str()), ("protocol", "tcp")];
    user.run("createNetworkACL", &rule).await;
    let before = router(&world, &tier);
    user.call("createNetworkACL", &rule).await;
    user.call("createPortForwardingRule", &with(&ssh_forward(&address, &machine), &[("networkid", &tier)]))
        .await;
    tokio::time::sleep(Duration::from_millis(1)).await;
    assert_eq!(user.tier_of(&address).await, json!(tier));

    let (driver, disk) = (std::sync::Arc::new(world.driver.fork()), world.disk.snapshot());
    let config = ZoneConfig { seed: Some(2), ..ZoneConfig::simulated_time() };
    let zone =
        Zone::open(config, driver.clone(), Records::memory(disk.clone())).await.expect("it opens again");
    let world = World { zone, driver, disk };
    assert_eq!(router(&world, &tier), before);
    assert_eq!(world.user().tier_of(&address).await, Value::Null);
    assert_eq!(world.user().call("listNetworkACLs", &[]).await["count"], json!(5), "four rules are built in");
}

#[tokio::test(start_paused = true)]
async fn older_versions_have_no_sources_in_forwards_and_one_purpose_for_an_address() {
    for cloudstack in [CloudStackVersion::V4_18, CloudStackVersion::V4_20] {
        let config = ZoneConfig { cloudstack, ..ZoneConfig::simulated_time() };
        let user = kit::world_with(config, Latencies::default(), Capacity::default()).await.user();
        let vpc = user.vpc(&[]).await;
        let (tier, address) = (user.tier(&vpc, 1, &[]).await, user.vpc_address(&vpc).await);
        let machine = user.deploy(&tier, "m", &[("startvm", "false")]).await;
        let more = [("networkid", tier.as_str()), ("cidrlist", "192.0.2.0/24")];
        let forward = ssh_forward(&address, &machine);
        let (code, _, why) = user.refused("createPortForwardingRule", &with(&forward, &more)).await;
        assert!(code == 431 && why.starts_with("Parameter cidrList is deprecated"), "{why}");
        let rule =
            user.run("createLoadBalancerRule", &with(&load_balancer_rule(&address, "80"), &more)).await.0;
        let change = [("id", rule["id"].as_str().expect("an id")), ("cidrlist", "10.0.0.0/8")];
        let changed = user.run("updateLoadBalancerRule", &change).await.1;
        assert_eq!(changed["loadbalancer"]["cidrlist"], json!("192.0.2.0/24"));
        let (code, _, why) = user.refused("createPortForwardingRule", &forward).await;
        assert!(code == 431 && why.ends_with("already used as Lb rather than PortForwarding"), "{why}");
    }
}
