//! The page docs/start/first-cluster.md, run word for word: its file, and every block of shell commands. Blocks of other pages that
//! begin with ```` ```sh machines ```` follow.

use std::{path::Path, process::Command, time::Instant};

use crate::{
    rehearsal::{IMAGE_FILES, Rehearsal, program},
    zone::{HOST_NETWORK, ZONE},
};

pub(crate) const PAGE: &str = include_str!("../../../../docs/start/first-cluster.md");

/// Other pages with commands for a running cluster.
const OTHER_PAGES: [&str; 6] = [
    include_str!("../../../../docs/guides/deploying.md"),
    include_str!("../../../../docs/guides/security.md"),
    include_str!("../../../../docs/guides/secrets.md"),
    include_str!("../../../../docs/guides/schedules.md"),
    include_str!("../../../../docs/guides/heal.md"),
    include_str!("../../../../docs/guides/backup.md"),
];

/// The name of the page's image.
pub(crate) const IMAGE: &str = "mesos";
/// The heading that follows the build of the image.
const CLUSTER_HEADING: &str = "## 4. The cluster";

/// Returns the configuration file of the page, with stand-ins as packages.
pub(crate) fn file() -> String {
    let files = blocks(PAGE, "toml");
    assert_eq!(files.len(), 1, "the page has one file");
    // The tests add keys at the end. They use the zone's default offering, which has two processors.
    let lines = files[0].lines().filter(|line| !line.contains("Medium Instance") && *line != "[image]");
    let file = lines.collect::<Vec<_>>().join("\n");
    format!("{}\n\n[image]\npackages = \"standin\"\nfiles = {IMAGE_FILES}\n", fill_in(&file))
}

/// Replaces the manual's examples of a zone and a network.
pub(crate) fn fill_in(text: &str) -> String {
    text.replace("zone-1", ZONE).replace("203.0.113.0/24", HOST_NETWORK)
}

/// Runs the blocks of shell commands up to the build of the image.
pub(crate) fn run_image_commands(rehearsal: &Rehearsal) {
    let (before, _) = PAGE.split_once(CLUSTER_HEADING).expect("the page has the heading");
    for block in blocks(before, "sh") {
        run(rehearsal, &fill_in(&block));
    }
}

/// Runs all later blocks. The cluster's address is known after the first of them.
pub(crate) fn run_cluster_commands(rehearsal: &Rehearsal) {
    let (_, after) = PAGE.split_once(CLUSTER_HEADING).expect("the page has the heading");
    let first = blocks(after, "sh");
    assert!(first.len() >= 4, "the page has its commands in blocks: {first:?}");
    let others = OTHER_PAGES.map(|page| blocks(page, "sh machines"));
    assert!(others.iter().all(|blocks| !blocks.is_empty()), "each page has commands: {others:?}");
    for block in first.into_iter().chain(others.into_iter().flatten()) {
        let mut script = fill_in(&block);
        if script.contains("198.51.100.10") {
            let output = rehearsal.ask(&["output"]);
            let address = output["public_ip"].as_str().expect("an address");
            script = script.replace("198.51.100.10", address);
        }
        run(rehearsal, &script);
    }
}

/// Runs a block of commands, which must succeed.
pub(crate) fn run(rehearsal: &Rehearsal, script: &str) {
    let folder = program().parent().map(Path::to_owned).expect("a folder");
    let path = std::env::var("PATH").unwrap_or_default();
    let started = Instant::now();
    let output = Command::new("sh")
        .args(["-euc", script])
        .current_dir(rehearsal.folder())
        .env("HOME", rehearsal.folder())
        .env("PATH", format!("{}:{path}", folder.display()))
        .env_remove("CLOUDSTACK_API_KEY")
        .envs(rehearsal.variables.iter().cloned())
        .output()
        .expect("a shell");
    rehearsal.print_step(started.elapsed(), script);
    assert!(
        output.status.success(),
        "{script}ended with {}\n{}\n{}",
        output.status,
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
}

/// Returns a page's blocks in a language.
pub(crate) fn blocks(page: &str, language: &str) -> Vec<String> {
    let fence = format!("```{language}\n");
    let parts = page.split(&fence).skip(1);
    parts.map(|rest| rest.split("```").next().unwrap_or_default().to_owned()).collect()
}
