//! The subcommands of `mesostack apps` that change something: overview, question, and the wait for the deployment.

use std::{fmt::Write, time::Duration};

use mesostack::{
    apps::{Action, Change, Client, DeploymentState, LogReader, Observations, PlannedCalls, Stream},
    counted,
    node::ApplicationProblem,
};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout_at};

use super::{Opened, TIMEOUT, list, logs::printable};
use crate::cli::{
    arguments::ChangeOptions,
    exit::Exit,
    report::{Interrupted, UserError},
    run::Run,
};

/// Time limit for a deployment. Marathon's default grace period of a health check is five minutes.
const DEPLOYMENT_TIMEOUT: Duration = Duration::from_secs(600);
/// Shortest pause between two observations.
const INTERVAL: Duration = Duration::from_millis(700);
/// Number of lines of a failed task's stderr that are shown.
const STDERR_LINES: usize = 10;
const FAILED: &str = "the deployment has failed, and Marathon keeps trying. With --force, `mesostack apps deploy` takes a corrected \
                      definition, and `mesostack apps rollback` returns to an earlier one";
const LATE: &str =
    "the deployment has not ended in time, and Marathon continues it; --deadline 30m waits longer";

pub(super) async fn carry_out(
    run: &Run,
    opened: &mut Opened,
    plan: impl AsyncFn(&Opened) -> miette::Result<PlannedCalls>,
    options: ChangeOptions,
    destroy_volumes: bool,
) -> miette::Result<Exit> {
    let mut planned = run.within(TIMEOUT, plan(opened)).await?;
    let changes = &planned.changes;
    run.print_event("changes", &planned, || overview(changes))?;
    if run.is_dry_run {
        return Ok(Exit::of_preview(changes.iter().any(Change::has_effect)));
    }
    if let Some(change) = changes.iter().find(|change| change.destroys_volumes && !destroy_volumes) {
        let message = format!("the removal of {} would destroy its persistent volumes", change.id);
        return Err(UserError::new(
            message,
            "add --destroy-volumes, or keep the volumes with `mesostack apps scale ID 0`",
        )
        .into());
    }
    let removals = changes.iter().filter(|change| change.is_removal() && !change.is_of_group()).count();
    if removals > 0 {
        let question = format!("Remove {} of cluster {}?", counted(removals, "definition"), opened.name);
        if !options.confirmation.confirm(run, &question).await? {
            return Ok(run.unconfirmed());
        }
        // Others can have deployed something during the question.
        let confirmed = std::mem::replace(&mut planned, run.within(TIMEOUT, plan(opened)).await?);
        planned.check_removals(&confirmed)?;
        if planned.changes != confirmed.changes {
            run.print_event("changes", &planned, || overview(&planned.changes))?;
        }
    }
    let changes = &planned.changes;
    run.run_to_completion(opened.client.send(&planned, options.force)).await??;
    let followed = run.stop.run_until_cancelled(follow(run, &mut opened.client, changes)).await;
    let advice = "Marathon continues the deployment; `mesostack apps` shows the healthy instances";
    if let Err(problem) = followed.ok_or_else(|| Interrupted::with_advice(advice))?? {
        return report_failure(run, &opened.client, problem).await;
    }
    let mut applications = list::read(run, opened, None).await?;
    applications.retain(|one| changes.iter().any(|change| change.id == one.id));
    let removed =
        changes.iter().filter(|change| change.is_removal()).map(|change| &*change.id).collect::<Vec<_>>();
    run.print_result(&json!({ "healthy": true, "applications": applications, "removed": removed }), || {
        let table = if applications.is_empty() { String::new() } else { list::text(&applications) };
        removed.iter().map(|id| format!("removed {id}\n")).collect::<String>() + &table
    })?;
    Ok(Exit::Done)
}

fn overview(changes: &[Change]) -> String {
    let mut text = String::new();
    for change @ Change { id, kind, action, differences, remarks, destroys_volumes } in changes {
        let (sign, rest) = match *action {
            Action::Create => ('+', ""),
            Action::Remove => ('-', if *destroys_volumes { ", with its persistent volumes" } else { "" }),
            Action::None => ('=', ": no changes"),
            _ if change.restarts_tasks() => ('~', ": new tasks replace all tasks"),
            Action::Change | Action::Restart => ('~', ": no task restarts"),
        };
        let _ = writeln!(text, "{sign} {kind} {id}{rest}");
        text.extend(differences.iter().map(|difference| format!("    {difference}\n")));
        text.extend(remarks.iter().map(|remark| format!("  ! {remark}\n")));
    }
    text
}

/// Waits for the deployments. The inner error has the last problem, if any, and the reason why the wait has ended.
async fn follow(
    run: &Run,
    client: &mut Client,
    changes: &[Change],
) -> miette::Result<Result<(), (Option<ApplicationProblem>, String)>> {
    let (deadline, mut progress, mut shown) =
        (run.deadline(DEPLOYMENT_TIMEOUT), Observations::default(), Vec::new());
    let waited = timeout_at(deadline, async {
        loop {
            let began = Instant::now();
            match progress.observe(client, changes).await {
                Ok(DeploymentState::Done) => return Ok(Ok(())),
                Ok(DeploymentState::Failed(problem)) => return Ok(Err((Some(problem), FAILED.to_owned()))),
                Ok(DeploymentState::Replaced(id)) => {
                    return Ok(Err((
                        None,
                        format!("somebody else has changed or removed {id} during this deployment"),
                    )));
                }
                Ok(DeploymentState::Waiting(lines)) => {
                    for line in lines.iter().filter(|line| !shown.contains(*line)) {
                        run.print_event("deploying", &json!({ "message": line }), || line.clone())?;
                    }
                    shown = lines;
                }
                Err(_) => client.reconnect().await,
            }
            // The lists of a Marathon with many applications have megabytes.
            sleep(began.elapsed().clamp(INTERVAL, 10 * INTERVAL)).await;
        }
    });
    let waited = waited.await;
    waited.unwrap_or_else(|_| Ok(Err((progress.last_problem, LATE.to_owned()))))
}

/// Prints why an application is not healthy, with the end of the stderr of its last task.
async fn report_failure(
    run: &Run,
    client: &Client,
    (problem, reason): (Option<ApplicationProblem>, String),
) -> miette::Result<Exit> {
    let mut text = String::new();
    let mut stderr = Vec::new();
    if let Some(problem) = &problem {
        let last_lines = async {
            let (tasks, _) = client.tasks(&client.find(&problem.id).await.ok()?).await.ok()?;
            let failed =
                tasks.iter().rfind(|task| !task.on_agent.is_active && problem.cause.has_ended_task());
            let task = failed.or(tasks.last().filter(|_| problem.cause.has_task()))?;
            let (lines, _) = LogReader::new(task.clone(), Stream::Stderr, Some(200), false)
                .read(client, true)
                .await
                .ok()?;
            Some((task.name.clone(), lines))
        };
        text = format!("! {problem}\n");
        if let Ok(Some((task, lines))) =
            run.until_interrupted(timeout_at(Instant::now() + TIMEOUT, last_lines)).await?
        {
            stderr = lines
                .into_iter()
                .filter(|line| !(line.is_warning_of_mesos() && problem.cause.has_ended_task()))
                .map(|line| line.text)
                .collect();
            stderr.drain(..stderr.len().saturating_sub(STDERR_LINES));
            let _ = writeln!(
                text,
                "  stderr of task {task}{}",
                if stderr.is_empty() { " is empty" } else { " ends with:" }
            );
            text.extend(stderr.iter().map(|line| format!("    {}\n", printable(line))));
        }
        let _ = writeln!(text, "  next: {}", problem.next_step());
    }
    run.print_result(
        &json!({ "healthy": false, "message": reason, "problem": problem, "stderr": stderr }),
        || text + &reason,
    )?;
    Ok(Exit::Unhealthy)
}

/// Ends frameworks whose schedulers are not connected.
pub(super) async fn end_frameworks(
    run: &Run,
    client: &Client,
    ids: &[String],
    options: ChangeOptions,
) -> miette::Result<Exit> {
    let mut frameworks = Vec::new();
    for id in ids {
        frameworks.push(run.within(TIMEOUT, client.disconnected_framework(id)).await?);
    }
    let changes =
        ids.iter().map(|id| json!({ "id": id, "kind": "framework", "action": "remove" })).collect::<Vec<_>>();
    run.print_event("changes", &json!({ "changes": changes }), || {
        frameworks
            .iter()
            .map(|one| format!("- framework {} ({}), with its tasks\n", printable(&one.name), one.id))
            .collect()
    })?;
    if !options.confirmation.confirm(run, &format!("End {}?", counted(ids.len(), "framework"))).await? {
        return Ok(run.unconfirmed());
    }
    for framework in &frameworks {
        run.run_to_completion(client.end_framework(framework)).await??;
    }
    run.print_result(&json!({ "removed": ids }), || format!("removed {}", ids.join(", ")))?;
    Ok(Exit::Done)
}
