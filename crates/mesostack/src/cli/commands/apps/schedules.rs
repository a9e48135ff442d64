//! `mesostack apps start`, and the texts about schedules in the other subcommands.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use mesos::RunSpec;
use mesostack_apps::{Client, LogReader, Stream, Task};
use mesostack_config::lengthened;
use mesostack_node::{
    one_line,
    schedules::{RunState, Schedule, ScheduledRun},
};
use tokio::time::{Instant, sleep, timeout};

use super::{TIMEOUT, job::time_limit, logs};
use crate::cli::{
    run::Run,
    terminal::{
        report::{Interrupted, UserError},
        table::table,
    },
    usage::exit::Exit,
};

/// Pause between two questions about a run. The masters look at the run as often.
pub(super) const INTERVAL: Duration = Duration::from_secs(3);
/// Time after which the wait for a run ends if no master reports the run.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(600);
/// Number of last lines of each output that `start` prints.
const LINES: usize = 100;

pub(super) async fn start(run: &Run, client: &mut Client, of: &RunSpec) -> miette::Result<Exit> {
    let job = run.within(TIMEOUT, client.start_run(of)).await?;
    run.print_note(&format!("waiting for the end of the run {job}"));
    let advice = format!("`mesostack apps show {}` has the run's state", of.id);
    let waited = run.stop.run_until_cancelled(timeout(time_limit(run), await_end(client, of, &job))).await;
    let waited = waited
        .ok_or_else(|| Interrupted::with_advice("the run continues; `mesostack apps` shows its state"))?;
    let ended = waited.unwrap_or(Err("the run has not ended in time"));
    let ended = ended
        .map_err(|reason| UserError::new(format!("the result of {job} is unknown: {reason}"), advice))?;
    if let Some(task) = Task::of_run(&ended) {
        let readers = [Stream::Stdout, Stream::Stderr]
            .map(|stream| LogReader::new(task.clone(), stream, Some(LINES), false));
        if let Err(error) = logs::print_last_lines(run, client, readers.into()).await {
            run.warn(error.to_string());
        }
    }
    run.print_result(&ended, || format!("{job}: {}", result_with_reason(&ended)))?;
    Ok(ended.exit_code.and_then(|code| u8::try_from(code).ok()).map_or(Exit::Failed, Exit::Command))
}

/// Returns the run when it has ended, or the reason why its end cannot be known.
async fn await_end(client: &mut Client, of: &RunSpec, job: &str) -> Result<ScheduledRun, &'static str> {
    let mut reported_at = Instant::now();
    while reported_at.elapsed() < lengthened(SILENCE_TIMEOUT) {
        sleep(INTERVAL).await;
        let Ok(runs) = client.runs(of).await else {
            client.reconnect().await;
            continue;
        };
        let runs = runs.ok_or("the schedule has been removed")?;
        match runs.into_iter().find(|one| one.id.as_deref() == Some(job)) {
            Some(own) if own.has_ended() => return Ok(own),
            Some(_) => reported_at = Instant::now(),
            None => {}
        }
    }
    Err("the masters do not report the run")
}

fn result(run: &ScheduledRun) -> String {
    match (run.state, run.exit_code) {
        (RunState::Waiting, _) => "waiting".to_owned(),
        (RunState::Running, _) => "running".to_owned(),
        (RunState::Succeeded, _) => "succeeded".to_owned(),
        (RunState::Failed, Some(code)) => format!("failed with {code}"),
        (RunState::Failed, None) => "failed".to_owned(),
        (RunState::Missed, _) if run.missed > 1 => format!("missed {} times", run.missed),
        (RunState::Missed, _) => "missed".to_owned(),
    }
}

fn result_with_reason(run: &ScheduledRun) -> String {
    let reason = run.reason.as_ref().map(|reason| format!(": {}", one_line(reason)));
    result(run) + &reason.unwrap_or_default()
}

fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// Formats the lines of a plan about a schedule.
pub(super) fn plan_text(schedule: &Schedule) -> String {
    let limit =
        schedule.time_limit_seconds.map(|seconds| format!("{:#}", SignedDuration::from_secs(seconds.into())));
    let mut text =
        format!("    due next: {}\n    time limit of a run: {}\n", schedule.next.join(", "), or_dash(limit));
    if schedule.paused {
        text += &format!("  ! the schedule stays paused until `mesostack apps resume {}`\n", schedule.id);
    }
    text
}

/// Formats a table with the last result and the next time of each schedule, and the problems below the table.
pub(super) fn list_text(schedules: &[&Schedule]) -> String {
    let rows = schedules.iter().map(|one| {
        let last = one.runs.first();
        let next = if one.paused { "paused".to_owned() } else { or_dash(one.next.first()) };
        [
            one.id.clone(),
            one_line(&one.text),
            or_dash(last.map(|run| &run.due_at)),
            or_dash(last.map(result)),
            next,
        ]
    });
    let problems = schedules.iter().filter_map(|Schedule { id, problem, .. }| {
        problem.as_ref().map(|problem| format!("\n! {id}: {problem}\n  next: {}", problem.next_step(id)))
    });
    table(["ID", "SCHEDULE", "LAST RUN", "RESULT", "NEXT RUN"], &rows.collect::<Vec<_>>())
        + &problems.collect::<String>()
}

/// Formats the last runs of a schedule.
pub(super) fn runs_text(schedule: &Schedule) -> String {
    let time = |text: Option<&String>| text?.parse::<Timestamp>().ok();
    let rows = schedule.runs.iter().map(|run| {
        let times = time(run.started_at.as_ref()).zip(time(run.ended_at.as_ref()));
        let took = times.map(|(start, end)| format!("{:#}", end.duration_since(start)));
        let due = format!("{}{}", run.due_at, if run.manual { " (apps start)" } else { "" });
        let agent = run.task.as_ref().map(|task| &task.host);
        [
            or_dash(run.name()),
            due,
            or_dash(agent),
            or_dash(took),
            or_dash(run.exit_code),
            result_with_reason(run),
        ]
    });
    table(["RUN", "DUE", "AGENT", "TOOK", "EXIT CODE", "RESULT"], &rows.collect::<Vec<_>>())
}
