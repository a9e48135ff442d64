//! `--dry-run` of every command that has it: it only reads, and prints one document.

use std::{collections::BTreeSet, time::Duration};

use cloudstack::{
    JobLength, TagList,
    resource::{CreateTags, ListTemplates, TemplateFilter},
};
use devcloud::Limits;
use serde_json::Value;
use tokio::time::Instant;

use super::{json, mesostack, run, test_zone::TestZone};

const BACKUP: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../mesostack-backup/src/archive/version-1.tar.gz");
const DEFINITION: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/real/shared/applications/web.json");
const COMMANDS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/commands.md");

/// Lists the commands that have the option, according to the generated reference.
fn commands_with_dry_run(page: &str) -> BTreeSet<&str> {
    let sections = page.split("\n### `").skip(1);
    let takes_it = |line: &str| line.starts_with("Also takes") && line.contains("`--dry-run`");
    sections.filter(|text| text.lines().any(takes_it)).map(|text| text.split('`').next().unwrap()).collect()
}

/// Runs a command with `--json`, and asserts that it sends only reading calls and writes no file.
///
/// Returns its exit code, standard output and standard error.
fn preview(zone: &TestZone, arguments: &[&str]) -> (i32, String, String) {
    let files = || std::fs::read_dir(zone.folder.path()).unwrap().count();
    let (before, mut command) = (files(), mesostack(zone.folder.path()));
    command.envs(zone.variables()).env("MESOSTACK_LOG", "cloudstack=debug").args(arguments).arg("--json");
    let (code, output, errors) = run(&mut command);
    let calls = errors.split("command=\"").skip(1).map(|rest| rest.split('"').next().unwrap());
    let calls = calls.collect::<Vec<_>>();
    assert!(
        !calls.is_empty() && calls.iter().all(|call| call.starts_with("list")),
        "{arguments:?}: {errors}"
    );
    assert_eq!(files(), before, "{arguments:?}");
    (code, output, errors)
}

/// Gives the zone's own template the tags of a finished image.
fn tag_image(zone: &TestZone) {
    let tags = [
        ("mesostack.version", "0.1.0"),
        ("mesostack.image", "Debian 12"),
        ("mesostack.build", "0123456789ab"),
        ("mesostack.built", "2026-01-01T00:00:00Z"),
        ("mesostack.recipe", "recipe"),
    ];
    let client = zone.client();
    zone.runtime.block_on(async {
        let template = client.list(&ListTemplates::new(TemplateFilter::OwnOnly)).await.unwrap().remove(0);
        let command = CreateTags::new(vec![template.id], "Template", tags.into_iter().collect::<TagList>());
        client.run(&command, JobLength::Short, Instant::now() + Duration::from_secs(60)).await.unwrap();
    });
}

#[test]
fn no_dry_run_makes_a_writing_call() {
    // The machines of the other two zones count as real. Nothing answers at their addresses on this host.
    let (simulated, real) = (TestZone::at(Limits::CLOUDSTACK, 31), TestZone::with_machines_elsewhere(32));
    let empty = TestZone::with_machines_elsewhere(33);
    tag_image(&empty);
    simulated.finish();
    real.finish();
    // Each case has its exit code, and its row of docs/reference/json.md or a part of its error.
    let cases: [(_, &str, &[&str], _, _); 30] = [
        (&empty, "apply", &["--dry-run", "--yes"], 2, "plan"),
        (&simulated, "apply", &["--dry-run"], 0, "plan"),
        (&simulated, "replace", &["agent-1", "--dry-run"], 2, "plan"),
        (&simulated, "destroy", &["--dry-run", "--yes"], 2, "plan"),
        (&simulated, "upgrade", &["--dry-run"], 0, "upgrade --dry-run"),
        (&simulated, "stop", &["--dry-run", "--yes"], 2, "plan"),
        (&simulated, "start", &["--dry-run"], 0, "plan"),
        (&empty, "image prune", &["--dry-run"], 0, "image prune --dry-run"),
        (&simulated, "heal", &["--dry-run"], 1, "are simulated"),
        (&simulated, "restore", &[BACKUP, "--dry-run"], 1, "are simulated"),
        (&simulated, "recover", &["--dry-run"], 1, "still have their data"),
        (&simulated, "adopt", &["--dry-run"], 1, "nothing to adopt"),
        (&real, "apply", &["--secure", "--dry-run"], 0, "apply --secure --dry-run"),
        (&real, "rotate", &["--dry-run", "--yes"], 2, "rotate --dry-run"),
        (&simulated, "rotate", &["--revoke", "--dry-run", "--yes"], 1, "are simulated"),
        (&simulated, "repair-tags", &["--dry-run", "--yes"], 0, "plan"),
        (&simulated, "credentials add", &["ann", "--dry-run", "--yes"], 1, "are simulated"),
        (
            &simulated,
            "secrets set",
            &["a", "--user", "root", "--from", "mesostack.toml", "--dry-run"],
            1,
            "are simulated",
        ),
        (&simulated, "secrets remove", &["a", "--user", "nobody", "--dry-run"], 1, "are simulated"),
        (&simulated, "credentials remove", &["ann", "--dry-run"], 1, "are simulated"),
        (&simulated, "apps deploy", &[DEFINITION, "--dry-run"], 1, "are simulated"),
        (&simulated, "apps scale", &["web", "2", "--dry-run"], 1, "are simulated"),
        (&simulated, "apps restart", &["web", "--dry-run"], 1, "are simulated"),
        (&simulated, "apps pause", &["web", "--dry-run"], 1, "are simulated"),
        (&simulated, "apps resume", &["web", "--dry-run"], 1, "are simulated"),
        (&simulated, "apps rollback", &["web", "--dry-run"], 1, "are simulated"),
        (&simulated, "apps remove", &["web", "--dry-run"], 1, "are simulated"),
        (&simulated, "image gc", &["--dry-run"], 0, "image gc --dry-run"),
        (&empty, "image delete", &["Debian 12", "--dry-run", "--yes"], 2, "image list"),
        (&simulated, "keypair delete", &["mesostack", "--dry-run", "--yes"], 2, "keypair list"),
    ];
    let page = std::fs::read_to_string(COMMANDS).unwrap();
    assert_eq!(cases.iter().map(|case| case.1).collect::<BTreeSet<_>>(), commands_with_dry_run(&page));
    for (zone, command, options, expected, text) in cases {
        let arguments = command.split(' ').chain(options.iter().copied()).collect::<Vec<_>>();
        let (code, output, errors) = preview(zone, &arguments);
        assert_eq!(code, expected, "{arguments:?}: {output}{errors}");
        if code == 1 {
            assert!(errors.contains(text), "{arguments:?}: {errors}");
        } else {
            serde_json::from_str::<Value>(&output).expect("one document");
            json::check(text, &output);
        }
    }
}

#[test]
fn a_dry_run_prints_its_plan_as_text() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    zone.finish();
    let (code, output, errors) = zone.run(&["destroy", "--dry-run"]);
    assert_eq!((code, errors.as_str()), (2, "dry run: nothing was changed\n"));
    assert!(output.contains("  - virtual machine mesos-master-1, with its disk\n"), "{output}");
    assert_eq!(zone.run(&["upgrade", "--plan"]), zone.run(&["upgrade", "--dry-run"]));
}
