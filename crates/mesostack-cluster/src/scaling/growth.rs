//! The new agents that waiting instances need. The instances are placed on the present agents, and then on models of new agents.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use mesos::{AgentCapacity, RunSpec};
use mesostack_config::{NodeName, Role};
use mesostack_node::{
    is_job,
    nodes::Load,
    placement::{Offer, Request, Room, Rules},
};

use super::{
    declines::declines,
    demand::{Demand, Waiting},
    groups::{Group, Stage},
    models::NewAgents,
    situation::Situation,
};
use crate::record::Decline;

#[derive(Default)]
pub(super) struct Growth {
    /// The results in the order of the groups.
    pub(super) by_group: Vec<GroupGrowth>,
    /// The ids whose instances get no agent of any group, by the cause.
    pub(super) refused: BTreeMap<Refusal, BTreeSet<String>>,
    /// See [`Decision::getting_room`](super::Decision::getting_room).
    pub(super) getting_room: BTreeSet<String>,
}

/// The reason why no new agent would help an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Refusal {
    FitsNoAgent,
    ExceedsQuota,
    NeedsDataDisk,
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
    /// True if one of these ids is not just a job that has room. The time of the unneeded agents then begins again.
    pub(super) is_in_demand: bool,
    /// The waiting ids that Marathon has not launched on an empty agent of the group.
    pub(super) declines: BTreeMap<String, Decline>,
    /// The number of models that have got an instance.
    used_models: usize,
}

/// The state while one application or pod after another gets room.
struct Placement<'a> {
    growth: Growth,
    room: Room<'a>,
    new_agents: &'a [NewAgents],
    /// The present agents of each group, without their tasks.
    emptied: Vec<Vec<Offer<'a>>>,
    /// The index of each present or new agent's group, by the agent's id.
    groups_by_id: HashMap<&'a str, usize>,
}

impl Growth {
    pub(super) fn of(
        situation: &Situation<'_>,
        load: &Load,
        groups: &[Group<'_>],
        demand: &Demand<'_>,
    ) -> Self {
        let rules = Rules::new(&load.quotas, &situation.desired.spec);
        let room = Room::new(&load.capacity.agents, rules, |agent| agent.agent.takes_tasks());
        let by_group = groups.iter().map(|group| GroupGrowth {
            declines: declines(situation, load, group, demand, &room),
            ..GroupGrowth::default()
        });
        let instances = demand.waiting.iter().map(|waiting| waiting.instances).sum::<usize>();
        // The guarantee of a quota can take any number of agents.
        let most = if instances > 0 && room.has_quotas() { usize::MAX } else { instances };
        let new_agents = &NewAgents::all(situation, groups, most);
        let mut groups_by_id = HashMap::new();
        for new in new_agents {
            let models = groups[new.group].models.iter().copied().chain(&new.allowed);
            groups_by_id.extend(models.map(|model| (model.agent.id.as_str(), new.group)));
        }
        let mut placement = Placement {
            growth: Self { by_group: by_group.collect(), ..Self::default() },
            room,
            new_agents,
            emptied: groups
                .iter()
                .map(|group| group.models.iter().copied().map(Offer::new).collect())
                .collect(),
            groups_by_id,
        };
        for waiting in &demand.waiting {
            placement.add(waiting);
        }
        let mut growth = placement.growth;
        let mut free = free_names(situation);
        for (group, own) in groups.iter().zip(&mut growth.by_group).filter(|(group, _)| group.pause.is_none())
        {
            own.added = choose_agents(situation, group, own.used_models, &mut free);
        }
        growth
    }
}

impl<'a> Placement<'a> {
    /// Places the instances of one application or pod, as far as present and new agents have room.
    fn add(&mut self, waiting: &Waiting<'a>) {
        let spec = waiting.spec;
        let mut request = self.room.request(spec);
        self.note_awaited_groups(spec, &request);
        if waiting.is_early {
            self.growth.getting_room.insert(spec.id.clone());
            return;
        }
        for _ in 0..waiting.instances {
            let is_placed = self.place(spec, &mut request)
                || self.add_agents(spec, &request) && self.place(spec, &mut request);
            if !is_placed {
                return self.note_unplaced(spec, &request);
            }
            self.growth.getting_room.insert(spec.id.clone());
        }
    }

    fn note_awaited_groups(&mut self, spec: &RunSpec, request: &Request<'_>) {
        let is_job_with_room = is_job(spec) && self.room.fits(request);
        for (group, emptied) in self.emptied.iter().enumerate() {
            if self.may_grow(group, spec)
                && emptied.iter().any(|offer| self.room.would_fit_on(offer, request))
            {
                let own = &mut self.growth.by_group[group];
                own.awaited_by.insert(spec.id.clone());
                own.is_in_demand |= !is_job_with_room;
            }
        }
    }

    fn place(&mut self, spec: &RunSpec, request: &mut Request<'a>) -> bool {
        let is_declined = |agent: &AgentCapacity| {
            let group = self.groups_by_id.get(agent.agent.id.as_str());
            group.is_some_and(|group| self.growth.by_group[*group].declines.contains_key(&spec.id))
        };
        self.room.place_among(request, |agent| !is_declined(agent))
    }

    /// Adds the agents for one instance to the first group that can give it room. Returns false if there is no such group.
    fn add_agents(&mut self, spec: &RunSpec, request: &Request<'_>) -> bool {
        for new in self.new_agents {
            let unused = &new.allowed[self.growth.by_group[new.group].used_models..];
            if let Some(first) = unused.first()
                && self.may_grow(new.group, spec)
                && let Some(count) = self.room.agents_needed(&Offer::new(first), request, unused.len())
            {
                for model in &unused[..count] {
                    self.room.add(Offer::new(model));
                }
                let own = &mut self.growth.by_group[new.group];
                own.used_models += count;
                own.added_for.insert(spec.id.clone());
                return true;
            }
        }
        false
    }

    fn note_unplaced(&mut self, spec: &RunSpec, request: &Request<'_>) {
        let fitting = self
            .new_agents
            .iter()
            .filter(|new| self.room.would_fit_beyond_guarantees(&Offer::new(&new.beyond), request));
        let mut groups = fitting.map(|new| new.group).collect::<Vec<_>>();
        if groups.is_empty() {
            let refusal = if self.room.exceeds_quota(request) {
                Refusal::ExceedsQuota
            } else if request.needs_data_disk() {
                Refusal::NeedsDataDisk
            } else {
                Refusal::FitsNoAgent
            };
            self.growth.refused.entry(refusal).or_default().insert(spec.id.clone());
        }
        groups.retain(|group| self.may_grow(*group, spec));
        for group in groups {
            self.growth.by_group[group].left_waiting.insert(spec.id.clone());
        }
    }

    fn may_grow(&self, group: usize, spec: &RunSpec) -> bool {
        !self.growth.by_group[group].declines.contains_key(&spec.id)
    }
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
    let mut count = needed.saturating_sub(group.unregistered()).max(below_minimum);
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
