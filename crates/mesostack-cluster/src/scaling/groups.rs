//! The groups with a range, as the record and the leading master describe them together.

use std::collections::{BTreeSet, HashMap};

use mesos::{AgentCapacity, Amounts};
use mesostack_config::{AgentRange, NodeName, Role};

use super::{Verdict, situation::Situation, unmovable_task_on_host, verdict::Reason};
use crate::{
    moves::address_of,
    record::{GrowthPause, MoveRecord, RecordedNode},
};

/// A group with a range.
pub(super) struct Group<'a> {
    pub(super) name: Option<String>,
    pub(super) range: AgentRange,
    /// The agents, without the extra agents of `--surge`.
    pub(super) agents: Vec<Agent<'a>>,
    /// The group's registered agents without their tasks, the smallest first. A new agent is expected to be like the first.
    pub(super) models: Vec<&'a AgentCapacity>,
    /// The pause that holds now.
    pub(super) pause: Option<GrowthPause>,
    /// True if the last new agents did not register.
    pub(super) has_failed_to_register: bool,
}

pub(super) struct Agent<'a> {
    pub(super) recorded: RecordedNode<'a>,
    /// The agent in the leading master's list.
    pub(super) registered: Option<&'a AgentCapacity>,
    pub(super) stage: Stage,
}

/// The place of an agent between its creation and its removal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    Joining,
    /// The agent's growth has failed, and the agent has no task.
    Failed,
    /// The agent was set up. It can be broken or lost.
    Member,
    /// The agent's removal has begun, and can be taken back.
    Leaving,
    /// The agent's removal cannot be taken back, as when Mesos does not reach the agent, and waits for a task that cannot move.
    Occupied,
    /// The agent's removal has to be finished.
    Drained,
}

/// Returns a key that orders agents without tasks by their size. Agents with GPUs are the largest.
pub(super) fn size_key(agent: &AgentCapacity) -> (bool, Amounts) {
    let all = agent.unused.values().copied().sum::<Amounts>();
    (all.get("gpus") > 0.0, all)
}

impl<'a> Group<'a> {
    /// Lists the groups of the applied ranges.
    pub(super) fn all(situation: &Situation<'a>) -> Vec<Self> {
        let ranges = &situation.observed.record().agent_ranges;
        ranges.iter().map(|(name, range)| Self::of(situation, name.clone(), *range)).collect()
    }

    fn of(situation: &Situation<'a>, name: Option<String>, range: AgentRange) -> Self {
        let Situation { desired, observed, load, now, .. } = *situation;
        let last_pause = observed.record().growth_pauses.get(&name);
        let has_failed_to_register = last_pause.is_some_and(|pause| pause.unregistered > 0);
        let pause = last_pause.filter(|pause| pause.holds_at(now)).cloned();
        // The master can still list an earlier machine at an agent's address.
        let listed = load.into_iter().flat_map(|load| &load.capacity.agents);
        let connected = listed.filter(|listed| listed.agent.active || listed.agent.deactivated);
        let by_address =
            connected.filter_map(|listed| Some((address_of(listed)?, listed))).collect::<HashMap<_, _>>();
        let mut agents = Vec::new();
        for recorded in observed.roster(desired.cluster(), Role::Agent) {
            let registered = recorded.machine.and_then(|machine| by_address.get(&machine.address?)).copied();
            if recorded.group == name.as_deref()
                && let Some(stage) = Stage::of(situation, &recorded, registered, pause.as_ref())
            {
                agents.push(Agent { recorded, registered, stage });
            }
        }
        let ids =
            agents.iter().filter_map(|agent| Some(&agent.registered?.agent.id)).collect::<BTreeSet<_>>();
        let empty_agents = load.iter().flat_map(|load| &load.empty_agents);
        let mut models = Vec::from_iter(empty_agents.filter(|empty| ids.contains(&empty.agent.id)));
        models.sort_by_cached_key(|model| size_key(model));
        Self { name, range, agents, models, pause, has_failed_to_register }
    }

    pub(super) fn in_stage(&self, stage: Stage) -> impl Iterator<Item = &Agent<'a>> {
        self.agents.iter().filter(move |agent| agent.stage == stage)
    }

    pub(super) fn names_in(&self, stage: Stage) -> BTreeSet<NodeName> {
        self.in_stage(stage).map(|agent| agent.recorded.name).collect()
    }

    /// Counts the joining agents that the leading master does not list yet.
    pub(super) fn unregistered(&self) -> usize {
        self.in_stage(Stage::Joining).filter(|agent| agent.registered.is_none()).count()
    }

    pub(super) fn verdict(&self, reasons: Vec<Reason>) -> Verdict {
        let undrained = [Stage::Member, Stage::Leaving, Stage::Occupied];
        let agents = self.agents.iter().filter(|agent| undrained.contains(&agent.stage)).count();
        Verdict { group: self.name.clone(), range: self.range, agents, reasons }
    }
}

impl Stage {
    /// Returns `None` for an extra agent, and for an agent that another command has only begun to create or to remove with its disk.
    fn of(
        situation: &Situation<'_>,
        agent: &RecordedNode<'_>,
        registered: Option<&AgentCapacity>,
        pause: Option<&GrowthPause>,
    ) -> Option<Self> {
        let observed = situation.observed;
        let host_name = &agent.name.host_name(situation.desired.cluster());
        if observed.record().node(host_name).is_extra {
            None
        } else if observed.is_joining(host_name) {
            let is_idle = registered.is_none_or(|listed| listed.used == Amounts::default());
            Some(if pause.is_some() && is_idle { Self::Failed } else { Self::Joining })
        } else if observed.is_leaving_range(host_name) {
            // A drain removes the record of the deactivation.
            let is_undrained = registered.is_some_and(|listed| {
                let deactivation = address_of(listed).map(MoveRecord::Deactivated);
                listed.agent.takes_tasks()
                    || deactivation.is_some_and(|change| observed.record().moves.contains(&change))
            });
            let is_occupied = situation
                .load
                .is_some_and(|load| unmovable_task_on_host(host_name, registered, &load.run_specs).is_some());
            Some(if !observed.is_in_service(host_name) {
                Self::Drained
            } else if is_undrained {
                Self::Leaving
            } else if is_occupied {
                Self::Occupied
            } else {
                Self::Drained
            })
        } else if agent.is_leaving() || agent.is_missing() && !agent.has_served() {
            None
        } else {
            Some(Self::Member)
        }
    }
}
