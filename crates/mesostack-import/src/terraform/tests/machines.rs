//! Roles, offerings, disks and templates of machines.

use mesostack_config::{Document, Spec};

use super::*;
use crate::to_toml;

fn machine(label: &str, count: usize, lines: &str) -> String {
    format!("resource \"cloudstack_instance\" \"{label}\" {{\n  count = {count}\n  {lines}\n}}\n")
}

/// Returns what the written file says, after `--set` with these keys.
fn spec(mut proposal: Proposal, set: &[(&str, &str)]) -> Spec {
    let set = set.iter().chain(&[("cloud.zone", "z"), ("access.allow", "192.0.2.1")]);
    proposal.set_given(&set.map(|&(key, value)| (key.into(), value.into())).collect::<Vec<_>>()).unwrap();
    let text = to_toml(&proposal);
    let document = Document::parse(&text, "mesostack.toml", "/".as_ref());
    document.unwrap_or_else(|error| panic!("{:?}\n{text}", error.problems())).spec
}

/// Lists the name, number, offering, root disk and data disk of the agents without a group, and of each group.
fn kinds(spec: &Spec) -> Vec<String> {
    let cluster = &spec.cluster;
    let kinds = cluster.agent_counts().map(|(group, count)| {
        let disks = [cluster.agent_root_disk_of(group), cluster.agent_data_disk_of(group)];
        let [root, data] = disks.map(|(_, size)| size.map_or(0, |size| size.gib()));
        format!("{} {count} {} {root} {data}", group.unwrap_or("-"), cluster.agent_offering_of(group).1)
    });
    kinds.collect()
}

#[test]
fn the_resource_key_or_module_decides_the_role_where_the_name_does_not() {
    let counts = |files: &[(&str, &str)]| {
        let proposal = terraform(files);
        ["cluster.masters", "cluster.agents"].map(|key| number(&proposal, key))
    };
    for name in ["lab-node-${count.index}", "masterplan-worker-${count.index}"] {
        let name = format!("name = \"{name}\"");
        let text = machine("master", 5, &name) + &machine("slave", 4, &name);
        assert_eq!(counts(&[("main.tf", &text)]), [Some(5), Some(4)], "{name}");
    }
    let by_key =
        "resource \"cloudstack_instance\" \"node\" {\n  for_each = toset([\"master\", \"a\", \"b\"])\n}\n";
    assert_eq!(counts(&[("main.tf", by_key)]), [Some(1), Some(2)]);
    let calls = "module \"masters\" { source = \"./m\" }\nmodule \"others\" { source = \"./m\" }\n";
    assert_eq!(counts(&[("main.tf", calls), ("m/main.tf", &machine("node", 3, ""))]), [Some(3), Some(3)]);
}

#[test]
fn agents_of_other_sizes_become_groups() {
    let text = machine("agent", 2, "service_offering = \"small\"")
        + &machine("big_agent", 4, "service_offering = count.index < 3 ? \"medium\" : \"large\"")
        + &machine("more_agents", 1, "service_offering = \"Small\"");
    let proposal = read(&text, &[]);
    assert!(to_toml(&proposal).contains("\n[[cluster.group]]"));
    let expected = ["- 3 small 0 0", "big-agent 3 medium 0 0", "big-agent-2 1 large 0 0"];
    assert_eq!(kinds(&spec(proposal.clone(), &[])), expected);
    let changed = spec(proposal, &[("cluster.group.big-agent.offering", "gpu")]);
    assert_eq!(kinds(&changed), [expected[0], "big-agent 3 gpu 0 0", expected[2]]);
}

#[test]
fn a_count_that_is_not_known_is_named_beside_one_that_is() {
    let unknown = "resource \"cloudstack_instance\" \"more_agents\" {\n  count = var.n\n}\n";
    assert_remark(&read(&(machine("agent", 2, "") + unknown), &[]), "count: `n` is not known here");
}

#[test]
fn root_disks_keep_their_sizes() {
    let text = machine("master", 3, "root_disk_size = \"20\"")
        + &machine("deep_agent", 1, "root_disk_size = 100")
        + &machine("agent", 2, "root_disk_size = 0");
    let spec = spec(terraform(&[("main.tf", &text)]), &[]);
    assert_eq!(spec.cluster.master_root_disk, "20GB".parse().ok());
    assert_eq!(kinds(&spec), ["- 2 t1.medium 0 0", "deep-agent 1 t1.medium 100 0"]);
    let wrong = read(&machine("agent", 1, "root_disk_size = 2.5"), &[]);
    assert_remark(&wrong, "root_disk_size: it is no size in gigabytes; --set cluster.agent_root_disk=…");
}

#[test]
fn the_first_data_disk_of_an_agent_keeps_its_size_and_offering() {
    let disk = |label: &str, lines: &str| {
        format!(
            "resource \"cloudstack_disk\" \"{label}\" {{\n  count = 2\n  disk_offering = \"ssd\"\n  size = 50\n  {lines}\n}}\n"
        )
    };
    let to_agent = "virtual_machine_id = cloudstack_instance.agent[count.index].id";
    let attachment = format!(
        "resource \"cloudstack_attach_volume\" \"a\" {{\n  count = 2\n  volume_id = cloudstack_disk.a[count.index].id\n  {to_agent}\n}}\n"
    );
    for disks in [
        disk("a", to_agent),
        disk("a", "virtual_machine = \"agent-${count.index}\""),
        disk("a", "") + &attachment,
    ] {
        let agents = machine("agent", 2, "name = \"agent-${count.index}\"");
        let proposal = read(&(agents + &disks + &disk("second", to_agent)), &[]);
        assert_remark(&proposal, "only the first data disk of an agent is carried over");
        let spec = spec(proposal, &[]);
        assert_eq!(kinds(&spec), ["- 2 t1.medium 0 50"], "{disks}");
        assert_eq!(spec.cluster.data_disk_offering.as_deref(), Some("ssd"));
    }
    let of_offering = read(&machine("agent", 2, "disk_offering = \"Large\""), &[]);
    assert_remark(&of_offering, "do not have the size of its disks; --set cluster.agent_data_disk=…");
}

#[test]
fn a_data_source_stands_for_the_name_that_it_asks_for() {
    let offering = |lines: &str| {
        let source = format!("data \"cloudstack_service_offering\" \"a\" {{\n  {lines}\n}}\n");
        read(
            &(source + &machine("agent", 1, "service_offering = data.cloudstack_service_offering.a.id")),
            &[],
        )
    };
    let filter = |value: &str| format!("filter {{\n  name = \"name\"\n  value = \"{value}\"\n}}");
    for lines in [filter("m1.large"), filter("^m1\\\\.large$"), "name = \"m1.large\"".to_owned()] {
        assert_eq!(offering(&lines).text("cluster.agent_offering"), Some("m1.large"), "{lines}");
    }
    for lines in [filter("m1.*"), filter("m\\\\d"), filter("2").replace("\"name\"", "\"cpunumber\"")] {
        assert_remark(&offering(&lines), "--set cluster.agent_offering=… sets it");
    }
}

#[test]
fn a_stock_template_becomes_the_base_and_not_the_name_of_the_image() {
    for (template, name, base) in
        [("Ubuntu 24.04", None, Some("Ubuntu 24.04")), ("debian-mesos", Some("debian-mesos"), None)]
    {
        let proposal = read(&machine("agent", 1, &format!("template = \"{template}\"")), &[]);
        assert_eq!((proposal.text("image.name"), proposal.text("image.base")), (name, base));
    }
}

#[test]
fn custom_sizes_a_non_strict_group_and_a_given_address_are_carried_over() {
    let sized = |processors: u32| {
        format!(
            "service_offering = \"custom\"\n  details = {{ cpuNumber = {processors}, memory = \"4096\", keyboard = \"us\" }}"
        )
    };
    let text = machine(
        "master",
        3,
        &(sized(2) + "\n  affinity_group_ids = [cloudstack_affinity_group.a.id]"),
    ) + &machine("agent", 2, &sized(4))
        + &machine("big_agent", 1, &sized(8))
        + "resource \"cloudstack_affinity_group\" \"a\" {\n  type = \"non-strict host anti-affinity\"\n}\n\
           resource \"cloudstack_ipaddress\" \"other\" {\n  ip_address = \"203.0.113.6\"\n}\n\
           resource \"cloudstack_ipaddress\" \"a\" {\n  ip_address = \"203.0.113.7\"\n}\n\
           resource \"cloudstack_port_forward\" \"a\" {\n  ip_address_id = cloudstack_ipaddress.a.id\n  forward {\n    \
           private_port = 22\n    public_port = 1222\n    virtual_machine_id = cloudstack_instance.master[0].id\n  }\n}\n";
    let proposal = terraform(&[("main.tf", &text)]);
    assert_remark(&proposal, "details.keyboard: mesostack has no such setting");
    let Spec { cluster, network, .. } = spec(proposal, &[]);
    let sizes =
        [cluster.master_size, cluster.agent_size, cluster.groups[0].size].map(|size| size.to_string());
    assert_eq!(sizes, [2, 4, 8].map(|processors| format!("{processors} processors, 4096MB")));
    assert_eq!(cluster.anti_affinity.name(), "non-strict");
    assert_eq!(network.public_address, Some([203, 0, 113, 7].into()));
}

#[test]
fn each_key_pair_that_is_not_carried_over_is_named() {
    let read = |lines: &str| terraform(&[("main.tf", &machine("master", 1, lines))]);
    let listed = read("keypairs = [\"ada\", \"bob\", \"eve\"]");
    assert_eq!(listed.text("access.key_pair"), Some("ada"));
    for name in ["bob", "eve"] {
        assert_remark(&listed, &format!("keypairs: \"{name}\" is not used, since `access.key_pair`"));
    }
    assert_remark(&read("keypair = \"ada\"\n  keypairs = [\"bob\"]"), "\"bob\" is not used");
    let single = read("keypair = null\n  keypairs = [\"bob\"]");
    assert_eq!(single.text("access.key_pair"), Some("bob"));
    assert!(single.remarks().iter().all(|remark| !remark.text.contains("is not used")));
}

#[test]
fn machines_in_a_second_network_are_named() {
    let networks = "resource \"cloudstack_network\" \"a\" {\n  name = \"front\"\n}\n\
        resource \"cloudstack_network\" \"b\" {\n  name = \"back\"\n}\n";
    let remarks = |of_agents: &str| {
        let machines = machine("master", 1, "network = \"front\"") + &machine("slave", 2, of_agents);
        let proposal = terraform(&[("main.tf", &format!("{machines}{networks}"))]);
        let has = |text: &str| proposal.remarks().iter().any(|remark| remark.text.contains(text));
        [has("a cluster has one network"), has("network b: the cluster's machines are not in it")]
    };
    assert_eq!(remarks("network_id = cloudstack_network.a.id"), [false, true]);
    assert_eq!(remarks("network_id = cloudstack_network.b.id"), [true, false]);
    assert_eq!(remarks("network = \"elsewhere\""), [true, true]);
}

#[test]
fn thousands_of_machines_with_connections_are_read() {
    let resources = (0..20).map(|number| {
        format!(
            r#"
            resource "cloudstack_instance" "agent{number}" {{
              count = 300
              name = "lab-agent-{number}-${{count.index}}"
            }}
            resource "null_resource" "setup{number}" {{
              count = 300
              connection {{
                host = "lab-agent-{number}-${{count.index}}"
                user = "admin"
              }}
            }}
            "#
        )
    });
    let proposal = read(&resources.collect::<String>(), &[]);
    assert_eq!(proposal.get("access.user").and_then(|user| user.value.as_str()), Some("admin"));
}
