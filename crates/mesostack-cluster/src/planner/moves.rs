//! The end of moves: those that an interrupted run has begun, and those that spread applications.

use mesostack_config::NodeName;

use crate::{
    desired::{Desired, WantedMachine},
    plan::Plan,
    record::{Entry, TagKind},
    state::Observed,
    steps::{RestoreInstances, SpreadInstances},
};

/// Adds the last step, which takes back raised numbers of instances and deactivations. A recovery has no applications yet.
pub(super) fn restore_instances(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let is_whole_plan = desired.changes.only.is_none() && !desired.changes.recovers;
    let shrinks = desired.resize().is_some_and(|resize| !resize.removed.is_empty());
    if (is_whole_plan || shrinks) && !observed.record().moves.is_empty() {
        plan.add(RestoreInstances {}, [], 0..plan.steps.len());
    }
}

/// Adds a last step that spreads applications to the plan of a replacement, or to a plan that continues the departure of an agent.
pub(crate) fn spread_after_replacement(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let continues = [TagKind::Removal, TagKind::Move].into_iter().any(|kind| observed.record().has(kind));
    if (continues || !desired.changes.replace.is_empty())
        && desired.moves.spreads()
        && plan.has_steps_on_nodes()
    {
        plan.add(SpreadInstances {}, 0..plan.steps.len(), []);
    }
}

/// Plans only the step that spreads applications.
pub fn plan_spreading(desired: &Desired, observed: &Observed) -> Plan {
    let mut plan = super::empty_plan(desired, observed);
    plan.add(SpreadInstances {}, [], []);
    plan
}

fn is_extra(desired: &Desired, wanted: &WantedMachine) -> bool {
    desired.moves.is_extra(NodeName::from(&wanted.node))
}

/// Lists the records of the new extra agents. With them, a later run tells such an agent from an agent that its file lacks.
pub(super) fn extra_entries<'a>(
    desired: &Desired,
    to_create: &[&'a WantedMachine],
) -> impl Iterator<Item = Entry<'a>> {
    to_create
        .iter()
        .filter(|wanted| is_extra(desired, wanted))
        .map(|wanted| Entry::ExtraAgent(&wanted.host_name))
}

/// Lists the keys of the tags of former extra agents, for which the file now has a place.
pub(super) fn obsolete_extra_tags(desired: &Desired, observed: &Observed) -> impl Iterator<Item = String> {
    let tagged = desired.machines.iter().filter(|wanted| observed.record().node(&wanted.host_name).is_extra);
    let staying = tagged.filter(|wanted| !desired.is_repair() && !is_extra(desired, wanted));
    staying.map(|wanted| TagKind::ExtraAgent.key_for(&wanted.host_name))
}
