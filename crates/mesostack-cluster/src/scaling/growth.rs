//! The new agents that waiting instances need. The instances are placed on the present agents, and then on models of new agents.

use std::{
    collections::{BTreeSet, HashMap},
    ops::Range,
};

use mesos::{AgentCapacity, RunSpec};
use mesostack_config::{NodeName, Role, Spec};
use mesostack_node::{Load, attributes_of_new_agent};

use super::{
    Situation,
    demand::{Demand, Waiting},
    groups::{Group, Stage, size_key},
};
use crate::moves::{Room, by_id};

#[derive(Default)]
pub(super) struct Growth {
    /// The results in the order of the groups.
    pub(super) by_group: Vec<GroupGrowth>,
    /// The ids whose instances fit on no new agent of any group.
    pub(super) fitting_nowhere: BTreeSet<String>,
    /// See [`Decision::getting_room`](super::Decision::getting_room).
    pub(super) getting_room: BTreeSet<String>,
}

#[derive(Clone, Default)]
pub(super) struct GroupGrowth {
    /// The agents to add, with those that are joining already.
    pub(super) added: BTreeSet<NodeName>,
    /// The ids whose instances need these agents.
    pub(super) added_for: BTreeSet<String>,
    /// The ids that need more agents than the group may get.
    pub(super) left_waiting: BTreeSet<String>,
    /// The waiting ids that an agent of the group could take. The group does not shrink then, since it could have to grow again.
    pub(super) awaited_by: BTreeSet<String>,
    /// The number of models that have got an instance.
    used_models: usize,
}

/// The models of a group's new agents.
struct NewAgents {
    /// The index of the group.
    group: usize,
    /// The indexes of the unused models among all agents. A further model follows, which shows whether a larger range would help.
    unused: Range<usize>,
}

impl Growth {
    pub(super) fn of(
        situation: &Situation<'_>,
        load: &Load,
        groups: &[Group<'_>],
        demand: &Demand<'_>,
    ) -> Self {
        let mut growth = Self { by_group: vec![GroupGrowth::default(); groups.len()], ..Self::default() };
        let mut agents = load.capacity.agents.clone();
        let mut new_agents = add_models(situation, groups, demand, &mut agents);
        let by_id = by_id(&load.capacity.agents);
        let is_present = |agent: &AgentCapacity| by_id.contains_key(agent.agent.id.as_str());
        let mut room = Room::new(&agents, &by_id, |agent| is_present(agent) && agent.agent.takes_tasks());
        for waiting in &demand.waiting {
            let hosts = hosts_of(waiting.spec, &by_id);
            for (group, own) in groups.iter().zip(&mut growth.by_group) {
                if group.models.iter().any(|model| fits_on(model, waiting.spec, &hosts)) {
                    own.awaited_by.insert(waiting.spec.id.clone());
                }
            }
            if waiting.is_early {
                growth.getting_room.insert(waiting.spec.id.clone());
            } else {
                growth.place(waiting, hosts, &mut room, &mut new_agents);
            }
        }
        let mut free = free_names(situation);
        for (group, own) in groups.iter().zip(&mut growth.by_group).filter(|(group, _)| group.pause.is_none())
        {
            own.added = choose_agents(situation, group, own.used_models, &mut free);
        }
        growth
    }

    /// Places the instances of one application or pod, as far as present and new agents have room.
    fn place<'a>(
        &mut self,
        waiting: &Waiting<'a>,
        mut hosts: Vec<&'a AgentCapacity>,
        room: &mut Room<'a>,
        new_agents: &mut [NewAgents],
    ) {
        let spec = waiting.spec;
        for _ in 0..waiting.instances {
            if !room.place(spec, &mut hosts) {
                let has_room = |new: &&mut NewAgents| {
                    !new.unused.is_empty() && room.open_for(new.unused.start, spec, &mut hosts)
                };
                let Some(new) = new_agents.iter_mut().find(has_room) else {
                    return self.note_unplaced(spec, &hosts, room, new_agents);
                };
                new.unused.start += 1;
                self.by_group[new.group].used_models += 1;
                self.by_group[new.group].added_for.insert(spec.id.clone());
            }
            self.getting_room.insert(spec.id.clone());
        }
    }

    fn note_unplaced<'a>(
        &mut self,
        spec: &'a RunSpec,
        hosts: &[&'a AgentCapacity],
        room: &Room<'a>,
        new_agents: &[NewAgents],
    ) {
        let fitting =
            new_agents.iter().filter(|new| room.clone().open_for(new.unused.end, spec, &mut hosts.to_vec()));
        let fitting = fitting.collect::<Vec<_>>();
        if fitting.is_empty() {
            self.fitting_nowhere.insert(spec.id.clone());
        }
        for new in fitting {
            self.by_group[new.group].left_waiting.insert(spec.id.clone());
        }
    }
}

/// Lists the agent of each instance that starts or runs.
fn hosts_of<'a>(spec: &RunSpec, by_id: &HashMap<&str, &'a AgentCapacity>) -> Vec<&'a AgentCapacity> {
    let active = spec.instances.iter().filter(|instance| instance.is_active);
    active.filter_map(|instance| by_id.get(instance.agent_id.as_str()).copied()).collect()
}

fn fits_on(agent: &AgentCapacity, spec: &RunSpec, hosts: &[&AgentCapacity]) -> bool {
    Room::new(std::slice::from_ref(agent), &HashMap::new(), |_| true).place(spec, &mut hosts.to_vec())
}

/// Counts the joining agents that the leading master does not list yet.
fn unregistered(group: &Group<'_>) -> usize {
    group.in_stage(Stage::Joining).filter(|agent| agent.registered.is_none()).count()
}

/// Returns the group's smallest agent with the file's attributes, since a new agent gets its flags from the file.
fn model_of(group: &Group<'_>, file: &Spec) -> Option<AgentCapacity> {
    let mut model = (*group.models.first()?).clone();
    // If the file lacks the whole group, the growth is refused with that reason.
    if group.name.as_ref().is_none_or(|name| file.cluster.group(name).is_some()) {
        let flags = file.flags_of_group(group.name.as_deref());
        model.attributes = attributes_of_new_agent(&flags, &model.attributes);
    }
    Some(model)
}

/// Adds a model for each agent that a group may get. Returns the groups with the smallest agents first.
fn add_models(
    situation: &Situation<'_>,
    groups: &[Group<'_>],
    demand: &Demand<'_>,
    agents: &mut Vec<AgentCapacity>,
) -> Vec<NewAgents> {
    let instances = demand.waiting.iter().map(|waiting| waiting.instances).sum::<usize>();
    // A constraint can ask for the form of a host name, but must not find a present agent's name.
    let mut unused_numbers = (1..=u16::MAX).rev().cycle();
    let mut all = Vec::new();
    for (index, group) in groups.iter().enumerate() {
        let Some(model) = model_of(group, &situation.desired.spec) else { continue };
        let allowed = match group.pause {
            Some(_) => 0,
            None => usize::from(group.range.max).saturating_sub(group.agents.len()) + unregistered(group),
        };
        let unused = agents.len()..agents.len() + allowed.min(instances);
        for number in unused_numbers.by_ref().take(unused.len() + 1) {
            let mut new = model.clone();
            new.agent.hostname = NodeName::agent(number).host_name(situation.desired.cluster());
            new.agent.id.clone_from(&new.agent.hostname);
            agents.push(new);
        }
        all.push(NewAgents { group: index, unused });
    }
    all.sort_by_key(|new| size_key(&agents[new.unused.start]));
    all
}

/// Lists the unused names whose addresses `apply` has checked, and whose ports `apply` has opened.
fn free_names(situation: &Situation<'_>) -> Vec<NodeName> {
    let Situation { desired, observed, .. } = situation;
    let roster = observed.roster(desired.cluster(), Role::Agent);
    let used = roster.iter().map(|agent| agent.name.number).collect::<BTreeSet<_>>();
    let last = desired.most_recorded_agents(observed).max(used.last().copied()).unwrap_or(0);
    (1..=last).filter(|number| !used.contains(number)).map(NodeName::agent).collect()
}

/// Returns the joining agents of a group, with as many of the `free` names as the group needs besides.
fn choose_agents(
    situation: &Situation<'_>,
    group: &Group<'_>,
    needed: usize,
    free: &mut Vec<NodeName>,
) -> BTreeSet<NodeName> {
    let mut agents = group.names_in(Stage::Joining);
    let below_minimum = usize::from(group.range.min).saturating_sub(group.agents.len());
    let mut count = needed.saturating_sub(unregistered(group)).max(below_minimum);
    if group.has_failed_to_register {
        // One machine is enough to show whether the cause has ended.
        count = count.min(agents.is_empty().into());
    }
    // A retired machine with the group's offering is reinstalled. A machine with another offering would be destroyed.
    let offerings = group
        .agents
        .iter()
        .filter_map(|agent| Some(&agent.recorded.machine?.offering.id))
        .collect::<BTreeSet<_>>();
    free.sort_by_cached_key(|name| {
        let retired = situation.observed.removed.retired.get(&name.host_name(situation.desired.cluster()));
        let can_be_reinstalled = retired.is_some_and(|machine| offerings.contains(&machine.offering.id));
        (!can_be_reinstalled, retired.is_some(), name.number)
    });
    agents.extend(free.drain(..count.min(free.len())));
    agents
}
