//! Groups of agents in the file.

use super::*;

const GPU: &str = "[[cluster.group]]\nname = \"gpu\"\nagents = 2\n";

fn group(lines: &str) -> String {
    format!("{MINIMAL}[cluster]\nagents = 1\n{lines}")
}

#[test]
fn groups_follow_the_agents_without_a_group() {
    let spec = accepted(&group(&format!("{GPU}offering = \"g1\"\n{}", GPU.replace("gpu", "ssd")))).spec;
    let groups = spec.agents().into_iter().map(|agent| (agent.number, agent.group)).collect::<Vec<_>>();
    let of = |group: &str| Some(group.to_owned());
    assert_eq!(groups, [(1, None), (2, of("gpu")), (3, of("gpu")), (4, of("ssd")), (5, of("ssd"))]);
    assert_eq!(spec.cluster.agent_offering_of(Some("gpu")), ("cluster.group.gpu.offering".into(), "g1"));
    assert_eq!(spec.cluster.agent_offering_of(Some("ssd")), ("cluster.agent_offering".into(), "t1.medium"));
}

#[test]
fn problems_of_a_group_point_at_its_lines() {
    refused(&group(&format!("{GPU}{GPU}")), "two groups have the name `gpu`", "name = \"gpu\"");
    refused(&group(&format!("{GPU}agent = 3\n")), "`cluster.group.gpu.agent` is not a key", "agent = 3");
    refused(&group("[[cluster.group]]\nagents = 2\n"), "this group needs `name`", "[[cluster.group]]");
    refused(&group("[[cluster.group]]\nname = \"gpu\"\n"), "this group needs `agents`", "[[cluster.group]]");
    refused(&group("group = 3\n"), "`cluster.group` must be a list of groups", "group = 3");
    refused(&group("[cluster.group]\nname = \"gpu\"\n"), "must be a list of groups", "[cluster.group]");
    refused(&group(&GPU.replace('2', "70000")), "must be a whole number from 0 to 65535", "agents = 70000");
    for (name, reason) in [
        ("GPU", "not `G`"),
        ("gpu large", "not ` `"),
        ("gpu;x", "not `;`"),
        ("4", "start with a letter"),
        ("gpu-", "not end with a hyphen"),
        ("inf", "read it as a number"),
        (&"g".repeat(64), "64 characters"),
    ] {
        refused(&group(&GPU.replace("gpu", name)), reason, "name = ");
    }
}

#[test]
fn problems_of_a_group_s_flags_point_at_them() {
    let flags = |lines: &str| group(&format!("{GPU}[cluster.group.mesos]\n{lines}\n"));
    refused(&flags("port = 5052"), "mesostack sets `port` itself", "port = 5052");
    refused(&flags("nonsense = 1"), "`cluster.group.gpu.mesos.nonsense` is not a flag", "nonsense = 1");
    refused(&flags("attributes = { group = \"x\" }"), "sets the attribute `group` itself", "attributes = ");
    refused(&flags("attributes = \"image:x\""), "mesostack sets `image` itself", "attributes = ");
}

#[test]
fn all_agents_need_addresses_and_ports() {
    refused(&group(&GPU.replace('2', "200")), "too few for 201 agents", "agents = 1");
    refused(&format!("{MINIMAL}{}", GPU.replace('2', "200")), "too few for 203 agents", "[[cluster.group]]");
    refused(
        &group(&format!("{}{}", GPU.replace('2', "60000"), GPU.replace('2', "60000").replace("gpu", "ssd"))),
        "too few for 120001 agents",
        "agents = 1",
    );
    let text = group(&GPU.replace('2', "60")).replace("[cluster]", "first_agent_port = 5000\n[cluster]");
    refused(&text, "5050", "first_agent_port");
}

#[test]
fn settings_name_the_group_and_hide_secrets() {
    let text =
        group(&format!("{GPU}[cluster.group.mesos]\nhttp_credentials = '{{\"secret\": \"sesame\"}}'\n"));
    let settings = accepted(&text).source.settings();
    let setting = |name: &str| settings.iter().find(|setting| setting.name == name).expect(name);
    assert_eq!(setting("cluster.group.gpu.agents").value.as_deref(), Some("2"));
    assert!(setting("cluster.group.gpu.mesos.http_credentials").is_secret);
    assert!(!format!("{settings:?}").contains("sesame"));
    for section in ["cluster.group", "cluster.group.gpu", "cluster.group.gpu.mesos"] {
        assert!(settings.iter().all(|setting| setting.name != section), "{section} is no setting");
    }
}
