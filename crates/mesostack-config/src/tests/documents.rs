//! docs/reference/mesostack.toml.md and examples/mesostack.toml agree with the keys and defaults of the code.

use std::collections::BTreeMap;

use toml::de::DeTable;

use super::{
    super::{base_path::BasePath, document::read_spec, section::Findings},
    *,
};

const REFERENCE: &str = include_str!("../../../../docs/reference/mesostack.toml.md");
const EXAMPLE: &str = include_str!("../../../../examples/mesostack.toml");

/// Returns all keys, such as `cluster.masters`, with their defaults.
fn defaults() -> BTreeMap<String, Option<String>> {
    let mut found = Findings::default();
    let base_path = BasePath { folder: "/".into(), home: None };
    read_spec(DeTable::parse("").expect("an empty file").get_ref(), &mut found, &base_path);
    let is_flags = |path: &str| path.starts_with("mesos.");
    found.defaults.into_iter().filter(|(path, _)| path.contains('.') && !is_flags(path)).collect()
}

#[track_caller]
fn assert_no_differences(differences: &[String]) {
    assert!(differences.is_empty(), "the code has other keys or defaults:\n{}", differences.join("\n"));
}

/// Tables of keys start with "| key | default |". Only a default of the code is written as `default`.
#[test]
fn the_reference_lists_every_key_with_its_default() {
    let mut missing = defaults();
    let mut section = "";
    let mut in_table = false;
    let mut differences = Vec::new();
    for (line, text) in (1..).zip(REFERENCE.lines()) {
        if let Some(heading) = text.strip_prefix("## ") {
            section = heading.trim_matches(['[', ']']);
        }
        in_table = text.starts_with("| key | default |") || in_table && text.starts_with('|');
        if !in_table {
            continue;
        }
        let Some((key, row)) = text.strip_prefix("| `").and_then(|row| row.split_once("` | ")) else {
            continue;
        };
        let difference = match missing.remove(&format!("{section}.{key}")) {
            Some(Some(default)) if !row.starts_with(&format!("`{default}`")) => {
                format!("the default of `{key}` is `{default}`")
            }
            Some(None) if row.starts_with('`') => format!("`{key}` has no default; describe it without `"),
            None => format!("`{key}` is not a key of [{section}]"),
            Some(_) => continue,
        };
        differences.push(format!("docs/reference/mesostack.toml.md:{line}: {difference}"));
    }
    for (path, default) in missing {
        let (section, key) = path.split_once('.').expect("a section");
        let default = default.map(|default| format!("`{default}` ")).unwrap_or_default();
        differences.push(format!(
            "docs/reference/mesostack.toml.md: add to [{section}]: | `{key}` | {default}| … |"
        ));
    }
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
        if let Some(heading) = text.strip_prefix('[') {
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
