//! The check that each command of the program takes part in the year. The program writes the reference from its definitions.

use super::{
    calendar::{WATCH, WORK, cron_line},
    lost_zone::RESTORE,
};

const REFERENCE: &str = include_str!("../../../../../docs/reference/commands.md");

/// The options that the year leaves to other tests.
const OTHER_OPTIONS: &[(&str, &str)] = &[
    ("adopt", "--state --network --node --host-key"),
    ("apply", "--remove --replace-rules --only"),
    ("backup", "--check --identity --dry-run --recipient"),
    (
        "credentials add",
        "--kind --group --may-become-root --certificate --password --curl --login-file --address",
    ),
    ("heal", "--plan --unit"),
    ("recover", "--identity"),
    ("restore", "--allow-outage --identity --destroy-volumes"),
    ("secrets set", "--from"),
    ("upgrade", "--image --back --only --plan --max-unavailable --canary --soak"),
];

#[test]
fn each_command_that_takes_the_lease_is_part_of_the_year_with_its_options() {
    let of_cron = [cron_line("backup"), cron_line("upgrade"), WATCH.to_owned()];
    let lines =
        Vec::from_iter(WORK.concat().into_iter().chain([RESTORE]).chain(of_cron.iter().map(String::as_str)));
    let sections =
        Vec::from_iter(REFERENCE.split("\n### `").skip(1).filter(|text| text.contains("`--lease")));
    assert!(sections.len() > 10, "the reference has another form");
    for section in sections {
        let (command, _) = section.split_once('`').expect("a heading");
        let own = lines.iter().filter(|line| line.starts_with(command));
        let mut words = Vec::from_iter(own.flat_map(|line| line.split(' ')));
        assert!(!words.is_empty(), "add `{command}` to WORK in calendar.rs, and to program.rs");
        let others = OTHER_OPTIONS.iter().filter(|(other, _)| *other == command);
        words.extend(others.flat_map(|(_, options)| options.split(' ')));
        let rows = section
            .lines()
            .take_while(|line| !line.starts_with('#'))
            .filter(|line| line.starts_with("| `--"));
        for option in rows.filter_map(|row| row.split(['`', ' ']).nth(2)) {
            assert!(
                words.contains(&option),
                "add `{command} {option}` to WORK in calendar.rs, and to program.rs"
            );
        }
    }
}
