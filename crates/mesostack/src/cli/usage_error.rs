//! Errors of the command line itself, as text or as JSON.

use std::{ffi::OsString, io::Write};

use clap::error::ErrorKind;
use miette::Report;

use super::{
    hints,
    report::{UserError, print_error},
};

/// Prints an error about the arguments of this process.
pub(super) fn print_usage_error(error: &clap::Error) {
    // clap would suggest to pass the word on, as `-- -auto-approve`.
    let hint = hints::hint(std::env::args_os(), error);
    if has_json_option(std::env::args_os()) {
        print_error(&hint.map_or_else(|| in_parts(error), Report::msg), true, None);
        return;
    }
    match hint {
        Some(hint) => drop(writeln!(std::io::stderr(), "error: {hint}")),
        None => drop(error.print()),
    }
}

/// Returns whether the arguments have `--json`. Those after `--` belong to another program.
fn has_json_option(arguments: impl Iterator<Item = OsString>) -> bool {
    arguments.skip(1).take_while(|word| word != "--").any(|word| word == "--json")
}

/// Splits clap's text into the message and the advice.
fn in_parts(error: &clap::Error) -> Report {
    let text = error.render().to_string();
    let mut parts = text.split("\n\n").map(|part| part.split_whitespace().collect::<Vec<_>>().join(" "));
    // clap's text is the whole help, or lists all commands.
    if matches!(
        error.kind(),
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand | ErrorKind::MissingSubcommand
    ) {
        let usage = parts.find(|part| part.starts_with("Usage:")).unwrap_or_default();
        return UserError::new("a command is missing", format!("{usage}; `--help` lists the commands"))
            .into();
    }
    let message = parts.next().unwrap_or_default();
    let advice = parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join("; ");
    UserError::new(message.trim_start_matches("error: "), advice.replace("tip: ", "")).into()
}
