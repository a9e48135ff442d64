//! `mesostack timeline`: shows how long earlier runs took, and which steps took the time.

use std::{fmt::Write, path::Path, time::Duration};

use console::Term;
use mesostack_config::{Cloud, Credentials};
use mesostack_messages::{counted, drawing::shortened, events::Outcome, first_few, time_text};
use mesostack_timeline::{Journals, PathReason, RecordedRun, Summary, html, svg};
use serde_json::json;
use url::Url;

use crate::cli::{
    arguments::Timeline,
    run::Run,
    terminal::{
        progress::readable,
        report::{ErrorContext, UserError},
    },
    usage::{environment, exit::Exit},
};

/// Largest width of a line.
const MAX_LINE_WIDTH: usize = 120;
/// Largest width of a bar.
const MAX_BAR_WIDTH: usize = 48;

pub(super) fn timeline(run: &Run, arguments: &Timeline) -> miette::Result<Exit> {
    let spec = run.read_file()?.spec;
    let cluster = spec.cluster.name.clone();
    let none = || {
        let message = format!("no run of cluster {cluster} was recorded on this machine");
        UserError::new(
            message,
            "commands such as apply, upgrade, destroy and image build write journals; the last 20 are kept",
        )
    };
    let journals = Journals::of(&cluster).ok_or_else(none)?;
    if arguments.list {
        let row = |(number, record): (u64, RecordedRun)| Row {
            number,
            running: journals.is_running(number),
            summary: Summary::of(&record),
        };
        let rows = runs_of(&spec.cloud, &journals).into_iter().map(row).collect::<Vec<_>>();
        let answer = rows
            .iter()
            .map(|row| json!({ "number": row.number, "running": row.running, "summary": row.summary }));
        run.print_answer(&answer.collect::<Vec<_>>(), || list(&rows))?;
        return Ok(Exit::Done);
    }
    let numbers = journals.numbers().context("the journals could not be listed")?;
    let last = || runs_of(&spec.cloud, &journals).last().map(|(number, _)| *number);
    let number = arguments.run.or_else(last).ok_or_else(none)?;
    if !numbers.contains(&number) {
        let message = format!("there is no journal of run {number} of cluster {cluster}");
        return Err(UserError::new(message, "`mesostack timeline --list` lists the recorded runs").into());
    }
    let record = journals.read(number).context("the journal could not be read")?;
    let record = record.ok_or_else(|| {
        UserError::new(
            format!("the journal of run {number} is not readable"),
            "another version of mesostack may have written it",
        )
    })?;
    if let Some(path) = &arguments.svg {
        write(path, &svg(&record))?;
        run.print_note(&format!("wrote {}", path.display()));
    }
    if let Some(path) = &arguments.html {
        write(path, &html(&record))?;
        run.print_note(&format!("wrote {}", path.display()));
    }
    if arguments.svg.is_none() && arguments.html.is_none() || run.options.json {
        let summary = Summary::of(&record);
        let width = Term::stdout().size_checked().map_or(100, |(_, width)| usize::from(width));
        let row = Row { number, running: journals.is_running(number), summary };
        run.print_answer(&row.summary, || text(&row, width.min(MAX_LINE_WIDTH)))?;
    }
    Ok(Exit::Done)
}

/// A run, as it is shown.
#[derive(Debug)]
struct Row {
    number: u64,
    running: bool,
    summary: Summary,
}

/// Returns the runs in the file's zone, the oldest first. Clusters of the same name in other clouds have the same journals.
fn runs_of(cloud: &Cloud, journals: &Journals) -> Vec<(u64, RecordedRun)> {
    // Other sources of keys can bring an address of their own.
    let is_default = cloud.credentials == Credentials::DefaultChain;
    let variable = || if is_default { std::env::var(environment::API_URL.name).ok() } else { None };
    let url = cloud.api_url.clone().or_else(variable).and_then(|url| url.parse::<Url>().ok());
    let host =
        url.as_ref().and_then(|url| Some(format!("{}:{}", url.host_str()?, url.port_or_known_default()?)));
    let is_here = |record: &RecordedRun| {
        record.run.zone == cloud.zone && host.as_ref().is_none_or(|host| record.run.cloud == *host)
    };
    journals.all().into_iter().filter(|(_, record)| is_here(record)).collect()
}

fn write(path: &Path, text: &str) -> miette::Result<()> {
    std::fs::write(path, text).context(format!("could not write {}", path.display()))
}

fn list(rows: &[Row]) -> String {
    if rows.is_empty() {
        return "no run was recorded".to_owned();
    }
    let mut text = String::new();
    for row in rows {
        let Row { number, summary, .. } = row;
        let _ = writeln!(
            text,
            "{number:4}  {}  {:12}  {:12}  {:>10}  {} of {}, in zone {}",
            start_time(summary),
            summary.run.command,
            ended(row),
            readable(summary.took),
            summary.done,
            counted(summary.steps, "step"),
            summary.run.zone,
        );
    }
    text
}

fn start_time(summary: &Summary) -> String {
    summary.started_at.map_or_else(|| "-".to_owned(), time_text)
}

fn ended(row: &Row) -> &'static str {
    match row.summary.ended.map(|ended| ended.outcome) {
        Some(Outcome::Done) => "done",
        Some(Outcome::Failed) => "failed",
        Some(Outcome::Interrupted) => "interrupted",
        Some(Outcome::DeadlinePassed) => "deadline passed",
        None if row.running => "still running",
        None => "incomplete",
    }
}

fn text(row: &Row, width: usize) -> String {
    let Row { number, summary, .. } = row;
    let mut text = format!(
        "run {number}: {} of {} in zone {}, {}: {} after {}\n",
        summary.run.command,
        summary.run.cluster,
        summary.run.zone,
        start_time(summary),
        ended(row),
        readable(summary.took)
    );
    let calls = summary.ended.map(|ended| format!(", {}", counted(ended.calls, "call"))).unwrap_or_default();
    let _ = writeln!(
        text,
        "{} of {} done, {}{calls}",
        summary.done,
        counted(summary.steps, "step"),
        counted(summary.jobs, "job")
    );
    let _ = writeln!(
        text,
        "\ncritical path: {}, {} of {}",
        counted(summary.path.len(), "step"),
        readable(summary.critical),
        readable(summary.took)
    );
    path(&mut text, summary, width);
    text.push_str("\nkinds of steps            count     median    longest\n");
    for kind in summary.kinds.iter().take(12) {
        let line = format!(
            "  {:22} {:>6} {:>10} {:>10}  {}",
            kind.kind.replace('_', " "),
            kind.count,
            readable(kind.middle),
            readable(kind.longest),
            kind.longest_work
        );
        let _ = writeln!(text, "{}", shortened(&line, width));
    }
    for (work, error) in &summary.failed {
        let _ = writeln!(text, "\n✗ {work}: {error}");
    }
    if !summary.unknown.is_empty() {
        let _ = writeln!(text, "\nstarted, end unknown: {}", first_few(&summary.unknown, 8));
    }
    text
}

/// Writes the critical path: a line for each step, with a bar that shows its time within the run.
fn path(text: &mut String, summary: &Summary, width: usize) {
    let names = summary.path.iter().map(|one| one.work.chars().count()).max().unwrap_or(0).min(34);
    let bars = width.saturating_sub(names + 46).clamp(8, MAX_BAR_WIDTH);
    for one in &summary.path {
        let mark = if one.reason == PathReason::ConcurrencyGroup { "↳" } else { " " };
        let name = shortened(&one.work, names);
        let spent = one.spent_on.as_ref().map(|on| format!("  {on}")).unwrap_or_default();
        let bar = bar(one.from, one.took, summary.took, bars);
        let line = format!("{mark} {name:names$}  {bar}  {:>9}{spent}", readable(one.took));
        let _ = writeln!(text, "{}", shortened(&line, width).trim_end());
    }
}

/// Draws the part from `from` of the length `took` within `whole`.
fn bar(from: Duration, took: Duration, whole: Duration, width: usize) -> String {
    let scale = width as f64 / whole.as_secs_f64().max(0.001);
    let begin = ((from.as_secs_f64() * scale) as usize).min(width - 1);
    let long = ((took.as_secs_f64() * scale).round() as usize).clamp(1, width - begin);
    format!("{}{}{}", "·".repeat(begin), "█".repeat(long), "·".repeat(width - begin - long))
}

#[cfg(test)]
mod tests {
    use super::*;

    const JOURNAL: &str = concat!(
        r#"{"v":1,"t":0,"at":"2026-11-25T04:00:00Z","event":"run_started","command":"apply","cluster":"mesos","zone":"z","cloud":"c:1","mesostack":"0.1.0"}"#,
        "\n",
        r#"{"v":1,"t":0,"event":"graph","lanes":{"network":1},"steps":[{"work":"create network","kind":"create_network","phase":"infrastructure","after":[]},{"work":"start a-1","kind":"start","phase":"infrastructure","after":[0]}]}"#,
        "\n",
        r#"{"v":1,"t":0,"event":"started","phase":"infrastructure","work":"create network"}"#,
        "\n",
        r#"{"v":1,"t":2,"event":"done","work":"create network","detail":null,"took":2}"#,
        "\n",
        r#"{"v":1,"t":2,"event":"started","phase":"infrastructure","work":"start a-1"}"#,
        "\n",
        r#"{"v":1,"t":2,"event":"job_started","work":"start a-1","command":"startVirtualMachine","job":"j"}"#,
        "\n",
        r#"{"v":1,"t":8,"event":"warning","message":"slow"}"#,
        "\n",
    );

    #[test]
    fn a_killed_run_is_shown_as_incomplete() {
        let summary = Summary::of(&RecordedRun::read(JOURNAL).unwrap());
        let row = Row { number: 3, running: false, summary };
        let shown = text(&row, 80);
        let expected = "\
run 3: apply of mesos in zone z, 2026-11-25 04:00:00 UTC: incomplete after 8.0 s
1 of 2 steps done, 1 job

critical path: 2 steps, 8.0 s of 8.0 s
  create network  █████···············      2.0 s
  start a-1       ·····███████████████      6.0 s  startVirtualMachine

kinds of steps            count     median    longest
  create network              1      2.0 s      2.0 s  create network

started, end unknown: start a-1
";
        assert_eq!(shown, expected);
        assert!(list(&[row]).contains("incomplete"));
    }

    #[test]
    fn lines_fit_the_terminal() {
        let summary = Summary::of(&RecordedRun::read(JOURNAL).unwrap());
        for width in [20, 40, 60, 100] {
            let mut text = String::new();
            path(&mut text, &summary, width);
            assert!(text.lines().all(|line| line.chars().count() <= width), "{width}\n{text}");
        }
    }
}
