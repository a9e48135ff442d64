//! An Ansible inventory. It is written as JSON, which is YAML too, so that no value has to be quoted by hand.

use mesostack_node::quote as shell_quote;
use serde_json::{Map, Value, json};

use super::{ExportedCluster, ExportedNode, ssh::host_key_options};

pub(super) fn inventory(export: &ExportedCluster) -> String {
    let group = |masters: bool| {
        let nodes = export.nodes.iter().filter(|node| node.is_master == masters);
        let hosts = nodes.map(|node| (node.endpoint.host_name.clone(), variables(export, node)));
        json!({ "hosts": hosts.collect::<Map<_, _>>() })
    };
    let mut children = json!({ "masters": group(true), "agents": group(false) });
    for node in &export.nodes {
        if let Some(group) = &node.endpoint.group {
            // The variables of the host are those in `agents`.
            children[group_name(group)]["hosts"][&node.endpoint.host_name] = json!({});
        }
    }
    let inventory = json!({ "all": { "children": children } });
    format!("{inventory:#}\n")
}

/// Returns Ansible's name for a group of agents. Ansible does not allow hyphens, and has groups such as `all` of its own.
fn group_name(group: &str) -> String {
    format!("agents_{}", group.replace('-', "_"))
}

fn variables(export: &ExportedCluster, node: &ExportedNode) -> Value {
    let endpoint = &node.endpoint;
    let mut variables = json!({
        "ansible_host": export.ssh_address(node),
        "ansible_user": endpoint.user,
        "ansible_ssh_private_key_file": export.private_key.display().to_string(),
        "ansible_ssh_common_args": ssh_arguments(node),
    });
    match (endpoint.ssh_port, export.jump_host()) {
        (Some(port), _) => variables["ansible_port"] = json!(port),
        (None, jump) => {
            variables["ansible_host"] = json!(endpoint.address);
            if let Some(jump) = jump {
                let proxy = option("ProxyCommand", &proxy_command(export, jump));
                variables["ansible_ssh_common_args"] = json!(format!("{} {proxy}", ssh_arguments(node)));
            }
        }
    }
    variables
}

fn option(name: &str, value: &str) -> String {
    format!("-o {}", shell_quote(&format!("{name}={value}")))
}

fn ssh_arguments(node: &ExportedNode) -> String {
    let options = host_key_options(node).into_iter().map(|(name, value)| option(name, &value));
    options.collect::<Vec<_>>().join(" ")
}

/// The command that leads through a master. `ProxyJump` would not take the key along.
fn proxy_command(export: &ExportedCluster, jump: &ExportedNode) -> String {
    format!(
        "ssh -i {} -p {} {} -W %h:%p {}@{}",
        shell_quote(&export.private_key.display().to_string().replace('%', "%%")),
        jump.endpoint.ssh_port.unwrap_or(22),
        ssh_arguments(jump),
        jump.endpoint.user,
        export.public_address
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{example, example_with_group};

    #[test]
    fn agents_of_a_group_are_in_a_group_of_their_own_too() {
        let inventory: Value =
            serde_json::from_str(&inventory(&example_with_group("gpu-large"))).expect("JSON");
        let groups = &inventory["all"]["children"];
        assert_eq!(groups["agents_gpu_large"], json!({ "hosts": { "mesos-agent-1": {} } }));
        assert_eq!(groups["agents"]["hosts"]["mesos-agent-1"]["ansible_host"], "172.16.0.40");
    }

    #[test]
    fn agents_without_a_port_are_reached_through_a_master() {
        let inventory: Value = serde_json::from_str(&inventory(&example("/my keys/key"))).expect("JSON");
        let master = &inventory["all"]["children"]["masters"]["hosts"]["mesos-master-1"];
        assert_eq!((&master["ansible_host"], &master["ansible_port"]), (&json!("198.18.0.10"), &json!(2201)));
        let agent = &inventory["all"]["children"]["agents"]["hosts"]["mesos-agent-1"];
        assert_eq!(agent["ansible_host"], "172.16.0.40");
        let arguments = agent["ansible_ssh_common_args"].as_str().expect("arguments");
        assert!(
            arguments.contains("ProxyCommand=ssh -i") && arguments.contains("-W %h:%p debian@198.18.0.10")
        );
    }
}
