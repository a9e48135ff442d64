//! Edits of `access.allow` in each kind of network: who is warned, and which commands leave them to `apply`.

use cloudstack::resource::*;
use mesostack::{
    cluster::RequestedChanges,
    operations::apply::{ApplyRequest, apply},
};

use crate::{
    account::{ALLOW, Account, Place},
    command::TestCommand,
    test_cluster::{TestCluster, stock_settings},
};

/// Creates a cluster with one master and one agent. Returns its file too.
async fn cluster_in(place: Place) -> (TestCluster, Account, String) {
    let zone = TestCluster::for_operations(stock_settings()).await;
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
    (command.is_dry_run, command.caller_address) = (true, Some([198, 18, 0, 1].into()));
    let mut operation = command.operation(zone, zone.client(), file);
    operation.desired.changes.prune = prune;
    let outcome = Box::pin(apply(&operation, ApplyRequest::default())).await.expect("a plan");
    let plan = outcome.expect("no question").planned.plan;
    assert!(!plan.is_empty(), "{plan}");
    plan.remarks.iter().any(|remark| remark.contains("cannot be reached from here"))
}

#[tokio::test(start_paused = true)]
async fn an_operator_who_is_about_to_lose_access_is_warned_in_each_kind_of_network() {
    for place in Place::ALL {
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
        let has_open_rule = place.is_tier() && !plan.drift.is_empty();
        assert!(!plan.closes_ports() && !has_open_rule, "{place:?}: {plan}");
    }
}
