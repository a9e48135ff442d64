//! Plans for a simulated zone: exit codes, saved plans, graphs.

use std::{os::unix::fs::PermissionsExt, time::Duration};

use cloudstack::resource::ListAffinityGroups;
use devcloud::Limits;
use insta::assert_snapshot;
use secrecy::ExposeSecret;

use super::{mesostack, run, test_zone::TestZone};

/// Replaces values that differ between runs, and joins wrapped lines.
fn filtered(text: &str, check: impl FnOnce(&str)) {
    let mut whole: Vec<String> = Vec::new();
    for line in text.lines() {
        let broken = line.strip_prefix("  │ ").filter(|rest| !rest.starts_with(' ') && !rest.ends_with(':'));
        match (broken, whole.last_mut()) {
            (Some(rest), Some(last)) => {
                let space = if last.ends_with('-') { "" } else { " " };
                *last = format!("{last}{space}{rest}");
            }
            _ => whole.push(line.to_owned()),
        }
    }
    let mut settings = insta::Settings::clone_current();
    settings.add_filter("[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}", "UUID");
    settings.add_filter("([0-9a-f]{2}:){15}[0-9a-f]{2}", "FINGERPRINT");
    settings.add_filter(r"http://127\.0\.0\.1:[0-9]+", "CLOUD");
    settings.bind(|| check(&whole.join("\n")));
}

#[test]
fn plan_has_exit_codes_for_changes_and_obstacles() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (code, output, errors) = place.run(&["plan"]);
    assert_eq!(code, 2, "{errors}");
    assert!(output.contains("+ virtual machine mesos-master-1"), "{output}");
    let (code, ..) = place.run(&["apply", "--only", "infrastructure", "--yes"]);
    assert_eq!(code, 0);
    let (code, output, _) = place.run(&["plan", "--json"]);
    assert_eq!(code, 2, "{output}");
    place.finish();
    let (code, output, errors) = place.run(&["plan"]);
    let expected = format!("plan for zone devcloud of {}:\ncluster mesos: no changes\n", place.origin());
    assert_eq!((code, output), (0, expected), "{errors}");
    place.write(1, 40);
    let (code, output, errors) = place.run(&["plan", "--out", "plan.json"]);
    assert_eq!((code, output.as_str()), (1, ""));
    filtered(&errors, |errors| assert_snapshot!(errors));
    assert!(!place.path("plan.json").exists(), "a plan with obstacles is not saved");
    // `validate` and the JSON output report the same obstacles.
    let (code, _, validated) = place.run(&["validate"]);
    assert_eq!((code, validated), (1, errors));
    let (code, output, _) = place.run(&["plan", "--json"]);
    let document: serde_json::Value = serde_json::from_str(&output).unwrap();
    assert_eq!((code, document["obstacles"].as_array().map(Vec::len)), (1, Some(4)), "{output}");
}

#[test]
fn apply_fails_while_differences_remain() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    place.run(&["apply", "--only", "infrastructure", "--yes"]);
    place.finish();
    let text = std::fs::read_to_string(place.path("mesostack.toml")).unwrap();
    std::fs::write(place.path("mesostack.toml"), text + "first_agent = 150\n").unwrap();
    // The master gets the addresses of future agents.
    place.finish();
    let difference = "~ virtual machine mesos-agent-1: 172.16.0.100 instead of 172.16.0.150: not changed";
    let (code, output, errors) = place.run(&["plan"]);
    assert_eq!(code, 2, "{errors}");
    assert!(
        output.contains(difference) && output.contains("differs from the file, 1 not corrected by apply"),
        "{output}"
    );
    let (code, _, errors) = place.run(&["apply", "--yes"]);
    assert_eq!(code, 1, "{errors}");
    assert!(errors.contains(difference), "{errors}");
    let (code, output, _) = place.run(&["apply", "--yes", "--json"]);
    let result = output.lines().last().expect("a result");
    let result: serde_json::Value = serde_json::from_str(result).unwrap();
    assert_eq!((code, &result["changed"]), (1, &false.into()), "{output}");
    assert_eq!(result["remains"].as_array().map(Vec::len), Some(1), "{output}");
    let (code, _, errors) = place.run(&["validate"]);
    assert_eq!(code, 0, "{errors}");
    assert!(errors.contains(difference), "{errors}");
}

#[test]
fn a_saved_plan_can_be_applied_once() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (code, _, errors) = place.run(&["plan", "--out", "plan.json"]);
    assert_eq!(code, 2);
    assert!(errors.contains("saved: `mesostack apply plan.json`"), "{errors}");
    let text = std::fs::read_to_string(place.path("plan.json")).unwrap();
    for secret in [&place.keys.api_key, place.keys.secret_key.expose_secret(), "PRIVATE KEY"] {
        assert!(!text.contains(secret), "a secret in a saved plan");
    }
    let mode = std::fs::metadata(place.path("plan.json")).unwrap().permissions().mode();
    assert_ne!(mode & 0o044, 0, "others may read it: {mode:o}");
    // As PowerShell passes it on.
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let windows = windows.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
    std::fs::write(place.path("plan.json"), windows).unwrap();

    let (code, _, errors) = place.run(&["apply", "plan.json", "--only", "infrastructure"]);
    assert_eq!(code, 0, "{errors}");
    let (code, output, errors) = place.run(&["apply", "plan.json"]);
    assert_eq!((code, output.as_str()), (1, ""));
    filtered(&errors, |errors| assert_snapshot!(errors));
}

#[test]
fn a_saved_plan_is_refused_after_a_change_of_the_file() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    place.run(&["plan", "--out", "plan.json"]);
    place.write(1, 2);
    let (code, output, errors) = place.run(&["apply", "plan.json"]);
    assert_eq!((code, output.as_str()), (1, ""));
    filtered(&errors, |errors| assert_snapshot!(errors));
    // A new plan can replace an older one, but no other file.
    assert_eq!(place.run(&["plan", "--out", "plan.json"]).0, 2);
    let (code, _, errors) = place.run(&["plan", "--out", "mesostack.toml"]);
    assert_eq!(code, 1);
    assert!(errors.contains("mesostack.toml exists and is not a saved plan"), "{errors}");
    assert!(std::fs::read_to_string(place.path("mesostack.toml")).unwrap().starts_with("[cloud]"));
    let (code, _, errors) = place.run(&["apply", "mesostack.toml"]);
    assert_eq!(code, 1);
    assert!(errors.contains("this is not a saved plan"), "{errors}");
    std::fs::write(place.path("utf-16.json"), b"{\0}\0").unwrap();
    let (code, _, errors) = place.run(&["apply", "utf-16.json"]);
    assert_eq!(code, 1);
    assert!(errors.contains("line 1 is not UTF-8 text"), "{errors}");
    assert_eq!(place.run(&["apply", "none.json"]).0, 1);
}

#[test]
fn a_replacement_needs_confirmation_and_a_quorum() {
    let place = TestZone::with_machines_elsewhere(18);
    assert_eq!(place.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
    place.finish();
    let (code, output, errors) = place.run(&["replace", "agent-1"]);
    assert_eq!((code, output.as_str()), (1, ""));
    let shown = errors.lines().filter(|line| !line.starts_with("takes about"));
    filtered(&shown.collect::<Vec<_>>().join("\n"), |shown| assert_snapshot!(shown));
    let (code, output, errors) = place.run(&["replace", "master-1", "--yes"]);
    assert_eq!((code, output.as_str()), (1, ""));
    assert!(errors.contains("master-1 is the only master"), "{errors}");
    let (code, _, errors) = place.run(&["replace", "agent-9", "--yes"]);
    assert_eq!(code, 1, "{errors}");
    assert_eq!(place.run(&["plan"]).0, 0, "nothing was done");
}

#[test]
fn a_saved_plan_needs_its_options() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (code, _, errors) = place.run(&["plan", "--prune", "--out", "plan.json"]);
    assert_eq!(code, 2);
    assert!(errors.contains("saved: `mesostack apply plan.json --prune` applies it"), "{errors}");
    let (code, _, errors) = place.run(&["apply", "plan.json", "--only", "infrastructure"]);
    assert_eq!(code, 1);
    assert!(errors.contains("the option --prune"), "{errors}");
    let (code, _, errors) = place.run(&["apply", "plan.json", "--prune", "--only", "infrastructure"]);
    assert_eq!(code, 0, "{errors}");
}

#[test]
fn a_graph_is_the_only_output() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (code, output, _) = place.run(&["plan", "--graph", "dot"]);
    assert_eq!(code, 2);
    assert!(output.starts_with("digraph plan {\n") && output.ends_with("}\n"), "{output}");
    let (code, output, _) = place.run(&["plan", "--graph", "svg"]);
    assert_eq!(code, 2);
    assert!(output.starts_with("<svg ") && output.ends_with("</svg>\n"), "{output}");
    assert_eq!(place.run(&["plan", "--graph", "png"]).0, 64);
    assert_eq!(place.run(&["plan", "--graph", "dot", "--json"]).0, 64);
}

#[test]
fn calls_per_second_are_limited() {
    let place = TestZone::with(Limits::NONE);
    let file = std::fs::read_to_string(place.path("mesostack.toml")).unwrap();
    let few = file.replace("[cloud]\n", "[cloud]\ncalls_per_second = 3\n");
    std::fs::write(place.path("mesostack.toml"), few).unwrap();
    let began = std::time::Instant::now();
    assert_eq!(place.run(&["plan"]).0, 2);
    // A plan needs at least seven calls, with a third of a second between them.
    assert!(began.elapsed() >= Duration::from_secs(2), "{:?}", began.elapsed());
}

#[test]
fn unknown_api_keys_are_reported() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let mut command = mesostack(place.folder.path());
    command.env("CLOUDSTACK_API_KEY", "nobody").env("CLOUDSTACK_SECRET_KEY", "nothing");
    let (code, output, errors) = run(command.arg("plan"));
    assert_eq!((code, output.as_str()), (1, ""));
    assert!(errors.contains("does not accept the API keys"), "{errors}");
}

#[test]
fn a_misspelt_zone_is_refused_before_anything_is_made_or_removed() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    assert_eq!(place.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
    let groups = || {
        let groups = place.runtime.block_on(async { place.client().list(&ListAffinityGroups::new()).await });
        groups.unwrap().into_iter().map(|group| group.id).collect::<Vec<_>>()
    };
    let before = groups();
    let file = std::fs::read_to_string(place.path("mesostack.toml")).unwrap();
    std::fs::write(place.path("mesostack.toml"), file.replace("\"devcloud\"", "\"devclod\"")).unwrap();
    for command in ["apply", "destroy"] {
        let (code, _, errors) = place.run(&[command, "--yes"]);
        assert_eq!(code, 1, "{errors}");
        assert!(errors.contains("there is no zone called devclod"), "{errors}");
    }
    assert_eq!(groups(), before);
}

#[test]
fn a_key_pair_in_use_is_deleted_with_a_warning() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    assert_eq!(place.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
    let (code, _, errors) = place.run(&["keypair", "delete", "mesostack"]);
    assert!(code == 1 && errors.contains("confirmation needed"), "{errors}");
    let (code, _, errors) = place.run(&["keypair", "delete", "mesostack", "--yes"]);
    assert_eq!(code, 0, "{errors}");
    assert!(errors.contains("and 1 more were created with key pair mesostack"), "{errors}");
}

#[test]
fn a_first_plan_adds_up_what_the_machines_take() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (_, output, errors) = place.run(&["plan"]);
    assert!(output.contains("  2 new virtual machines: 4 processors, 2 GiB of memory"), "{output}{errors}");
}

#[test]
fn a_cluster_is_listed_and_exported_for_other_tools() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (code, output, errors) = place.run(&["list"]);
    assert_eq!((code, output.as_str()), (0, "no cluster yet; `mesostack apply` creates one\n"), "{errors}");
    let (code, _, errors) = place.run(&["apply", "--only", "infrastructure", "--yes"]);
    assert_eq!(code, 0, "{errors}");
    let (_, output, errors) = place.run(&["list", "--json"]);
    let clusters: serde_json::Value = serde_json::from_str(&output).expect(&errors);
    assert_eq!((&clusters[0]["name"], &clusters[0]["running"]), (&"mesos".into(), &2.into()), "{clusters}");
    let (_, output, errors) = place.run(&["export", "ssh-config"]);
    assert!(output.contains("\nHost mesos-agent-1 agent-1\n  HostName "), "{output}{errors}");
    assert!(output.contains("KnownHostsCommand /bin/echo mesos-master-1 ssh-ed25519 "), "{output}");
}

#[test]
fn the_plan_of_destroy_and_the_list_show_a_network_that_has_to_stay() {
    let removed = "  - network subnet01, with its rules and public address\n";
    let stays =
        "  ~ network subnet01: stays under the name subnet01-destroyed, since this account may not expunge";
    let (usual, stock) = (TestZone::with(Limits::CLOUDSTACK), TestZone::without_expunge());
    for (place, line, other) in [(&usual, removed, stays), (&stock, stays, removed)] {
        assert_eq!(place.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
        let (code, _, errors) = place.run(&["destroy", "--yes"]);
        assert!(code == 0 && errors.contains(line) && !errors.contains(other), "{errors}");
        assert!(errors.contains(&format!("plan for zone devcloud of {}:\n", place.origin())), "{errors}");
    }
    assert_eq!(usual.run(&["list"]).1, "no cluster yet; `mesostack apply` creates one\n");
    let (_, output, errors) = stock.run(&["list"]);
    assert!(output.contains("devcloud  subnet01-destroyed  127.18.0.10"), "{output}{errors}");
    let (_, output, errors) = stock.run(&["destroy", "--dry-run"]);
    assert!(output.contains("stays if the cloud has not yet expunged"), "{output}{errors}");
}
