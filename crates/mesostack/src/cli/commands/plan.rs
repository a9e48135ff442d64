//! `mesostack plan`: shows what `apply` would change.

use std::time::Duration;

use mesostack_cluster::{PlanOptions, Volumes};
use mesostack_operations::{change::Planned, check_obstacles, commands::apply, operation::Command as _};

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
    let options = PlanOptions {
        volumes: Volumes::of_option(arguments.removals.destroy_volumes),
        // `apply FILE` compares the whole plan.
        only_infrastructure: arguments.only.is_some() && arguments.out.is_none(),
        ..PlanOptions::default()
    };
    let planning = async {
        let mut terminal = Terminal::open(run, OperationOptions::default()).await?;
        terminal.cluster.add_removals(&arguments.removals)?;
        let planned = apply::plan_with_warnings(&terminal.operation("plan"), options).await?;
        Ok((terminal, planned))
    };
    let (terminal, whole) = run.within(TIMEOUT, planning).await?;
    let shown = if arguments.only.is_some() { whole.clone().infrastructure_part() } else { whole.clone() };
    // Differences that an apply does not resolve count as changes too.
    let exit = Exit::of_preview(!shown.plan().is_empty() || shown.plan().leaves_differences());
    match arguments.graph {
        Some(format) => {
            check_obstacles(&shown.plan().obstacles(), &terminal.cluster.document.source)?;
            run.print_answer(&(), || match format {
                GraphFormat::Dot => shown.plan().dot(),
                GraphFormat::Svg => shown.plan().svg(),
            })?;
        }
        None => print_plan(&terminal, shown)?,
    }
    if let Some(file) = arguments.out {
        saved_plan::write(&file, &apply::saved_plan(&terminal.operation("plan"), &whole)?)?;
        let destroy_volumes = !whole.plan().volume_loss().is_empty();
        let options = RemovalOptions { destroy_volumes, ..arguments.removals }.to_arguments();
        let only = arguments.only.map_or("", |Part::Infrastructure| " --only infrastructure");
        run.print_note(&format!("saved: `mesostack apply {}{options}{only}` applies it", file.display()));
    }
    Ok(exit)
}

/// Prints a plan as the answer of a command. Returns its obstacles as an error.
pub(super) fn print_plan(terminal: &Terminal<'_>, mut planned: Planned) -> miette::Result<()> {
    // JSON includes the obstacles. Without JSON, they are printed with their lines of the file.
    if terminal.run.options.json || !planned.plan().has_obstacles() {
        planned.estimate = terminal.estimate(planned.plan());
        terminal.run.print_answer(&planned, || terminal.run.with_plan_heading(&planned.to_string()))?;
    }
    check_obstacles(&planned.plan().obstacles(), &terminal.cluster.document.source)
}
