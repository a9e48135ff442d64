//! The end of moves that an interrupted run has begun.

use crate::cluster::{
    desired::Desired, plan::Plan, record::TagKind, state::Observed, steps::RestoreInstances,
};

/// Adds the last step, which takes back raised numbers of instances and deactivations. A recovery has no applications yet.
pub(super) fn restore_instances(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let is_whole_plan = desired.changes.only.is_none() && !desired.changes.recovers;
    if is_whole_plan && observed.record().has(TagKind::Move) {
        plan.add(RestoreInstances {}, [], 0..plan.steps.len());
    }
}
