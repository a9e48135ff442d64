//! A cluster in the formats of other tools: SSH, Ansible, `/etc/hosts`, Prometheus, Grafana and Terraform.
//!
//! All formats are made from one [`ExportedCluster`]. This crate reads nothing: `mesostack-cluster` collects that value from the cloud.

mod alerts;
mod ansible;
mod dashboard;
mod prometheus;
mod ssh;
mod terraform;

use std::{collections::BTreeMap, net::Ipv4Addr, path::PathBuf};

use mesostack_config::ExpectedRoutines;
use serde::Serialize;

pub use self::{
    alerts::alerts,
    dashboard::dashboard,
    terraform::{Resource, ResourceKind},
};

/// A running cluster, as other tools need it.
#[derive(Clone, Debug)]
pub struct ExportedCluster {
    pub name: String,
    pub public_address: Ipv4Addr,
    /// True if Mesos and Marathon answer with TLS at the public address.
    pub has_tls: bool,
    /// True if the gateway asks for a password.
    pub has_password: bool,
    pub private_key: PathBuf,
    /// True if the key can be one that only the SSH agent has.
    pub uses_ssh_agent: bool,
    pub nodes: Vec<ExportedNode>,
    /// The number of masters in the file.
    pub wanted_masters: u16,
    /// The number of agents in the file.
    pub wanted_agents: u16,
    pub has_ingress: bool,
    pub resources: Vec<Resource>,
    pub project: Option<String>,
    /// The routines that get an alert.
    pub routines: ExpectedRoutines,
    /// The addresses of the machines in a shared network, by their nodes' host names.
    pub machine_addresses: BTreeMap<String, Ipv4Addr>,
    /// The user's DNS name or balancer for the masters.
    pub public_name: Option<String>,
}

/// A node, and how to connect to it.
#[derive(Clone, Debug)]
pub struct ExportedNode {
    pub endpoint: Endpoint,
    pub is_master: bool,
    /// The public SSH host key, as in `known_hosts`.
    pub host_key: Option<String>,
}

/// SSH access to a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Endpoint {
    /// Name of the node, such as `master-1`.
    pub name: String,
    /// Name of the virtual machine.
    pub host_name: String,
    pub user: String,
    /// Port on the public address; none if the node is reached through a master.
    pub ssh_port: Option<u16>,
    /// Address in the cluster's network.
    pub address: Ipv4Addr,
    /// Group of an agent that is in one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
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

impl ExportedCluster {
    /// Writes the cluster in a format.
    pub fn render(&self, format: Format) -> String {
        match format {
            Format::SshConfig => ssh::config(self),
            Format::KnownHosts => ssh::known_hosts(self),
            Format::Ansible => ansible::inventory(self),
            Format::Hosts => self.hosts(),
            Format::Prometheus => prometheus::targets(self),
            Format::PrometheusConfig => prometheus::scrape_configuration(self),
            Format::Alerts => alerts::of_cluster(self),
            Format::Dashboard => dashboard(&self.name),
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

    /// Returns the address that has a node's SSH port.
    fn ssh_address(&self, node: &ExportedNode) -> Ipv4Addr {
        self.machine_addresses.get(&node.endpoint.host_name).copied().unwrap_or(self.public_address)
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
    pub(crate) fn example_with_group(group: &str) -> ExportedCluster {
        let mut export = example("/key");
        export.nodes[1].endpoint.group = Some(group.to_owned());
        export
    }

    /// A master with an SSH port, and an agent behind it.
    pub(crate) fn example(private_key: &str) -> ExportedCluster {
        let endpoint = |name: &str, last, ssh_port| Endpoint {
            name: name.to_owned(),
            host_name: format!("mesos-{name}"),
            user: "debian".to_owned(),
            ssh_port,
            address: Ipv4Addr::new(172, 16, 0, last),
            group: None,
        };
        let master = endpoint("master-1", 20, Some(2201));
        let agent = endpoint("agent-1", 40, None);
        let node = |endpoint: &Endpoint, is_master| ExportedNode {
            endpoint: endpoint.clone(),
            is_master,
            host_key: Some(format!("ssh-ed25519 {}", if is_master { "AAAA" } else { "BBBB" })),
        };
        ExportedCluster {
            project: None,
            routines: ExpectedRoutines::new(),
            machine_addresses: BTreeMap::new(),
            public_name: None,
            nodes: vec![node(&master, true), node(&agent, false)],
            name: "mesos".to_owned(),
            public_address: Ipv4Addr::new(198, 18, 0, 10),
            has_tls: false,
            has_password: false,
            private_key: PathBuf::from(private_key),
            uses_ssh_agent: false,
            wanted_masters: 1,
            wanted_agents: 1,
            has_ingress: false,
            resources: vec![Resource::new(ResourceKind::Machine, "mesos-master-1", "id-1")],
        }
    }

    #[test]
    fn hosts_have_both_names_of_each_node() {
        let hosts = example("/key").render(Format::Hosts);
        assert_eq!(hosts, "172.16.0.20  mesos-master-1 master-1\n172.16.0.40  mesos-agent-1 agent-1\n");
    }
}
