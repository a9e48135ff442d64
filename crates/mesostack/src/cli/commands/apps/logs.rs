//! `mesostack apps logs`: the output of an application's or a pod's tasks.

use std::{
    collections::BTreeSet,
    io::{IsTerminal, Write},
    time::Duration,
};

use futures::{StreamExt, stream};
use mesos::RunSpec;
use mesostack_apps::{Client, FollowedReaders, Line, LogReader, Stream, Task};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::{no_task, tasks};
use crate::cli::{arguments::TaskLogs, run::Run, terminal::report::ErrorContext, usage::exit::Exit};

/// Pause between two readings of the files, and the time between two searches for new tasks.
const INTERVAL: Duration = Duration::from_millis(500);
const TASKS_INTERVAL: Duration = Duration::from_secs(2);
/// Largest number of files that are read at the same time.
const MAX_READERS: usize = 8;

pub(super) async fn logs(
    run: &Run,
    client: &mut Client,
    of: &RunSpec,
    arguments: &TaskLogs,
) -> miette::Result<Exit> {
    let name = arguments.task.as_deref();
    let all = tasks(run, client, of, name).await?;
    let mut chosen =
        all.iter().filter(|task| task.on_agent.is_active && !arguments.ended).collect::<Vec<_>>();
    if chosen.is_empty()
        && let Some(last) = all.iter().rfind(|task| !task.on_agent.is_active)
    {
        run.print_note(&format!("task {} has ended with {}", last.name, last.on_agent.state));
        chosen.push(last);
    }
    let is_missing = chosen.is_empty() && !arguments.follow;
    let on_disks =
        if is_missing { run.within(super::TIMEOUT, client.tasks_on_disks(of)).await? } else { Vec::new() };
    let is_unlisted = |task: &&Task| all.iter().all(|listed| listed.on_agent.id != task.on_agent.id);
    if let Some(last) =
        on_disks.iter().filter(is_unlisted).rfind(|task| name.is_none_or(|name| task.is_called(name)))
    {
        run.print_note(&format!(
            "task {} has ended, and the disk of {} still has its output",
            last.name, last.host
        ));
        chosen.push(last);
    } else if is_missing {
        return Err(no_task(of, if arguments.ended { "ended task" } else { "task" }, name).into());
    }
    let readers = chosen
        .into_iter()
        .flat_map(|task| readers_of(run, task, of, arguments, Some(arguments.lines)))
        .collect::<Vec<_>>();
    if arguments.follow {
        let known = all.into_iter().map(|task| task.on_agent.id).collect();
        let end = run.options.deadline.unwrap_or(Duration::MAX);
        let _ = run
            .stop
            .run_until_cancelled(tokio::time::timeout(
                end,
                follow(run, client, of, arguments, readers, known),
            ))
            .await;
        return Ok(Exit::Done);
    }
    print_last_lines(run, client, readers).await?;
    Ok(Exit::Done)
}

pub(super) async fn print_last_lines(
    run: &Run,
    client: &Client,
    mut readers: Vec<LogReader>,
) -> miette::Result<()> {
    for reader in &mut readers {
        let failed =
            format!("could not read the output of task {} on {}", reader.task.name, reader.task.host);
        let (lines, _) =
            run.within(super::TIMEOUT, async { reader.read(client, true).await.context(failed) }).await?;
        if reader.take_gap() {
            mark_gap(run, reader, "the agent has deleted older lines, or they precede the last 4 MB");
        }
        if !print(run, &lines) {
            break;
        }
    }
    Ok(())
}

fn readers_of(
    run: &Run,
    task: &Task,
    of: &RunSpec,
    arguments: &TaskLogs,
    last: Option<usize>,
) -> Vec<LogReader> {
    let mut streams = Vec::new();
    if !arguments.stderr {
        streams.push(Stream::Stdout);
    }
    if !arguments.stdout {
        streams.push(Stream::Stderr);
    }
    let mut readers = Vec::new();
    for stream in streams {
        let reader = LogReader::new(task.clone(), stream, last, run.options.verbose > 0);
        readers.extend(reader.for_command_of_job(of));
        readers.push(reader);
    }
    readers
}

/// Prints new lines until standard output is closed. `known` has the ids of the tasks that are not new.
async fn follow(
    run: &Run,
    client: &mut Client,
    of: &RunSpec,
    arguments: &TaskLogs,
    first: Vec<LogReader>,
    mut known: BTreeSet<String>,
) {
    let mut readers = FollowedReaders::default();
    for reader in first {
        readers.put(reader, true);
    }
    let mut search_at = Instant::now() + TASKS_INTERVAL;
    loop {
        if Instant::now() >= search_at {
            match client.tasks(of).await {
                Ok((tasks, silent)) => {
                    readers.note_tasks(&tasks, &silent);
                    for task in tasks
                        .iter()
                        .filter(|task| arguments.task.as_ref().is_none_or(|name| task.is_called(name)))
                    {
                        if known.insert(task.on_agent.id.clone()) {
                            run.print_note(&format!("task {} has started on {}", task.name, task.host));
                            for reader in readers_of(run, task, of, arguments, None) {
                                readers.put(reader, true);
                            }
                        }
                    }
                }
                Err(_) => client.reconnect().await,
            }
            search_at = Instant::now() + TASKS_INTERVAL;
        }
        let read = |reader| read_new_lines(run, client, reader);
        let answers =
            stream::iter(readers.take_due()).map(read).buffered(MAX_READERS).collect::<Vec<_>>().await;
        let mut has_more = false;
        for NewLines { mut reader, lines, has_more: more } in answers {
            if reader.take_gap() {
                mark_gap(run, &reader, "the agent or the task has deleted output before it was read");
            }
            if !print(run, &lines) {
                return;
            }
            has_more |= more;
            readers.put(reader, more);
        }
        if !has_more {
            sleep(INTERVAL).await;
        }
    }
}

/// A reader with the result of its last reading.
struct NewLines {
    reader: LogReader,
    lines: Vec<Line>,
    has_more: bool,
}

async fn read_new_lines(run: &Run, client: &Client, mut reader: LogReader) -> NewLines {
    let has_ended = !reader.task.on_agent.is_active;
    // An agent that does not answer is asked again: in each round until its task has ended for Mesos, and then once more.
    let mut answer = reader.read(client, has_ended).await;
    if answer.is_err() && has_ended {
        sleep(TASKS_INTERVAL).await;
        answer = reader.read(client, true).await;
        if answer.is_err() {
            mark_gap(run, &reader, "the agent does not answer");
        }
    }
    let (lines, has_more) = answer.unwrap_or_default();
    NewLines { reader, lines, has_more }
}

/// Says that lines may be missing at this place, also with `--quiet`.
fn mark_gap(run: &Run, reader: &LogReader, reason: &str) {
    let Task { name, host, .. } = &reader.task;
    let stream = reader.stream().name();
    if run.options.json {
        let gap = json!({ "task": name, "host": host, "stream": stream, "reason": reason });
        let _ = run.print_event("gap", &gap, String::new);
    } else {
        let _ = writeln!(std::io::stderr(), "lines of {stream} of task {name} may be missing here: {reason}");
    }
}

/// Prints lines, each after the names of its task and its output. Returns false if standard output is closed.
fn print(run: &Run, lines: &[Line]) -> bool {
    let mut out = std::io::stdout().lock();
    let is_terminal = out.is_terminal();
    lines.iter().all(|line| {
        let written = match (run.options.json, is_terminal) {
            (true, _) => writeln!(out, "{}", json!(line)),
            (false, true) => {
                writeln!(out, "{} {} | {}", line.task, line.stream.name(), printable(&line.text))
            }
            (false, false) => writeln!(out, "{} {} | {}", line.task, line.stream.name(), line.text),
        };
        written.is_ok()
    })
}

/// Removes the characters with which a task could steer the user's terminal.
pub(super) fn printable(text: &str) -> String {
    console::strip_ansi_codes(text).chars().filter(|c| *c == '\t' || !c.is_control()).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_task_cannot_steer_the_terminal() {
        assert_eq!(super::printable("\u{1b}[31mred\u{1b}[0m\ta\u{7}\r"), "red\ta");
    }
}
