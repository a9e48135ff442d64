//! Advice that a new user gets before there is a cluster.

use devcloud::Limits;

use super::test_zone::TestZone;

/// Runs the program. Returns its exit code, and all its output without line breaks.
pub(super) fn say(zone: &TestZone, arguments: &[&str]) -> (i32, String) {
    let (code, output, errors) = zone.run(arguments);
    let text = output + &errors;
    (code, text.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" "))
}

pub(super) fn edit_file(zone: &TestZone, old: &str, new: &str) {
    let text = std::fs::read_to_string(zone.path("mesostack.toml")).unwrap();
    std::fs::write(zone.path("mesostack.toml"), text.replace(old, new)).unwrap();
}

#[test]
fn commands_for_a_running_cluster_say_that_there_is_none_yet() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    for command in
        ["status", "heal", "output", "credentials", "open", "ssh master-1", "copy mesostack.toml agents:x"]
    {
        let (code, text) = say(&zone, &command.split(' ').collect::<Vec<_>>());
        let is_right =
            text.contains("there is no cluster mesos") && text.contains("`mesostack apply` creates it");
        assert!(code == 1 && is_right, "{command}: {text}");
    }
}

#[test]
fn nothing_advises_or_starts_a_build_in_a_simulated_zone() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let debs =
        format!("[{{ url = \"http://packages.invalid/mesos.deb\", sha256 = \"{}\" }}]", "0".repeat(64));
    edit_file(&zone, "name = \"Debian 12\"", &format!("access = \"none\"\npackages = {{ debs = {debs} }}"));
    for command in [&["validate"][..], &["doctor"], &["plan"], &["image", "build", "--deadline", "20s"]] {
        let (code, text) = say(&zone, command);
        let is_right = text.contains("write `name = \"Debian 12\"` under [image]");
        assert!(code == 1 && is_right && !text.contains("mesostack image build"), "{command:?}: {text}");
    }
    let (_, text) = say(&zone, &["image", "validate"]);
    assert!(text.contains("no image can be built"), "{text}");
}

#[test]
fn the_next_commands_of_init_work_in_a_simulated_zone() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let url = format!("cloud.api_url={}", zone.url);
    let values = [&url, "access.allow=192.0.2.1", "cluster.masters=1", "cluster.agents=1"];
    let values = values.into_iter().flat_map(|value| ["--set", value]);
    let (_, text) = say(&zone, &["init", "--force"].into_iter().chain(values).collect::<Vec<_>>());
    assert!(text.ends_with(": mesostack validate mesostack apply --only infrastructure"), "{text}");
    let (code, text) = say(&zone, &["validate"]);
    assert!(
        code == 0 && text.contains("in the cloud: 1 master, 1 agent") && !text.contains("1 agents"),
        "{text}"
    );
    let (code, text) = say(&zone, &["plan", "--only", "infrastructure", "--out", "plan.json"]);
    assert!(code == 2 && text.contains("`mesostack apply plan.json --only infrastructure`"), "{text}");
    assert_eq!(say(&zone, &["apply", "plan.json", "--only", "infrastructure"]).0, 0);
    assert_eq!(say(&zone, &["plan", "--only", "infrastructure"]).0, 0);
}

#[test]
fn the_only_name_that_the_cloud_has_is_suggested_once() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    edit_file(&zone, "\"devcloud\"", "\"devclod\"");
    let (_, text) = say(&zone, &["plan"]);
    assert!(text.ends_with("help: did you mean devcloud?"), "{text}");
}

#[test]
fn init_takes_the_name_of_an_existing_cluster_only_if_the_user_sets_it() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let url = format!("cloud.api_url={}", zone.url);
    let init = |values: &[&str]| {
        let mut arguments =
            vec!["init", "--force", "--out", "new.toml", "--set", &url, "--set", "access.allow=192.0.2.1"];
        arguments.extend(values.iter().flat_map(|value| ["--set", *value]));
        let (code, text) = say(&zone, &arguments);
        assert_eq!(code, 0, "{text}");
        text
    };
    let (same_name, same_network) = (
        "already has a cluster mesos in zone devcloud. In that zone, `apply`",
        "belongs to the cluster mesos",
    );
    assert!(!init(&[]).contains(same_name));
    assert_eq!(zone.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
    let text = init(&[]);
    assert!(text.contains("cluster.name = \"mesos2\"") && !text.contains(same_name), "{text}");
    let (_, plan) = say(&zone, &["--file", "new.toml", "plan", "--only", "infrastructure"]);
    assert!(plan.contains("mesos2-agent-1") && !plan.contains("mesos-agent-"), "{plan}");
    let text = init(&["cluster.name=mesos"]);
    assert!(text.contains(same_name) && !text.contains(same_network), "{text}");
    let text = init(&["cluster.name=second", "network.name=subnet01"]);
    assert!(text.contains(same_network) && !text.contains(same_name), "{text}");
    let text = init(&["cluster.name=second"]);
    assert!(text.contains("network.name = \"subnet02\"") && !text.contains(same_network), "{text}");
}

#[test]
fn init_takes_only_offerings_of_the_chosen_zone() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let proxy = zone.proxy(|_, reply| {
        let mut reply = reply.to_owned();
        for (list, name) in [("serviceoffering", "t1.medium"), ("networkoffering", "far")] {
            let start = format!(r#""{list}":["#);
            let row = format!(r#"{{"id":"twin","name":"{name}","zoneid":"other"}}"#);
            reply = reply.replace(&start, &format!("{start}{row},"));
        }
        reply
    });
    let url = format!("cloud.api_url={proxy}");
    let init = |value: &str| {
        say(&zone, &["init", "--force", "--set", &url, "--set", "access.allow=192.0.2.1", "--set", value])
    };
    let (code, text) = init("cluster.master_offering=t1.medium");
    assert_eq!(code, 0, "{text}");
    let file = std::fs::read_to_string(zone.path("mesostack.toml")).unwrap();
    assert!(file.contains("master_offering = \"t1.medium\""), "{file}");
    let (code, text) = init("network.offering=far");
    assert!(code == 1 && text.contains("there is no usable network offering far"), "{text}");
}

#[test]
fn init_suggests_the_path_of_the_api() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    for path in ["", "/client"] {
        let url = format!("cloud.api_url={}{path}", zone.origin());
        let (code, text) = say(&zone, &["init", "--force", "--set", &url]);
        assert!(code == 1 && text.contains(&format!("help: write {}", zone.url)), "{text}");
    }
}
