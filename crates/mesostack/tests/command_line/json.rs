//! docs/reference/json.md has the fields that the commands print.

use std::{collections::BTreeSet, path::Path};

use devcloud::Limits;
use serde_json::Value;

use super::{first_steps::edit_file, mesostack, run, test_zone::TestZone};

const PAGE: &str = include_str!("../../../../docs/reference/json.md");

/// Returns the documented fields of a command: all names in the last column that are not in parentheses.
fn documented(command: &str) -> BTreeSet<String> {
    let rows = PAGE.lines().filter_map(|line| {
        let mut cells = line.strip_prefix("| ")?.split(" | ");
        Some((cells.next()?, cells.nth(1)?))
    });
    let is_row = |cell: &str| {
        cell == format!("`{command}`") || cell.split(", ").any(|name| name == format!("`{command}`"))
    };
    let row = rows
        .clone()
        .find(|(cell, _)| *cell == command)
        .or_else(|| rows.clone().find(|(cell, _)| is_row(cell)));
    let (_, fields) = row.unwrap_or_else(|| panic!("docs/reference/json.md has no row for {command}"));
    let mut depth = 0;
    let outside = fields.chars().filter(|c| {
        depth += i32::from(*c == '(') - i32::from(*c == ')');
        depth == 0
    });
    let outside = outside.collect::<String>();
    outside.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

/// Checks the fields of a document, of the first entry of a list, or of the last event.
#[track_caller]
pub(super) fn check(command: &str, output: &str) {
    let value: Value = serde_json::from_str(output)
        .or_else(|_| serde_json::from_str(output.lines().last().unwrap_or_default()))
        .unwrap_or_else(|error| panic!("{command}: {error}: {output}"));
    let object = value.as_array().map_or(&value, |entries| entries.first().expect("an entry"));
    let fields =
        object.as_object().expect("an object").keys().filter(|key| !matches!(key.as_str(), "v" | "event"));
    assert_eq!(fields.cloned().collect::<BTreeSet<_>>(), documented(command), "{command}");
}

#[test]
fn the_page_has_the_fields_of_cluster_commands() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let ask = |command: &str, arguments: &[&str]| {
        let (_, output, errors) = zone.run(&[arguments, &["--json"]].concat());
        assert!(!output.is_empty(), "{command}: {errors}");
        check(command, &output);
    };
    ask("validate", &["validate"]);
    ask("plan", &["plan"]);
    ask("apply", &["apply", "--only", "infrastructure", "--yes"]);
    ask("`apply` with nothing to do", &["apply", "--only", "infrastructure", "--yes"]);
    ask("upgrade --dry-run", &["upgrade", "--plan"]);
    ask("output", &["output"]);
    ask("export", &["export", "hosts"]);
    ask("list", &["list"]);
    ask("timeline", &["timeline"]);
    ask("timeline --list", &["timeline", "--list"]);
    ask("image gc", &["image", "gc"]);
    ask("keypair list", &["keypair", "list"]);
    ask("keypair create", &["keypair", "create", "other", "--out", "other"]);
    ask("keypair delete", &["keypair", "delete", "other", "--yes"]);
    let backup = concat!(env!("CARGO_MANIFEST_DIR"), "/../mesostack-backup/src/archive/version-1.tar.gz");
    ask("backup --check", &["backup", "--check", backup]);
    ask("completions", &["completions", "zsh"]);
    ask("schemas", &["schemas"]);
    ask("version", &["version"]);
    ask("destroy", &["destroy", "--yes"]);
}

#[test]
fn image_validate_lists_the_warnings_of_the_file_and_of_the_recipe() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    edit_file(&zone, "name = \"Debian 12\"", "packages.clusterd.marathon = 'registry.invalid/marathon:1'");
    let (code, output, errors) = zone.run(&["image", "validate", "--json"]);
    assert_eq!(code, 0, "{output} {errors}");
    check("image validate", &output);
    let warnings = serde_json::from_str::<Value>(&output).unwrap()["warnings"].to_string();
    assert!(warnings.contains("has a tag but no digest"), "{warnings}");
    assert!(warnings.contains("one master"), "{warnings}");
}

/// A zone that is taken down on drop, also when the test fails.
struct RemovedZone<'a> {
    folder: &'a Path,
    name: &'a str,
}

impl Drop for RemovedZone<'_> {
    fn drop(&mut self) {
        run(mesostack(self.folder).args(["zone", "down", "--name", self.name]));
    }
}

#[test]
fn the_page_has_the_fields_of_zone_commands() {
    let folder = tempfile::tempdir().unwrap();
    let name = format!("test-json-{}", std::process::id());
    let _zone = RemovedZone { folder: folder.path(), name: &name };
    let ask = |command: &str, arguments: &[&str]| {
        let mut all = vec!["zone", command, "--name", &name, "--json"];
        all.extend(arguments);
        let (_, output, errors) = run(mesostack(folder.path()).args(all));
        let options = arguments.iter().find(|word| **word == "--profile").map(|word| format!(" {word}"));
        assert!(!output.is_empty(), "{command}: {errors}");
        check(&format!("zone {command}{}", options.unwrap_or_default()), &output);
    };
    let port = rand::random_range(11_000..32_000).to_string();
    ask("up", &["--simulator", "--port", &port, "--public-range", "127.23.0.0/24"]);
    ask("credentials", &[]);
    ask("credentials", &["--profile", "lab"]);
    ask("faults", &["--show"]);
    ask("clock", &[]);
    ask("logs", &[]);
    ask("snapshot", &["ready"]);
    ask("reset", &["ready"]);
    ask("down", &[]);
}
