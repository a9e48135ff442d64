//! The end of moves: those that an interrupted run has begun, and those that spread applications.

use crate::{
    desired::Desired,
    plan::Plan,
    record::TagKind,
    state::Observed,
    steps::{RestoreInstances, SpreadInstances},
};

/// Adds the last step, which takes back raised numbers of instances and deactivations. A recovery has no applications yet.
pub(super) fn restore_instances(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let is_whole_plan = desired.changes.only.is_none() && !desired.changes.recovers;
    if is_whole_plan && observed.record().has(TagKind::Move) {
        plan.add(RestoreInstances {}, [], 0..plan.steps.len());
    }
}

/// Adds a last step that spreads applications to the plan of a replacement, or to a plan that continues the departure of an agent.
pub fn spread_after_replacement(desired: &Desired, observed: &Observed, plan: &mut Plan) {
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
