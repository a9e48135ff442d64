//! Saved plans are read back unchanged, refused when something changed, and robust against any content of the
//! file.

use mesostack_config::Document;
use proptest::prelude::*;

use super::*;
use crate::{
    planner::plan,
    saved_plan::save_plan,
    state::MachineState,
    test_model::{
        complete_cluster, desired, desired_from_toml, empty_zone, named, never_shrinking, simulate_step,
    },
};

const CLOUD: &str = "https://cloud.example.org/client/api";

fn saved(desired: &Desired, observed: &Observed) -> SavedPlan {
    save_plan(&plan(desired, observed), desired, observed, CLOUD).expect("a document")
}

fn difference(then: &SavedPlan, now: &SavedPlan) -> Difference {
    match then.check_current(now) {
        Err(SavedPlanError::OutOfDate(difference)) => *difference,
        other => panic!("{other:?}"),
    }
}

#[test]
fn saved_plan_is_read_back_and_valid_while_nothing_changes() {
    for (masters, agents) in [(1, 0), (3, 3), (3, 50)] {
        let desired = desired(masters, agents);
        for observed in [empty_zone(&desired), complete_cluster(&desired)] {
            let plan = saved(&desired, &observed);
            let read = SavedPlan::parse(plan.to_text().expect("a text").as_bytes()).expect("a plan");
            assert_eq!(read, plan);
            read.check_current(&saved(&desired, &observed)).expect("nothing has moved");
        }
    }
}

#[test]
fn changed_settings_are_reported_with_the_changed_steps() {
    let before = desired(3, 3);
    let observed = complete_cluster(&before);
    let after = desired(3, 5);
    let difference = difference(&saved(&before, &observed), &saved(&after, &observed));
    assert_eq!(
        difference.file,
        [ChangedFact { what: "cluster.agents".into(), then: Some("3".into()), now: Some("5".into()) }]
    );
    assert!(difference.cloud.is_empty() && difference.dropped_steps.is_empty());
    for step in ["deploy mesos-agent-4", "start mesos-agent-5"] {
        assert!(difference.new_steps.iter().any(|now| now == step), "{:?}", difference.new_steps);
    }
}

#[test]
fn custom_sizes_anti_affinity_and_the_given_address_are_compared() {
    let observed = complete_cluster(&desired(3, 3));
    for (lines, what) in [
        ("master_memory = '4GB'", "the size of the masters"),
        ("agent_processors = 4", "the size of the agents"),
        ("anti_affinity = 'none'", "cluster.anti_affinity"),
        ("[network]\npublic_address = '198.18.0.10'", "network.public_address"),
    ] {
        let after = desired_from_toml(lines, "'10.0.0.0/8'");
        let changed = difference(&saved(&desired(3, 3), &observed), &saved(&after, &observed)).file;
        assert_eq!(changed.iter().map(|fact| fact.what.as_str()).collect::<Vec<_>>(), [what]);
    }
}

#[test]
fn settings_without_a_line_of_their_own_are_compared_too() {
    let before = desired(1, 1);
    let mut after = before.clone();
    after.spec.image.base = "Debian 13".to_owned();
    let observed = complete_cluster(&before);
    let difference = difference(&saved(&before, &observed), &saved(&after, &observed));
    assert_eq!(difference.file.len(), 1);
    assert_eq!(difference.file[0].what, "the file as a whole");
}

#[test]
fn paths_and_credentials_of_the_operator_are_not_compared() {
    let before = desired(1, 1);
    let mut after = before.clone();
    after.spec.access.private_key = "/elsewhere/key".into();
    after.spec.cloud.credentials = mesostack_config::Credentials::Profile("ci".to_owned());
    let observed = complete_cluster(&before);
    saved(&before, &observed).check_current(&saved(&after, &observed)).expect("the same plan");
}

#[test]
fn changed_program_flag_is_reported() {
    let with = |cpus: u8| {
        let lines = format!("masters = 1\nagents = 1\n[mesos.agent]\nresources = {{ cpus = {cpus} }}");
        desired_from_toml(&lines, "\"10.0.0.0/8\"")
    };
    let observed = complete_cluster(&with(4));
    let difference = difference(&saved(&with(4), &observed), &saved(&with(1), &observed));
    assert!(difference.file.iter().any(|moved| moved.what == "the file as a whole"), "{difference:?}");
}

#[test]
fn changed_group_is_reported_and_only_then() {
    let with = |agents: u8, rack: &str| {
        let lines = format!(
            "masters = 1\nagents = 1\n[[cluster.group]]\nname = \"gpu\"\nagents = {agents}\n\
             [cluster.group.mesos]\nattributes = {{ rack = \"{rack}\" }}"
        );
        desired_from_toml(&lines, "\"10.0.0.0/8\"")
    };
    let before = with(1, "r1");
    let observed = complete_cluster(&with(1, "r1"));
    saved(&before, &observed).check_current(&saved(&with(1, "r1"), &observed)).expect("the same plan");
    let changed = |after: &Desired| {
        let difference = difference(&saved(&before, &observed), &saved(after, &observed));
        difference.file.into_iter().map(|fact| fact.what).collect::<Vec<_>>()
    };
    assert_eq!(changed(&with(2, "r1")), ["cluster.group.gpu.agents"]);
    assert_eq!(changed(&with(1, "r2")), ["the file as a whole"]);
}

#[test]
fn stopped_machine_is_reported_with_the_new_steps() {
    let desired = desired(3, 3);
    let then = complete_cluster(&desired);
    let mut now = then.clone();
    now.machines[1].state = MachineState::Stopped;
    let difference = difference(&saved(&desired, &then), &saved(&desired, &now));
    assert_eq!(difference.cloud.len(), 1);
    let text = difference.to_string();
    assert!(text.contains("virtual machine mesos-master-2"), "{text}");
    assert!(text.contains("Running") && text.contains("Stopped"), "{text}");
    assert!(text.contains("new steps:\n  "), "{text}");
    assert!(difference.new_steps.contains(&"start mesos-master-2".to_owned()), "{text}");
}

#[test]
fn partly_applied_plan_is_out_of_date() {
    let desired = desired(1, 1);
    let then = empty_zone(&desired);
    let planned = plan(&desired, &then);
    let mut now = then.clone();
    planned.steps.iter().take(3).for_each(|step| simulate_step(&desired, &mut now, &step.action));
    let difference = difference(&saved(&desired, &then), &saved(&desired, &now));
    assert!(difference.dropped_steps.iter().any(|step| step.starts_with("create network")), "{difference}");
    assert!(difference.cloud.iter().any(|moved| moved.then.is_none()), "{difference}");
}

#[test]
fn another_image_with_the_same_name_is_reported() {
    let desired = desired(1, 1);
    let then = empty_zone(&desired);
    let mut now = then.clone();
    now.catalogue.template = Some(named("mesos-newer"));
    let difference = difference(&saved(&desired, &then), &saved(&desired, &now));
    assert_eq!(difference.cloud[0].what, "image");
    assert_eq!(difference.changed_steps, ["deploy mesos-agent-1", "deploy mesos-master-1"]);
}

#[test]
fn plan_for_another_cluster_zone_or_cloud_is_refused() {
    let here = desired(1, 1);
    let plan = saved(&here, &empty_zone(&here));
    let elsewhere = |change: fn(&mut SavedPlan)| {
        let mut other = plan.clone();
        change(&mut other);
        other.check_current(&plan).expect_err("another place").to_string()
    };
    for (message, expected) in [
        (elsewhere(|plan| plan.cluster = "other".into()), "for cluster other, but the file says mesos"),
        (elsewhere(|plan| plan.zone = "far".into()), "for zone far, but the file says lab"),
        (elsewhere(|plan| plan.cloud = "https://b.example".into()), "for cloud https://b.example, but"),
    ] {
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn other_files_are_refused_with_a_reason() {
    let plan = saved(&desired(1, 1), &empty_zone(&desired(1, 1)));
    let text = plan.to_text().expect("a text");
    let message = |text: &str| SavedPlan::parse(text.as_bytes()).expect_err("no plan").to_string();
    assert!(message("").contains("not a saved plan"));
    assert!(message("[cluster]\nmasters = 3\n").contains("not a saved plan"));
    assert!(message("{}").contains("`kind`"));
    assert!(message(r#"{"kind":"mesostack plan"}"#).contains("`version`"));
    assert!(
        message(&text.replace("\"version\": 1,\n  \"digest", "\"version\": 2,\n  \"digest"))
            .contains("version 2")
    );
    assert!(message(&text.replace("mesos-agent-1", "mesos-agent-2")).contains("changed since it was saved"));
    assert!(
        message(&text.replacen("\"saved\"", "\"extra\": 1, \"saved\"", 1)).contains("unknown field `extra`")
    );
    assert!(message(&"[".repeat(100_000)).contains("not a saved plan"));
}

#[test]
fn steps_in_the_file_are_only_compared() {
    // Somebody removes a step and writes the matching digest.
    let desired = desired(1, 1);
    let observed = empty_zone(&desired);
    let plan = saved(&desired, &observed);
    let mut changed = plan.clone();
    changed.plan["steps"].as_array_mut().expect("steps").retain(|step| step["name"] != "open egress");
    let read = SavedPlan::parse(changed.to_text().expect("a text").as_bytes()).expect("whole");
    assert_eq!(difference(&read, &plan).new_steps, ["open egress"]);
    // Steps without a name, or no steps.
    for steps in [serde_json::json!([{}, 1, null]), serde_json::json!("all"), serde_json::json!(null)] {
        changed.plan["steps"] = steps;
        assert!(!difference(&changed, &plan).is_empty());
    }
}

#[test]
fn saved_plan_document() {
    let desired = desired_from_toml("masters = 1\nagents = 0", "\"10.0.0.0/8\"");
    let mut plan = saved(&desired, &complete_cluster(&desired));
    plan.mesostack = "0.1.0".to_owned();
    let text = plan.to_text().expect("a text");
    let settings = {
        let mut settings = insta::Settings::clone_current();
        settings.add_filter("[0-9a-f]{64}", "SHA-256");
        settings.add_filter(r"([0-9a-f]{8}\.){3}[0-9a-f]{8}", "SERVICES");
        settings
    };
    settings.bind(|| insta::assert_snapshot!(text));
}

/// Files and the digests that mesostack 0.1.0 saved for them.
const SAVED_BY_0_1_0: [(&str, &str); 2] = [
    (
        r#"
            [cloud]
            zone = "plannertest"
            [access]
            allow = ["192.0.2.0/24"]
            [image]
            name = "Debian 12"
            [cluster]
            masters = 3
            agents = 2
        "#,
        "0dcd01f62bc6c20183ed02efeb33ea10a7089efbe08a5d2eb931dd4510db2cb0",
    ),
    (
        r#"
            [cloud]
            zone = "plannertest"
            calls_per_second = 20
            [access]
            allow = ["192.0.2.0/24", "198.51.100.7"]
            key_pair = "ops"
            user = "admin"
            bootstrap = "user-data"
            first_master_port = 3022
            first_agent_port = 4022
            agents = "bastion"
            [network]
            name = "mesos"
            range = "10.1.0.0/22"
            [image]
            name = "Debian 12"
            base = "Debian 12"
            offering = "t1.small"
            access = "none"
            user = "debian"
            packages = "standin"
            [cluster]
            name = "lab"
            masters = 3
            agents = 2
            agent_offering = "t1.small"
            first_master = 30
            first_agent = 200
            [deadlines]
            record = "4m"
            drain = "7m"
            [parallel]
            machines = 20
            nodes = 10
            [mesos.master]
            offer_timeout = "5mins"
            weights = { web = 2, batch = 0.5 }
            [mesos.agent]
            attributes = { rack = "r1", ssd = true }
            resources = { cpus = 4, mem = "8GB", ports = ["31000-32000"] }
            [marathon]
            mesos_role = "web"
        "#,
        "75ea3db0c2ef1dc0a65cac4c3a249a6b602ae7d9ae173288eaf185206be192fd",
    ),
];

#[test]
fn digests_of_files_are_those_of_earlier_releases() {
    for (file, digest) in SAVED_BY_0_1_0 {
        let document = Document::parse(file, "mesostack.toml", std::path::Path::new("/")).expect("a file");
        let facts = facts::wanted_facts(&Desired::of(&document.spec, None));
        assert_eq!(facts["the file as a whole"], digest, "{file}");
    }
}

#[test]
fn plans_with_the_words_of_earlier_releases_stay_valid() {
    let before = desired(3, 3);
    let after = desired(3, 2);
    let observed = complete_cluster(&before);
    let now = saved(&after, &observed);
    let mut then = now.clone();
    for (what, how) in &mut then.seen {
        if what.starts_with("network ") {
            *how = how.replacen("Implemented, ", "Awake, ", 1);
        }
    }
    assert_ne!(then.seen, now.seen);
    let steps = then.plan["steps"].as_array_mut().expect("steps");
    let reasons = steps.iter_mut().filter_map(|step| step["action"].get_mut("why"));
    assert!(reasons.map(|why| *why = "another reason".into()).count() > 0);
    then.check_current(&now).expect("the same plan");
}

#[test]
fn a_step_with_an_earlier_form_of_its_tag_stays_valid() {
    let desired = never_shrinking();
    let now = saved(&desired, &empty_zone(&desired));
    let with_range = |value: &str| {
        let text = now.plan.to_string().replace("1 5 never", value);
        SavedPlan { plan: serde_json::from_str(&text).expect("JSON"), ..now.clone() }
    };
    with_range("1 5 3153600000").check_current(&now).expect("the same plan");
    assert_eq!(difference(&with_range("1 5 600"), &now).changed_steps, ["record the scaling"]);
}

#[test]
fn further_steps_are_accepted_only_if_a_later_version_can_be_their_cause() {
    use serde_json::json;
    let desired = desired(3, 1);
    let mut observed = complete_cluster(&desired);
    observed.changes_of_others.reinstalled.insert("reinstalled".to_owned());
    let unchanged = saved(&desired, &observed);
    let with = |action: &Value| {
        let step =
            action.is_object().then(|| json!({ "name": action["kind"], "sign": "~", "action": action }));
        SavedPlan { plan: json!({ "steps": Vec::from_iter(step) }), ..unchanged.clone() }
    };
    let set_up = |node: &str| json!({ "kind": "set_up", "host_name": node });
    let roll_out = |nodes: &[&str]| json!({ "kind": "roll_out", "host_names": nodes });
    let repair = |deleted: &[&str]| json!({ "kind": "repair_record", "deleted": deleted, "data_disks": [] });
    let admit = |added: &[&str], nodes: &[&str]| json!({ "kind": "admit_operators", "added": added, "removed": [], "host_names": nodes });
    let rule = |public: u16, private: u16| json!({ "kind": "create_balancer", "public_port": public, "private_port": private });
    for (then, now, is_accepted) in [
        (rule(80, 80), rule(80, 18407), true),
        (rule(80, 18407), rule(80, 80), false),
        (rule(80, 80), rule(443, 18408), false),
        (Value::Null, rule(80, 18407), false),
        (Value::Null, set_up("a"), true),
        (Value::Null, set_up("reinstalled"), false),
        (set_up("a"), Value::Null, false),
        (set_up("reinstalled"), roll_out(&["reinstalled", "a"]), true),
        (roll_out(&["a"]), roll_out(&["a", "b"]), true),
        (roll_out(&["a"]), roll_out(&["a", "reinstalled"]), false),
        (roll_out(&["a", "b"]), roll_out(&["a"]), false),
        (Value::Null, repair(&[]), true),
        (Value::Null, repair(&["a tag"]), false),
        (Value::Null, admit(&[], &["a"]), true),
        (Value::Null, admit(&["eve"], &["a"]), false),
        (admit(&["bob"], &["a"]), admit(&["bob"], &["a", "b"]), true),
        (Value::Null, json!({ "kind": "discard", "host_name": "a" }), false),
        (Value::Null, json!({ "kind": "open_ports" }), false),
    ] {
        assert_eq!(with(&then).check_current(&with(&now)).is_ok(), is_accepted, "{then}, {now}");
    }
}

proptest! {
    #[test]
    fn truncated_files_are_refused(cut in any::<prop::sample::Index>()) {
        let desired = desired(1, 1);
        let text = saved(&desired, &empty_zone(&desired)).to_text().expect("a text");
        // The last character is a line break; without it the file is still complete.
        let cut = cut.index(text.len() - 1);
        prop_assert!(SavedPlan::parse(&text.as_bytes()[..cut]).is_err());
    }

    #[test]
    fn changed_bytes_are_detected_or_harmless(
        at in any::<prop::sample::Index>(), byte in any::<u8>(),
    ) {
        let desired = desired(1, 1);
        let plan = saved(&desired, &empty_zone(&desired));
        let mut text = plan.to_text().expect("a text").into_bytes();
        let at = at.index(text.len());
        text[at] = byte;
        if let Ok(read) = SavedPlan::parse(&text) {
            prop_assert_eq!(read, plan);
        }
    }

    #[test]
    fn arbitrary_files_are_refused(text in prop::collection::vec(any::<u8>(), 0..400)) {
        prop_assert!(SavedPlan::parse(&text).is_err());
    }

    #[test]
    fn changes_of_the_cloud_that_affect_the_plan_are_detected(
        (masters, agents) in (1u16..4, 0u16..4),
        (done, more) in (any::<prop::sample::Index>(), any::<prop::sample::Index>()),
    ) {
        let desired = desired(masters, agents);
        let steps = plan(&desired, &empty_zone(&desired)).steps;
        let after = |count: usize| {
            let mut observed = empty_zone(&desired);
            steps.iter().take(count).for_each(|step| simulate_step(&desired, &mut observed, &step.action));
            observed
        };
        let then = after(done.index(steps.len()));
        let now = after(more.index(steps.len()));
        let same = plan(&desired, &then).steps == plan(&desired, &now).steps;
        let holds = saved(&desired, &then).check_current(&saved(&desired, &now)).is_ok();
        prop_assert!(same || !holds);
        prop_assert!(saved(&desired, &then).check_current(&saved(&desired, &then)).is_ok());
    }
}

#[test]
fn newer_keys_of_the_ingress_count_only_if_they_differ_from_their_defaults() {
    let digest = |line: &str| {
        let file = format!(
            "cloud.zone = 'z'\naccess.allow = ['198.18.0.1']\n[ingress]\nallow = ['0.0.0.0/0']\n{line}"
        );
        let document = Document::parse(&file, "mesostack.toml", std::path::Path::new("/")).expect("a file");
        facts::wanted_facts(&Desired::of(&document.spec, None))["the file as a whole"].clone()
    };
    assert_eq!(digest("internal_groups = ['internal']"), digest(""));
    for line in ["internal_groups = []", "client_addresses = true", "client_addresses = false"] {
        assert_ne!(digest(line), digest(""), "{line}");
    }
}
