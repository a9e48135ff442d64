//! The repair of the cluster's record: tags that others have deleted, and a copy that is missing or incomplete.

use super::empty_plan;
use crate::{desired::Desired, plan::Plan, state::Observed, steps::RepairRecord};

/// Plans only the repair of the record. Returns the plan, and the cluster in which deleted tags no longer prevent changes.
pub fn plan_record_repair(desired: &Desired, mut observed: Observed) -> (Plan, Observed) {
    observed.record_copy.is_whole_record = false;
    let mut plan = empty_plan(desired, &observed);
    plan.add_obstacles(observed.changes_of_others.lost_record.clone());
    if plan.obstacles.is_empty() {
        add_step(desired, &observed, &mut plan);
    }
    (plan, observed)
}

/// Adds the step that repairs the record, if the record needs that.
pub(super) fn add_step(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let copy = &observed.record_copy;
    // The plan may delete such a disk.
    let data_disks = if desired.changes.delete_data_disks {
        Vec::new()
    } else {
        observed.changes_of_others.untagged_disks.clone()
    };
    let step = RepairRecord {
        deleted: copy.deleted.clone(),
        data_disks,
        is_on_group: observed.keeps_record_on_groups(),
    };
    // The step creates a missing group for the copy.
    let can_copy = copy.rule.is_some() || observed.keeps_record_on_groups() && observed.network.is_some();
    if can_copy && !copy.is_current || !step.data_disks.is_empty() {
        plan.add(step, [], []);
    }
}
