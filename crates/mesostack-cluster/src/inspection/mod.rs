//! The part of a plan that only the running cluster knows: its effects on persistent volumes and applications. These
//! effects decide how many machines the command needs, so the last check of the account's limits is here too.

mod account;
mod draft;
mod instances;
mod jobs;
mod marathon;
mod teams;
pub(crate) mod validation;
mod volumes;

use mesostack_node::nodes::Nodes;

use self::{instances::inspect_service, volumes::inspect_volumes};
use crate::{desired::Desired, plan::Plan, state::Observed};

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
    // By the file alone, a group's agent can have the name of a removed agent.
    let desired = &desired.with_existing_agents(observed);
    inspect_volumes(plan, desired, observed, nodes, later).await;
    if let Some(nodes) = nodes {
        marathon::inspect(plan, desired, observed, nodes, later).await;
        inspect_service(plan, desired, observed, nodes, later).await;
    }
    if !plan.obstacles.is_empty() {
        plan.steps.clear();
    }
}
