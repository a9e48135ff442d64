//! The examples in the help of each command.
//!
//! Each paragraph of examples.txt is one example. It belongs to the command that its last line runs.

use std::sync::LazyLock;

use clap::Command;

/// The examples, each with the arguments that mesostack gets.
static EXAMPLES: LazyLock<Vec<(&str, Vec<&str>)>> = LazyLock::new(|| {
    let paragraphs = include_str!("examples.txt").trim_end().split("\n\n");
    paragraphs.map(|example| (example, words(example).collect())).collect()
});
/// Largest number of examples of one command.
const MAX_EXAMPLES: usize = 3;

/// Adds the examples to each command below `parent`. `path` has the words that name `parent`.
pub(super) fn with_examples(parent: Command, path: &[&str]) -> Command {
    parent.mut_subcommands(|command| {
        let name = command.get_name().to_owned();
        let path = [path, &[&name]].concat();
        let examples = examples_of(&command, &path).into_iter();
        let examples =
            examples.map(|example| format!("  {}", example.replace('\n', "\n  "))).collect::<Vec<_>>();
        let command = with_examples(command, &path);
        if examples.is_empty() {
            command
        } else {
            command.after_help(format!("Examples:\n{}", examples.join("\n\n")))
        }
    })
}

/// Lists the examples of a command. The first example of each subcommand follows, as far as there is room.
fn examples_of(command: &Command, path: &[&str]) -> Vec<&'static str> {
    let own = EXAMPLES.iter().filter_map(|(example, words)| {
        let next = words.strip_prefix(path)?.first();
        next.is_none_or(|next| command.find_subcommand(next).is_none()).then_some(*example)
    });
    let below = command.get_subcommands();
    let below =
        below.filter_map(|one| examples_of(one, &[path, &[one.get_name()]].concat()).first().copied());
    own.chain(below).take(MAX_EXAMPLES).collect()
}

/// Returns the arguments that mesostack gets in an example.
fn words(example: &str) -> impl Iterator<Item = &str> {
    let rest = example.rsplit("mesostack ").next().unwrap_or_default();
    rest.split(['|', '>', ')']).take(1).flat_map(str::split_whitespace)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::usage::help;

    #[test]
    fn each_example_is_a_valid_command_line_and_is_in_the_help_of_its_command() {
        let mut program = help::command();
        for (example, words) in &*EXAMPLES {
            let parsed = program.try_get_matches_from_mut(["mesostack"].iter().chain(words));
            let parsed = parsed.unwrap_or_else(|error| panic!("{example}\n{error}"));
            let mut command = &program;
            let mut matches = &parsed;
            while let Some((name, below)) = matches.subcommand() {
                command = command.find_subcommand(name).unwrap();
                matches = below;
            }
            // A line that the help has wrapped cannot be copied.
            let help = command.clone().term_width(100).render_help().to_string();
            assert!(example.lines().all(|line| help.contains(&format!("  {line}\n"))), "{example}\n{help}");
        }
    }

    #[test]
    fn each_command_has_examples_and_a_summary_of_one_line_without_exit_codes() {
        let program = help::command();
        let mut commands = program.get_subcommands().filter(|one| !one.is_hide_set()).collect::<Vec<_>>();
        while let Some(command) = commands.pop() {
            let summary = command.get_about().unwrap().to_string();
            assert!(command.get_after_help().is_some(), "examples.txt lacks {command}");
            assert!(summary.len() <= 85 && !summary.contains("exit"), "{summary}");
            commands.extend(command.get_subcommands().filter(|one| !one.is_hide_set()));
        }
    }
}
