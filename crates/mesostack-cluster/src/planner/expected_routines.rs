//! The steps for `[monitoring]`.

use mesostack_config::Routine;

use crate::{
    desired::Desired,
    plan::Plan,
    state::Observed,
    steps::{Action, ExpectRoutine},
};

/// Adds the steps that record the file's intervals. Only `apply` and a restored cluster get them, so an outdated file ends no check.
pub(super) fn add_steps(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    if !plan.obstacles.is_empty() {
        return;
    }
    let recorded = &observed.record().expected_routines;
    let first_tags = plan.steps.iter().position(|step| matches!(step.action, Action::WriteTags(_)));
    for routine in Routine::ALL {
        let from = recorded.get(&routine).copied();
        let to = desired.spec.expected_routines.get(&routine).copied();
        if from != to {
            plan.add(ExpectRoutine { routine, from, to }, first_tags, []);
        }
    }
}
