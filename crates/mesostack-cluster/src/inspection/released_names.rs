//! The released form of the inspection.

use mesostack_node::Nodes;

use super::inspect_nodes;
use crate::{desired::Desired, plan::Plan, state::Observed};

/// Asks the nodes about the effects of a plan, and adds them to it. Nothing can be checked without `nodes`.
///
/// `later` has the machines that the command replaces after the plan. Nodes are asked only if the plan can have such effects.
pub async fn inspect(
    plan: &mut Plan,
    (desired, observed): (&Desired, &Observed),
    nodes: Option<&dyn Nodes>,
    later: &[String],
) {
    inspect_nodes(plan, desired, observed, nodes, later).await;
}
