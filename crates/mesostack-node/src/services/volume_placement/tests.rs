use std::{collections::BTreeMap, fs, path::Path, process::Command};

use mesos::Constraint;

use super::*;
use crate::data::volume_placement::{CACHE, VOLUMES_LABEL, chooses_agents, has_cache_volumes};

const DISK: &str = "agent_data_disk = '10GB'";
const BURST: &str = "[[cluster.group]]\nname = 'burst'\ndata_disk = 'none'\nagents = 1\nmax_agents = 2";
const ACCEPTED: &str = "[risks]\nvolumes_on_root_disks = true";
const DB: &str = "[[cluster.group]]\nname = 'db'\ndata_disk = '10GB'\nagents = 1";

#[test]
fn each_group_without_data_disks_is_closed_unless_the_file_accepts_root_disks() {
    let own_plugin = "[marathon]\nplugin_dir = '/plugins'\nplugin_conf = '/plugins.json'";
    for (lines, closed) in [
        (&["agents = 2", BURST][..], &[None, Some("burst")][..]),
        (&["agents = 2", BURST, ACCEPTED], &[]),
        (&["agents = 2", DISK, BURST, ACCEPTED], &[Some("burst")]),
        (&["agents = 2", DISK, DB], &[]),
        (&["agents = 0", DB], &[]),
        (&["agents = 0", DISK, BURST], &[Some("burst")]),
        (&["agents = 2", DISK, BURST], &[Some("burst")]),
        (&["agents = 2", BURST, DB], &[None, Some("burst")]),
        (&["agents = 2", DISK, BURST, own_plugin], &[]),
    ] {
        let text = format!(
            "cloud.zone = 'z'\naccess.allow = ['198.18.0.1']\n[tasks]\n[cluster]\n{}",
            lines.join("\n")
        );
        let (spec, _) = Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap();
        assert_eq!(ClosedAgents::of(&spec).groups, closed, "{text}");
        assert_eq!(files(&spec).is_empty(), closed.is_empty());
        assert_eq!(variables(&spec).is_empty(), closed.is_empty());
    }
}

/// The part `volumes` of tests/real runs the plugin in Marathon.
#[test]
fn the_plugin_compiles_without_warnings_and_a_failure_leaves_a_valid_configuration() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let compiles = |source: &str| {
        fs::write(path("VolumePlacement.java"), source).unwrap();
        let text = script(&path("VolumePlacement.java"), &path("plugin"), &path("mounts.conf"));
        Command::new("bash").args(["-c", &text, "compile", "-Werror"]).status().unwrap().success()
    };
    let plugins = || {
        let text = fs::read_to_string(path("plugin/plugins.json")).unwrap();
        serde_json::from_str::<serde_json::Value>(&text).unwrap()["plugins"].as_object().unwrap().len()
    };
    assert!(!compiles("no Java"));
    assert_eq!(plugins(), 0);
    assert!(compiles(SOURCE));
    assert_eq!(plugins(), 1);
    assert_eq!(fs::read_to_string(path("mounts.conf")).unwrap().lines().count(), 1);
}

/// Returns the plugin's answers to the cases of RuleTest.java.
fn answers<'a>(cases: impl Iterator<Item = &'a String>, closes_root_disks: bool) -> Vec<bool> {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    fs::write(path("VolumePlacement.java"), SOURCE).unwrap();
    fs::write(path("RuleTest.java"), include_str!("RuleTest.java")).unwrap();
    let text = script(&path("VolumePlacement.java"), &path("plugin"), &path("mounts.conf"));
    // The test needs the classes that the script leaves out of the plugin.
    let text = format!("{text}\ncp -r org mesosphere \"$FOLDER\"");
    let compiled =
        Command::new("bash").args(["-c", &text, "compile", "-Werror", &path("RuleTest.java")]).status();
    assert!(compiled.unwrap().success());
    let mut java = Command::new("java");
    java.current_dir(path("plugin")).env("MESOSTACK_GROUPS_WITHOUT_DATA_DISKS", "-,burst");
    java.env("MESOSTACK_AGENTS_WITHOUT_DATA_DISKS", "first-agent,older-agent");
    java.env("MESOSTACK_CLOSES_ROOT_DISKS", closes_root_disks.to_string());
    let output = java.args(["-cp", "plugin.jar:.", "RuleTest"]).args(cases).output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && !errors.contains("does not fit"), "{errors}");
    String::from_utf8_lossy(&output.stdout).lines().map(|line| line.parse().unwrap()).collect()
}

#[test]
fn the_plugin_has_the_rule_of_the_forecast() {
    let mut expected = BTreeMap::from(
        [
            ("false,,a,UNIQUE,,burst,", true),
            ("true,,a,UNIQUE,,,", false),
            ("true,,a,UNIQUE,,db,", true),
            ("true,,a,UNIQUE,,older,", false),
            ("true,,a,UNIQUE,,burst,db#data#1", true),
            ("true,,a,UNIQUE,,burst,db2#data#1", false),
        ]
        .map(|(case, accepts)| (case.to_owned(), accepts)),
    );
    for label in ["", CACHE, "Cache"] {
        let labels = [(VOLUMES_LABEL.to_owned(), label.to_owned())].into();
        expected.insert(format!("true,{label},a,UNIQUE,,burst,"), has_cache_volumes(&labels));
    }
    for field in ["group", "hostname", "@hostname", "@zone", "image"] {
        for operator in ["IS", "LIKE", "CLUSTER", "UNLIKE", "UNIQUE", "GROUP_BY", "MAX_PER"] {
            for value in ["", "2"] {
                let constraint =
                    Constraint { field: field.into(), operator: operator.into(), value: value.into() };
                expected
                    .insert(format!("true,,{field},{operator},{value},burst,"), chooses_agents(&constraint));
            }
        }
    }
    assert_eq!(BTreeMap::from_iter(expected.keys().cloned().zip(answers(expected.keys(), false))), expected);
}

#[test]
fn only_a_cache_and_an_existing_volume_get_a_closed_root_disk() {
    let cases = [
        "true,,hostname,IS,agent-1,burst,",
        "true,cache,hostname,IS,agent-1,burst,",
        "true,,hostname,IS,agent-1,burst,db#data#1",
    ];
    assert_eq!(answers(cases.map(str::to_owned).iter(), true), [false, true, true]);
}
