//! `mesostack plan`: shows what `apply` would change.

use std::time::Duration;

use mesostack::cluster::lease;

use super::{
    arguments::{GraphFormat, Plan, RemovalOptions},
    cluster::Cluster,
    exit::Exit,
    run::Run,
    saved_plan,
};

/// Time limit for the calls to the cloud.
const TIMEOUT: Duration = Duration::from_secs(120);

pub(super) async fn plan(run: &Run, arguments: Plan) -> miette::Result<Exit> {
    let (cluster, observed, plan) = run
        .run_cancellable(run.deadline(TIMEOUT), async {
            let cluster = Cluster::open(run).await?.with_removals(&arguments.removals)?;
            let lease = lease::current(&cluster.client, &cluster.spec().cluster.name);
            let (planned, other_run) = tokio::join!(cluster.plan(), lease);
            let (observed, plan) = planned?;
            let mut plan = cluster.inspect(&observed, plan, arguments.removals.destroy_volumes).await;
            // Without the permission to see it, the plan is right all the same.
            plan.remarks.extend(other_run.ok().flatten().map(|held| {
                let (name, process, since) = (held.holder.name, held.holder.process, lease::format_time(held.since));
                format!("{name} (process {process}) has been working on this cluster since {since}; the plan can change")
            }));
            Ok((cluster, observed, plan))
        })
        .await?;
    // JSON includes the obstacles. Without JSON, they are printed with their lines of the file.
    if run.options.json {
        run.print_answer(&cluster.estimated(&plan), String::new)?;
    }
    cluster.check_obstacles(&plan)?;
    match arguments.graph {
        Some(GraphFormat::Dot) => run.print_answer(&(), || plan.dot())?,
        Some(GraphFormat::Svg) => run.print_answer(&(), || plan.svg())?,
        None if run.options.json => {}
        None => {
            let estimated = cluster.estimated(&plan);
            run.print_answer(&estimated, || estimated.to_string())?;
        }
    }
    if let Some(file) = arguments.out {
        saved_plan::write(&file, &cluster.saved_plan(&plan, &observed)?)?;
        let destroy_volumes = !plan.volume_loss.is_empty();
        let options = RemovalOptions { destroy_volumes, ..arguments.removals }.to_arguments();
        run.print_note(&format!("saved: `mesostack apply {}{options}` applies it", file.display()));
    }
    // Differences that an apply does not resolve count as changes too.
    Ok(if plan.is_empty() && plan.unresolved_drift().next().is_none() { Exit::Done } else { Exit::Changes })
}
