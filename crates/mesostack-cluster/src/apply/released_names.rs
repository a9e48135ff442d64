//! The released way to carry out a plan.

use super::{Applied, Context, Failure, Unfinished, apply_confirmed};
use crate::{engine::StepError, plan::Plan};

/// Carries out a plan that applies or destroys a cluster.
///
/// # Errors
/// [`Unfinished`] if a step failed or the run was stopped. Finished steps stay done, and the next run continues from there.
pub async fn apply(plan: &Plan, context: &Context) -> Result<Applied, Unfinished> {
    apply_confirmed(plan, context, &plan.volume_loss).await.map_err(|run| run.unfinished)
}

impl Unfinished {
    /// Returns the first error because of which a node is missing. Compares texts, since this struct has no index of its failures.
    pub fn error_of(&self, host_name: &str) -> Option<&StepError> {
        let missing = self.missing.iter().find(|missing| missing.node == host_name)?;
        let is_cause = |failure: &&Failure| match &failure.error {
            StepError::Unhealthy { lacking, .. } => {
                lacking.iter().any(|(node, why)| *node == missing.node && *why == missing.why)
            }
            _ => failure.to_string() == missing.why,
        };
        self.failures.iter().find(is_cause).map(|failure| &failure.error)
    }
}
