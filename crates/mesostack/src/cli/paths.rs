//! `~` and variables in arguments that name files. Shells leave them in `--file=~/…`, and systemd leaves them everywhere.

use std::{any::TypeId, path::PathBuf};

use clap::{
    Command,
    builder::{PathBufValueParser, TypedValueParser},
};
use mesostack::config::expand_path;

/// Makes a command and its subcommands expand each argument that is a path.
pub(super) fn expanded(command: Command) -> Command {
    let command =
        command.mut_args(|argument| match argument.get_value_parser().type_id() == TypeId::of::<PathBuf>() {
            true => argument.value_parser(PathBufValueParser::new().map(expand_path)),
            false => argument,
        });
    command.mut_subcommands(expanded)
}
