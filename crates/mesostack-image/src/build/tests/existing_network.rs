//! Builds in an existing network: every change is undone at the end of the build, also while the network's
//! router starts.

use std::sync::Arc;

use cloudstack::{
    Id, JobLength,
    resource::{
        AssociateIpAddress, CreateFirewallRule, CreateNetwork, CreatePortForwardingRule,
        DeployVirtualMachine, ListNetworkOfferings, ListNetworks, ListPublicIpAddresses,
        ListServiceOfferings, ListTemplates, ListZones, Protocol, StartVirtualMachine, TemplateFilter,
    },
};
use tokio::sync::Notify;

use super::*;

/// Creates a network that belongs to the operator, with a running machine.
pub(super) async fn network_in_use(cloud: &SimulatedCloud) -> Id {
    let machine = network_with_a_machine(cloud).await;
    let start = StartVirtualMachine::new(&machine);
    cloud.client.run(&start, JobLength::Long, in_a_while()).await.unwrap();
    machine
}

async fn network_with_a_machine(cloud: &SimulatedCloud) -> Id {
    let client = &cloud.client;
    let zone = client.list(&ListZones::new()).await.unwrap().remove(0).id;
    let offering =
        client.list(&ListNetworkOfferings::new().name(&spec().network.offering)).await.unwrap().remove(0).id;
    let network = client.call(&CreateNetwork::new("office", &offering, &zone)).await.unwrap().id;
    let size = client.list(&ListServiceOfferings::new().name("t1.small")).await.unwrap().remove(0).id;
    let template = client
        .list(&ListTemplates::new(TemplateFilter::Executable).name("Debian 12"))
        .await
        .unwrap()
        .remove(0)
        .id;
    let command = DeployVirtualMachine::new(&zone, &size)
        .template_id(&template)
        .network_ids([&network])
        .name("printer")
        .start_vm(false);
    client.run(&command, JobLength::Long, in_a_while()).await.unwrap().id
}

fn spec_of_the_office() -> Spec {
    let mut spec = spec();
    spec.image.network = Some("office".into());
    spec
}

/// A zone with an existing network, the resources in it, and the number of calls made so far.
async fn office() -> (SimulatedCloud, Vec<String>, usize) {
    let cloud = SimulatedCloud::start().await;
    network_in_use(&cloud).await;
    let before = cloud.contents().await;
    let calls = cloud.transport.calls().len();
    (cloud, before, calls)
}

/// Calls of a successful build in the existing network.
async fn calls_of_a_build() -> Vec<String> {
    let (cloud, before, calls) = office().await;
    let outcome = cloud
        .builder(&FakeMachines::default())
        .build(&spec_of_the_office(), &recipe().await, &options())
        .await;
    assert_eq!(outcome.unwrap().leftovers, None);
    let made = cloud.transport.calls().split_off(calls);
    assert_eq!(cloud.contents().await, before);
    made
}

#[tokio::test(start_paused = true)]
async fn the_record_of_open_ports_is_created_first_and_removed_last() {
    let calls = calls_of_a_build().await;
    let first = |command: &str| calls.iter().position(|call| call == command).unwrap();
    let last = |command: &str| calls.iter().rposition(|call| call == command).unwrap();
    assert!(first("deployVirtualMachine") < first("createPortForwardingRule"));
    assert!(first("createPortForwardingRule") < first("createFirewallRule"));
    assert!(last("deleteFirewallRule") < last("deletePortForwardingRule"));
    assert!(last("deletePortForwardingRule") < last("destroyVirtualMachine"));
}

#[tokio::test(start_paused = true)]
async fn a_call_refused_anywhere_leaves_the_network_as_it_was() {
    let recipe = recipe().await;
    let calls = calls_of_a_build().await;
    let published = calls.iter().position(|call| call == "updateTemplate").unwrap() + 1;
    for at in 1..=calls.len() {
        let (cloud, before, earlier) = office().await;
        cloud.transport.set_fault(CallFault::Refused(earlier + at));
        let outcome =
            cloud.builder(&FakeMachines::default()).build(&spec_of_the_office(), &recipe, &options()).await;
        cloud.transport.set_fault(CallFault::None);
        // A role may forbid to read the limits.
        let is_built = at > published || calls[at - 1] == "listAccounts";
        assert_eq!(outcome.is_ok(), is_built, "{} {at}: {:?}", calls[at - 1], outcome.err());
        assert_eq!(cloud.contents().await, before, "{} {at}", calls[at - 1]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_reply_lost_anywhere_leaves_the_network_as_it_was() {
    let recipe = recipe().await;
    let calls = calls_of_a_build().await;
    for at in 1..=calls.len() {
        let (cloud, before, earlier) = office().await;
        cloud.transport.set_fault(CallFault::Lost(earlier + at));
        let outcome =
            cloud.builder(&FakeMachines::default()).build(&spec_of_the_office(), &recipe, &options()).await;
        cloud.transport.set_fault(CallFault::None);
        assert_eq!(cloud.contents().await, before, "{} {at}: {:?}", calls[at - 1], outcome.err());
    }
}

#[tokio::test(start_paused = true)]
async fn cancelled_at_any_call_it_leaves_the_network_as_it_was() {
    let recipe = recipe().await;
    let calls = calls_of_a_build().await;
    for at in 1..=calls.len() {
        let (cloud, before, earlier) = office().await;
        let builder = cloud.builder(&FakeMachines::default());
        cloud.transport.set_fault(CallFault::Cancel(earlier + at, builder.stop.clone()));
        let outcome = builder.build(&spec_of_the_office(), &recipe, &options()).await;
        assert!(matches!(outcome, Ok(_) | Err(Error::Cancelled { .. })), "{at}: {outcome:?}");
        assert_eq!(cloud.contents().await, before, "{} {at}", calls[at - 1]);
    }
}

#[tokio::test(start_paused = true)]
async fn killed_at_any_call_the_next_gc_leaves_the_network_as_it_was() {
    let recipe = recipe().await;
    let calls = calls_of_a_build().await;
    for at in 1..=calls.len() {
        let (cloud, before, earlier) = office().await;
        let reached = Arc::new(Notify::new());
        cloud.transport.set_fault(CallFault::Notify(earlier + at, reached.clone()));
        {
            let builder = cloud.builder(&FakeMachines::default());
            let spec = spec_of_the_office();
            let options = options();
            tokio::select! {
                outcome = builder.build(&spec, &recipe, &options) => panic!("call {at} was never made: {outcome:?}"),
                () = reached.notified() => {}
            }
        }
        for left in leftover::find(&cloud.client).await.unwrap() {
            remove(&cloud, &left.build).await;
        }
        assert_eq!(cloud.contents().await, before, "{} {at}", calls[at - 1]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_build_leaves_the_network_as_it_was_for_every_access() {
    for (access, mark) in [
        (BuildAccess::PortForwarding, Some("BUILD_KEY=")),
        (BuildAccess::GuestAddress, None),
        (BuildAccess::GuestAddress, Some("BUILD_KEY=")),
    ] {
        let (cloud, before, _) = office().await;
        let mut spec = spec_of_the_office();
        spec.image.access = access;
        let machines = FakeMachines { fail: mark, ..FakeMachines::default() };
        let outcome = cloud.builder(&machines).build(&spec, &recipe().await, &options()).await;
        assert_eq!(outcome.is_ok(), mark.is_none(), "{:?}", outcome.err());
        assert_eq!(cloud.contents().await, before, "{access:?} {mark:?}");
        let port = machines.calls()[0].rsplit(':').next().unwrap().parse::<u16>().unwrap();
        match access {
            BuildAccess::GuestAddress => assert_eq!(port, 22),
            _ => assert!((50_000..60_000).contains(&port), "{port}"),
        }
    }
}

/// Two public ports are forwarded to a machine that does not belong to the build.
#[tokio::test(start_paused = true)]
async fn ports_that_lead_elsewhere_are_not_closed() {
    let cloud = SimulatedCloud::start().await;
    let printer = network_in_use(&cloud).await;
    let client = &cloud.client;
    let address = client.list(&ListPublicIpAddresses::new()).await.unwrap().remove(0);
    let rule = CreateFirewallRule::new(&address.id, Protocol::Tcp).start_port(50_000u16).end_port(50_001u16);
    client.run(&rule, JobLength::Short, in_a_while()).await.unwrap();
    let forward = CreatePortForwardingRule::new(&address.id, Protocol::Tcp, 50_000u16, &printer, 9100u16)
        .open_firewall(false);
    client.run(&forward, JobLength::Short, in_a_while()).await.unwrap();
    let before = cloud.contents().await;
    let ip = address.ip_address.unwrap();
    leftover::close_ports(client, &BuildId::random(), None, ip, 50_000, in_a_while()).await.unwrap();
    assert_eq!(cloud.contents().await, before);
}

#[tokio::test(start_paused = true)]
async fn a_router_that_starts_at_any_call_is_waited_for() {
    let spec = spec_of_the_office();
    let recipe = recipe().await;
    let mut at = 1;
    loop {
        let cloud = SimulatedCloud::start().await;
        let printer = network_with_a_machine(&cloud).await;
        let client = &cloud.client;
        let network = client.list(&ListNetworks::new()).await.unwrap().remove(0).id;
        let address = AssociateIpAddress::new().network_id(&network);
        client.run(&address, JobLength::Short, in_a_while()).await.unwrap();
        let before = cloud.contents().await;

        let earlier = cloud.transport.calls().len();
        let reached = Arc::new(Notify::new());
        cloud.transport.set_fault(CallFault::Notify(earlier + at, reached.clone()));
        let somebody = async {
            reached.notified().await;
            client.start(&StartVirtualMachine::new(&printer)).await.unwrap();
        };
        let builder = cloud.builder(&FakeMachines::default());
        let options = options();
        let (built, ()) = tokio::join!(builder.build(&spec, &recipe, &options), somebody);
        assert_eq!(built.unwrap().leftovers, None, "call {at}");
        assert_eq!(cloud.contents().await, before, "call {at}");
        // From here on, the build's own machine implements the network.
        if cloud.transport.calls()[earlier + at - 1] == "startVirtualMachine" {
            break;
        }
        at += 1;
    }
    assert!(at > 8, "{at}");
}
