//! docs/reference/mesostack.toml.md and examples/mesostack.toml agree with the keys and defaults of the code.

use std::collections::BTreeMap;

use super::*;
use crate::{key_page::key_rows, schema::findings_of_all_tables};

pub(super) const REFERENCE: &str = include_str!("../../../../docs/reference/mesostack.toml.md");
const EXAMPLE: &str = include_str!("../../../../examples/mesostack.toml");

/// Returns all keys, such as `cluster.masters`, with their defaults.
fn defaults() -> BTreeMap<String, Option<String>> {
    findings_of_all_tables().defaults
}

#[track_caller]
fn assert_no_differences(differences: &[String]) {
    assert!(differences.is_empty(), "the code has other keys or defaults:\n{}", differences.join("\n"));
}

/// Only a default of the code is written as `default`.
#[test]
fn the_reference_lists_every_key_with_its_default() {
    let mut missing = defaults();
    // This default has the name of the team.
    missing.insert("teams.name.users".to_owned(), None);
    let mut differences = Vec::new();
    for (path, row) in key_rows(REFERENCE) {
        differences.push(match missing.remove(&path) {
            Some(Some(default)) if !row.default.starts_with(&format!("`{default}`")) => {
                format!("the default of `{path}` is `{default}`")
            }
            Some(None) if row.default.starts_with('`') => {
                format!("`{path}` has no default; describe it without `")
            }
            Some(_) if row.description.is_empty() => format!("`{path}` has no description"),
            None => format!("`{path}` is not a key"),
            Some(_) => continue,
        });
    }
    differences.extend(missing.keys().map(|path| format!("add a row for `{path}`")));
    assert_no_differences(&differences);
}

/// Returns `key = value` of a line, and whether the line is commented out.
fn key_line(line: &str) -> Option<(&str, bool)> {
    let (written, commented) = line.strip_prefix("# ").map_or((line, false), |written| (written, true));
    let (key, _) = written.split_once(" = ")?;
    key.chars().all(|c| c.is_ascii_lowercase() || c == '_').then_some((written, commented))
}

#[test]
fn the_comments_of_the_example_show_the_defaults() {
    let defaults = defaults();
    let mut section = "";
    let mut differences = Vec::new();
    for (line, text) in (1..).zip(EXAMPLE.lines()) {
        if let Some(heading) = text.trim_start_matches("# ").strip_prefix('[') {
            section = heading.trim_end_matches(']');
        }
        let Some((written, commented)) = key_line(text) else { continue };
        let table = written.parse::<toml::Table>().unwrap_or_else(|error| panic!("{text}: {error}"));
        let (key, value) = table.iter().next().expect("a key");
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let difference = match defaults.get(&format!("{section}.{key}")) {
            None => format!("`{key}` is not a key of [{section}]"),
            Some(Some(default)) if commented && *default != value => {
                format!("the default of `{key}` is {default}, not {value}")
            }
            Some(_) => continue,
        };
        differences.push(format!("examples/mesostack.toml:{line}: {difference}"));
    }
    assert_no_differences(&differences);
    assert_eq!(accepted(EXAMPLE).warnings, []);
}

#[test]
fn the_flags_of_the_example_are_valid() {
    let (keys, flags) = EXAMPLE.split_once("[mesos.master]").expect("the flags");
    let flags = flags.lines().map(|line| line.strip_prefix("#   ").unwrap_or(line)).collect::<Vec<_>>();
    let flags = accepted(&format!("{keys}[mesos.master]\n{}", flags.join("\n"))).spec.program_flags;
    let names = format!("{flags:?}");
    for flag in ["weights", "credentials", "attributes", "resources", "work_dir", "zk_compression"] {
        assert!(names.contains(flag), "{flag}: {names}");
    }
}

#[test]
fn the_examples_of_the_reference_are_valid() {
    let examples = REFERENCE.split("```toml\n").skip(1).filter_map(|rest| rest.split("```").next());
    let examples = examples.collect::<Vec<_>>();
    assert!(examples.len() >= 4, "{}", examples.len());
    let spec = |text: &str| accepted(text).spec;
    for example in examples {
        assert_ne!(spec(&format!("{MINIMAL}{example}")), spec(MINIMAL), "{example}");
    }
}
