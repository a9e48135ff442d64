//! Pins what a step of each kind looks like in plans, events and journals.

use std::net::Ipv4Addr;

use cloudstack::Id;
use jiff::Timestamp;
use mesostack_config::{Node, SnapshotInterval};
use mesostack_node::{Ensemble, SSH_PORT};
use serde_json::json;

use super::*;
use crate::{
    plan::Plan,
    state::{FirewallRule, RuleLabel, Snapshot, SnapshotOrigin},
    test_model::{desired, named},
};

/// Returns a step of each kind, and more where the plan line depends on the data.
fn one_of_each() -> Vec<Action> {
    let desired = desired(3, 1);
    let node = |name: &str| desired.machine(name).expect("a wanted machine").node.clone();
    let master = node("mesos-master-1");
    let agent = node("mesos-agent-1");
    let text = str::to_owned;
    let id = |id: &str| Id::from(text(id));
    let names = |names: &[&str]| names.iter().map(|name| text(name)).collect::<Vec<_>>();
    let tags = vec![(text("key"), text("value"))];
    let stage = |masters, nodes: &[&Node]| Stage {
        ensemble: Ensemble::of(masters),
        nodes: nodes.iter().map(|node| (*node).clone()).collect(),
    };
    let remove_rule = |rule| Action::RemoveRule(RemoveRule { rule, id: id("1"), text: text("rule 7") });
    vec![
        Action::AwaitNetwork(AwaitNetwork),
        Action::CreateNetwork(CreateNetwork {
            name: text("mesos"),
            range: desired.range(),
            gateway: desired.gateway(),
            offering: named("offering"),
            zone: named("zone"),
            vpc: None,
        }),
        Action::WriteTags(WriteTags {
            set: tags.clone(),
            host_keys: names(&["mesos-agent-1"]),
            drop: names(&["old"]),
        }),
        Action::RegisterKeyPair(RegisterKeyPair { name: text("key") }),
        Action::CreateAffinityGroup(CreateAffinityGroup { name: text("mesos-masters"), non_strict: false }),
        Action::AcquireAddress(AcquireAddress),
        Action::AcquireGivenAddress(AcquireGivenAddress { address: [198, 18, 0, 7].into() }),
        Action::ReserveAddress(ReserveAddress { id: id("1"), address: [198, 18, 0, 7].into() }),
        Action::ClosePorts(ClosePorts::new(
            &FirewallRule { id: id("1"), open_ports: None, listed_sources: Vec::new(), text: text("tcp 80") },
            "not needed",
            RuleLabel::Firewall,
        )),
        Action::OpenPorts(OpenPorts::new(desired.open_ports[0].clone(), RuleLabel::Firewall)),
        Action::OpenEgress(OpenEgress { range: desired.range() }),
        Action::CreateLoadBalancerRule(CreateLoadBalancerRule {
            name: text("mesos"),
            public_port: 5050,
            private_port: 15050,
            sources: Vec::new(),
            replaces: None,
        }),
        Action::AssignLoadBalancerRule(AssignLoadBalancerRule {
            public_port: 5050,
            machines: names(&["mesos-master-1"]),
            fresh: true,
        }),
        Action::AssignLoadBalancerRule(AssignLoadBalancerRule {
            public_port: 5050,
            machines: names(&["mesos-master-1"]),
            fresh: false,
        }),
        remove_rule(RuleKind::Firewall),
        remove_rule(RuleKind::Egress),
        remove_rule(RuleKind::PortForwarding),
        remove_rule(RuleKind::LoadBalancer),
        Action::RemoveMember(RemoveMember {
            public_port: 5050,
            rule: id("1"),
            machine: id("2"),
            text: text("member 7"),
        }),
        Action::ReleaseAddress(ReleaseAddress { id: id("1"), text: text("public address 198.18.0.9") }),
        Action::MarkPendingRemoval(MarkPendingRemoval {
            host_names: names(&["mesos-agent-1"]),
            tags: tags.clone(),
        }),
        Action::Drain(Drain { host_name: text("mesos-agent-1"), node: agent.clone() }),
        Action::CheckQuorum(CheckQuorum { host_name: text("mesos-master-1"), node: master.clone() }),
        Action::RemoveMaster(RemoveMaster { host_name: text("mesos-master-1"), node: master.clone() }),
        Action::Discard(Discard {
            host_name: text("mesos-agent-1"),
            machine: id("1"),
            why: text("not needed"),
        }),
        Action::Deploy(Deploy {
            host_name: text("mesos-master-1"),
            node: master.clone(),
            offering: named("offering"),
            size: Default::default(),
            template: named("template"),
            apart: true,
        }),
        Action::Launch(Launch {
            host_name: text("mesos-agent-1"),
            node: agent.clone(),
            offering: named("offering"),
            size: Default::default(),
            template: named("template"),
        }),
        Action::CreatePortForwardingRule(CreatePortForwardingRule {
            host_name: text("mesos-master-1"),
            public_port: 2201,
            private_port: SSH_PORT,
        }),
        Action::CreatePortForwardingRule(CreatePortForwardingRule {
            host_name: text("mesos-master-1"),
            public_port: 5050,
            private_port: 5050,
        }),
        Action::OwnRules(OwnRules { address: Ipv4Addr::new(198, 18, 0, 10), left: None }),
        Action::OwnRules(OwnRules {
            address: Ipv4Addr::new(198, 18, 0, 10),
            left: Some(Ipv4Addr::new(198, 18, 0, 11)),
        }),
        Action::DeletePortForwardingRule(DeletePortForwardingRule {
            host_name: text("mesos-agent-1"),
            public_port: 2301,
            rule: id("1"),
            why: text("not needed"),
        }),
        Action::RecordsWritten(RecordsWritten),
        Action::Start(Start { host_name: text("mesos-agent-1"), fresh: true }),
        Action::Start(Start { host_name: text("mesos-agent-1"), fresh: false }),
        Action::InitializeRegistry(InitializeRegistry {
            host_names: names(&["mesos-master-1", "mesos-master-2"]),
        }),
        Action::SetUp(SetUp { host_name: text("mesos-agent-1"), node: agent.clone(), fresh: true }),
        Action::SetUp(SetUp { host_name: text("mesos-agent-1"), node: agent, fresh: false }),
        Action::RollOut(RollOut {
            host_names: names(&["mesos-master-1"]),
            stages: vec![stage(3, &[&master])],
        }),
        Action::RollOut(RollOut {
            host_names: names(&["mesos-master-1", "mesos-master-2"]),
            stages: vec![stage(2, &[&master]), stage(3, &[&master, &node("mesos-master-2")])],
        }),
        Action::AdmitOperators(AdmitOperators {
            added: names(&["bob"]),
            removed: names(&["ada"]),
            host_names: names(&["mesos-agent-1"]),
        }),
        Action::AwaitHealth(AwaitHealth { host_names: names(&["mesos-agent-1"]) }),
        Action::MarkSetUp(MarkSetUp { host_names: names(&["mesos-agent-1"]) }),
        Action::RemoveNodeTags(RemoveNodeTags {
            host_names: names(&["mesos-agent-1"]),
            tags: names(&["old"]),
        }),
        Action::CloseFirewalls(CloseFirewalls { host_names: names(&["mesos-master-1"]) }),
        Action::RemoveMasterTags(RemoveMasterTags { tags: names(&["old"]) }),
        Action::Destroy(Destroy { host_name: text("mesos-agent-1"), machine: id("1") }),
        Action::DeleteAffinityGroup(DeleteAffinityGroup {
            name: text("mesos-masters"),
            group: id("1"),
            why: None,
        }),
        Action::DeleteKeyPair(DeleteKeyPair { name: text("key"), tag: None }),
        Action::DeleteKeyPair(DeleteKeyPair { name: text("key"), tag: Some(text("old")) }),
        Action::DeleteNetwork(DeleteNetwork::new(text("mesos"), id("1"))),
        Action::JoinNetwork(JoinNetwork { network: named("office") }),
        Action::LeaveNetwork(LeaveNetwork { network: named("office") }),
        Action::ProvideAclList(ProvideAclList { vpc: named("vpc"), tier: None }),
        Action::ProvideAclList(ProvideAclList { vpc: named("vpc"), tier: Some(named("mesos")) }),
        Action::DeleteAclList(DeleteAclList { list: id("1") }),
        Action::AcquireOwnAddress(AcquireOwnAddress { address: None }),
        Action::ReleaseOwnAddress(ReleaseOwnAddress { id: id("1"), address: [198, 18, 0, 7].into() }),
        Action::OpenPorts(OpenPorts::new(desired.open_ports[0].clone(), RuleLabel::Acl)),
        Action::CreateLoadBalancerRule(CreateLoadBalancerRule {
            name: text("mesos"),
            public_port: 5050,
            private_port: 15050,
            sources: desired.spec.access.allow.clone(),
            replaces: Some(id("1")),
        }),
    ]
}

/// Returns a step of each kind that concerns data disks and their snapshots.
fn of_data_disks() -> Vec<Action> {
    let agent = || "mesos-agent-1".to_owned();
    let disk = || named("disk");
    let interval = SnapshotInterval::Daily;
    let snapshot = || Snapshot {
        id: "1".into(),
        name: "first".to_owned(),
        volume: disk().id,
        created: Timestamp::UNIX_EPOCH,
        size_gib: 10,
        origin: SnapshotOrigin::Policy,
        interval: Some(interval),
    };
    vec![
        CreateDataDisk {
            host_name: agent(),
            size_gib: 10,
            offering: Some(named("offering")),
            is_custom: true,
        }
        .into(),
        AttachDataDisk { host_name: agent(), disk: Some(disk()) }.into(),
        DeleteDataDisk { agent: Some(agent()), disk: disk(), with_cluster: false }.into(),
        CopySnapshot { agent: agent(), snapshot: snapshot() }.into(),
        SwitchDataDisk { agent: agent(), from: Some(disk()), to: None, agent_id: None }.into(),
        CreateTemporaryDisk { snapshot: snapshot() }.into(),
        AttachTemporaryDisk { disk: disk(), agent: agent() }.into(),
        DetachTemporaryDisk { disk: disk() }.into(),
        DeleteTemporaryDisk { disk: disk() }.into(),
        SetSnapshotPolicy { agent: agent(), interval, keep: 3, kept: Some(2) }.into(),
        DeleteSnapshotPolicy { disk: disk(), interval, policy: "1".into() }.into(),
        TakeSnapshot {
            agent: agent(),
            disk: disk(),
            snapshot: "first".to_owned(),
            origin: SnapshotOrigin::Backup,
        }
        .into(),
        DeleteSnapshot { agent: agent(), snapshot: snapshot() }.into(),
        MarkBackupFinished { agent: agent(), snapshot: "first".to_owned() }.into(),
        MarkRestore { set: Vec::new() }.into(),
    ]
}

fn of_shared_networks() -> [Action; 6] {
    let opening = desired(1, 0).open_ports[0].clone();
    [
        JoinSharedNetwork { network: named("shared"), range: desired(1, 0).range() }.into(),
        ProvideSecurityGroup {}.into(),
        DeleteSecurityGroups { names: vec!["mesostack-mesos-1-record".to_owned()] }.into(),
        AdmitSources { opening: opening.clone() }.into(),
        RefuseSources { opening }.into(),
        ReachNodes {}.into(),
    ]
}

#[test]
fn plans_and_events_of_each_kind_of_step_are_pinned() {
    let of_stops = [
        EndTasks { agents: Vec::new(), is_forced: false }.into(),
        Stop { host_name: "mesos-agent-1".to_owned() }.into(),
        ResumeTasks { agents: Vec::new() }.into(),
        AwaitService { nodes: Vec::new() }.into(),
    ];
    let range = RecordRange {
        group: Some("web".to_owned()),
        from: None,
        to: Some("2 to 5 agents, shrinks after 10m".to_owned()),
        set: Some(("key".to_owned(), "value".to_owned())),
        drop: Vec::new(),
    };
    let routine = ExpectRoutine {
        routine: mesostack_config::Routine::Backup,
        from: None,
        to: Some(mesostack_config::RoutineInterval { seconds: 86_400 }),
    };
    let lines = one_of_each()
        .into_iter()
        .chain(of_data_disks())
        .chain(of_stops)
        .chain([PreventDestruction.into(), AllowDestruction.into(), range.into()])
        .chain([ReplaceHostKeys { host_names: vec!["mesos-agent-1".to_owned()] }.into()])
        .chain([routine.into()])
        .chain(of_shared_networks())
        .map(|action| {
            let mut plan = Plan::default();
            plan.add(action.clone(), [], []);
            // What events and journals say, then what `plan --json` says: as text, since the order of the fields counts too.
            let event = json!({ "graph": plan.graph(), "needs_key": plan.needs_key() });
            let document = serde_json::to_string(&plan).expect("a document");
            format!("{}\n  {event}\n  {document}\n", action.kind())
        });
    insta::assert_snapshot!(lines.collect::<String>());
}
