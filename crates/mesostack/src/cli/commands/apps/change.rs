//! The subcommands of `mesostack apps` that change something: overview, question, and the wait for the deployment.

use std::{fmt::Write, time::Duration};

use mesostack_apps::{Action, Change, Client, Definition, DeploymentState, Observations, PlannedCalls};
use mesostack_cluster::Saving;
use mesostack_messages::{
    counted,
    wait::{Check, Deadline, Pace, try_poll, until},
};
use mesostack_node::ApplicationProblem;
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use super::{
    Opened, TIMEOUT,
    failed_task::{Explanation, explain},
    ingress, list,
    logs::printable,
    new_agents::NewAgents,
    print_deploying, schedules,
    snapshots::SavedVolumes,
    volumes,
};
use crate::cli::{
    arguments::ChangeOptions,
    run::Run,
    terminal::report::{Interrupted, UserError},
    usage::exit::Exit,
};

/// Time limit for a deployment. Marathon's default grace period of a health check is five minutes.
const DEPLOYMENT_TIMEOUT: Duration = Duration::from_secs(600);
/// Pause between two observations of a long deployment.
const INTERVAL: Duration = Duration::from_millis(700);
const FAILED: &str = "the deployment has failed, and Marathon keeps trying. With --force, `mesostack apps deploy` takes a corrected \
                      definition, and `mesostack apps rollback` returns to an earlier one";
const LATE: &str =
    "the deployment has not ended in time, and Marathon continues it; --deadline 30m waits longer";

/// The things that a command may do beyond its change.
pub(super) struct Allowed {
    pub(super) destroy_volumes: bool,
    /// True to return to the last working definitions after a failure.
    pub(super) rolls_back: bool,
}

/// The reason why the wait for a deployment has ended without success.
struct Failure {
    problem: Option<ApplicationProblem>,
    reason: String,
    /// False if the definitions are those of somebody else by now.
    is_own: bool,
}

fn print_changes(run: &Run, opened: &Opened, planned: &PlannedCalls) -> miette::Result<()> {
    #[derive(serde::Serialize)]
    struct Changes<'a> {
        cluster: &'a str,
        #[serde(flatten)]
        planned: &'a PlannedCalls,
    }
    run.print_event("changes", &Changes { cluster: &opened.name, planned }, || overview(planned))
}

pub(super) async fn carry_out(
    run: &Run,
    opened: &mut Opened,
    plan: impl AsyncFn(&Opened) -> miette::Result<PlannedCalls>,
    options: ChangeOptions,
    Allowed { destroy_volumes, rolls_back }: Allowed,
) -> miette::Result<Exit> {
    let mut planned = plan_between_runs(run, opened, &plan, options).await?;
    let changes = &planned.changes;
    print_changes(run, opened, &planned)?;
    if destroy_volumes {
        note_newest_snapshots(run, opened, changes).await?;
    }
    if run.is_dry_run {
        return Ok(Exit::of_preview(changes.iter().any(Change::has_effect)));
    }
    if let Some(change) = changes.iter().find(|change| change.destroys_volumes && !destroy_volumes) {
        return Err(destruction(change).into());
    }
    let removals = changes.iter().filter(|change| change.is_removal() && !change.is_of_group()).count();
    if removals > 0 {
        let question = format!("Remove {} of cluster {}?", counted(removals, "definition"), opened.name);
        if !options.confirmation.confirm(run, &question).await? {
            return Ok(run.unconfirmed());
        }
        // Others can have deployed something during the question.
        let confirmed =
            std::mem::replace(&mut planned, plan_between_runs(run, opened, &plan, options).await?);
        planned.check_removals(&confirmed)?;
        if planned.changes != confirmed.changes {
            print_changes(run, opened, &planned)?;
        }
    }
    let changes = &planned.changes;
    let mut working = None;
    if rolls_back {
        working = Some(run.within(TIMEOUT, opened.client.working_definitions(&planned)).await?);
    }
    let client = &mut opened.client;
    if let Err(error) = send(run, client, &planned, options.force).await? {
        // The requests before the refused one have their effect.
        if let Some(working) = working {
            run.print_note(&roll_back(run, client, &planned, working).await?.message);
        }
        return Err(error);
    }
    let new_agents = match &opened.of_operator {
        _ if options.wait_for_room => NewAgents::Expected,
        Some(cluster) => NewAgents::OfScaling(cluster),
        None => NewAgents::Unknown,
    };
    if let Err(failure) = wait(run, client, changes, new_agents).await? {
        return report_failure(run, client, failure, &planned, working).await;
    }
    let ingress::Outcome { specs, routes, warnings } = ingress::wait_for_routes(run, opened, changes).await?;
    for warning in warnings {
        run.warn(warning);
    }
    let described = async { Ok(list::describe(run, opened, &specs, &routes, None).await) };
    let mut applications = run.within(TIMEOUT, described).await?;
    applications.retain(|one| changes.iter().any(|change| change.id == one.id));
    warn_of_unsaved_volumes(run, opened, &applications).await?;
    let removed =
        changes.iter().filter(|change| change.is_removal()).map(|change| &*change.id).collect::<Vec<_>>();
    run.print_result(
        &json!({ "cluster": opened.name, "healthy": true, "applications": applications, "removed": removed }),
        || {
            let table = if applications.is_empty() { String::new() } else { list::text(&applications) };
            removed.iter().map(|id| format!("removed {id}\n")).collect::<String>() + &table
        },
    )?;
    Ok(Exit::Done)
}

/// Returns the refusal of a change that destroys persistent volumes.
fn destruction(change: &Change) -> UserError {
    let id = &change.id;
    if change.is_removal() {
        let help = "add --destroy-volumes, or keep the volumes with `mesostack apps scale ID 0`";
        UserError::new(format!("the removal of {id} would destroy its persistent volumes"), help)
    } else {
        let help = "a volume keeps its data under the same `containerPath`, or in a pod under the same `name`. \
                    `mesostack apps deploy --destroy-volumes` gives the data up";
        UserError::new(
            format!("the new definition of {id} lacks a persistent volume, which would be destroyed"),
            help,
        )
    }
}

/// Lets the masters change the volumes of a plan, and sends its requests. The inner result tells whether they were accepted.
async fn send(
    run: &Run,
    client: &mut Client,
    planned: &PlannedCalls,
    force: bool,
) -> miette::Result<miette::Result<()>> {
    match Box::pin(volumes::carry_out(run, client, planned)).await {
        Err(error) if run.stop.is_cancelled() => Err(error),
        Err(error) => Ok(Err(error)),
        Ok(()) => run.run_to_completion(client.send(planned, force)).await,
    }
}

/// Plans until the plan ends no run of a schedule. Marathon removes a run with the definition of the run's group.
async fn plan_between_runs(
    run: &Run,
    opened: &Opened,
    plan: &impl AsyncFn(&Opened) -> miette::Result<PlannedCalls>,
    options: ChangeOptions,
) -> miette::Result<PlannedCalls> {
    let deadline = run.deadline(DEPLOYMENT_TIMEOUT);
    let check = async || {
        let mut planned = run.within(TIMEOUT, plan(opened)).await?;
        if planned.removed_runs.is_empty() || options.force {
            return Ok(Check::Done(planned));
        }
        planned.changes.retain(|one| !planned.removed_runs.contains(&one.id));
        // A request without an effect is not sent.
        if run.is_dry_run || !planned.changes.iter().any(Change::has_effect) {
            return Ok(Check::Done(planned));
        }
        let runs = planned.removed_runs.join(", ");
        if Instant::now() + 2 * schedules::INTERVAL >= deadline {
            let help = "nothing has been changed; deploy the applications as a list without their group, wait longer with \
                        --deadline 1h, pause the schedule with `mesostack apps pause`, or end the run with --force";
            return Err(UserError::new(format!("the group's definition would end {runs}"), help).into());
        }
        let waits_for = format!("the end of {runs}, which the group's definition would remove");
        Ok(Check::Again { pause: schedules::INTERVAL, waits_for, deadline: Deadline::OfOthers })
    };
    until(run, check).await
}

/// Names the newest snapshots of the volumes that the changes destroy, and the replaced data that stays.
async fn note_newest_snapshots(run: &Run, opened: &Opened, changes: &[Change]) -> miette::Result<()> {
    let destroying = Vec::from_iter(changes.iter().filter(|change| change.destroys_volumes));
    if !destroying.is_empty()
        && let Some(saved) = SavedVolumes::read(run, opened).await?
    {
        for Change { id, .. } in destroying {
            let replaced = run.until_interrupted(saved.replaced_data_lines(run, opened, id)).await?;
            for line in saved.newest_lines(id).iter().chain(&replaced) {
                run.print_note(line);
            }
        }
    }
    Ok(())
}

/// Names the volumes of these applications that no snapshot will have.
async fn warn_of_unsaved_volumes(
    run: &Run,
    opened: &Opened,
    applications: &[list::Application],
) -> miette::Result<()> {
    if applications.iter().any(|one| one.has_volumes)
        && let Some(saved) = SavedVolumes::read(run, opened).await?
    {
        for volume in applications.iter().flat_map(|one| saved.of(&one.id)) {
            match volume.problem() {
                Some(problem) => run.warn(format!("{problem}. Next: {}", problem.remedy())),
                None if volume.state == Saving::NoSnapshots => run.print_note(&volume.text()),
                None => {}
            }
        }
    }
    Ok(())
}

fn overview(planned: &PlannedCalls) -> String {
    let mut text = String::new();
    for change in &planned.changes {
        let Change { id, kind, action, differences, remarks, destroys_volumes, new_reservation } = change;
        let volumes = new_reservation.as_ref().map_or(&[][..], |plan| &plan.volumes);
        let sign = match action {
            Action::Create => '+',
            Action::Remove => '-',
            Action::None => '=',
            Action::Change | Action::Restart => '~',
        };
        let rest = match action {
            Action::Remove if *destroys_volumes => ", with its persistent volumes",
            Action::Create | Action::Remove => "",
            Action::None => ": no changes",
            Action::Change if !volumes.is_empty() => ": all tasks stop, and new tasks start",
            Action::Change if planned.is_schedule(id) => ": applies to the next runs",
            Action::Change | Action::Restart if change.restarts_tasks() => ": new tasks replace all tasks",
            Action::Change | Action::Restart => ": no task restarts",
        };
        let _ = writeln!(text, "{sign} {kind} {id}{rest}");
        text.extend(differences.iter().map(|difference| format!("    {difference}\n")));
        text.extend(volumes.iter().map(|volume| format!("    {volume}\n")));
        text.extend(planned.schedules.get(id).map(schedules::plan_text));
        text.extend(remarks.iter().map(|remark| format!("  ! {remark}\n")));
    }
    text
}

/// Waits for the deployments, or for Ctrl-C.
async fn wait(
    run: &Run,
    client: &mut Client,
    changes: &[Change],
    new_agents: NewAgents<'_>,
) -> miette::Result<Result<(), Failure>> {
    let followed = run.stop.run_until_cancelled(follow(run, client, changes, new_agents)).await;
    let advice = "Marathon continues the deployment; `mesostack apps` shows the healthy instances";
    followed.ok_or_else(|| Interrupted::with_advice(advice))?
}

async fn follow(
    run: &Run,
    client: &mut Client,
    changes: &[Change],
    new_agents: NewAgents<'_>,
) -> miette::Result<Result<(), Failure>> {
    let own = |problem, reason: &str| Ok(Err(Failure { problem, reason: reason.to_owned(), is_own: true }));
    let deadline = run.deadline(DEPLOYMENT_TIMEOUT);
    let mut progress = Observations::default();
    let mut shown = Vec::new();
    let mut pace = Pace::up_to(INTERVAL);
    let check = async || {
        match progress.observe(client, changes).await {
            Ok(DeploymentState::Done) => return Ok(Check::Done(Ok(()))),
            Ok(DeploymentState::Failed(problem)) => {
                let Some(line) = Box::pin(new_agents.reason_to_wait(client, &problem)).await else {
                    return own(Some(problem), FAILED).map(Check::Done);
                };
                progress.wait_longer_for(&problem.id);
                print_deploying(run, &line)?;
            }
            Ok(DeploymentState::Replaced(id)) => {
                let reason = format!("somebody else has changed or removed {id} during this deployment");
                return Ok(Check::Done(Err(Failure { problem: None, reason, is_own: false })));
            }
            Ok(DeploymentState::Waiting(lines)) => {
                for line in lines.iter().filter(|line| !shown.contains(*line)) {
                    print_deploying(run, line)?;
                }
                shown = lines;
            }
            Err(_) => {
                client.reconnect().await;
                return Ok(Check::again(pace.next_pause().max(INTERVAL)));
            }
        }
        Ok(Check::again(pace.next_pause()))
    };
    let waited = timeout_at(deadline, try_poll(check)).await;
    waited.unwrap_or_else(|_| own(progress.last_problem, LATE))
}

/// The result of a rollback.
struct Rollback {
    /// The ids that are healthy again.
    ids: Vec<String>,
    message: String,
}

/// Returns from a failed plan to these definitions.
async fn roll_back(
    run: &Run,
    client: &mut Client,
    failed: &PlannedCalls,
    working: Vec<Definition>,
) -> miette::Result<Rollback> {
    let returning = async {
        let mut planned = run.within(TIMEOUT, client.plan_return(failed, working)).await?;
        run.within(TIMEOUT, client.plan_volumes(&mut planned)).await?;
        if let Some(change) = planned.changes.iter().find(|change| change.destroys_volumes) {
            return Err(destruction(change).into());
        }
        if !planned.changes.is_empty() {
            run.print_event("changes", &planned, || {
                format!("the deployment is rolled back:\n{}", overview(&planned))
            })?;
            send(run, client, &planned, true).await??;
            wait(run, client, &planned.changes, NewAgents::Unknown)
                .await?
                .map_err(|failure| miette::miette!("{}", failure.reason))?;
        }
        Ok(planned.changes.into_iter().filter(|one| !one.is_of_group()).map(|one| one.id).collect::<Vec<_>>())
    };
    let result: miette::Result<_> = returning.await;
    Ok(match result {
        Err(error) if run.stop.is_cancelled() => return Err(error),
        Err(error) => Rollback { ids: Vec::new(), message: format!("The rollback has failed too: {error}") },
        Ok(ids) if ids.is_empty() => {
            let message = "Nothing is rolled back, since the command has replaced no working definition";
            Rollback { ids, message: message.to_owned() }
        }
        Ok(ids) => {
            let others = failed
                .changes
                .iter()
                .filter(|one| one.has_effect() && !one.is_of_group() && !ids.contains(&one.id));
            let others = others.map(|one| format!("; {} is not rolled back", one.id)).collect::<String>();
            let message = format!("The last working definition runs again for {}{others}", ids.join(", "));
            Rollback { ids, message }
        }
    })
}

/// Prints why an application is not healthy, with the end of the stderr of its last task. Returns to `working` definitions first.
async fn report_failure(
    run: &Run,
    client: &mut Client,
    Failure { problem, mut reason, is_own }: Failure,
    failed: &PlannedCalls,
    working: Option<Vec<Definition>>,
) -> miette::Result<Exit> {
    let Explanation { text, stderr } = explain(run, client, problem.as_ref()).await?;
    let mut rolled_back = Vec::new();
    if is_own && let Some(working) = working {
        let Rollback { ids, message } = roll_back(run, client, failed, working).await?;
        let cause = if ids.is_empty() { &reason } else { "the deployment has failed" };
        reason = format!("{cause}. {message}");
        rolled_back = ids;
    }
    run.print_result(
        &json!({ "healthy": false, "message": reason, "problem": problem, "stderr": stderr, "rolled_back": rolled_back }),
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
