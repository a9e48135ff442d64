//! Tests of the built program: its exit codes and its output.

#![expect(clippy::unwrap_used, reason = "a test stops at the first surprise")]

mod backup_inputs;
mod bad_input;
mod demo;
mod doctor;
mod dry_run;
mod finding_the_file;
mod first_steps;
mod help;
mod host_setup;
mod init;
mod interrupt;
mod job_output;
mod json;
mod local_files;
mod login_values;
mod misplaced_secrets;
mod nodes;
mod package;
mod pages;
mod plans;
mod private_keys;
mod public_keys;
mod risks;
mod settings;
mod shared_networks;
mod simulated_machines;
mod targets;
mod terminal;
mod test_zone;
mod vpcs;
mod zone;

use std::path::Path;

use assert_cmd::Command;

/// Returns the program's command in `folder`, without the user's environment.
fn mesostack(folder: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mesostack"));
    command.current_dir(folder).env_clear().env("HOME", folder).env("TERM", "dumb");
    command
}

/// Runs a command. Returns its exit code, standard output and standard error.
fn run(command: &mut Command) -> (i32, String, String) {
    let output = command.output().unwrap();
    (
        output.status.code().unwrap(),
        String::from_utf8(output.stdout).unwrap(),
        String::from_utf8(output.stderr).unwrap(),
    )
}
