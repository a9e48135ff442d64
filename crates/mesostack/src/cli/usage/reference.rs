//! Generates docs/reference/commands.md from the definitions of the command line, and checks that the page is current.

use std::{collections::BTreeMap, path::Path};

use clap::{Arg, Command};

use super::{environment, exit, help};

const PAGE: &str = "docs/reference/commands.md";
const UPDATE: &str = "INSTA_UPDATE=always cargo test --locked --workspace --bin mesostack reference";
/// Number of commands from which on a common option is described only once.
const SHARED_FROM: usize = 3;

/// Returns the whole page.
fn page() -> String {
    let mut program = help::command();
    program.build();
    let commands = help::GROUPS.iter().map(|(heading, names)| {
        let found =
            names.iter().filter(|name| **name != "help").filter_map(|name| program.find_subcommand(name));
        (heading, found.flat_map(leaves).collect::<Vec<_>>())
    });
    let commands = commands.collect::<Vec<_>>();
    let mut uses = BTreeMap::<_, usize>::new();
    for option in commands.iter().flat_map(|(_, all)| all).flat_map(|command| own_arguments(command)) {
        *uses.entry(row(option)).or_default() += usize::from(!option.is_positional());
    }
    uses.retain(|_, commands| *commands >= SHARED_FROM);
    let global = program.get_arguments().filter(|option| option.is_global_set()).map(row);
    let mut text = format!(
        "# Commands\n\n<!-- Generated from the program. To write it again: {UPDATE} -->\n\n\
         `mesostack COMMAND --help` prints the same texts, and examples. [JSON](json.md) has the fields that commands print with `--json`.\n\n\
         ## Global options\n\n{}\n## Options of several commands\n\n{}",
        table("option", global),
        table("option", uses.keys().cloned()),
    );
    for (heading, commands) in commands {
        text += &format!("\n## {heading}\n");
        text.extend(
            commands.iter().map(|command| section(command, |option| uses.contains_key(&row(option)))),
        );
    }
    let codes = exit::MEANINGS.iter().map(|(code, meaning)| format!("| {code} | {} |\n", markdown(meaning)));
    let variables =
        environment::ALL.iter().map(|one| format!("| `{}` | {} |\n", one.name, markdown(one.purpose)));
    text + &format!(
        "\n## Exit codes\n\n{}\n## Environment variables\n\n{}",
        table("code", codes),
        table("variable", variables)
    )
}

/// Lists the commands that do something, such as `image list` for `image`.
fn leaves(command: &Command) -> Vec<&Command> {
    let shown = command.get_subcommands().filter(|below| !below.is_hide_set() && below.get_name() != "help");
    (!command.is_subcommand_required_set())
        .then_some(command)
        .into_iter()
        .chain(shown.flat_map(leaves))
        .collect()
}

fn own_arguments(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|one| !one.is_global_set() && !one.is_hide_set() && one.get_id() != "help")
}

/// Describes a command. Shared options are only named.
fn section(command: &Command, is_shared: impl Fn(&Arg) -> bool) -> String {
    let name = command.get_bin_name().unwrap().trim_start_matches("mesostack ");
    let about = command.get_long_about().or(command.get_about()).unwrap();
    let (shared, own): (Vec<_>, Vec<_>) = own_arguments(command).partition(|option| is_shared(option));
    let mut text = format!("\n### `{name}`\n\n{}.\n", markdown(&about.to_string()));
    if !own.is_empty() {
        text += &format!("\n{}", table("argument", own.into_iter().map(row)));
    }
    if !shared.is_empty() {
        let names = shared.iter().map(|option| format!("`--{}`", option.get_long().unwrap()));
        text += &format!("\nAlso takes {}.\n", names.collect::<Vec<_>>().join(", "));
    }
    text
}

fn table(heading: &str, rows: impl Iterator<Item = String>) -> String {
    format!("| {heading} | meaning |\n| --- | --- |\n{}", rows.collect::<String>())
}

/// Describes an argument, with its values and its default.
fn row(argument: &Arg) -> String {
    let short = argument.get_short().map(|short| format!("`-{short}`"));
    let aliases = argument.get_visible_aliases().into_iter().flatten().map(|alias| format!("`--{alias}`"));
    let names = short.into_iter().chain([format!("`{argument}`")]).chain(aliases).collect::<Vec<_>>();
    let mut text = markdown(&argument.get_long_help().or(argument.get_help()).unwrap().to_string());
    if argument.get_action().takes_values() {
        let values = argument.get_possible_values().into_iter().map(|value| {
            let meaning = value.get_help().map(|help| format!(" ({})", markdown(&help.to_string())));
            format!("`{}`{}", value.get_name(), meaning.unwrap_or_default())
        });
        let values = values.collect::<Vec<_>>();
        if !values.is_empty() {
            text.push_str(&format!(": {}", values.join(", ")));
        }
        text.extend(
            argument.get_default_values().first().map(|value| format!(" [default: `{}`]", value.display())),
        );
    }
    format!("| {} | {text} |\n", names.join(", "))
}

/// Joins the paragraphs of a help text to one line, and escapes what Markdown would take for markup.
fn markdown(text: &str) -> String {
    let paragraphs = text.split("\n\n").map(|paragraph| paragraph.trim().trim_end_matches('.'));
    let line = paragraphs.collect::<Vec<_>>().join(". ").replace('|', "\\|");
    let parts = line.split('`').enumerate().map(|(at, part)| match at % 2 {
        0 => part.replace('<', "\\<").replace('~', "\\~"),
        _ => part.to_owned(),
    });
    parts.collect::<Vec<_>>().join("`")
}

#[test]
fn the_page_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(PAGE);
    let page = page();
    if std::env::var("INSTA_UPDATE").is_ok_and(|value| value == "always") {
        std::fs::write(&path, &page).unwrap();
    }
    let written = std::fs::read_to_string(&path).unwrap_or_default();
    let missing = page.lines().find(|line| !written.contains(line)).unwrap_or_default();
    assert!(written == page, "{PAGE} is out of date. This command writes it again:\n  {UPDATE}\n{missing}");
}
