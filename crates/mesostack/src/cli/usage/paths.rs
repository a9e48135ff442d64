//! `~` and variables in arguments that name files. Shells leave them in `--file=~/…`, and systemd leaves them everywhere.

use std::{
    any::TypeId,
    path::{Path, PathBuf},
};

use clap::{
    ArgMatches, Command,
    builder::{PathBufValueParser, TypedValueParser},
};
use mesostack_config::{HIDDEN_SECRET, expand_path};

/// Makes a command and its subcommands expand each argument that is a path.
pub(crate) fn expanded(command: Command) -> Command {
    let command = command.mut_args(|argument| {
        if argument.get_value_parser().type_id() == TypeId::of::<PathBuf>() {
            argument.value_parser(PathBufValueParser::new().map(expand_path))
        } else {
            argument
        }
    });
    command.mut_subcommands(expanded)
}

/// Returns the name of an argument that has a secret instead of a path, such as `--out`.
pub(crate) fn argument_with_secret(command: &Command, matches: &ArgMatches) -> Option<String> {
    let own = command.get_arguments().find(|argument| {
        let id = argument.get_id().as_str();
        // The paths of `copy` are texts, since they can name nodes.
        let is_path = argument.get_value_parser().type_id() == TypeId::of::<PathBuf>() || id == "paths";
        is_path
            && matches
                .get_raw(id)
                .into_iter()
                .flatten()
                .any(|value| expand_path(value) == Path::new(HIDDEN_SECRET))
    });
    let name = own.map(|argument| match argument.get_env() {
        Some(variable) => format!("`{argument}` or {}", variable.display()),
        None => format!("`{argument}`"),
    });
    name.or_else(|| {
        let (name, below) = matches.subcommand()?;
        argument_with_secret(command.find_subcommand(name)?, below)
    })
}
