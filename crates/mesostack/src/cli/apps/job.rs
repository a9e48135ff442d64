//! `mesostack apps run`: a command that runs once.

use std::{
    io::{IsTerminal, Write},
    time::Duration,
};

use mesostack::apps::{Client, Job, JobState, Line, Stream};
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::{TIMEOUT, logs::printable};
use crate::cli::{
    exit::Exit,
    report::{Interrupted, UserError},
    run::Run,
};

/// Pause after a reading without new lines.
const INTERVAL: Duration = Duration::from_millis(500);

/// Returns the time after which a job is ended.
pub(super) fn time_limit(run: &Run) -> Duration {
    run.options.deadline.unwrap_or(Duration::from_secs(24 * 3600))
}

pub(super) async fn run_job(run: &Run, client: &mut Client, mut job: Job) -> miette::Result<Exit> {
    let id = job.definition.id.clone();
    let planned = run.within(TIMEOUT, client.plan_deployment(vec![job.definition.clone()], false)).await?;
    run.within(TIMEOUT, client.check(&planned, false)).await?;
    run.print_note(&format!("the command runs as the application {id}"));
    if let Err(error) = run.run_to_completion(client.send(&planned, false)).await? {
        // Marathon can store the job although its answer is lost.
        run.print_note(&format!("{error}; the job may start all the same"));
        run.stop.run_until_cancelled(sleep(TIMEOUT / 2)).await;
    }
    let ended = run.stop.run_until_cancelled(timeout(time_limit(run), follow(run, client, &mut job))).await;
    if !job.remove(client).await {
        run.warn(format!(
            "Marathon has not confirmed the removal of {id}; the masters remove it after its task has ended"
        ));
    }
    let (reason, next) = match ended {
        Some(Ok(Ok(code))) if run.options.json => {
            run.print_result(&json!({ "id": id, "exit_code": code }), String::new)?;
            return Ok(Exit::Command(code));
        }
        Some(Ok(Ok(code))) => return Ok(Exit::Command(code)),
        None => return Err(Interrupted::with_advice("the job's task is ended").into()),
        Some(Err(_)) => ("its time limit has passed".to_owned(), "--deadline sets a longer limit"),
        Some(Ok(Err(reason))) => {
            (reason, "if the task could not connect to 127.0.0.1, the agent needs `mesostack apply`")
        }
    };
    let help =
        format!("the command has run once at most; check its effects before you repeat it. Besides, {next}");
    Err(UserError::new(format!("the job {id} has no exit code: {reason}"), help).into())
}

/// Prints the output. Returns the exit code, or the reason why there is none.
async fn follow(run: &Run, client: &mut Client, job: &mut Job) -> Result<u8, String> {
    let mut shown = None;
    loop {
        let (lines, state) = job.observe(client).await;
        lines.iter().for_each(|line| print(run, line));
        match state {
            JobState::Exited(code) => return Ok(code),
            JobState::Lost(reason) => return Err(reason),
            JobState::Waiting(Some(problem)) if shown.as_ref() != Some(&problem) => {
                run.print_note(shown.insert(problem))
            }
            _ if lines.is_empty() => sleep(INTERVAL).await,
            _ => {}
        }
    }
}

/// Prints a line to the output to which the command has written it. A closed output does not end the job.
fn print(run: &Run, line: &Line) {
    let text = |is_terminal| if is_terminal { printable(&line.text) } else { line.text.clone() };
    let (mut out, mut error) = (std::io::stdout(), std::io::stderr());
    let _ = match line.stream {
        _ if run.options.json => writeln!(out, "{}", json!(line)),
        Stream::Stdout => writeln!(out, "{}", text(out.is_terminal())),
        Stream::Stderr => writeln!(error, "{}", text(error.is_terminal())),
    };
}
