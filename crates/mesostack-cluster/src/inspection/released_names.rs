//! The released forms of the inspection.

use mesostack_node::Nodes;
use miette::Result;

use super::{Draft, PlanOptions, Requester, inspect_nodes};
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

impl Draft<'_> {
    /// Completes the plan of the released `preview`, which names neither the snapshots that stay nor the secrets that end.
    ///
    /// # Errors
    /// The cloud cannot be read, the nodes refuse the key, or the saved plan is not current.
    pub async fn complete_preview(
        &mut self,
        requester: &impl Requester,
        options: PlanOptions<'_>,
    ) -> Result<()> {
        self.inspect_change(requester, options).await?;
        self.name_last_copies();
        Ok(())
    }
}
