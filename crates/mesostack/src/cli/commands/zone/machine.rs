//! The commands of `mesostack zone` for one machine: `exec`, `console`, `cut`, `reconnect`, `freeze` and `thaw`.

use std::time::Duration;

use devcloud::host::{self, Cut, Isolation, Peers, ZoneName};
use serde_json::json;

use super::host_folders;
use crate::cli::{
    arguments::{Direction, ZoneCut, ZoneMachine},
    commands::ssh,
    run::Run,
    terminal::report::ErrorContext,
    usage::exit::Exit,
};

/// Time limit for an answer of the zone.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Runs a command in a machine, without a time limit.
pub(super) async fn exec(
    run: &Run,
    zone: &ZoneName,
    machine: &str,
    command: &[String],
) -> miette::Result<Exit> {
    let places = host_folders()?;
    run.progress.finish();
    let ended = host::exec(&places, zone, machine, command, &run.stop).await;
    let Some(ended) = ended.context(format!("the command was not run in {machine}"))? else {
        return Ok(Exit::Interrupted);
    };
    Ok(ssh::exit(ended.code().map_or(u32::MAX, i32::cast_unsigned)))
}

/// Prints the last console output of a machine.
pub(super) async fn console(run: &Run, zone: &ZoneName, machine: &str) -> miette::Result<Exit> {
    let places = host_folders()?;
    let failure = format!("could not read the console of {machine}");
    let text =
        run.within(TIMEOUT, async { host::console(&places, zone, machine).await.context(failure) }).await?;
    run.print_answer(&json!({ "machine": machine, "console": text }), || printable(&text))?;
    Ok(Exit::Done)
}

/// Cuts a machine off.
pub(super) async fn cut(run: &Run, cut: ZoneCut) -> miette::Result<Exit> {
    let from = match (cut.keep_router, cut.from.is_empty()) {
        (true, _) => Peers::Machines,
        (false, true) => Peers::Everything,
        (false, false) => Peers::Named(cut.from),
    };
    let only = cut.only.map(|only| match only {
        Direction::Incoming => host::Direction::Incoming,
        Direction::Outgoing => host::Direction::Outgoing,
    });
    isolate(run, &cut.target, &Isolation::Cut(Cut { from, only, percent: cut.loss })).await
}

/// Cuts a machine off or freezes it, or undoes one of both.
pub(super) async fn isolate(run: &Run, target: &ZoneMachine, change: &Isolation) -> miette::Result<Exit> {
    let places = host_folders()?;
    let done = match change {
        Isolation::Cut(_) => "cut off",
        Isolation::Reconnect => "reconnected",
        Isolation::Freeze => "frozen",
        Isolation::Thaw => "thawed",
    };
    let zone = &target.zone.name;
    let machine = &target.machine;
    let changed = run.run_to_completion(host::isolate(&places, zone, machine, change)).await?;
    changed.context(format!("{machine} was not {done}"))?;
    let undo = match change {
        Isolation::Cut(_) => Some("reconnect"),
        Isolation::Freeze => Some("thaw"),
        Isolation::Reconnect | Isolation::Thaw => None,
    };
    run.print_answer(&json!({ "zone": zone.as_str(), "machine": machine }), || match undo {
        Some(undo) => format!("{machine} is {done}, until `mesostack zone {undo} --name {zone} {machine}`"),
        None => format!("{machine} is {done}"),
    })?;
    Ok(Exit::Done)
}

/// Removes control characters, which could change the user's terminal.
fn printable(text: &str) -> String {
    let shown = console::strip_ansi_codes(text);
    shown.chars().filter(|character| !character.is_control() || matches!(character, '\n' | '\t')).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn console_output_cannot_control_the_terminal() {
        assert_eq!(printable("\u{1b}[31mred\u{1b}[0m\r\nnext\u{7}\tend\u{9b}"), "red\nnext\tend");
    }
}
