//! Room for instances on the agents that stay, by resources, role, ports and constraints.

use std::{
    collections::{BTreeMap, HashMap},
    net::Ipv4Addr,
    ops::RangeInclusive,
};

use mesos::{AgentCapacity, AgentResources, Amounts, DefinitionKind, Instance, Needs, RunSpec};

use super::{applications::is_complete, constraints::Check};

/// The agents, with the resources that planned instances leave.
#[derive(Clone)]
pub(crate) struct Room<'a> {
    agents: &'a [AgentCapacity],
    by_id: &'a HashMap<&'a str, &'a AgentCapacity>,
    /// For each agent: true if it takes tasks.
    is_open: Vec<bool>,
    /// The resources by role and the ports of planned instances, by the agent's index.
    taken: BTreeMap<usize, Taken<'a>>,
}

/// The resources of one agent that planned instances take.
#[derive(Clone, Default)]
struct Taken<'a> {
    by_role: BTreeMap<&'a str, Amounts>,
    ports: Vec<u16>,
}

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
}

impl<'a> Room<'a> {
    pub(crate) fn new(
        agents: &'a [AgentCapacity],
        by_id: &'a HashMap<&'a str, &'a AgentCapacity>,
        is_open: impl Fn(&AgentCapacity) -> bool,
    ) -> Self {
        Self { agents, by_id, is_open: agents.iter().map(is_open).collect(), taken: BTreeMap::new() }
    }

    /// Returns the room without these agents.
    pub(super) fn without(&self, is_closed: impl Fn(&AgentCapacity) -> bool) -> Self {
        let is_open =
            self.agents.iter().zip(&self.is_open).map(|(agent, is_open)| *is_open && !is_closed(agent));
        Self { is_open: is_open.collect(), ..self.clone() }
    }

    /// Takes room for the replacements of `leaving`, as far as there is some.
    pub(super) fn reserve(
        &mut self,
        spec: &'a RunSpec,
        leaving: &[&Instance],
        extra_instances: ExtraInstances,
    ) -> Move {
        let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        if spec.needs.is_resident {
            return Move { unplaced: count(leaving.len()), ..Move::default() };
        }
        let has_limits = !spec.needs.constraints.is_empty();
        let active = spec.instances.iter().filter(|instance| has_limits && instance.is_active);
        let mut hosts = active
            .filter_map(|instance| self.by_id.get(instance.agent_id.as_str()).copied())
            .collect::<Vec<_>>();
        let may_raise = extra_instances == ExtraInstances::Allowed && !spec.needs.forbids_extra_instances;
        // Marathon cannot lower a pod's number by chosen instances. One extra instance stays while the others are replaced.
        if may_raise && spec.kind == DefinitionKind::Pod {
            let mut room = self.clone();
            let mut hosts = hosts.clone();
            if room.place(spec, &mut hosts) && leaving.iter().all(|old| room.replace(spec, old, &mut hosts)) {
                *self = room;
                return Move { extra: 1, ..Move::default() };
            }
        }
        let mut extra = 0;
        if may_raise && spec.kind == DefinitionKind::App {
            while extra < leaving.len() && self.place(spec, &mut hosts) {
                extra += 1;
            }
        }
        let (replaced, others) = leaving.split_at(extra);
        for old in replaced {
            remove(old, &mut hosts);
        }
        let mut one_at_a_time = 0;
        for old in others {
            if self.replace(spec, old, &mut hosts) {
                one_at_a_time += 1;
            }
        }
        Move {
            extra: count(extra),
            one_at_a_time: count(one_at_a_time),
            unplaced: count(others.len() - one_at_a_time),
        }
    }

    fn replace(&mut self, spec: &'a RunSpec, old: &Instance, hosts: &mut Vec<&'a AgentCapacity>) -> bool {
        remove(old, hosts);
        self.place(spec, hosts)
    }

    /// Takes room for one instance beside those on `hosts`. Returns false if there is none.
    pub(crate) fn place(&mut self, spec: &'a RunSpec, hosts: &mut Vec<&'a AgentCapacity>) -> bool {
        let needs = &spec.needs;
        let checks = needs
            .constraints
            .iter()
            .map(|constraint| Check::new(constraint, hosts.iter().copied(), spec.wanted));
        let checks = checks.collect::<Vec<_>>();
        let fits = |at: &usize| {
            self.is_open[*at]
                && self.has_resources(*at, needs)
                && checks.iter().all(|check| check.allows(&self.agents[*at]))
        };
        let Some(at) = (0..self.agents.len()).find(fits) else { return false };
        let mut missing = needs.amounts;
        for role in &needs.roles {
            let rest = missing - self.unused(at, role);
            let taken = self.taken.entry(at).or_default().by_role.entry(role).or_default();
            *taken = *taken + (missing - rest);
            missing = rest;
        }
        self.taken.entry(at).or_default().ports.extend(&needs.host_ports);
        hosts.push(&self.agents[at]);
        true
    }

    /// Takes room for an instance that fits on no open agent, and opens the agent with this index for that.
    /// Returns false, and leaves the agent closed, if the instance does not fit there either.
    pub(crate) fn open_for(
        &mut self,
        at: usize,
        spec: &'a RunSpec,
        hosts: &mut Vec<&'a AgentCapacity>,
    ) -> bool {
        self.is_open[at] = true;
        self.is_open[at] = self.place(spec, hosts);
        self.is_open[at]
    }

    fn unused(&self, at: usize, role: &str) -> Amounts {
        let taken = self.taken.get(&at).and_then(|taken| taken.by_role.get(role));
        self.agents[at].unused.get(role).copied().unwrap_or_default() - taken.copied().unwrap_or_default()
    }

    fn has_resources(&self, at: usize, needs: &Needs) -> bool {
        let agent = &self.agents[at];
        let has = |ranges: &[RangeInclusive<u16>], port| ranges.iter().any(|range| range.contains(port));
        let is_planned = |port| self.taken.get(&at).is_some_and(|taken| taken.ports.contains(port));
        let is_free = |port| has(&agent.ports, port) && !has(&agent.used_ports, port) && !is_planned(port);
        needs.roles.iter().map(|role| self.unused(at, role)).sum::<Amounts>().covers(needs.amounts)
            && needs.host_ports.iter().all(is_free)
    }
}

fn remove(old: &Instance, hosts: &mut Vec<&AgentCapacity>) {
    if let Some(at) = hosts.iter().position(|host| host.agent.id == old.agent_id) {
        hosts.swap_remove(at);
    }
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
