//! The steps that only the first plan of `apply` or `replace` has. A command with extra agents plans again, and runs them at its end.

use super::{empty_plan, snapshots::judge};
use crate::{desired::Desired, plan::Plan, state::Observed, steps::Action, storage::retention::CleanUp};

impl Plan {
    /// Lists the actions that no plan for [`Desired::for_later_plans`] has.
    pub fn last_actions(&self) -> impl Iterator<Item = &Action> {
        self.steps.iter().map(|step| &step.action).filter(|action| {
            matches!(
                action,
                Action::SpreadInstances(_)
                    | Action::PreventDestruction(_)
                    | Action::AllowDestruction(_)
                    | Action::ExpectRoutine(_)
                    | Action::DeleteSnapshot(_)
            )
        })
    }
}

/// Plans the [last actions](Plan::last_actions) of the confirmed plan.
///
/// A snapshot is deleted only if `observed` shows that still nothing needs it, since a disk can be lost while agents are replaced.
pub fn plan_last_steps(desired: &Desired, observed: &Observed, confirmed: &Plan) -> Plan {
    let mut plan = empty_plan(desired, observed);
    let mut obsolete = judge(&desired.with_existing_agents(observed), observed, &[]);
    obsolete.retain(|judged| CleanUp::Apply.deletes(judged.reason));
    for action in confirmed.last_actions() {
        if let Action::DeleteSnapshot(step) = action
            && obsolete.iter().all(|judged| judged.snapshot.id != step.snapshot.id)
        {
            continue;
        }
        plan.add(action.clone(), [], []);
    }
    plan
}
