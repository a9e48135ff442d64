//! The decision whether groups with a range grow, shrink or stay. [`Decision::new`] is a pure function.
//!
//! `heal --watch` carries the decision out. `status`, `heal --dry-run` and `apps deploy` only read the decision.

mod declines;
mod demand;
mod groups;
mod growth;
mod models;
mod shrinking;
mod situation;
#[cfg(test)]
mod tests;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::NodeName;
use mesostack_node::nodes::Load;

pub(crate) use self::shrinking::unmovable_task_on_host;
use self::{
    demand::Demand,
    groups::{Group, Stage},
    growth::{GroupGrowth, Growth, Refusal},
    shrinking::Shrinking,
    verdict::{Hold, Reason},
};
pub use self::{situation::Situation, verdict::Verdict};
use crate::state::ClusterState;
pub use crate::{
    desired::Resize,
    moves::settled_load,
    record::{Decline, ranges::GrowthFailure},
};

/// The next change of the cluster's size.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SizeChange {
    /// Adds these agents to their groups, or finishes their set-up.
    Add(BTreeMap<NodeName, Option<String>>),
    Remove(BTreeSet<NodeName>),
    /// Takes the interrupted removal of these agents back, since the load can have changed.
    Keep(BTreeSet<NodeName>),
}

/// Result of the decision. The default is that of a cluster without ranges.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Decision {
    /// The verdict for each range.
    pub verdicts: Vec<Verdict>,
    pub change: Option<SizeChange>,
    /// The agents whose tasks all fit on the other agents together.
    pub unneeded: BTreeSet<NodeName>,
    /// The applications and pods with waiting instances that have room now, or will have room on new agents.
    pub getting_room: BTreeSet<String>,
    /// The declines that hold now. A removal records them first.
    pub declines: Vec<Decline>,
    /// True if instances have only just begun to wait, so that a decision in some seconds can differ.
    pub is_early: bool,
}

impl Decision {
    /// Decides which agents the cluster gets or loses next.
    pub fn new(situation: &Situation<'_>) -> Self {
        let desired = &situation.desired.clone().with_safe_defaults(situation.observed);
        let situation = &Situation { desired, ..*situation };
        let groups = Group::all(situation);
        let load = match usable_load(situation) {
            Ok(load) => load,
            Err(hold) => {
                let verdicts = groups.iter().map(|group| group.verdict(vec![Reason::Held(hold)])).collect();
                return Self { verdicts, ..Self::default() };
            }
        };
        let demand = Demand::of(load);
        let growth = Growth::of(situation, load, &groups, &demand);
        let shrinking = Shrinking::of(situation, load, &groups, &growth);
        let verdicts = groups.iter().zip(&growth.by_group).map(|(group, own)| {
            let mut reasons = vec![main_reason(group, own, &shrinking)];
            for (refusal, applications) in &growth.refused {
                reasons.push(Reason::Refused { refusal: *refusal, applications: applications.clone() });
            }
            if let Some(first) = own.declines.values().next() {
                let applications = own.declines.keys().cloned().collect();
                reasons.push(Reason::Declined { applications, first_cause: first.cause.clone() });
            }
            if !demand.failing.is_empty() {
                reasons.push(Reason::KeepsFailing { applications: demand.failing.clone() });
            }
            group.verdict(reasons)
        });
        Self {
            verdicts: verdicts.collect(),
            change: next_change(&groups, &growth, &shrinking),
            unneeded: shrinking.unneeded,
            getting_room: growth.getting_room,
            declines: growth.by_group.into_iter().flat_map(|own| own.declines.into_values()).collect(),
            is_early: demand.waiting.iter().any(|waiting| waiting.is_early),
        }
    }

    /// Returns true if the load is not known until an election has ended.
    pub fn awaits_election(&self) -> bool {
        self.reasons().any(|reason| matches!(reason, Reason::Held(Hold::NoLeader | Hold::AgentsReturning)))
    }

    /// Returns true if a file with other attributes or data disks could lead to new agents.
    pub fn depends_on_file(&self) -> bool {
        self.reasons().any(|reason| {
            matches!(reason, Reason::Refused { refusal: Refusal::FitsNoAgent | Refusal::NeedsDataDisk, .. })
        })
    }

    fn reasons(&self) -> impl Iterator<Item = &Reason> {
        self.verdicts.iter().flat_map(|verdict| &verdict.reasons)
    }
}

/// Returns the load, unless the cluster is in a state in which the load says nothing about the needed agents.
fn usable_load<'a>(situation: &Situation<'a>) -> Result<&'a Load, Hold> {
    match situation.observed.state() {
        ClusterState::Stopped { .. } => Err(Hold::Stopped),
        ClusterState::Restoring { .. } | ClusterState::Recovering { .. } => Err(Hold::UnfinishedCommand),
        ClusterState::InService if situation.observed.record().is_marathon_stopped => {
            Err(Hold::UnfinishedCommand)
        }
        ClusterState::InService => match situation.load {
            None => Err(Hold::NoLeader),
            Some(load) if load.capacity.expects_agents => Err(Hold::AgentsReturning),
            Some(load) => Ok(load),
        },
    }
}

/// Chooses one change for all groups. Growth precedes removals, so that a removal which keeps failing holds no task back.
fn next_change(groups: &[Group<'_>], growth: &Growth, shrinking: &Shrinking) -> Option<SizeChange> {
    let in_stage = |stage| groups.iter().flat_map(|group| group.names_in(stage)).collect::<BTreeSet<_>>();
    let undrained = in_stage(Stage::Leaving);
    if !undrained.is_empty() {
        return Some(SizeChange::Keep(undrained));
    }
    let mut added = BTreeMap::new();
    for (group, own) in groups.iter().zip(&growth.by_group) {
        added.extend(own.added.iter().map(|agent| (*agent, group.name.clone())));
    }
    if !added.is_empty() {
        return Some(SizeChange::Add(added));
    }
    let mut removed = in_stage(Stage::Drained);
    removed.extend(in_stage(Stage::Failed));
    removed.extend(&shrinking.due);
    (!removed.is_empty()).then_some(SizeChange::Remove(removed))
}

fn main_reason(group: &Group<'_>, growth: &GroupGrowth, shrinking: &Shrinking) -> Reason {
    let joining = group.names_in(Stage::Joining);
    let leaving = &group.names_in(Stage::Leaving) | &group.names_in(Stage::Drained);
    let occupied = group.names_in(Stage::Occupied);
    let members = group.names_in(Stage::Member);
    let unneeded = &members & &shrinking.unneeded;
    let has_failed_agents = !joining.is_empty() || !group.names_in(Stage::Failed).is_empty();
    if let Some(pause) = &group.pause
        && (has_failed_agents
            || !growth.left_waiting.is_empty()
            || pause.needs_apply() && unneeded.is_empty())
    {
        Reason::Paused(pause.clone())
    } else if !joining.is_empty() {
        Reason::Joining { agents: joining }
    } else if !growth.added.is_empty() && growth.added_for.is_empty() {
        Reason::BelowMinimum
    } else if !growth.added.is_empty() {
        Reason::LacksRoom { agents: growth.added.len(), applications: growth.added_for.clone() }
    } else if !leaving.is_empty() {
        Reason::Leaving { agents: leaving }
    } else if !growth.left_waiting.is_empty() {
        let is_reached = group.agents.len() >= group.range.max.into();
        Reason::AtMaximum { applications: growth.left_waiting.clone(), is_reached }
    } else if !occupied.is_empty() {
        Reason::Occupied { agents: occupied }
    } else if group.models.is_empty() {
        Reason::NoRegisteredAgent
    } else if !growth.awaited_by.is_empty() && unneeded.is_empty() {
        Reason::Launching { applications: growth.awaited_by.clone() }
    } else if !unneeded.is_empty() {
        Reason::Unneeded { agents: unneeded, after: group.range.shrink_after_text() }
    } else if members.len() <= group.range.min.into() {
        Reason::AtMinimum
    } else if group.range.never_shrinks() {
        Reason::NeverShrinks
    } else {
        let mut needs = shrinking.needs.clone();
        needs.retain(|agent, _| members.contains(agent));
        Reason::Needed(needs)
    }
}
