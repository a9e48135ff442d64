//! Ports, paths and names that several files of a node share.

use std::net::Ipv4Addr;

use mesostack_config::{HostName, Node, NodeName, Spec};

use crate::protection::Protection;

/// Client port of ZooKeeper.
pub const ZOOKEEPER_PORT: u16 = 2181;
/// Port of the Mesos master.
pub const MASTER_PORT: u16 = 5050;
/// Port of the Mesos agent.
pub const AGENT_PORT: u16 = 5051;
/// Port of the agents' service `launches`.
pub const LAUNCHES_PORT: u16 = 5052;
/// Port at which agents serve the output of the teams' tasks. It is below 1024, so that no task can take it.
pub(super) const TEAM_OUTPUT_PORT: u16 = 510;
/// Port at which masters grant the tickets of jobs. No master runs an agent, and no `ingress.ports` can have this port.
pub(super) const TICKETS_PORT: u16 = AGENT_PORT;
/// Port of Marathon.
pub const MARATHON_PORT: u16 = 8080;
/// Port for Mesos' connections to Marathon. It is fixed, so that a firewall can allow it.
pub(super) const MARATHON_LIBPROCESS_PORT: u16 = 9090;
/// Port of the gateway for the elected Mesos master.
pub const GATEWAY_MESOS_PORT: u16 = 15050;
/// Port of the gateway for the leading Marathon.
pub const GATEWAY_MARATHON_PORT: u16 = 18080;
/// Port of the gateway for its own metrics. Only the masters can read them.
pub(super) const GATEWAY_METRICS_PORT: u16 = 18404;
/// Port of Prometheus' node exporter.
pub(super) const NODE_METRICS_PORT: u16 = 9100;

/// Ports of the services that only the cluster itself uses.
pub(super) fn of_services() -> [u16; 7] {
    [ZOOKEEPER_PORT, 2888, 3888, MASTER_PORT, AGENT_PORT, MARATHON_PORT, MARATHON_LIBPROCESS_PORT]
}

/// Directory for all of mesostack's files on a node.
pub(super) const CONFIG_DIRECTORY: &str = "/etc/mesostack";
/// Directory for the programs and settings that the image has from mesostack.
pub(super) const IMAGE_DIRECTORY: &str = "/usr/lib/mesostack";
/// File with all secrets of the cluster, on each master. Only root can read it.
pub const SECRETS_FILE: &str = "/etc/mesostack/secrets.json";
/// File with the name and the password that mesostack uses on a node. Only root can read it.
pub(super) const OPERATOR_FILE: &str = "/etc/mesostack/operator";
/// Data directory of ZooKeeper.
pub const ZOOKEEPER_DATA: &str = "/var/lib/zookeeper";

/// Name of a node's machine in the cloud, and its host name: `mesos-master-1`.
pub fn host_name(spec: &Spec, node: &Node) -> String {
    host_name_of(spec, NodeName::from(node))
}

/// Name of a node's machine, from the node's short name.
pub fn host_name_of(spec: &Spec, node: NodeName) -> String {
    node.host_name(&spec.cluster.name)
}

/// Returns true if a host name is the name of this node in any cluster.
pub(super) fn is_host_of(host_name: &str, node: &Node) -> bool {
    HostName::parse(host_name).is_some_and(|host| host.node == NodeName::from(node))
}

/// URL of a path in ZooKeeper with the servers of these masters: `zk://a:2181,b:2181,c:2181/path`.
pub(super) fn zookeeper_url(masters: &[Node], path: &str) -> String {
    format!("zk://{}/{path}", zookeeper_servers(masters))
}

/// ZooKeeper servers of these masters: `a:2181,b:2181,c:2181`.
pub(super) fn zookeeper_servers(masters: &[Node]) -> String {
    let servers = masters.iter().map(|master| format!("{}:{ZOOKEEPER_PORT}", master.address));
    servers.collect::<Vec<_>>().join(",")
}

/// Public URL of a web interface.
pub fn public_url(address: Ipv4Addr, port: u16, protection: Option<Protection>) -> String {
    let scheme = if protection.is_some_and(|protection| protection.required.tls) { "https" } else { "http" };
    format!("{scheme}://{address}:{port}")
}
