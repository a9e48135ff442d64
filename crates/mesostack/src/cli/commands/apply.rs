//! `mesostack apply`, `replace`, `stop`, `start` and `destroy`: their options, and the text of their results.

use std::time::Duration;

use mesostack_cluster::{
    Applied, ClusterChange, ExistingSnapshots, Observed, OpenChoice, PlanOptions, Volumes,
    output::url_for_clients,
};
use mesostack_config::{MARATHON_PORT, MESOS_PORT, lengthened};
use mesostack_messages::counted;
use mesostack_operations::{
    change::Planned,
    commands::{
        apply::{self, change_cluster},
        protect::Change,
        stop,
    },
};
use serde_json::json;
use tokio::time::Instant;

use super::{plan::print_plan, protection};
use crate::cli::{
    arguments::{Apply, Destroy, OperationOptions, Replace},
    cloud::check_zone,
    cluster::saved_plan,
    run::Run,
    terminal::{Terminal, progress::readable, report::Interrupted},
    usage::exit::Exit,
};

/// Time limit for the health check of a cluster without changes.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(15);
/// Additional time for an answer after its deadline.
const ANSWER_GRACE: Duration = Duration::from_secs(1);
/// Largest number of problems in a message.
const MAX_PROBLEMS_SHOWN: usize = 10;

/// The part of the cluster that has to match the file after a command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// The resources in the cloud, and the nodes.
    Cluster,
    /// The resources in the cloud.
    Infrastructure,
    /// Only what the plan's steps change.
    Steps,
}

pub(super) async fn apply(run: &Run, arguments: Apply) -> miette::Result<Exit> {
    let saved = arguments.plan.as_deref().map(saved_plan::read).transpose()?;
    let mut options = arguments.options;
    options.confirmation.yes |= saved.is_some();
    let mut terminal = open(run, options).await?;
    terminal.cluster.add_removals(&arguments.removals)?;
    if arguments.secure {
        return protection::change(&terminal, Change::ToFile).await;
    }
    let options = PlanOptions {
        volumes: Volumes::of_option(arguments.removals.destroy_volumes),
        snapshots: ExistingSnapshots::of_option(arguments.delete_snapshots),
        only_infrastructure: arguments.only.is_some(),
        saved: saved.as_ref(),
    };
    let scope = if options.only_infrastructure { Scope::Infrastructure } else { Scope::Cluster };
    let outcome = change_cluster(&terminal.operation("apply"), ClusterChange::Apply, options).await?;
    print_outcome(&terminal, outcome, scope).await
}

pub(super) async fn replace(run: &Run, arguments: Replace) -> miette::Result<Exit> {
    let mut terminal = open(run, arguments.options).await?;
    terminal.cluster.desired.changes_mut().replace =
        [terminal.cluster.parse_node_name(&arguments.node)?].into();
    terminal.cluster.desired.set_moves(arguments.moves.into());
    let options =
        PlanOptions { volumes: Volumes::of_option(arguments.destroy_volumes), ..PlanOptions::default() };
    let outcome = change_cluster(&terminal.operation("replace"), ClusterChange::Replace, options).await?;
    print_outcome(&terminal, outcome, Scope::Steps).await
}

pub(super) async fn stop(run: &Run, options: OperationOptions, is_forced: bool) -> miette::Result<Exit> {
    let terminal = open(run, options).await?;
    print_outcome(&terminal, stop::stop(&terminal.operation("stop"), is_forced).await?, Scope::Steps).await
}

pub(super) async fn start(run: &Run, options: OperationOptions) -> miette::Result<Exit> {
    let terminal = open(run, options).await?;
    print_outcome(&terminal, stop::start(&terminal.operation("start")).await?, Scope::Steps).await
}

pub(super) async fn destroy(run: &Run, arguments: Destroy) -> miette::Result<Exit> {
    let mut terminal = open(run, arguments.options).await?;
    terminal.cluster.desired.changes_mut().delete_data_disks = arguments.delete_data_disks;
    let options = PlanOptions {
        volumes: Volumes::of_option(arguments.destroy_volumes),
        snapshots: ExistingSnapshots::of_option(arguments.delete_snapshots),
        ..PlanOptions::default()
    };
    let outcome = change_cluster(&terminal.operation("destroy"), ClusterChange::Destroy, options).await?;
    print_outcome(&terminal, outcome, Scope::Steps).await
}

/// Opens the cluster, and checks that the cloud answers and has the zone. The lease is the first change, and a cloud that does
/// not answer is waited for then.
async fn open(run: &Run, options: OperationOptions) -> miette::Result<Terminal<'_>> {
    let terminal = Terminal::open(run, options).await?;
    terminal.read(check_zone(&terminal.cluster.client, &terminal.cluster.document)).await?;
    Ok(terminal)
}

/// Prints the end of a command that has applied a plan, or the plan of a dry run.
pub(super) async fn print_outcome(
    terminal: &Terminal<'_>,
    outcome: Option<apply::ApplyOutcome>,
    scope: Scope,
) -> miette::Result<Exit> {
    let Some(apply::ApplyOutcome { planned, applied, .. }) = outcome else { return Ok(Exit::Failed) };
    let run = terminal.run;
    let plan = planned.plan();
    let remains = plan.unresolved_drift().collect::<Vec<_>>();
    let open_choices = plan.open_choices();
    let differs = scope != Scope::Steps && plan.leaves_differences();
    if run.is_dry_run {
        print_plan(terminal, planned.clone())?;
        plan.volume_loss().check()?;
        return Ok(Exit::of_preview(differs || !plan.is_empty()));
    }
    if let Some(applied) = applied {
        let result = json!({ "cluster": plan.cluster(), "changed": true, "applied": applied, "remains": remains, "open_choices": open_choices });
        run.print_result(&result, || text(plan.cluster(), &applied) + &addresses(&planned, &applied, scope))?;
        if !remains.is_empty() {
            let lines = remains.iter().map(|drift| format!("\n  {drift}")).collect::<String>();
            run.print_note(&format!("the cluster still differs from the file:{lines}"));
        }
    } else {
        let problems = if scope == Scope::Cluster && remains.is_empty() {
            health_problems(terminal, &planned.observed).await?
        } else {
            None
        };
        let result = json!({
            "cluster": plan.cluster(), "changed": false, "remains": remains, "open_choices": open_choices,
            "healthy": problems.as_ref().map(Vec::is_empty), "problems": problems,
        });
        run.print_result(&result, String::new)?;
        if let Some(problems) = &problems {
            run.print_note(&health_text(problems));
        }
    }
    print_open_choices(run, open_choices);
    Ok(if differs { Exit::Failed } else { Exit::Done })
}

pub(super) fn print_open_choices(run: &Run, choices: &[OpenChoice]) {
    if !choices.is_empty() {
        let lines = choices.iter().map(|choice| format!("\n{choice}")).collect::<String>();
        run.print_failure(&format!("all other work is done, and these choices are open:{lines}"));
    }
}

/// Returns the health problems of a cluster that matches the file. Returns `None` if the nodes cannot be asked.
///
/// Only the nodes are asked, not the cloud.
async fn health_problems(
    terminal: &Terminal<'_>,
    observed: &Observed,
) -> miette::Result<Option<Vec<String>>> {
    let Terminal { run, cluster, time_budget, .. } = terminal;
    if cluster.spec().masters().is_empty() {
        return Ok(None);
    }
    let deadline = time_budget.step_deadline(HEALTH_TIMEOUT).min(Instant::now() + lengthened(HEALTH_TIMEOUT));
    let asked = async { cluster.inventory(observed).status(&cluster.nodes()?, deadline).await };
    match run.run_cancellable(deadline + ANSWER_GRACE, asked).await {
        Ok(status) => Ok(Some(status.problems.iter().map(ToString::to_string).collect())),
        Err(error) if error.is::<Interrupted>() => Err(error),
        Err(error) => {
            run.print_note(&format!("the health of the cluster is unknown: {error}"));
            Ok(None)
        }
    }
}

/// Describes the health of a cluster without changes, and the next step if there are problems.
fn health_text(problems: &[String]) -> String {
    if problems.is_empty() {
        return "the cluster is healthy".to_owned();
    }
    let shown: String =
        problems.iter().take(MAX_PROBLEMS_SHOWN).map(|problem| format!("\n  ! {problem}")).collect();
    let more = match problems.len().saturating_sub(MAX_PROBLEMS_SHOWN) {
        0 => String::new(),
        more => format!("\n  and {more} more"),
    };
    format!(
        "the cluster matches the file, but it is not healthy:{shown}{more}\n`mesostack status` shows the last log lines of failing \
         services; `mesostack heal` repairs the cluster"
    )
}

/// Names the interfaces of a cluster that was applied as a whole.
fn addresses(planned: &Planned, applied: &Applied, scope: Scope) -> String {
    if scope != Scope::Cluster {
        return String::new();
    }
    let Some(address) = applied.public_address else {
        return String::new();
    };
    let protection = planned.desired.protection(&planned.observed);
    let url = |port| url_for_clients(planned.desired.spec(), address, port, protection);
    let password = if protection.required.password {
        ", and `mesostack credentials` prints the password for Mesos and Marathon"
    } else {
        ""
    };
    format!(
        "\nMesos      {}\nMarathon   {}\n`mesostack output` lists the nodes{password}",
        url(MESOS_PORT),
        url(MARATHON_PORT)
    )
}

fn text(cluster: &str, applied: &Applied) -> String {
    let took = readable(Duration::from_secs_f64(applied.seconds.max(0.0)));
    format!(
        "cluster {cluster}: {} done in {took}, with {} and {}",
        counted(applied.steps, "step"),
        counted(applied.calls, "call"),
        counted(applied.jobs, "job")
    )
}
