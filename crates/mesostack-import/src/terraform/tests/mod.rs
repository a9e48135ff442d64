//! Configurations as people have them: modules, conditions, overrides, workspaces, files beside them.

mod access;
mod any_file;
mod blocks;
mod machines;
mod networks;
mod providers;
mod values;

use toml::Value;

use crate::{
    Proposal, Sources, import,
    tests::{assert_remark, folder, terraform},
};

const MASTERS: &str =
    "resource \"cloudstack_instance\" \"master\" {\n  count = 3\n  name = \"lab-master-${count.index}\"\n}\n";

/// Reads `text` beside three masters, with these environment variables.
fn read(text: &str, environment: &[(&str, &str)]) -> Proposal {
    read_files(&[("main.tf", &format!("{MASTERS}{text}"))], environment)
}

fn read_files(files: &[(&str, &str)], environment: &[(&str, &str)]) -> Proposal {
    let folder = folder(files);
    let sources = Sources { terraform: Some(folder.path().to_owned()), ..Sources::default() };
    let value =
        |name: &str| environment.iter().find(|(one, _)| *one == name).map(|(_, value)| (*value).to_owned());
    import(&sources, &value).unwrap()
}

fn number(proposal: &Proposal, key: &str) -> Option<i64> {
    proposal.get(key).and_then(|value| value.value.as_integer())
}

#[track_caller]
fn assert_allow(proposal: &Proposal, expected: &[&str]) {
    let allow = proposal.get("access.allow").map(|value| value.value.clone());
    assert_eq!(allow, Some(Value::from(expected.to_vec())), "{:#?}", proposal.remarks());
}

#[test]
fn networks_of_ssh_count_before_those_of_the_interfaces() {
    let rules = |ssh: &str| {
        format!(
            "resource \"cloudstack_firewall\" \"a\" {{\n  rule {{\n    cidr_list = [\"10.0.0.0/8\"]\n    protocol = \"tcp\"\n    \
             ports = [\"8080\"]\n  }}\n  rule {{\n    cidr_list = [\"203.0.113.0/28\"]\n    protocol = \"tcp\"\n{ssh}  }}\n}}\n"
        )
    };
    for ports in ["    ports = [\"1222-1224\"]\n", "    ports = [\"22\"]\n", "    ports = [\"2222\"]\n", ""] {
        assert_allow(&read(&rules(ports), &[]), &["203.0.113.0/28"]);
    }
    let unknown = read(&rules("    ports = data.x.y\n"), &[]);
    assert_eq!(unknown.get("access.allow"), None);
    assert_remark(&unknown, "ports: ");
}

#[test]
fn a_network_that_is_not_known_is_named() {
    let rule = "resource \"cloudstack_firewall\" \"a\" {\n  rule {\n    cidr_list = data.x.y\n    ports = [\"22\"]\n  }\n}\n";
    assert_remark(&read(rule, &[]), "main.tf:7: cidr_list: ");
}

#[test]
fn machines_of_modules_count_as_often_as_the_module() {
    let module = "variable \"n\" {}\nresource \"cloudstack_instance\" \"agent\" {\n  count = var.n\n}\n\
                  output \"ids\" { value = cloudstack_instance.agent[*].id }\n";
    for (repeat, agents) in [
        ("", 4),
        ("count = 3", 12),
        ("count = var.enabled ? 1 : 0", 0),
        ("for_each = toset([\"a\", \"b\"])", 8),
        ("for_each = {}", 0),
    ] {
        let call = format!(
            "{MASTERS}variable \"enabled\" {{ default = false }}\nmodule \"agents\" {{\n  source = \"./m\"\n  n = 4\n  {repeat}\n}}\n"
        );
        let proposal = terraform(&[("main.tf", &call), ("m/main.tf", module)]);
        assert_eq!(number(&proposal, "cluster.agents"), Some(agents), "{repeat}");
    }
    let call = "module \"agents\" {\n  source = \"./m\"\n  n = 4\n  count = data.x.y\n}\n";
    let proposal = terraform(&[("main.tf", call), ("m/main.tf", module)]);
    assert_remark(&proposal, "main.tf:1: module \"agents\": count: ");
}

#[test]
fn no_agents_are_no_agents() {
    let agents = "resource \"cloudstack_instance\" \"agent\" {\n  count = 0\n}\n";
    assert_eq!(number(&read(agents, &[]), "cluster.agents"), Some(0));
    let every = "resource \"cloudstack_instance\" \"agent\" {\n  for_each = {}\n}\n";
    assert_eq!(number(&read(every, &[]), "cluster.agents"), Some(0));
}

#[test]
fn lists_of_the_environment_are_lists_and_unknown_ones_are_named() {
    let agents = "variable \"agents\" { type = list(string) }\n\
                  resource \"cloudstack_instance\" \"agent\" {\n  for_each = toset(distinct(var.agents))\n  name = each.value\n}\n";
    let proposal = read(agents, &[("TF_VAR_agents", r#"["agent-1", "agent-2", "agent-2"]"#)]);
    assert_eq!(number(&proposal, "cluster.agents"), Some(2));
    let unknown = read(agents, &[]);
    assert_eq!(number(&unknown, "cluster.agents"), None);
    assert_remark(&unknown, "main.tf:6: for_each: ");
    let switch =
        "variable \"on\" {}\nresource \"cloudstack_instance\" \"agent\" {\n  count = var.on ? 5 : 1\n}\n";
    assert_eq!(number(&read(switch, &[("TF_VAR_on", "false")]), "cluster.agents"), Some(1));
}

#[test]
fn paths_start_at_the_folder_of_the_files() {
    let machine = "resource \"cloudstack_instance\" \"master\" {\n  connection {\n    private_key = file(\"${path.module}/keys/id\")\n  }\n}\n";
    let folder = folder(&[("infra/main.tf", machine)]);
    // A relative path to the folder, as users give it.
    let here = std::env::current_dir().unwrap();
    let up = here.components().skip(1).map(|_| "..").collect::<std::path::PathBuf>();
    let relative = up.join(folder.path().strip_prefix("/").unwrap()).join("infra");
    let sources = Sources { terraform: Some(relative), ..Sources::default() };
    let mut proposal = import(&sources, &|_| None).unwrap();
    proposal.move_paths(folder.path());
    assert_eq!(proposal.text("access.private_key"), Some("infra/keys/id"));
}

#[test]
fn contents_of_files_are_named_and_never_written() {
    let network = "resource \"cloudstack_network\" \"a\" {\n  name = trimspace(file(\"name.txt\"))\n}\n";
    let proposal = read(network, &[]);
    assert_eq!(proposal.text("network.name"), None);
    assert_remark(&proposal, "main.tf:6: name: it is in the file name.txt; --set network.name=… sets it");
}

#[test]
fn a_value_that_is_not_known_is_named_also_when_the_cloud_has_one() {
    let machine = "resource \"cloudstack_instance\" \"agent\" {\n  service_offering = yamldecode(\"a\")\n  ip_address = data.x.y\n}\n";
    let mut proposal = read(machine, &[]);
    proposal.set("cluster.agent_offering", "t1.medium");
    assert_remark(&proposal, "service_offering: the function `yamldecode` is not known here");
    assert_remark(&proposal, "ip_address: ");
    proposal.forget_missing("cluster.agent_offering");
    assert!(!proposal.remarks().iter().any(|remark| remark.text.contains("service_offering")));
}

#[test]
fn override_files_change_what_is_there() {
    let proposal = terraform(&[
        ("main.tf", &format!("{MASTERS}locals {{\n  a = 1\n}}\n")),
        ("override.tf", "resource \"cloudstack_instance\" \"master\" {\n  service_offering = \"large\"\n}\n"),
        ("b_override.tf.json", r#"{ "resource": { "cloudstack_instance": { "master": { "count": 5 } } } }"#),
    ]);
    assert_eq!(number(&proposal, "cluster.masters"), Some(5));
    assert_eq!(proposal.text("cluster.master_offering"), Some("large"));
}

#[test]
fn the_chosen_workspace_counts() {
    let agents = "resource \"cloudstack_instance\" \"agent\" {\n  count = terraform.workspace == \"prod\" ? 9 : 2\n}\n";
    assert_eq!(number(&read(agents, &[]), "cluster.agents"), Some(2));
    assert_eq!(number(&read(agents, &[("TF_WORKSPACE", "prod")]), "cluster.agents"), Some(9));
    let chosen = terraform(&[("main.tf", agents), (".terraform/environment", "prod\n")]);
    assert_eq!(number(&chosen, "cluster.agents"), Some(9));
}

#[test]
fn machines_of_other_systems_are_no_nodes() {
    let machines = |groups: &[(&str, usize)]| {
        let resources = groups.iter().map(|(name, count)| {
            let label = name.replace('-', "_");
            format!("resource \"cloudstack_instance\" \"{label}\" {{\n  count = {count}\n  name = \"{name}-${{count.index}}\"\n}}\n")
        });
        terraform(&[("main.tf", &resources.collect::<String>())])
    };
    let mixed =
        machines(&[("mysql-master", 2), ("mesos-master", 3), ("jenkins-agent", 1), ("mesos-agent", 4)]);
    assert_eq!((number(&mixed, "cluster.masters"), number(&mixed, "cluster.agents")), (Some(3), Some(4)));
    assert_eq!(mixed.text("cluster.name"), Some("mesos"));
    assert_remark(
        &mixed,
        "machine mysql_master: other machines have \"mesos\" in their names and this machine does not, so it is not in the cluster",
    );
    let unclear = machines(&[("db-master", 1), ("lab-master", 3)]);
    assert_eq!(number(&unclear, "cluster.masters"), Some(4));
    assert_remark(&unclear, "machines called db and lab are all masters of the cluster");
}
