//! The part of a plan that only the running cluster knows: its effects on persistent volumes and applications. These
//! effects decide how many machines the command needs, so the last check of the account's limits is here too.

mod account;
mod draft;
mod instances;
mod jobs;
mod marathon;
mod teams;
pub(crate) mod validation;

use mesostack_node::nodes::Nodes;

use crate::{
    desired::Desired, inspection::instances::inspect_service, plan::Plan, planner::new_id_reason,
    state::Observed, steps::Action, storage::volumes::VolumeSearch,
};

pub use self::{
    draft::{Draft, ExistingSnapshots, PlanOptions, Requester, SecretCounts, Volumes},
    teams::applied_teams,
    validation::validate,
};

/// Asks the nodes about the effects of a plan, and adds them to it. Nothing can be checked without `nodes`.
///
/// `later` has the machines that the command replaces after the plan. Nodes are asked only if the plan can have such effects.
pub(crate) async fn ask_nodes(
    plan: &mut Plan,
    desired: &Desired,
    observed: &Observed,
    nodes: Option<&dyn Nodes>,
    later: &[String],
) {
    if !plan.obstacles.is_empty() {
        return;
    }
    inspect_volumes(plan, desired, observed, nodes, later).await;
    if let Some(nodes) = nodes {
        marathon::inspect(plan, desired, observed, nodes, later).await;
        inspect_service(plan, desired, observed, nodes, later).await;
    }
    if !plan.obstacles.is_empty() {
        plan.steps.clear();
    }
}

/// Adds the persistent volumes that the command destroys to the plan.
async fn inspect_volumes(
    plan: &mut Plan,
    desired: &Desired,
    observed: &Observed,
    nodes: Option<&dyn Nodes>,
    later: &[String],
) {
    let mut host_names = machines_losing_volumes(plan, desired, observed);
    host_names.extend(later.iter().map(String::as_str));
    host_names.retain(|name| {
        !desired.has_volumes_on_data_disk(name, observed) || deletes_data_disk(plan, observed, name)
    });
    host_names.sort_unstable();
    host_names.dedup();
    let found = VolumeSearch::new(desired, observed, nodes).on(host_names).await;
    plan.volume_loss = found.loss;
    plan.add_worded_remarks(found.remark);
}

/// Returns true if the plan deletes the data disk that the agent mounts.
fn deletes_data_disk(plan: &Plan, observed: &Observed, host_name: &str) -> bool {
    observed.mounted_data_disk(host_name).is_some_and(|disk| {
        let mut actions = plan.steps.iter().map(|step| &step.action);
        actions.any(|action| matches!(action, Action::DeleteDataDisk(step) if step.disk == disk.reference))
    })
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
