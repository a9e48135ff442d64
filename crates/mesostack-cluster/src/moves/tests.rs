//! Room and forecasts. Whole moves run in `tests/simulated_cluster/moves.rs`.

use std::{net::Ipv4Addr, ops::RangeInclusive};

use mesos::{
    Address, AgentCapacity, Amounts, Constraint, DefinitionKind, Instance, Needs, RegisteredAgent,
    RoleQuotas, RunSpec,
};
use mesostack_config::Node;
use mesostack_node::{nodes::Workloads, placement::Rules};

use super::Layout;
use crate::{
    record::{MoveRecord, Record},
    test_model::{desired, desired_from_toml},
};

fn node(number: u16) -> Node {
    desired(1, 4).spec.agents().remove(usize::from(number) - 1)
}

/// Agents 1 and on, each with its rack and its unused processors.
fn agents(all: &[(&str, f64)]) -> Vec<AgentCapacity> {
    let agents = all.iter().zip(1..).map(|((rack, cpus), number)| AgentCapacity {
        agent: RegisteredAgent {
            id: format!("S{number}"),
            hostname: node(number).name(),
            address: Some(Address::new(node(number).address.to_string(), 5051)),
            active: true,
            deactivated: false,
            version: "1.11.0".to_owned(),
        },
        attributes: [("rack".to_owned(), (*rack).to_owned())].into(),
        unused: [("*".to_owned(), Amounts::of("cpus", *cpus))].into(),
        used: Amounts::default(),
        ports: vec![RangeInclusive::new(31000, 32000)],
        used_ports: Vec::new(),
        ..AgentCapacity::default()
    });
    agents.collect()
}

/// An application with a ready instance of one processor on each of these agents.
fn web(agents: &[u16], constraint: &[&str]) -> RunSpec {
    let word = |at: usize| constraint.get(at).copied().unwrap_or_default().to_owned();
    let constraints =
        constraint.first().map(|_| Constraint { field: word(0), operator: word(1), value: word(2) });
    let instance = |number| Instance {
        agent_id: format!("S{number}"),
        is_active: true,
        is_ready: true,
        ..Instance::default()
    };
    RunSpec {
        kind: DefinitionKind::App,
        id: "/web".to_owned(),
        labels: [].into(),
        wanted: agents.len().try_into().unwrap(),
        instances: agents.iter().map(instance).collect(),
        is_deploying: false,
        changed_at: None,
        last_failure: None,
        versions: Default::default(),
        needs: Needs {
            amounts: Amounts::of("cpus", 1.0),
            constraints: constraints.into_iter().collect(),
            roles: vec!["*".to_owned()],
            ..Needs::default()
        },
    }
}

fn layout<'a>(agents: &'a [AgentCapacity], specs: &'a [RunSpec], quotas: &'a RoleQuotas) -> Layout<'a> {
    Layout::new(agents, specs, Rules::without_file(quotas))
}

/// Describes what a replacement of the first agent costs.
fn cost(agents: &[AgentCapacity], spec: RunSpec) -> String {
    cost_with(agents, spec, &RoleQuotas::new())
}

fn cost_with(agents: &[AgentCapacity], spec: RunSpec, quotas: &RoleQuotas) -> String {
    let found = layout(agents, &[spec], quotas).forecast(&[], &[node(1)]);
    let losses = found.losses.iter().map(|loss| format!("{} {:?}", loss.instances, loss.cause));
    losses.chain(found.unmovable.keys().map(|_| "refused".to_owned())).collect()
}

#[test]
fn room_counts_only_on_agents_that_meet_the_constraints() {
    let all = agents(&[("a", 0.0), ("a", 1.0), ("b", 8.0)]);
    for (on, constraint, expected) in [
        (&[1, 1][..], &[][..], ""),
        (&[1, 1], &["rack", "CLUSTER", "a"], "1 NoRoom"),
        (&[1, 1, 1], &["rack", "CLUSTER", "a"], "refused"),
        (&[1, 1, 1], &["rack", "CLUSTER"], "refused"),
        (&[1, 1, 1], &["rack", "LIKE", "a|c"], "refused"),
        (&[1, 1, 1], &["rack", "LIKE", "[ab]"], ""),
        (&[1, 1, 1], &["rack", "UNLIKE", "b"], "refused"),
        (&[1, 1, 1], &["row", "UNLIKE", "b"], ""),
        (&[1], &["row", "IS", "1"], "1 NoRoom"),
        (&[1, 2], &["hostname", "UNIQUE"], ""),
        (&[1, 2, 3], &["hostname", "UNIQUE"], "1 NoRoom"),
        (&[1, 3], &["rack", "UNIQUE"], "1 NoRoom"),
        (&[1, 1, 3], &["rack", "MAX_PER", "3"], ""),
        (&[1, 1, 2, 2, 3, 3], &["hostname", "GROUP_BY", "3"], "refused"),
        (&[1, 3], &["hostname", "GROUP_BY", "3"], ""),
    ] {
        assert_eq!(cost(&all, web(on, constraint)), expected, "{on:?} {constraint:?}");
    }
}

#[test]
fn a_group_is_full_if_the_tasks_of_a_removed_agent_fit_only_on_a_replaced_agent() {
    let full = |unused_of_second| {
        let all = agents(&[("a", 2.0), ("a", unused_of_second), ("a", 0.0)]);
        layout(&all, &[web(&[3, 3], &[])], &RoleQuotas::new()).full_groups(&[node(3)], &[node(1)])
    };
    assert_eq!(full(1.0), [None].into());
    assert_eq!(full(2.0), [].into());
}

#[test]
fn reserved_resources_and_taken_ports_are_no_room() {
    let mut all = agents(&[("a", 0.0), ("a", 0.5)]);
    all[1].unused.insert("shop".to_owned(), Amounts::of("cpus", 0.5));
    let mut spec = web(&[1], &[]);
    assert_eq!(cost(&all, spec.clone()), "1 NoRoom");
    spec.needs.roles.push("shop".to_owned());
    spec.needs.host_ports = vec![31080];
    assert_eq!(cost(&all, spec.clone()), "");
    all[1].used_ports = vec![RangeInclusive::new(31080, 31080)];
    assert_eq!(cost(&all, spec), "1 NoRoom");
}

#[test]
fn the_forecast_names_why_an_application_gets_no_extra_instance() {
    let all = agents(&[("a", 0.0), ("a", 8.0)]);
    let changed = |change: fn(&mut RunSpec)| {
        let mut spec = web(&[1, 1], &[]);
        change(&mut spec);
        cost(&all, spec)
    };
    assert_eq!(changed(|spec| spec.needs.is_resident = true), "2 PersistentVolume");
    assert_eq!(changed(|spec| spec.needs.forbids_extra_instances = true), "1 NoExtraInstance");
    assert_eq!(changed(|spec| spec.wanted = 3), "1 Incomplete");
    assert_eq!(changed(|spec| spec.kind = DefinitionKind::Pod), "");
}

#[test]
fn agents_that_are_removed_together_are_no_room_for_each_other() {
    let all = agents(&[("a", 8.0), ("a", 8.0), ("a", 1.0)]);
    let spec = [web(&[1, 2], &[])];
    assert!(layout(&all, &spec, &RoleQuotas::new()).forecast(&[node(1)], &[]).unmovable.is_empty());
    assert_eq!(
        layout(&all, &spec, &RoleQuotas::new()).forecast(&[node(1), node(2)], &[]).unmovable["/web"],
        "agent-1, agent-2"
    );
}

#[test]
fn records_are_read_from_their_tags() {
    let raised = MoveRecord::Raised { application: "0123456789abcdef".to_owned(), raised: 8, own: 6 };
    for (record, key, value) in [
        (raised, "mesostack.moving.instances.0123456789abcdef.8", "6"),
        (MoveRecord::Deactivated(Ipv4Addr::new(10, 0, 0, 7)), "mesostack.moving.agent.10.0.0.7", "told"),
    ] {
        let key = key.to_owned();
        let value = value.to_owned();
        assert_eq!(Record::of([(key.clone(), value.clone())].into()).moves.first(), Some(&record));
        assert_eq!(record.tag(), (key, value));
    }
}

#[test]
fn an_application_is_crowded_only_if_it_may_run_on_another_agent_with_room() {
    let count = |room: f64, spec: RunSpec| {
        let capacity = mesos::Capacity { agents: agents(&[("a", 4.0), ("b", room)]), expects_agents: false };
        let instances =
            spec.instances.iter().map(|one| Instance { is_running: true, ..one.clone() }).collect();
        let run_specs = Some(vec![RunSpec { instances, ..spec }]);
        let answer = Workloads { capacity, run_specs, quotas: RoleQuotas::new() };
        super::crowded_applications(&answer, &desired(1, 4).spec).len()
    };
    let with = |change: fn(&mut Needs)| {
        let mut spec = web(&[1, 1], &[]);
        change(&mut spec.needs);
        spec
    };
    assert_eq!(count(1.0, web(&[1, 1], &[])), 1);
    assert_eq!(count(0.5, web(&[1, 1], &[])), 0);
    for spec in [
        web(&[1], &[]),
        web(&[1, 1, 2], &[]),
        web(&[1, 1], &["rack", "IS", "a"]),
        web(&[1, 1], &["hostname", "CLUSTER"]),
        with(|needs| needs.is_resident = true),
        with(|needs| needs.roles = vec!["web".to_owned()]),
    ] {
        assert_eq!(count(4.0, spec.clone()), 0, "{spec:?}");
    }
}

#[test]
fn instances_move_one_at_a_time_if_the_quota_allows_no_extra_instance() {
    let with_limit = |cpus| {
        let mut spec = web(&[1, 1], &[]);
        spec.needs.roles.push("shop".to_owned());
        let mut quotas = RoleQuotas::new();
        let quota = quotas.entry("shop".to_owned()).or_default();
        quota.limit = Amounts::of("cpus", cpus);
        quota.consumed = Amounts::of("cpus", 2.0);
        cost_with(&agents(&[("a", 0.0), ("a", 8.0)]), spec, &quotas)
    };
    assert_eq!([4.0, 2.0, 0.5].map(with_limit), ["", "1 Quota", "refused"]);
}

#[test]
fn the_full_share_of_a_team_costs_no_instance() {
    let mut spec = web(&[1, 1], &[]);
    spec.needs.roles.push("shop".to_owned());
    let mut quotas = RoleQuotas::new();
    let quota = quotas.entry("shop".to_owned()).or_default();
    quota.limit = Amounts::of("cpus", 2.0);
    quota.consumed = quota.limit;
    let (all, specs) = (agents(&[("a", 0.0), ("a", 8.0)]), [spec]);
    let losses = |team: &str| {
        let file = desired_from_toml(&format!("[tasks]\n[teams.{team}]\ncpus = 2"), "'10.0.0.0/8'").spec;
        Layout::new(&all, &specs, Rules::new(&quotas, &file)).forecast(&[], &[node(1)]).losses.len()
    };
    assert_eq!(["shop", "bank"].map(losses), [0, 1]);
}
