//! Edits of `access.allow` in each kind of network: who is warned, and which commands leave them to `apply`.

use std::{net::Ipv4Addr, sync::Arc};

use cloudstack::resource::*;
use devcloud::InProcess;
use mesostack_cluster::RequestedChanges;

use crate::{
    account::{ALLOW, Account, Place},
    command::TestCommand,
    request::Request,
    rewritten_replies::RewrittenReplies,
    runs::apply_or_replace,
    shared_network::Filtering,
    test_cluster::{TestCluster, stock_settings},
};

/// Creates a cluster with one master and one agent. Returns its file too.
pub(crate) async fn cluster_in(place: Place) -> (TestCluster, Account, String) {
    let zone = TestCluster::for_operations(stock_settings()).await;
    if place == Place::Shared {
        zone.add_shared_network(Filtering::SecurityGroups).await;
    }
    let mut account = Account::open(zone.client(), zone.key.clone(), |_| None).await;
    account.nodes = zone.nodes.clone();
    account.prepare(place).await;
    let file = account.file(place, 1).replace("masters = 3", "masters = 1");
    // The account's file names a base template, and `heal` needs the image that the zone has registered.
    let (before, rest) = file.split_once("[image]").expect("the section");
    let file =
        format!("{before}[image]\nname = 'Debian 12'\n{}", &rest[rest.find('[').expect("another section")..]);
    account.apply(&file, RequestedChanges::default()).await;
    (zone, account, file)
}

/// Returns true if a dry run from 198.18.0.1 warns that it would lose its access.
async fn warns(zone: &TestCluster, file: &str, prune: bool) -> bool {
    let mut command = TestCommand::of(zone);
    command.is_dry_run = true;
    let mut operation = command.operation(zone, zone.client(), file);
    operation.desired.changes_mut().prune = prune;
    let outcome = Box::pin(apply_or_replace(&operation)).await.expect("a plan");
    let planned = outcome.expect("no question").planned;
    let plan = planned.plan();
    assert!(!plan.is_empty(), "{plan}");
    plan.remarks().iter().any(|remark| remark.contains("cannot be reached from here"))
}

#[tokio::test(start_paused = true)]
async fn an_operator_who_is_about_to_lose_access_is_warned_in_each_kind_of_network() {
    for place in Place::WITH_ROUTER {
        let (zone, _account, file) = cluster_in(place).await;
        assert!(warns(&zone, &file.replace(ALLOW, "allow = ['192.0.2.0/24']"), false).await, "{place:?}");
        assert!(!warns(&zone, &file.replace(ALLOW, "allow = ['198.18.0.1']"), false).await, "{place:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_operator_who_came_in_through_a_rule_or_a_list_of_others_is_warned() {
    for place in [Place::Isolated, Place::Vpc] {
        let (zone, account, file) = cluster_in(place).await;
        let file = file.replace(ALLOW, "allow = ['192.0.2.0/24']");
        let observed = account.apply(&file, RequestedChanges::default()).await;
        if place == Place::Vpc {
            let lists = account.client.list(&ListNetworkAclLists::new()).await.expect("a list");
            let open =
                lists.into_iter().find(|list| list.name == "default_allow").expect("CloudStack's list");
            account
                .run(ReplaceNetworkAclList::new(open.id, observed.network.expect("a tier").reference.id))
                .await;
        } else {
            let rule =
                CreateFirewallRule::new(&observed.public_address().expect("an address").id, Protocol::Tcp);
            account.run(rule.start_port(1_u16).end_port(9999_u16).cidr_list(["198.18.0.1/32"])).await;
        }
        assert!(warns(&zone, &file, true).await, "{place:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_repair_opens_nothing_for_an_edit_that_nobody_has_applied() {
    for place in Place::ALL {
        let (zone, account, file) = cluster_in(place).await;
        zone.destroy_machine("mesos-agent-1").await;
        let edited =
            file.replace(ALLOW, "allow = ['0.0.0.0/0']").replace("[ingress]", "[ingress]\nports = [8000]");
        assert!(zone.heal(&edited).await.healthy, "{place:?}");
        let (plan, ..) = account.plan(&file, RequestedChanges::default()).await;
        // Without a firewall rule, a load balancer rule of an isolated network opens nothing.
        let has_open_rule = place.is_tier() && !plan.drift().is_empty();
        assert!(!plan.closes_ports() && !has_open_rule, "{place:?}: {plan}");
    }
}

/// Returns true if the simulated router of the cluster's tier lets this address use SSH.
async fn admits(zone: &TestCluster, address: Ipv4Addr) -> bool {
    let tier = zone.network().await.expect("a tier").id.as_str().parse().expect("an id");
    let rules = zone.simulator.router(tier).and_then(|router| router.acl).expect("an ACL list").ingress;
    let mut for_tcp = rules.iter().filter(|rule| rule.protocol.is_none_or(|number| number == 6));
    for_tcp.find(|rule| rule.peers.iter().any(|peer| peer.contains(&address))).is_some_and(|rule| rule.allows)
}

#[tokio::test(start_paused = true)]
async fn apply_says_when_a_denial_in_the_acl_list_keeps_ssh_closed_and_locks_nobody_out() {
    let (finished, mut account, file) = cluster_in(Place::Vpc).await;
    let list = finished.network().await.and_then(|tier| tier.acl_id).expect("an ACL list");
    let operator = Ipv4Addr::new(198, 18, 0, 1);
    let newcomer = Ipv4Addr::new(198, 51, 100, 7);
    let mut failures = Vec::new();
    for (number, protocol, denied) in [
        (2_u32, Protocol::All, "0.0.0.0/0"),
        (2, Protocol::Tcp, "198.51.100.7/32"),
        (2, Protocol::Tcp, "10.0.0.0/8"),
        (2, Protocol::Udp, "0.0.0.0/0"),
        (100, Protocol::All, "0.0.0.0/0"),
    ] {
        for allow in ["'192.0.2.0/24', '198.51.100.0/24'", "'198.51.100.0/24'", "'0.0.0.0/0'"] {
            let zone = finished.fork().await;
            account.client = zone.client();
            account
                .run(
                    CreateNetworkAcl::new(&list, protocol.clone())
                        .number(number)
                        .action("deny")
                        .cidr_list([denied]),
                )
                .await;
            let file = file.replace("'192.0.2.0/24'", allow);
            let (plan, ..) = zone.plan(&zone.client(), &file).await;
            if plan.obstacles().is_empty() {
                zone.apply(&file).await;
            }
            let (next, ..) = zone.plan(&zone.client(), &file).await;
            let is_said = [plan, next].map(|plan| plan.to_string().contains("denies SSH"));
            let is_closed =
                !admits(&zone, newcomer).await || (denied, allow) == ("10.0.0.0/8", "'0.0.0.0/0'");
            let is_locked_out = !admits(&zone, operator).await;
            if is_said != [is_closed; 2] || is_locked_out {
                failures.push(format!(
                    "{number} {protocol} {denied}, {allow}: said: {is_said:?}, locked out: {is_locked_out}"
                ));
            }
            zone.apply(Request::pruned(file)).await;
            assert!(admits(&zone, newcomer).await && admits(&zone, operator).await, "{denied}, {allow}");
        }
    }
    assert_eq!(failures, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn acl_rules_with_negative_numbers_decide_first_and_in_their_order() {
    for actions in [["allow", "deny"], ["deny", "allow"]] {
        let zone = TestCluster::for_operations(stock_settings()).await;
        let mut account = Account::open(zone.client(), zone.key.clone(), |_| None).await;
        account.prepare(Place::ExistingTier).await;
        let lists = account.client.list(&ListNetworkAclLists::new()).await.expect("a list");
        let list = lists.into_iter().find(|list| list.name == "theirs").expect("the user's list").id;
        for (number, action) in [100_u32, 101].into_iter().zip(actions) {
            let rule = CreateNetworkAcl::new(&list, Protocol::All).number(number).action(action);
            account.run(rule.cidr_list(["0.0.0.0/0"])).await;
        }
        // The order is then -101, -100, and the user's rule 1, which allows SSH.
        account.client = zone.client_over(Arc::new(RewrittenReplies {
            zone: InProcess::new(zone.zone.clone()),
            command: "listNetworkACLs",
            words: (r#""number":10"#, r#""number":-10"#),
        }));
        let file = account.file(Place::ExistingTier, 1);
        let (plan, ..) = account.plan(&file, RequestedChanges::default()).await;
        let is_denied = plan.obstacles().iter().any(|obstacle| obstacle.path == "access.allow");
        assert_eq!(is_denied, actions[1] == "deny", "{actions:?}: {:?}", plan.obstacles());
    }
}
