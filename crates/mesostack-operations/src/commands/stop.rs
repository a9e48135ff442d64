//! The commands that stop a whole cluster and start it again. Both work on the nodes that the cluster has, whatever the file says.

use futures::{FutureExt, future::select_ok};
use jiff::Timestamp;
use mesostack_cluster::{
    ClusterState, Desired, Observed, Plan, StopMode,
    planner::{plan_start, plan_stop},
};
use mesostack_config::lengthened;
use mesostack_messages::UserError;
use mesostack_node::host_name;
use miette::Result;
use tokio::time::Instant;

use crate::{
    HEALTH_TIMEOUT, OBSERVE_TIMEOUT,
    change::{Planned, permit},
    commands::apply::{ApplyOutcome, run_plan},
    connection_hint,
    inventory::Inventory,
    operation::Operation,
};

/// Ends all tasks, and stops all machines. Returns `None` if the user does not want that.
///
/// # Errors
/// The plan was refused, or did not finish. Tasks that could not be ended are an error, unless the stop `is_forced`.
pub async fn stop(operation: &Operation<'_>, is_forced: bool) -> Result<Option<ApplyOutcome>> {
    let mode = if is_forced { StopMode::Forced } else { StopMode::AfterTasks };
    let question = "Stop the cluster? No application answers until `mesostack start`.";
    let make_plan = async |operation: &Operation<'_>| {
        let mut planned =
            plan(operation, |desired, observed| plan_stop(desired, observed, Timestamp::now(), mode)).await?;
        if !is_forced
            && planned.plan().has_steps_on_nodes()
            && planned.observed.state() == ClusterState::InService
        {
            check_login(operation, &planned).await?;
            let nodes = operation.nodes()?;
            operation.cancellable(OBSERVE_TIMEOUT, planned.draft().inspect_stop(&*nodes).map(Ok)).await?;
        }
        Ok(planned)
    };
    run_plan(operation, &permit::STOP, question, make_plan).await
}

/// Starts all machines, and waits until the nodes and the applications are healthy. Returns `None` if the user does not want that.
///
/// # Errors
/// The plan was refused, or did not finish.
pub async fn start(operation: &Operation<'_>) -> Result<Option<ApplyOutcome>> {
    run_plan(operation, &permit::START, "Start the cluster?", async |operation| {
        plan(operation, plan_start).await
    })
    .await
}

async fn plan(operation: &Operation<'_>, make: impl FnOnce(&Desired, &Observed) -> Plan) -> Result<Planned> {
    let observed = operation.observe(&operation.desired).await?;
    let desired = operation.desired.existing(&observed);
    let plan = make(&desired, &observed);
    Ok(Planned::new(&desired, observed, plan))
}

/// Logs in to a master. A stop that could end no task would still write its tag, and `heal` would then repair nothing.
async fn check_login(operation: &Operation<'_>, Planned { desired, observed, .. }: &Planned) -> Result<()> {
    let refusal = |hint: Option<String>| {
        let hint = hint.map(|hint| format!("; {hint}")).unwrap_or_default();
        UserError::new(
            "the cluster was not stopped, since no master can be reached to end the tasks",
            format!(
                "nothing was changed. `mesostack stop --force` stops the machines without ending their tasks first{hint}"
            ),
        )
    };
    let mut masters = Inventory { desired, observed }.masters().unwrap_or_default();
    masters.retain(|at| observed.runs(&host_name(desired.spec(), &at.node)));
    if masters.is_empty() {
        return Err(refusal(None).into());
    }
    let nodes = operation.nodes()?;
    let deadline = Instant::now() + lengthened(HEALTH_TIMEOUT);
    let login = select_ok(masters.iter().map(|at| nodes.wait_until_reachable(at, deadline)));
    let explain = |error: mesostack_node::Error| {
        refusal(connection_hint(&desired.spec().access, &error)).caused_by(error)
    };
    let login = async { Ok(login.await.map(drop).map_err(explain)?) };
    operation.cancellable(OBSERVE_TIMEOUT, login).await
}
