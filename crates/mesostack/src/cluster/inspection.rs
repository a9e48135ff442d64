//! The part of a plan that only the running cluster knows: the persistent volumes that its steps destroy.

use super::{
    desired::Desired, plan::Plan, planner::new_id_reason, state::Observed, steps::Action,
    volumes::VolumeSearch,
};
use crate::node::Nodes;

/// Asks the nodes about the effects of a plan, and adds them to it. Nothing can be checked without `nodes`.
///
/// `later` has the machines that the command replaces after the plan. Nodes are not asked if no agent is removed.
pub async fn inspect(
    plan: &mut Plan,
    (desired, observed): (&Desired, &Observed),
    nodes: Option<&dyn Nodes>,
    later: &[String],
) {
    if !plan.obstacles.is_empty() {
        return;
    }
    let mut host_names = machines_losing_volumes(plan, desired, observed);
    host_names.extend(later.iter().map(String::as_str));
    host_names.sort_unstable();
    host_names.dedup();
    let mut found = VolumeSearch::new(desired, observed, nodes).on(host_names).await;
    // A cluster can be destroyed while it is stopped or broken.
    if plan.steps.iter().any(|step| matches!(step.action, Action::Destroy(_))) {
        found.loss.unchecked_agents.clear();
    }
    plan.volume_loss = found.loss;
    plan.remarks.extend(found.remark);
}

/// Lists the machines that the plan destroys, and the agents that get a new id. Marathon gives up the volumes of the old id.
fn machines_losing_volumes<'a>(plan: &'a Plan, desired: &Desired, observed: &Observed) -> Vec<&'a str> {
    let actions = plan.steps.iter().map(|step| &step.action);
    let losing = actions.filter(|action| match action {
        Action::Discard(_) | Action::Destroy(_) => true,
        Action::SetUp(step) => !step.fresh && new_id_reason(desired, observed, &step.node).is_some(),
        _ => false,
    });
    losing.filter_map(Action::host_name).collect()
}
