//! A cluster in the formats of other tools: SSH, Ansible, `/etc/hosts`, Prometheus, Grafana and Terraform.
//!
//! All formats are made from one [`Export`], which is read from the cloud. Nothing here asks anything.

mod alerts;
mod ansible;
mod dashboard;
mod prometheus;
mod ssh;
mod terraform;

use std::{
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

pub use alerts::alerts;
use cloudstack::Id;
pub use dashboard::dashboard;
pub use mesostack_node::quote as shell_quote;

use crate::{Desired, Endpoint, Observed, Output};

/// A running cluster, as other tools need it.
#[derive(Clone, Debug)]
pub struct Export {
    output: Output,
    private_key: PathBuf,
    /// True if the key can be one that only the SSH agent has.
    uses_ssh_agent: bool,
    nodes: Vec<ExportedNode>,
    /// Numbers of masters and agents in the file.
    wanted: (u16, u16),
    has_ingress: bool,
    /// Terraform's resource type, the resource's name and its id.
    resources: Vec<(&'static str, String, Id)>,
    project: Option<String>,
}

/// A node, and how to connect to it.
#[derive(Clone, Debug)]
struct ExportedNode {
    endpoint: Endpoint,
    is_master: bool,
    /// The public SSH host key, as in `known_hosts`.
    host_key: Option<String>,
}

/// A format of another tool.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// `ssh_config`, to include from `~/.ssh/config`.
    SshConfig,
    /// `known_hosts`.
    KnownHosts,
    /// An Ansible inventory in YAML.
    Ansible,
    /// Lines for `/etc/hosts`.
    Hosts,
    /// Targets for Prometheus' `file_sd_configs`, with guest addresses.
    Prometheus,
    /// A scrape configuration for Prometheus, which reads everything at the public address.
    PrometheusConfig,
    /// Alert rules for Prometheus.
    Alerts,
    /// A dashboard for Grafana.
    Dashboard,
    /// Terraform's import blocks.
    Terraform,
}

impl Format {
    /// Returns whether the format names the file of the private key, which OpenSSH then reads.
    pub fn names_private_key(self) -> bool {
        matches!(self, Self::SshConfig | Self::Ansible)
    }
}

impl Export {
    /// Collects what other tools need. Gives nothing for a cluster without a public address.
    pub fn of(desired: &Desired, observed: &Observed) -> Option<Self> {
        let output = crate::output(desired, observed)?;
        let node = |endpoint: &Endpoint, is_master| ExportedNode {
            endpoint: endpoint.clone(),
            is_master,
            host_key: observed.record().host_key(&endpoint.host_name).map(str::to_owned),
        };
        let masters = output.masters.iter().map(|endpoint| node(endpoint, true));
        let nodes = masters.chain(output.agents.iter().map(|endpoint| node(endpoint, false))).collect();
        let mut resources = Vec::new();
        if let Some(list) = observed.acl_lists.first() {
            resources.push(("cloudstack_network_acl", desired.cluster().to_owned(), list.clone()));
        }
        if let Some(network) = observed.own_network() {
            resources.push((
                "cloudstack_network",
                network.reference.name.clone(),
                network.reference.id.clone(),
            ));
        }
        if let Some(address) = observed.public_address() {
            resources.push(("cloudstack_ipaddress", desired.cluster().to_owned(), address.id.clone()));
        }
        if let Some(group) = &observed.affinity_group {
            resources.push(("cloudstack_affinity_group", group.name.clone(), group.id.clone()));
        }
        let machines = observed.machines.iter().map(|machine| &machine.reference);
        resources.extend(
            machines.map(|machine| ("cloudstack_instance", machine.name.clone(), machine.id.clone())),
        );
        let wanted = (desired.spec.cluster.masters, desired.spec.cluster.all_agents());
        Some(Self {
            output,
            private_key: desired.spec.access.private_key.clone(),
            uses_ssh_agent: !desired.spec.access.operators.is_empty(),
            nodes,
            wanted,
            has_ingress: desired.spec.ingress.is_some(),
            resources,
            project: desired.spec.cloud.project.clone(),
        })
    }

    /// Writes the cluster in a format.
    pub fn render(&self, format: Format) -> String {
        match format {
            Format::SshConfig => ssh::config(self),
            Format::KnownHosts => ssh::known_hosts(self),
            Format::Ansible => ansible::inventory(self),
            Format::Hosts => self.hosts(),
            Format::Prometheus => prometheus::targets(self),
            Format::PrometheusConfig => prometheus::scrape_configuration(self),
            Format::Alerts if self.has_ingress => {
                alerts::with_ingress(&self.output.cluster, self.wanted.0, self.wanted.1)
            }
            Format::Alerts => alerts(&self.output.cluster, self.wanted.0, self.wanted.1),
            Format::Dashboard => dashboard(&self.output.cluster),
            Format::Terraform => terraform::import_blocks(&self.resources, self.project.as_deref()),
        }
    }

    /// Each node's guest address with its names. They are reachable inside of the cluster's network only.
    fn hosts(&self) -> String {
        let line = |node: &ExportedNode| {
            let Endpoint { address, host_name, name, .. } = &node.endpoint;
            format!("{address}  {host_name} {name}\n")
        };
        self.nodes.iter().map(line).collect()
    }

    fn public_address(&self) -> Ipv4Addr {
        self.output.public_ip
    }

    fn private_key(&self) -> &Path {
        &self.private_key
    }

    /// The first master with an SSH port of its own: nodes without one are reached through it.
    fn jump_host(&self) -> Option<&ExportedNode> {
        self.nodes.iter().find(|node| node.is_master && node.endpoint.ssh_port.is_some())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// The same, with the agent in a group.
    pub(crate) fn example_with_group(group: &str) -> Export {
        let mut export = example("/key");
        export.nodes[1].endpoint.group = Some(group.to_owned());
        export
    }

    /// A master with an SSH port, and an agent behind it.
    pub(crate) fn example(private_key: &str) -> Export {
        let endpoint = |name: &str, last, ssh_port| Endpoint {
            name: name.to_owned(),
            host_name: format!("mesos-{name}"),
            user: "debian".to_owned(),
            ssh_port,
            address: Ipv4Addr::new(172, 16, 0, last),
            group: None,
        };
        let (master, agent) = (endpoint("master-1", 20, Some(2201)), endpoint("agent-1", 40, None));
        let node = |endpoint: &Endpoint, is_master| ExportedNode {
            endpoint: endpoint.clone(),
            is_master,
            host_key: Some(format!("ssh-ed25519 {}", if is_master { "AAAA" } else { "BBBB" })),
        };
        Export {
            project: None,
            nodes: vec![node(&master, true), node(&agent, false)],
            output: Output {
                cluster: "mesos".to_owned(),
                public_ip: Ipv4Addr::new(198, 18, 0, 10),
                masters: vec![master],
                agents: vec![agent],
                mesos_url: String::new(),
                marathon_url: String::new(),
            },
            private_key: PathBuf::from(private_key),
            uses_ssh_agent: false,
            wanted: (1, 1),
            has_ingress: false,
            resources: vec![("cloudstack_instance", "mesos-master-1".to_owned(), Id::from("id-1"))],
        }
    }

    #[test]
    fn hosts_have_both_names_of_each_node() {
        let hosts = example("/key").render(Format::Hosts);
        assert_eq!(hosts, "172.16.0.20  mesos-master-1 master-1\n172.16.0.40  mesos-agent-1 agent-1\n");
    }
}
