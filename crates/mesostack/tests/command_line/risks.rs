//! The lines of `[risks]`: `init` names them, and an existing cluster fails `apply` until its file has them.

use std::{fs, process::Command};

use devcloud::{Limits, Networking, SharedNetwork};

use super::{
    first_steps::{edit_file, say},
    test_zone::TestZone,
};

fn init(zone: &TestZone, values: &[&str]) -> (i32, String) {
    let url = format!("cloud.api_url={}", zone.url);
    let always = [url.as_str(), "access.allow=192.0.2.1", "access.private_key=key"];
    let has_url = values.iter().any(|value| value.starts_with("cloud.api_url="));
    let values = always.iter().skip(has_url.into()).chain(values).flat_map(|value| ["--set", value]);
    say(zone, &["init", "--yes", "--out", "new.toml"].into_iter().chain(values).collect::<Vec<_>>())
}

/// Checks that `init` writes a file only with the option for this risk.
fn assert_needs_option(zone: &TestZone, values: &[&str], risk: &str) {
    let option = format!("risks.{risk}=true");
    let (code, text) = init(zone, values);
    assert!(code == 1 && text.contains(&format!("--set {option}")), "{text}");
    assert!(!zone.path("new.toml").exists());
    let (code, text) = init(zone, &[values, &[option.as_str()]].concat());
    assert_eq!(code, 0, "{text}");
    assert!(fs::read_to_string(zone.path("new.toml")).unwrap().contains(&format!("\n{risk} = true")));
}

#[test]
fn a_shared_network_without_security_groups_needs_its_line_from_init_on() {
    let network = SharedNetwork::new(SharedNetwork::DEFAULT_RANGE, false);
    let zone = TestZone::with_shared_network(Networking::Advanced, network);
    assert_needs_option(
        &zone,
        &["network.existing=true", "network.name=shared"],
        "neighbours_can_pose_as_nodes",
    );
    fs::rename(zone.path("new.toml"), zone.path("mesostack.toml")).unwrap();
    let apply = ["apply", "--only", "infrastructure", "--yes", "--quiet"];
    let (with, without) = ("pose_as_nodes = true", "pose_as_nodes = false");
    let advice = "write `neighbours_can_pose_as_nodes = true` into [risks]";

    edit_file(&zone, with, without);
    for command in [&apply[..], &["image", "build"]] {
        let (code, text) = say(&zone, command);
        assert!(code == 1 && text.contains(advice), "{text}");
    }

    edit_file(&zone, without, with);
    assert_eq!(say(&zone, &apply).0, 0);

    edit_file(&zone, with, without);
    let (code, text) = say(&zone, &apply);
    assert!(code == 1 && text.contains("these choices are open") && text.contains(advice), "{text}");
    let (code, text) = say(&zone, &["plan", "--only", "infrastructure"]);
    assert!(code == 2 && text.contains("differs from the file, 1 open choice"), "{text}");
}

#[test]
fn a_build_in_a_shared_network_needs_the_line_also_for_a_cluster_in_its_own_network() {
    let network = SharedNetwork::new(SharedNetwork::DEFAULT_RANGE, true);
    let zone = TestZone::with_shared_network(Networking::Advanced, network);
    assert_eq!(init(&zone, &["network.existing=false", "image.network=shared"]).0, 0);
    let (code, text) = say(&zone, &["image", "build", "--file", "new.toml"]);
    assert!(code == 1 && text.contains("write `neighbours_can_pose_as_nodes = true`"), "{text}");
}

#[test]
fn init_proposes_no_data_disks_for_agents_that_are_scaled() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let (code, text) = init(&zone, &["cluster.max_agents=5"]);
    assert_eq!(code, 0, "{text}");
}

#[test]
fn init_names_the_line_for_a_key_that_cannot_decrypt() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let mut keygen = Command::new("ssh-keygen");
    assert!(
        keygen.args(["-q", "-t", "ecdsa", "-N", "", "-f"]).arg(zone.path("key")).status().unwrap().success()
    );
    assert_needs_option(&zone, &[], "unencrypted_backups");
}

#[test]
fn init_names_the_line_for_an_api_without_tls() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    // This address is none of loopback, and Linux connects it to this computer.
    let url = format!("cloud.api_url={}", zone.url.replace("127.0.0.1", "0.0.0.0"));
    assert_needs_option(&zone, &[&url], "api_without_tls");
}

#[test]
fn init_names_the_lines_that_given_values_need() {
    for (value, risk) in [
        ("mesos.agent.resources=ports:[20000-63000]", "tasks_can_command_executors"),
        ("tasks.user=docker", "task_users_with_system_rights"),
    ] {
        assert_needs_option(&TestZone::with(Limits::CLOUDSTACK), &[value], risk);
    }
}
