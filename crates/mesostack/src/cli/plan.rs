//! `mesostack plan`: shows what `apply` would change.

use std::time::Duration;

use mesostack::cluster::{self, lease};

use super::{
    arguments::{GraphFormat, Part, Plan, RemovalOptions},
    cluster::Cluster,
    exit::Exit,
    run::Run,
    saved_plan,
};

/// Time limit for the calls to the cloud.
const TIMEOUT: Duration = Duration::from_secs(120);

pub(super) async fn plan(run: &Run, arguments: Plan) -> miette::Result<Exit> {
    let (cluster, observed, whole) = run
        .run_cancellable(run.deadline(TIMEOUT), async {
            let cluster = Cluster::open(run).await?.with_removals(&arguments.removals)?;
            let lease = lease::current(&cluster.client, &cluster.spec().cluster.name);
            let (planned, other_run) = tokio::join!(cluster.plan(), lease);
            let (observed, plan) = planned?;
            // `apply FILE` compares the whole plan.
            let plan = Part::select(arguments.only.filter(|_| arguments.out.is_none()), plan);
            let mut plan = cluster.inspect(&observed, plan, arguments.removals.destroy_volumes).await;
            // Without the permission to see it, the plan is right all the same.
            plan.remarks.extend(other_run.ok().flatten().map(|held| {
                let (name, process, since) = (held.holder.name, held.holder.process, lease::format_time(held.since));
                format!("{name} (process {process}) has been working on this cluster since {since}; the plan can change")
            }));
            Ok((cluster, observed, plan))
        })
        .await?;
    let plan = Part::select(arguments.only, whole.clone());
    match arguments.graph {
        Some(format) => {
            cluster.check_obstacles(&plan)?;
            run.print_answer(&(), || match format {
                GraphFormat::Dot => plan.dot(),
                GraphFormat::Svg => plan.svg(),
            })?;
        }
        None => print_plan(run, &cluster, &plan)?,
    }
    if let Some(file) = arguments.out {
        saved_plan::write(&file, &cluster.saved_plan(&whole, &observed)?)?;
        let destroy_volumes = !plan.volume_loss.is_empty();
        let options = RemovalOptions { destroy_volumes, ..arguments.removals }.to_arguments();
        let only = arguments.only.map_or("", |Part::Infrastructure| " --only infrastructure");
        run.print_note(&format!("saved: `mesostack apply {}{options}{only}` applies it", file.display()));
    }
    // Differences that an apply does not resolve count as changes too.
    Ok(Exit::of_preview(!plan.is_empty() || plan.unresolved_drift().next().is_some()))
}

/// Prints a plan as the answer of a command. Returns its obstacles as an error.
pub(super) fn print_plan(run: &Run, cluster: &Cluster, plan: &cluster::Plan) -> miette::Result<()> {
    // JSON includes the obstacles. Without JSON, they are printed with their lines of the file.
    if run.options.json || plan.obstacles.is_empty() {
        let estimated = cluster.estimated(plan);
        run.print_answer(&estimated, || estimated.to_string())?;
    }
    cluster.check_obstacles(plan)
}
