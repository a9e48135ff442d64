//! The released way to carry out a plan.

use super::{Applied, Context, Unfinished, apply_confirmed};
use crate::plan::Plan;

/// Carries out a plan that applies or destroys a cluster.
///
/// # Errors
/// [`Unfinished`] if a step failed or the run was stopped. Finished steps stay done, and the next run continues from there.
pub async fn apply(plan: &Plan, context: &Context) -> Result<Applied, Unfinished> {
    apply_confirmed(plan, context, &plan.volume_loss).await.map_err(|run| run.unfinished)
}
