//! Help of the program itself: commands in groups, environment variables, exit codes.

use std::fmt::Write;

use clap::{Command, CommandFactory};

use super::{environment, examples::with_examples, exit};
use crate::cli::arguments::Cli;

/// Groups of commands, in the order of the help. The first group is in the order in which a new user runs its commands.
pub(crate) const GROUPS: &[(&str, &[&str])] = &[
    ("Get started", &["demo", "init", "image", "apply", "status"]),
    ("Run applications", &["apps", "secrets"]),
    ("Change the cluster", &["plan", "upgrade", "stop", "start", "adopt", "destroy"]),
    ("Check", &["validate", "doctor", "verify", "audit"]),
    ("Repair and restore", &["heal", "replace", "backup", "restore", "recover", "repair-tags"]),
    ("Control access", &["credentials", "rotate", "changes", "keypair"]),
    ("Work on nodes", &["ssh", "logs", "copy", "open"]),
    ("Look up", &["output", "export", "list", "timeline", "config"]),
    ("Rehearse without a cloud", &["zone"]),
    ("Get help", &["help", "version", "completions", "schemas"]),
];

/// Returns the command line with grouped commands in its help.
pub(crate) fn command() -> Command {
    let command = with_examples(Cli::command(), &[]);
    let commands = grouped(&command);
    command
        .help_template(format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{commands}Options:\n{{options}}{{after-help}}"))
        .after_help("`mesostack COMMAND --help` describes a command, with examples.\n`mesostack --help` lists environment variables and exit codes.")
        .after_long_help(appendix())
}

fn grouped(command: &Command) -> String {
    let width = command.get_subcommands().map(|one| one.get_name().len()).max().unwrap_or(0);
    let mut text = String::new();
    for (heading, names) in GROUPS {
        let _ = writeln!(text, "{heading}:");
        for name in *names {
            let about = command.find_subcommand(name).and_then(Command::get_about).cloned();
            // clap adds `help` itself, later.
            let about =
                about.unwrap_or_else(|| "Print this help, or the help of a command with its examples".into());
            let _ = writeln!(text, "  {name:width$}  {about}");
        }
        text.push('\n');
    }
    text
}

fn appendix() -> String {
    let mut text = String::from("Environment variables:\n");
    for variable in environment::ALL {
        let _ = writeln!(text, "  {}\n          {}", variable.name, variable.purpose);
    }
    text.push_str("\nExit codes:\n");
    for (code, meaning) in exit::MEANINGS {
        let _ = writeln!(text, "  {code:<4} {meaning}");
    }
    text.push_str("\nAfter Ctrl-C, a command starts nothing new, and running steps get a moment to finish. A second Ctrl-C stops it at once.");
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let mut grouped: Vec<_> = GROUPS.iter().flat_map(|(_, names)| names.iter().copied()).collect();
        grouped.sort_unstable();
        let command = Cli::command();
        let shown = command.get_subcommands().filter(|one| !one.is_hide_set()).map(Command::get_name);
        let mut all: Vec<_> = shown.chain(["help"]).collect();
        all.sort_unstable();
        assert_eq!(grouped, all);
    }

    /// Lists all commands that do something, such as `image list`.
    fn leaves(command: &Command, path: &str) -> Vec<String> {
        let shown = command.get_subcommands().filter(|one| !one.is_hide_set()).collect::<Vec<_>>();
        let below = |one: &&Command| leaves(one, format!("{path} {}", one.get_name()).trim_start());
        if shown.is_empty() { vec![path.to_owned()] } else { shown.iter().flat_map(below).collect() }
    }

    #[test]
    fn docs_json_md_has_a_row_for_every_command() {
        let page = include_str!("../../../../../docs/reference/json.md");
        let rows = page.lines().filter_map(|line| line.strip_prefix("| ")?.split(" | ").next());
        let rows = rows.collect::<Vec<_>>();
        let missing = leaves(&Cli::command(), "")
            .into_iter()
            .filter(|name| !rows.iter().any(|row| row.contains(&format!("`{name}`"))));
        assert_eq!(missing.collect::<Vec<_>>(), Vec::<String>::new());
    }

    #[test]
    fn the_long_help_lists_every_variable_and_exit_code() {
        let help = command().render_long_help().to_string();
        for variable in environment::ALL {
            assert!(help.contains(variable.name), "{}", variable.name);
        }
        for (_, meaning) in exit::MEANINGS {
            assert!(help.contains(meaning), "{meaning}");
        }
    }
}
