//! The page docs/start/first-cluster.md, run word for word, and then the blocks of other pages that have the mark `machines`.

use std::{path::Path, process::Command, time::Instant};

use crate::{
    rehearsal::{IMAGE_FILES, Rehearsal, program},
    zone::{API_PORT, HOST_NETWORK, ZONE},
};

pub(crate) const PAGE: &str = include_str!("../../../../docs/start/first-cluster.md");
const TUTORIAL: &str = "start/first-cluster.md";

/// Other pages with commands for a running cluster. The first one shows the timeline of the tutorial's `apply`.
const OTHER_PAGES: &[&str] = &[
    "guides/timeline.md",
    "guides/cluster.md",
    "guides/monitoring.md",
    "guides/plan.md",
    "guides/verify.md",
    "guides/applications.md",
    "guides/deploying.md",
    "guides/jobs.md",
    "guides/security.md",
    "guides/secrets.md",
    "guides/schedules.md",
    "guides/heal.md",
    "guides/backup.md",
    "reference/health-and-metrics.md",
    "reference/repairs.md",
    "reference/plans.md",
    "reference/protection.md",
    "reference/gateway.md",
    "reference/versions.md",
    "reference/images.md",
    "reference/updates.md",
    "reference/applications.md",
    "reference/tasks.md",
    "reference/secrets.md",
    "reference/definitions.md",
    "reference/ingress.md",
    "reference/marathon-lb.md",
    "reference/jobs.md",
    "reference/placement.md",
    "reference/logins.md",
    "reference/backup-files.md",
    "reference/restores.md",
];

/// The name of the page's image.
pub(crate) const IMAGE: &str = "mesos";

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

/// Runs the blocks up to the build of the image.
pub(crate) fn run_image_commands(rehearsal: &Rehearsal) {
    run_page(rehearsal, TUTORIAL, &["image"]);
}

/// Runs all later blocks. The cluster's address is known after the first of them.
pub(crate) fn run_cluster_commands(rehearsal: &Rehearsal) {
    run_page(rehearsal, TUTORIAL, &["cluster"]);
    let output = rehearsal.ask(&["output"]);
    let address = output["public_ip"].as_str().expect("an address");
    run_page(rehearsal, TUTORIAL, &["use", "--replace", "198.51.100.10", address]);
    for page in OTHER_PAGES {
        run_page(rehearsal, page, &["--replace", "198.51.100.10", address]);
    }
}

/// Runs blocks of a page, which must print what the page shows.
fn run_page(rehearsal: &Rehearsal, page: &str, options: &[&str]) {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut command = Command::new("python3");
    command
        .arg("-B")
        .arg(repository.join("tests/manual/run_page.py"))
        .arg(repository.join("docs").join(page))
        .arg("machines")
        .args(options)
        .args(["--replace", "zone-1", ZONE])
        .args(["--replace", "203.0.113.0/24", HOST_NETWORK])
        .args(["--replace", "https://cloud.example.org", &format!("http://127.0.0.1:{API_PORT}")]);
    run_as_reader(rehearsal, page, &mut command);
}

/// Runs a script, which must succeed.
pub(crate) fn run(rehearsal: &Rehearsal, script: &str) {
    run_as_reader(rehearsal, script, Command::new("sh").args(["-euc", script]));
}

fn run_as_reader(rehearsal: &Rehearsal, title: &str, command: &mut Command) {
    let folder = program().parent().map(Path::to_owned).expect("a folder");
    let path = std::env::var("PATH").unwrap_or_default();
    let started = Instant::now();
    let output = command
        .current_dir(rehearsal.folder())
        .env("HOME", rehearsal.folder())
        .env("PATH", format!("{}:{path}", folder.display()))
        .env_remove("CLOUDSTACK_API_KEY")
        .envs(rehearsal.variables.iter().cloned())
        .output()
        .expect("a shell and Python");
    rehearsal.print_step(started.elapsed(), title);
    assert!(
        output.status.success(),
        "{title} ended with {}\n{}\n{}",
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
