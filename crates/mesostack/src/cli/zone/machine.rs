//! `mesostack zone exec` and `mesostack zone console`: access to the machines of a zone.

use std::time::Duration;

use devcloud::host::{self, ZoneName};
use serde_json::json;

use super::host_folders;
use crate::cli::{exit::Exit, report::ErrorContext, run::Run, ssh};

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
