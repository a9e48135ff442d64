//! `mesostack verify`: runs small applications on the cluster, and shows what works.

use std::{fmt::Write, time::Duration};

use mesostack_apps::{
    verify,
    verify::{Check, CheckOutcome, Report, VerifyRequest},
};
use mesostack_config::{Node, Role};
use serde::Serialize;
use tokio::time::Instant;

use crate::cli::{
    arguments,
    cluster::Cluster,
    run::Run,
    terminal::{
        report::{Interrupted, UserError},
        table::table,
    },
    usage::exit::Exit,
};

/// Time limit for the checks. Agents pull an image in it.
const TIMEOUT: Duration = Duration::from_secs(180);

#[derive(Serialize)]
struct TimedReport {
    #[serde(flatten)]
    report: Report,
    seconds: f64,
}

pub(super) async fn verify(run: &Run, arguments: arguments::Verify) -> miette::Result<Exit> {
    let began = Instant::now();
    let deadline = run.deadline(TIMEOUT);
    let (cluster, observed) = run.run_cancellable(deadline, Cluster::open_existing(run)).await?;
    let agents = chosen_agents(&cluster, cluster.desired.agents(&observed), &arguments.agent)?;
    let masters = cluster.inventory(&observed).masters()?;
    let nodes = cluster.nodes()?;
    let found = async {
        let help = "`mesostack status` shows the health of the cluster";
        let gateway = nodes.gateway(&masters, deadline).await;
        Ok(gateway.ok_or_else(|| UserError::new("no master's gateway finds the leading Marathon", help))?)
    };
    let connect = run.run_cancellable(deadline, found).await?;
    run.print_note("starting small tasks on the agents; they are removed afterwards");
    let spec = cluster.spec();
    let every_agent = !arguments.agent.is_empty();
    let request = VerifyRequest { spec, agents: &agents, every_agent, image: &arguments.image, deadline };
    let report = verify::verify(connect, request, &run.stop).await?;
    if run.stop.is_cancelled() {
        let advice = if report.left.is_empty() {
            "the tasks of the checks are removed"
        } else {
            "some tasks of the checks are left; the next `mesostack verify` removes them"
        };
        return Err(Interrupted::with_advice(advice).into());
    }
    let timed = TimedReport { report, seconds: began.elapsed().as_secs_f64() };
    run.print_answer(&timed, || text(&timed, spec.tasks.is_some()))?;
    Ok(if timed.report.passed { Exit::Done } else { Exit::Unhealthy })
}

/// Returns the agents with these names, or all if there are no names.
fn chosen_agents(cluster: &Cluster, mut all: Vec<Node>, names: &[String]) -> miette::Result<Vec<Node>> {
    let mut numbers = Vec::new();
    for name in names {
        let node = cluster.parse_node_name(name)?;
        if node.role != Role::Agent || !all.iter().any(|agent| agent.number == node.number) {
            let message = format!("the cluster has no agent {node}");
            return Err(UserError::new(message, "`mesostack output` lists the nodes").into());
        }
        numbers.push(node.number);
    }
    all.retain(|agent| names.is_empty() || numbers.contains(&agent.number));
    Ok(all)
}

/// Formats a line for each check, then the failures with their next steps, then the sums.
fn text(TimedReport { report, seconds }: &TimedReport, has_tasks: bool) -> String {
    let rows = report.checks.iter().map(|Check { name, node, group, outcome, message, .. }| {
        let agent = group.as_ref().map_or_else(|| node.clone(), |group| format!("{node} ({group})"));
        let result = match outcome {
            CheckOutcome::Passed => format!("passed: {message}"),
            CheckOutcome::NotChecked => format!("not checked: {message}"),
            CheckOutcome::Failed => "FAILED".to_owned(),
        };
        [agent, name.to_string(), result]
    });
    let mut text = table(["AGENT", "CHECK", "RESULT"], &rows.collect::<Vec<_>>()) + "\n\n";
    for Check { name, node, message, next_step, .. } in &report.checks {
        if let Some(next_step) = next_step {
            let _ = writeln!(text, "! {name} on {node}: {message}\n  next: {next_step}");
        }
    }
    for left in &report.left {
        let _ = writeln!(text, "! not removed: {left}");
    }
    if !report.left.is_empty() {
        text.push_str("  next: run `mesostack verify` again when `mesostack status` is healthy\n");
    }
    if !report.removed.is_empty() {
        let _ = writeln!(text, "removed what an earlier run had left: {}", report.removed.join(", "));
    }
    if !has_tasks {
        text.push_str("the file has no [tasks], so user, limits, volumes and Docker were not checked\n");
    }
    let count = |outcome| report.checks.iter().filter(|check| check.outcome == outcome).count();
    let passed = count(CheckOutcome::Passed);
    let failed = count(CheckOutcome::Failed);
    let not_checked = count(CheckOutcome::NotChecked);
    text + &format!("{passed} passed, {failed} failed, {not_checked} not checked, in {seconds:.0} s")
}
