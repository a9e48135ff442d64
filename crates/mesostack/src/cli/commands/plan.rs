//! `mesostack plan`: shows what `apply` would change.

use std::time::Duration;

use mesostack_cluster::lease;
use mesostack_operations::{Command as _, Planned, Remark, apply, check_obstacles};

use crate::cli::{
    arguments::{GraphFormat, OperationOptions, Part, Plan, RemovalOptions},
    cluster::saved_plan,
    run::Run,
    terminal::Terminal,
    usage::exit::Exit,
};

/// Time limit for the calls to the cloud.
const TIMEOUT: Duration = Duration::from_secs(120);

pub(super) async fn plan(run: &Run, arguments: Plan) -> miette::Result<Exit> {
    let request = apply::ApplyRequest {
        destroy_volumes: arguments.removals.destroy_volumes,
        // `apply FILE` compares the whole plan.
        only_infrastructure: arguments.only.is_some() && arguments.out.is_none(),
        ..apply::ApplyRequest::default()
    };
    let planning = async {
        let mut terminal = Terminal::open(run, OperationOptions::default()).await?;
        terminal.cluster.add_removals(&arguments.removals)?;
        let operation = terminal.operation("plan");
        let lease = lease::current(&operation.client, operation.desired.cluster());
        let (planned, other_run) = tokio::join!(apply::preview(&operation, request), lease);
        let mut planned = planned?;
        if let Some(warning) = apply::lock_out_warning(&operation, &planned).await? {
            planned.add_remark(&warning);
        }
        // Without the permission to see the lease, the plan is right all the same.
        if let Ok(Some(held)) = other_run {
            planned.add_remark(&Remark::OtherRun(held));
        }
        Ok((terminal, planned))
    };
    let (terminal, whole) = run.within(TIMEOUT, planning).await?;
    let mut shown = whole.clone();
    if arguments.only.is_some() {
        shown.plan = shown.plan.infrastructure_only();
    }
    // Differences that an apply does not resolve count as changes too.
    let exit = Exit::of_preview(!shown.plan.is_empty() || shown.plan.unresolved_drift().next().is_some());
    match arguments.graph {
        Some(format) => {
            check_obstacles(&shown.plan.obstacles, &terminal.cluster.document.source)?;
            run.print_answer(&(), || match format {
                GraphFormat::Dot => shown.plan.dot(),
                GraphFormat::Svg => shown.plan.svg(),
            })?;
        }
        None => print_plan(&terminal, shown)?,
    }
    if let Some(file) = arguments.out {
        saved_plan::write(&file, &apply::saved_plan(&terminal.operation("plan"), &whole)?)?;
        let destroy_volumes = !whole.plan.volume_loss.is_empty();
        let options = RemovalOptions { destroy_volumes, ..arguments.removals }.to_arguments();
        let only = arguments.only.map_or("", |Part::Infrastructure| " --only infrastructure");
        run.print_note(&format!("saved: `mesostack apply {}{options}{only}` applies it", file.display()));
    }
    Ok(exit)
}

/// Prints a plan as the answer of a command. Returns its obstacles as an error.
pub(super) fn print_plan(terminal: &Terminal<'_>, mut planned: Planned) -> miette::Result<()> {
    // JSON includes the obstacles. Without JSON, they are printed with their lines of the file.
    if terminal.run.options.json || planned.plan.obstacles.is_empty() {
        planned.estimate = terminal.estimate(&planned.plan);
        terminal.run.print_answer(&planned, || terminal.run.with_plan_heading(&planned.to_string()))?;
    }
    check_obstacles(&planned.plan.obstacles, &terminal.cluster.document.source)
}
