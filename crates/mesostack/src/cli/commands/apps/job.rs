//! `mesostack apps run`: a command that runs once.

use std::{
    io::{self, BufWriter, ErrorKind, IsTerminal, Write},
    time::Duration,
};

use base64::prelude::{BASE64_STANDARD, Engine};
use mesostack_apps::{Client, Job, JobOutput, JobState, Line, Stream, plan_job};
use mesostack_messages::wait::Pace;
use serde::Serialize;
use serde_json::json;
use tokio::{
    task::spawn_blocking,
    time::{sleep, timeout},
};

use super::{TIMEOUT, logs::printable};
use crate::cli::{
    run::Run,
    terminal::report::{ErrorFormat, Interrupted, UserError, print_error},
    usage::exit::Exit,
};

/// Pause after a reading that has reached the end of a long job's output.
const INTERVAL: Duration = Duration::from_millis(500);

/// Returns the time after which a job is ended.
pub(super) fn time_limit(run: &Run) -> Duration {
    run.options.deadline.unwrap_or(Duration::from_secs(24 * 3600))
}

pub(super) async fn run_job(run: &Run, client: &mut Client, mut job: Job) -> miette::Result<Exit> {
    let id = job.definition.id.clone();
    let planned = run.within(TIMEOUT, plan_job(client, &job)).await?;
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
    match ended {
        Some(Ok(Ok(exited))) => report_exit(run, client, &id, exited).await,
        Some(Ok(Err(reason))) => {
            let mut next = String::from(if job.has_started() {
                "a full disk of the agent ends a job"
            } else {
                "no start of the command was seen, so check that the agents can fetch the job's files, its image, \
                 and its ticket from 127.0.0.1. A proxy or a slow clock of this computer can keep the ticket away"
            });
            if let Some(advice) = client.advice_on_outdated_nodes().await {
                next += &format!(". Also, {advice}");
            }
            Err(no_exit_code(&id, &reason, &next).into())
        }
        Some(Err(_)) => {
            Err(no_exit_code(&id, "its time limit has passed", "--deadline sets a longer limit").into())
        }
        None => Err(Interrupted::with_advice("the job's task is ended").into()),
    }
}

/// A job whose command has run to its end.
struct ExitedJob {
    code: u8,
    /// A text for each loss of output.
    losses: Vec<String>,
}

/// Prints the end of a job. A job that has lost output does not exit with 0.
async fn report_exit(
    run: &Run,
    client: &Client,
    id: &str,
    ExitedJob { code, losses }: ExitedJob,
) -> miette::Result<Exit> {
    if !losses.is_empty() {
        let message =
            format!("the command has exited with {code}, but output is missing: {}", losses.join("; "));
        let mut help = "do not rely on the output. The command has run to its end; check its effects before you repeat it".to_owned();
        if let Some(advice) = client.advice_on_outdated_nodes().await {
            help += &format!(". Besides, {advice}");
        }
        let format = if run.options.json { ErrorFormat::Json } else { ErrorFormat::Text };
        print_error(&UserError::new(message, help).into(), format, None);
        return Ok(if code == 0 { Exit::Failed } else { Exit::Command(code) });
    }
    if run.options.json {
        run.print_result(&json!({ "id": id, "exit_code": code }), String::new)?;
    }
    Ok(Exit::Command(code))
}

fn no_exit_code(id: &str, reason: &str, next: &str) -> UserError {
    let help = format!(
        "output may be missing. The command has run once at most; check its effects before you repeat it. Besides, {next}"
    );
    UserError::new(format!("the job {id} has no exit code: {reason}"), help)
}

/// Prints the output. Returns the exit code with a text for each loss of output, or the reason why there is no exit code.
///
/// An output that cannot be written does not end the job, which can be a migration.
async fn follow(run: &Run, client: &mut Client, job: &mut Job) -> Result<ExitedJob, String> {
    let format_of = |stream: Stream| match stream {
        _ if run.options.json => Format::Json,
        Stream::Stdout if io::stdout().is_terminal() => Format::Printable,
        Stream::Stderr if io::stderr().is_terminal() => Format::Printable,
        _ => Format::Unchanged,
    };
    let mut shown = None;
    let mut failed = Vec::<(Stream, String)>::new();
    let mut pace = Pace::up_to(INTERVAL);
    loop {
        let (mut parts, state) = job.observe(client, |stream| format_of(stream) != Format::Unchanged).await;
        let pause = pace.next_pause();
        parts.retain(|part| failed.iter().all(|(stream, _)| *stream != part.stream));
        for part in parts {
            // A slow reader blocks only that thread, so Ctrl-C and the time limit still work.
            let stream = part.stream;
            let format = format_of(part.stream);
            if let Err(error) =
                spawn_blocking(move || print(&part, format)).await.unwrap_or_else(|error| Err(error.into()))
            {
                failed.push((stream, format!("this computer could not write it: {error}")));
            }
        }
        match state {
            JobState::Exited(code) => {
                failed.extend(job.losses().into_iter().map(|(stream, reason)| (stream, reason.to_owned())));
                let losses = failed
                    .iter()
                    .map(|(stream, reason)| format!("{} is incomplete, since {reason}", stream.name()));
                return Ok(ExitedJob { code, losses: losses.collect() });
            }
            JobState::Lost(reason) => return Err(reason),
            JobState::Waiting(Some(problem)) if shown.as_ref() != Some(&problem) => {
                run.print_note(shown.insert(problem))
            }
            _ if job.has_more() => {}
            _ => sleep(pause).await,
        }
    }
}

/// The form in which an output is printed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Unchanged,
    /// Lines without control characters, for a terminal.
    Printable,
    Json,
}

/// A line of `--json`.
#[derive(Serialize)]
struct JsonLine {
    #[serde(flatten)]
    line: Line,
    /// The line's bytes, unless they are the text and a line feed.
    #[serde(skip_serializing_if = "Option::is_none")]
    base64: Option<String>,
}

/// Prints a part to the output to which the command has written that part. JSON goes to standard output.
fn print(part: &JobOutput, format: Format) -> io::Result<()> {
    let is_stdout = format == Format::Json || part.stream == Stream::Stdout;
    let mut out = BufWriter::new(BlockingWriter(if is_stdout {
        Box::new(io::stdout())
    } else {
        Box::new(io::stderr())
    }));
    match format {
        Format::Unchanged => out.write_all(&part.bytes),
        Format::Printable => {
            part.lines().try_for_each(|(line, _)| writeln!(out, "{}", printable(&line.text)))
        }
        Format::Json => part.lines().try_for_each(|(line, bytes)| {
            let is_text = bytes.strip_suffix(b"\n") == Some(line.text.as_bytes());
            serde_json::to_writer(
                &mut out,
                &JsonLine { line, base64: (!is_text).then(|| BASE64_STANDARD.encode(bytes)) },
            )?;
            writeln!(out)
        }),
    }?;
    out.flush()
}

/// A writer that waits for room also in a pipe that another program has made non-blocking.
struct BlockingWriter(Box<dyn Write>);

impl Write for BlockingWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        when_ready(|| self.0.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        when_ready(|| self.0.flush())
    }
}

fn when_ready<T>(mut attempt: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match attempt() {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                std::thread::sleep(Duration::from_millis(5))
            }
            result => return result,
        }
    }
}
