//! The commands that stop a whole cluster and start it again. Both work on the nodes that the cluster has, whatever the file says.

use jiff::Timestamp;
use mesostack_cluster::{Desired, Observed, Plan, plan_start, plan_stop};
use miette::Result;

use crate::{
    Operation, Planned,
    apply::{ApplyOutcome, apply_plan},
};

/// Ends all tasks, and stops all machines. Returns `None` if the user does not want that.
///
/// # Errors
/// The plan was refused, or did not finish. Tasks that could not be ended are an error, unless the stop `is_forced`.
pub async fn stop(operation: &Operation<'_>, is_forced: bool) -> Result<Option<ApplyOutcome>> {
    let question = "Stop the cluster? No application answers until `mesostack start`.";
    run(operation, question, &|desired, observed| plan_stop(desired, observed, Timestamp::now(), is_forced))
        .await
}

/// Starts all machines, and waits until the nodes and the applications are healthy. Returns `None` if the user does not want that.
///
/// # Errors
/// The plan was refused, or did not finish.
pub async fn start(operation: &Operation<'_>) -> Result<Option<ApplyOutcome>> {
    run(operation, "Start the cluster?", &plan_start).await
}

async fn run(
    operation: &Operation<'_>,
    question: &str,
    plan: &dyn Fn(&Desired, &Observed) -> Plan,
) -> Result<Option<ApplyOutcome>> {
    let make_plan = async |operation: &Operation<'_>| {
        let observed = operation.observe(&operation.desired).await?;
        let desired = operation.desired.existing(&observed);
        let plan = plan(&desired, &observed);
        Ok(Planned::new(&desired, observed, plan))
    };
    apply_plan(operation, question, make_plan).await
}
