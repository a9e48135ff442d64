//! Clusters in a VPC and in an existing network: what is refused beforehand, and what stays the user's.

use std::{sync::Arc, time::Duration};

use cloudstack::{Id, resource::*};
use devcloud::{InProcess, ZoneConfig};
use mesostack_cluster::RequestedChanges;
use tokio::time::sleep;

use crate::{
    account::{ALLOW, Account, Place, RANGE},
    crashes::kill::kill_after_polls,
    rewritten_replies::RewrittenReplies,
    test_cluster::{TestCluster, stock_settings},
};

async fn prepared(config: ZoneConfig, place: Place) -> (TestCluster, Account) {
    let zone = TestCluster::with(config).await;
    let account = Account::open(zone.client(), zone.key.clone(), |_| None).await;
    account.prepare(place).await;
    (zone, account)
}

async fn office(account: &Account) -> Network {
    account.client.list(&ListNetworks::new()).await.expect("a list").remove(0)
}

/// Returns the obstacles of a plan as text. Asserts that there are some.
async fn refusal(account: &Account, file: &str) -> String {
    let (plan, ..) = account.plan(file, RequestedChanges::default()).await;
    assert!(!plan.obstacles().is_empty() && plan.steps().is_empty(), "{plan}");
    let obstacles = plan.obstacles();
    let texts = obstacles
        .iter()
        .map(|one| format!("{}: {} ({})\n", one.path, one.message, one.help.as_deref().unwrap_or("")));
    texts.collect()
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "{text}");
}

#[tokio::test(start_paused = true)]
async fn taken_addresses_and_names_are_refused_with_free_ones() {
    let (_zone, account) = prepared(stock_settings(), Place::ExistingNetwork).await;
    let network = office(&account).await.id;
    let file = account.file(Place::ExistingNetwork, 2);
    account.deploy("database", &network, [10, 9, 1, 21]).await;
    account.deploy("mesos-agent-2", &network, [10, 9, 1, 3]).await;
    assert_has(
        &refusal(&account, &file).await,
        &[
            "database has the address 10.9.1.21 of master-2",
            "`first_master = 4`",
            "with the names mesos-agent-2",
        ],
    );
    assert_has(
        &refusal(&account, &file.replace(RANGE, "172.16.0.0/24")).await,
        &["write `range = \"10.9.1.0/24\"`"],
    );
    assert_has(&refusal(&account, &file.replace("'office'", "'ofice'")).await, &["did you mean office?"]);
    // A machine with a node's name is not the cluster's for that reason alone.
    let before = account.resources().await;
    let file = format!("{}first_master = 4\n", account.file(Place::ExistingNetwork, 1));
    account.apply(&file, RequestedChanges { prune: true, ..RequestedChanges::default() }).await;
    account.destroy(&file).await;
    assert_eq!(account.resources().await, before);
}

#[tokio::test(start_paused = true)]
async fn a_new_agent_gets_another_address_if_a_later_machine_has_taken_its_own() {
    let (_zone, account) = prepared(ZoneConfig::simulated_time(), Place::ExistingNetwork).await;
    account.apply(&account.file(Place::ExistingNetwork, 1), RequestedChanges::default()).await;
    account.deploy("later", &office(&account).await.id, [10, 9, 1, 101]).await;
    let observed = account.apply(&account.file(Place::ExistingNetwork, 2), RequestedChanges::default()).await;
    let address = observed.machine("mesos-agent-2").and_then(|machine| machine.address).expect("an address");
    let known = account.nodes.substitutes.lock().expect("no panic")["master-1"].clone();
    assert!(
        address.octets()[3] < 100 && known.contains(&format!("{address} mesos-agent-2")),
        "{address}: {known}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_stock_account_can_create_the_cluster_again_in_its_existing_network() {
    let (_zone, account) = prepared(stock_settings(), Place::ExistingTier).await;
    let file = account.file(Place::ExistingTier, 1);
    for _ in 0..2 {
        let observed = account.apply(&file, RequestedChanges::default()).await;
        assert!(observed.machines.iter().all(|machine| machine.name_in_cloud.is_none()));
        account.destroy(&file).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_network_that_has_never_run_gets_a_source_nat_address_beside_the_clusters() {
    let (_zone, account) = prepared(ZoneConfig::simulated_time(), Place::Isolated).await;
    account.create_network(None).await;
    let file = account
        .file(Place::ExistingNetwork, 0)
        .replace("[ingress]", "public_address = '198.18.0.17'\n[ingress]");
    let (plan, ..) = account.plan(&file, RequestedChanges::default()).await;
    assert!(
        plan.remarks().iter().any(|remark| remark.contains("egress rules do not let all traffic out")),
        "{plan}"
    );
    let observed = account.apply(&file, RequestedChanges::default()).await;
    assert!(
        observed
            .public_address()
            .is_some_and(|own| own.address.octets() == [198, 18, 0, 17] && !own.source_nat)
    );
    account.destroy(&file).await;
    let given = ListPublicIpAddresses::new().ip_address([198, 18, 0, 17]).allocated_only(false);
    assert_eq!(account.client.list(&given).await.expect("a list")[0].state, "Reserved");
}

#[tokio::test(start_paused = true)]
async fn a_cluster_whose_first_run_has_only_joined_its_network_is_protected() {
    let (_zone, account) = prepared(stock_settings(), Place::ExistingNetwork).await;
    let network = account.client.list(&ListNetworks::new()).await.expect("a list").remove(0).id;
    let tags = [("mesostack.existing", "mesos")].into_iter().collect::<cloudstack::TagList>();
    account.run(CreateTags::new(vec![network], "Network", tags)).await;
    let observed = account.apply(&account.file(Place::ExistingNetwork, 0), RequestedChanges::default()).await;
    assert!(observed.protection().required.password);
}

#[tokio::test(start_paused = true)]
async fn a_file_that_names_another_kind_of_network_neither_changes_nor_destroys_the_cluster() {
    for (place, other, help) in [
        (Place::ExistingNetwork, Place::Isolated, "write `existing = true`"),
        (Place::Isolated, Place::ExistingNetwork, "remove `existing`"),
        (Place::Vpc, Place::Isolated, "write `vpc = \"shop\"`"),
    ] {
        let (_zone, account) = prepared(stock_settings(), place).await;
        account.apply(&account.file(place, 0), RequestedChanges::default()).await;
        assert_has(&refusal(&account, &account.file(other, 0)).await, &[help]);
        let (plan, ..) = account.plan_destruction(&account.file(other, 0)).await;
        assert!(plan.steps().is_empty() && !plan.obstacles().is_empty(), "{plan}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_second_cluster_and_a_rule_of_others_at_the_clusters_address_are_refused() {
    let (_zone, account) = prepared(stock_settings(), Place::ExistingNetwork).await;
    let file = account.file(Place::ExistingNetwork, 0);
    let observed = account.apply(&file, RequestedChanges::default()).await;
    assert_has(&refusal(&account, &format!("{file}name = 'other'\n")).await, &["has the cluster mesos"]);
    let neighbour = account
        .client
        .list(&ListVirtualMachines::new().name("neighbour"))
        .await
        .expect("a list")
        .remove(0)
        .id;
    let address = &observed.public_address().expect("an address").id;
    account
        .run(
            CreatePortForwardingRule::new(address, Protocol::Tcp, 99_u16, neighbour, 22_u16)
                .open_firewall(false),
        )
        .await;
    account.run(CreateLoadBalancerRule::new("shop", address, 98_u16, 80_u16, Algorithm::RoundRobin)).await;
    let before = account.resources().await;
    account.apply(&file, RequestedChanges { prune: true, ..RequestedChanges::default() }).await;
    assert_eq!(account.resources().await, before);
    let (plan, ..) = account.plan_destruction(&file).await;
    assert_has(&plan.obstacles()[0].message, &["98 → load balancer rule shop, 99 → neighbour"]);
}

#[tokio::test(start_paused = true)]
async fn a_tier_that_cloudstack_would_refuse_is_refused_with_a_free_range() {
    let (_zone, account) = prepared(stock_settings(), Place::ExistingTier).await;
    let file = account.file(Place::Vpc, 0).replace("'office'", "'mesos'");
    assert_has(
        &refusal(&account, &file).await,
        &["overlaps 10.9.1.0/24, the range of the tier office", "10.9.0.0/24"],
    );
    assert_has(
        &refusal(&account, &file.replace(RANGE, "172.16.0.0/24")).await,
        &["is outside of 10.9.0.0/16"],
    );
    assert_has(&refusal(&account, &file.replace("'shop'", "'shob'")).await, &["did you mean shop?"]);
}

async fn give_list(account: &Account, name: &str) -> Id {
    let lists = account.client.list(&ListNetworkAclLists::new()).await.expect("a list");
    let list = lists.into_iter().find(|list| list.name == name).expect(name).id;
    account.run(ReplaceNetworkAclList::new(&list, office(account).await.id)).await;
    list
}

#[tokio::test(start_paused = true)]
async fn the_acl_list_of_an_existing_tier_has_to_let_ssh_in() {
    let (_zone, account) = prepared(stock_settings(), Place::ExistingTier).await;
    let file = account.file(Place::ExistingTier, 0);
    give_list(&account, "default_deny").await;
    assert_has(&refusal(&account, &file).await, &["does not let SSH in from 192.0.2.0/24, 198.18.0.1/32"]);
    let list = give_list(&account, "default_allow").await;
    account.apply(&file, RequestedChanges::default()).await;
    assert_eq!(office(&account).await.acl_id, Some(list));
}

#[tokio::test(start_paused = true)]
async fn an_acl_list_that_denies_outgoing_traffic_gets_a_remark() {
    let (_zone, account) = prepared(stock_settings(), Place::ExistingTier).await;
    let file = account.file(Place::ExistingTier, 0);
    let remarks = async || account.plan(&file, RequestedChanges::default()).await.0.remarks().concat();
    assert!(!remarks().await.contains("traffic out"));
    let list = office(&account).await.acl_id.expect("a list");
    account.run(CreateNetworkAcl::new(list, Protocol::All).action("deny").traffic_type("egress")).await;
    assert_has(&remarks().await, &["the tier's ACL list do not let all traffic out"]);
}

#[tokio::test(start_paused = true)]
async fn the_clusters_tier_gets_its_acl_list_back() {
    let (_zone, account) = prepared(stock_settings(), Place::Vpc).await;
    let file = account.file(Place::Vpc, 0);
    let own = account.apply(&file, RequestedChanges::default()).await.acl_lists;
    give_list(&account, "default_allow").await;
    account.apply(&file, RequestedChanges::default()).await;
    assert_eq!(Vec::from_iter(office(&account).await.acl_id), own);
}

#[tokio::test(start_paused = true)]
async fn an_older_server_is_refused_only_where_it_cannot_enforce_the_list() {
    // devcloud's older versions have no offering for tiers with conserve mode.
    let (zone, mut account) = prepared(ZoneConfig::simulated_time(), Place::ExistingTier).await;
    let words = ("\"cloudstackversion\":\"4.22", "\"cloudstackversion\":\"4.18");
    let old =
        RewrittenReplies { zone: InProcess::new(Arc::clone(&zone.zone)), command: "listCapabilities", words };
    account.client = zone.client_over(Arc::new(old));
    let file = account.file(Place::ExistingTier, 0);
    assert_has(&refusal(&account, &file).await, &["cannot enforce `access.allow`", "4.19.2"]);
    assert!(
        !refusal_if_any(&account, &file.replace(ALLOW, "allow = ['0.0.0.0/0']"))
            .await
            .contains("cannot enforce")
    );
    assert!(!refusal_if_any(&account, &account.file(Place::Vpc, 0)).await.contains("cannot enforce"));
}

#[tokio::test(start_paused = true)]
async fn a_plan_warns_of_a_vpcs_redundant_routers_that_keep_old_leases() {
    let (zone, mut account) = prepared(stock_settings(), Place::Vpc).await;
    let file = account.file(Place::Vpc, 0);
    account.apply(&file, RequestedChanges::default()).await;
    // devcloud's VPCs have one router.
    let one_router = r#""redundantvpcrouter":false"#;
    for (routers, warns) in [(one_router, false), (r#""redundantvpcrouter":true"#, true)] {
        let words = (r#""cloudstackversion":"4.22"#, r#""cloudstackversion":"4.20"#);
        let old = RewrittenReplies {
            zone: InProcess::new(Arc::clone(&zone.zone)),
            command: "listCapabilities",
            words,
        };
        let replies = RewrittenReplies { zone: old, command: "listVPCs", words: (one_router, routers) };
        account.client = zone.client_over(Arc::new(replies));
        let (plan, ..) = account.plan(&file, RequestedChanges::default()).await;
        assert_eq!(plan.remarks().iter().any(|remark| remark.contains("redundant routers")), warns, "{plan}");
    }
}

async fn refusal_if_any(account: &Account, file: &str) -> String {
    format!("{:?}", account.plan(file, RequestedChanges::default()).await.0.obstacles())
}

#[tokio::test(start_paused = true)]
async fn runs_that_are_killed_at_any_time_leave_no_address_and_no_acl_list() {
    for place in [Place::ExistingNetwork, Place::Vpc] {
        let (_zone, account) = prepared(ZoneConfig::simulated_time(), place).await;
        let before = account.resources().await;
        let file = account.file(place, 0).replace("masters = 3", "masters = 1");
        // The network, the ACL list and the address come first in an apply, and last in a destruction.
        for polls in (2..60).step_by(3) {
            kill_after_polls(polls, account.apply(&file, RequestedChanges::default())).await;
            sleep(Duration::from_secs(60)).await;
            for polls in (2..).step_by(2) {
                if kill_after_polls(polls, account.destroy(&file)).await.is_some() {
                    break;
                }
                sleep(Duration::from_secs(60)).await;
            }
            assert_eq!(account.resources().await, before, "{place:?}, killed after {polls} polls");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_recorded_address_that_serves_another_tier_is_not_the_clusters() {
    let (_zone, account) = prepared(ZoneConfig::simulated_time(), Place::ExistingTier).await;
    let file = account.file(Place::Vpc, 0).replace("'office'", "'mesos'").replace(RANGE, "10.9.2.0/24");
    let own = account
        .apply(&file, RequestedChanges::default())
        .await
        .public_address()
        .cloned()
        .expect("an address");
    // A run that was killed before it acquired the address leaves the same tag.
    account.run(DisassociateIpAddress::new(own.id)).await;
    let neighbour =
        account.client.list(&ListVirtualMachines::new().name("neighbour")).await.expect("a list").remove(0);
    let vpc = account.client.list(&ListVpcs::new()).await.expect("a list").remove(0).id;
    let theirs = account.run(AssociateIpAddress::new().vpc_id(vpc).ip_address(own.address)).await.id;
    let rule = CreatePortForwardingRule::new(&theirs, Protocol::Tcp, 99_u16, &neighbour.id, 22_u16);
    account.run(rule.network_id(&neighbour.nic[0].network_id)).await;
    account.destroy(&file).await;
    assert_eq!(
        account
            .client
            .list(&ListPortForwardingRules::new().ip_address_id(theirs))
            .await
            .expect("a list")
            .len(),
        1
    );
}

#[tokio::test(start_paused = true)]
async fn a_new_tier_may_have_the_name_of_a_network_outside_of_its_vpc() {
    for place in [Place::ExistingTier, Place::ExistingNetwork] {
        let (_zone, account) = prepared(ZoneConfig::simulated_time(), place).await;
        let file = account.file(Place::Vpc, 0).replace("shop", account.create_vpc().await.as_str());
        let before = account.resources().await;
        let (plan, desired, observed) = account.plan(&file, RequestedChanges::default()).await;
        account.carry_out(plan, desired, observed).await;
        let (next, ..) = account.plan(&file, RequestedChanges::default()).await;
        assert!(next.is_empty() && next.obstacles().is_empty(), "{next}");
        assert!(
            matches!(&next.drift()[..], [only] if only.note.contains("has the name office too")),
            "{next}"
        );
        account.destroy(&file).await;
        assert_eq!(account.resources().await, before, "{place:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_refusal_of_a_tiers_name_names_its_vpc_and_advises_no_adoption() {
    let (_zone, account) = prepared(stock_settings(), Place::ExistingTier).await;
    for place in [Place::Vpc, Place::Isolated] {
        let said = refusal(&account, &account.file(place, 0)).await;
        assert!(said.contains("is a tier of the VPC shop") && !said.contains("adopt"), "{said}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_refusal_of_an_address_names_the_vpc_that_has_the_address() {
    let (_zone, account) = prepared(stock_settings(), Place::Isolated).await;
    let vpc = account.create_vpc().await;
    let source_nat = account.client.list(&ListPublicIpAddresses::new()).await.expect("a list").remove(0);
    let unused = account.run(AssociateIpAddress::new().vpc_id(vpc)).await;
    let file = |place, address: &PublicIpAddress| {
        let line = format!("[network]\npublic_address = '{}'", address.ip_address.expect("an address"));
        account.file(place, 0).replace("[network]", &line)
    };
    for place in [Place::Vpc, Place::Isolated] {
        for (address, advice) in [(&unused, "release the address"), (&source_nat, "source NAT")] {
            assert_has(
                &refusal(&account, &file(place, address)).await,
                &["the VPC shop has the public address", advice],
            );
        }
    }
    account.run(DisassociateIpAddress::new(&unused.id)).await;
    account.client.call(&ReserveIpAddress::new(&unused.id)).await.expect("reserved");
    account.apply(&file(Place::Vpc, &unused), RequestedChanges::default()).await;
}
