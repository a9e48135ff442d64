//! The names, addresses and SSH ports of nodes.

use super::*;

#[test]
fn a_cluster_needs_a_master() {
    refused(&with(&["cluster: masters = 0"]), "at least one master", "masters = 0");
    refused(&with(&["cluster: masters = 256"]), "from 0 to 255", "masters = 256");
}

#[test]
fn node_names_must_be_valid_host_names() {
    refused(&with(&["cluster: name = \"Mesos\""]), "lower-case letters", "Mesos");
    refused(&with(&["cluster: name = \"me_sos\""]), "not `_`", "me_sos");
    refused(&with(&["cluster: name = \"1st\""]), "starts with a letter", "1st");
    let long = "m".repeat(55);
    refused(&with(&[&format!("cluster: name = \"{long}\"")]), "63 are possible", &long);
    accepted(&with(&[&format!("cluster: name = \"{}\"", "m".repeat(54))]));
    // The hundredth agent's name is a character longer than the hundredth master's would be short of it.
    let agents = ["cluster: agents = 100", "network: range = \"172.16.0.0/23\""];
    let name = |length: usize| format!("cluster: name = \"{}\"", "m".repeat(length));
    refused(&with(&[agents[0], agents[1], &name(54)]), "63 are possible", "name");
    accepted(&with(&[agents[0], agents[1], &name(53)]));
}

#[test]
fn nodes_need_distinct_addresses_in_the_range() {
    refused(
        &with(&["cluster: agents = 156"]),
        "172.16.0.0/24 has only 155 addresses from `cluster.first_agent = 100` on, which is too few for 156 agents",
        "agents = 156",
    );
    refused(&with(&["network: range = \"172.16.0.0/26\""]), "has only 0 addresses", "range");
    refused(
        &with(&["network: range = \"172.16.0.0/26\"", "cluster: agents = 156"]),
        "has only 0 addresses",
        "range",
    );
    refused(&with(&["cluster: first_agent = 254"]), "has only 1 address from", "first_agent");
    refused(
        &with(&["cluster: masters = 81"]),
        "master-81 and agent-1 would get the same address",
        "masters = 81",
    );
    refused(&with(&["cluster: first_master = 1"]), "2 or more", "first_master");
    refused(
        &with(&["cluster: first_agent = 22"]),
        "master-3 and agent-1 would get the same address",
        "first_agent",
    );
    refused(
        &with(&["cluster: first_agent = 18"]),
        "master-1 and agent-3 would get the same address",
        "first_agent",
    );
    refused(&with(&["network: range = \"8.8.8.0/24\""]), "not private", "range");
    refused(&with(&["network: range = \"172.16.0.1/24\""]), "write the range: 172.16.0.0/24", "range");
    refused(&with(&["network: range = \"10.0.0.0/8\""]), "a network of /8 is not possible", "range");
    refused(&with(&["network: range = \"many\""]), "not an IPv4 range", "range");
}

#[test]
fn nodes_need_distinct_ssh_ports() {
    let agents = |count: u32| with(&[&format!("cluster: agents = {count}")]);
    refused(&agents(2829), "agent-2829 would get the SSH port 5050", "agents = 2829");
    refused(
        &with(&["access: first_agent_port = 8078"]),
        "agent-3 would get the SSH port 8080",
        "first_agent_port",
    );
    refused(
        &with(&["access: first_master_port = 2220"]),
        "agent-1 would get the SSH port 2222, which belongs to master-3",
        "first_master_port",
    );
    refused(
        &with(&["access: first_agent_port = 65535"]),
        "agent-2 would get the SSH port 65536",
        "first_agent_port",
    );
    refused(&with(&["access: first_agent_port = 65536"]), "from 1 to 65535, not 65536", "first_agent_port");
    refused(&with(&["access: first_master_port = 0"]), "from 1 to 65535", "first_master_port");
}

#[test]
fn agents_with_bastion_access_need_no_ports() {
    let behind = |lines: &[&str]| with(&[&["access: agents = \"bastion\""], lines].concat());
    let spec = accepted(&behind(&[])).spec;
    assert!(spec.agents().iter().all(|agent| agent.ssh_port.is_none()));
    assert_eq!(spec.masters()[2].ssh_port, Some(1224));
    accepted(&behind(&["access: first_agent_port = 8078"]));
    refused(
        &behind(&["access: first_master_port = 5050"]),
        "master-1 would get the SSH port 5050",
        "first_master",
    );
    refused(&with(&["access: agents = \"jump\""]), "one of \"forward\", \"bastion\"", "agents");
}

#[test]
fn bastion_access_is_recommended_for_more_than_200_agents() {
    let warnings = |lines: &[&str]| {
        let wide = ["network: range = \"10.0.0.0/22\""];
        accepted(&with(&[&wide, lines].concat())).warnings.iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    assert_eq!(warnings(&["cluster: agents = 200"]), [] as [&str; 0]);
    let messages = warnings(&["cluster: agents = 201"]);
    assert!(messages[0].contains("access.agents = \"bastion\""), "{messages:?}");
    assert_eq!(warnings(&["cluster: agents = 201", "access: agents = \"bastion\""]), [] as [&str; 0]);
}

#[test]
fn ten_thousand_agents_need_a_wide_network() {
    let wide = with(&[
        "network: range = \"10.0.0.0/16\"",
        "cluster: agents = 10000",
        "access: agents = \"bastion\"",
    ]);
    let document = accepted(&wide);
    assert_eq!(document.spec.agents().last().map(|agent| agent.address), "10.0.39.115".parse().ok());
    let messages = document.warnings.iter().map(ToString::to_string).collect::<Vec<_>>();
    assert!(messages[0].contains("network.guest.cidr.limit"), "{messages:?}");
}
