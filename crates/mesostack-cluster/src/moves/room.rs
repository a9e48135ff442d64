//! Room for the replacements of instances on the agents that stay.

use std::{collections::HashMap, net::Ipv4Addr};

use mesos::{AgentCapacity, AgentResources, Amounts, DefinitionKind, Instance, RunSpec};
use mesostack_node::placement::{Request, Room};

use super::applications::is_complete;

/// The permission to start new instances before the old instances end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ExtraInstances {
    Allowed,
    Forbidden,
}

impl ExtraInstances {
    /// Allows extra instances only for an application that has all its instances.
    pub(super) fn if_complete(spec: &RunSpec) -> Self {
        if is_complete(spec) { Self::Allowed } else { Self::Forbidden }
    }
}

/// The ways in which an application's instances leave their agents.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Move {
    /// Instances that can be added first.
    pub(super) extra: u32,
    /// Instances whose replacement has a place only after they have ended.
    pub(super) one_at_a_time: u32,
    /// Instances whose replacement has no place.
    pub(super) unplaced: u32,
    /// True if the role's quota has kept further instances from being added first.
    pub(super) is_at_quota: bool,
}

/// Takes room for the replacements of `leaving`, as far as there is some.
pub(super) fn reserve<'a>(
    room: &mut Room<'a>,
    spec: &'a RunSpec,
    leaving: &[&Instance],
    extra_instances: ExtraInstances,
) -> Move {
    let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    if spec.needs.is_resident {
        return Move { unplaced: count(leaving.len()), ..Move::default() };
    }
    let mut request = room.request(spec);
    let may_raise = extra_instances == ExtraInstances::Allowed && !spec.needs.forbids_extra_instances;
    // Marathon cannot lower a pod's number by chosen instances. One extra instance stays while the others are replaced.
    if may_raise && spec.kind == DefinitionKind::Pod {
        let mut tried = room.clone();
        let mut request = request.clone();
        if tried.place(&mut request) && leaving.iter().all(|old| replace(&mut tried, old, &mut request)) {
            *room = tried;
            return Move { extra: 1, ..Move::default() };
        }
    }
    let mut extra = 0;
    if may_raise && spec.kind == DefinitionKind::App {
        while extra < leaving.len() && room.place(&mut request) {
            extra += 1;
        }
    }
    let is_at_quota = extra < leaving.len() && room.exceeds_quota(&request);
    let (replaced, others) = leaving.split_at(extra);
    for old in replaced {
        room.end(old, &mut request);
    }
    let mut one_at_a_time = 0;
    for old in others {
        if replace(room, old, &mut request) {
            one_at_a_time += 1;
        }
    }
    Move {
        extra: count(extra),
        one_at_a_time: count(one_at_a_time),
        unplaced: count(others.len() - one_at_a_time),
        is_at_quota,
    }
}

fn replace<'a>(room: &mut Room<'a>, old: &Instance, request: &mut Request<'a>) -> bool {
    room.end(old, request);
    room.place(request)
}

/// Returns the agents by their ids.
pub(crate) fn by_id(agents: &[AgentCapacity]) -> HashMap<&str, &AgentCapacity> {
    agents.iter().map(|agent| (agent.agent.id.as_str(), agent)).collect()
}

/// Returns the address that an agent has registered with.
pub(crate) fn address_of(agent: &AgentCapacity) -> Option<Ipv4Addr> {
    agent.agent.ip_address()
}

/// Returns the applications and pods with the largest instances first, since those are the hardest to place.
pub(crate) fn largest_first(run_specs: &[RunSpec]) -> Vec<&RunSpec> {
    let mut sorted = run_specs.iter().collect::<Vec<_>>();
    sorted.sort_by_key(|spec| (spec.needs.constraints.is_empty(), std::cmp::Reverse(spec.needs.amounts)));
    sorted
}

/// Takes the resources of Marathon's instances out of the agents' total and used amounts. Other frameworks' tasks remain.
pub(super) fn without_marathon(agents: &mut [AgentResources], run_specs: &[RunSpec]) {
    let mut by_agent = HashMap::<&str, Amounts>::new();
    for spec in run_specs {
        for instance in spec.instances.iter().filter(|instance| instance.is_active) {
            let sum = by_agent.entry(&instance.agent_id).or_default();
            *sum = *sum + spec.needs.amounts;
        }
    }
    for agent in agents {
        let Some(of_marathon) = by_agent.get(agent.agent.id.as_str()) else { continue };
        for (name, text) in agent.total.iter_mut().chain(&mut agent.used) {
            if Amounts::NAMES.contains(&name.as_str())
                && let Ok(amount) = text.parse()
            {
                *text = (Amounts::of(name, amount) - *of_marathon).get(name).to_string();
            }
        }
    }
}
