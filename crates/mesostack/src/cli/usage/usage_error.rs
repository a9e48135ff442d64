//! Errors of the command line itself, as text or as JSON.

use std::{ffi::OsString, io::Write};

use clap::error::{ContextKind, ErrorKind};
use mesostack_config::{MISPLACED_SECRET_HELP, looks_like_secret};
use miette::Report;

use super::hints;
use crate::cli::terminal::report::{ErrorFormat, UserError, print_error};

/// Prints an error about the arguments of this process.
pub(crate) fn print_usage_error(error: &clap::Error) {
    // clap would suggest to pass the word on, as `-- -auto-approve`.
    let hint = hints::hint(std::env::args_os(), error);
    let hint = without_secret(std::env::args_os(), error, hint.as_deref()).or(hint);
    if has_json_option(std::env::args_os()) {
        print_error(&hint.map_or_else(|| in_parts(error), Report::msg), ErrorFormat::Json, None);
        return;
    }
    match hint {
        Some(hint) => drop(writeln!(std::io::stderr(), "error: {hint}")),
        None => drop(error.print()),
    }
}

/// Returns another message if the error or its hint would quote a secret.
fn without_secret(
    arguments: impl Iterator<Item = OsString>,
    error: &clap::Error,
    hint: Option<&str>,
) -> Option<String> {
    let words = arguments.skip(1).map(|word| word.to_string_lossy().into_owned()).collect::<Vec<_>>();
    let refused = error.get(ContextKind::InvalidValue).or(error.get(ContextKind::InvalidArg));
    let refused = refused.map(ToString::to_string).unwrap_or_default();
    let is_value =
        refused.contains('=') || error.kind() == ErrorKind::UnknownArgument && !refused.starts_with('-');
    if is_value && words.windows(2).any(|pair| pair == ["secrets", "set"]) {
        return Some(
            "`secrets set` takes only a name; the value comes from standard input or from `--from FILE`"
                .to_owned(),
        );
    }
    let text = hint.map_or_else(|| error.to_string(), str::to_owned);
    // clap quotes an unknown option only up to its `=`.
    let is_quoted =
        |value: &str| looks_like_secret(value) && text.contains(&value.chars().take(16).collect::<String>());
    let at = words.iter().position(|word| {
        is_quoted(word) || word.split_once('=').is_some_and(|(_, value)| is_quoted(value))
    })?;
    Some(format!("argument {} is not valid here, and looks like a secret: {MISPLACED_SECRET_HELP}", at + 1))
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
