//! The ports of a node that several services and their clients share.

use std::ops::RangeInclusive;

use mesostack_config::{EXECUTOR_PORTS, Measures, Node, Spec};

/// SSH port of every node.
pub const SSH_PORT: u16 = 22;
/// Client port of ZooKeeper.
pub const ZOOKEEPER_PORT: u16 = 2181;
/// Port of the Mesos master.
pub const MASTER_PORT: u16 = 5050;
/// Port of the Mesos agent.
pub const AGENT_PORT: u16 = 5051;
/// Port of the agents' service `launches`.
pub const LAUNCHES_PORT: u16 = 5052;
/// Port at which agents serve the output and the sessions of the teams' tasks. It is below 1024, so that no task can take it.
pub(crate) const TEAM_OUTPUT_PORT: u16 = 510;
/// Port at which masters grant the tickets of jobs. No master runs an agent, and no `ingress.ports` can have this port.
pub(crate) const TICKETS_PORT: u16 = AGENT_PORT;
/// Port of Marathon.
pub const MARATHON_PORT: u16 = 8080;
/// Port for Mesos' connections to Marathon. It is fixed, so that a firewall can allow it.
pub(crate) const MARATHON_LIBPROCESS_PORT: u16 = 9090;
/// Port of the gateway for the elected Mesos master.
pub const GATEWAY_MESOS_PORT: u16 = 15050;
/// Port of the gateway for the leading Marathon.
pub const GATEWAY_MARATHON_PORT: u16 = 18080;
/// Port of the gateway for its own metrics. Only the masters can read them.
pub(crate) const GATEWAY_METRICS_PORT: u16 = 18404;
/// Port of Prometheus' node exporter.
pub(crate) const NODE_METRICS_PORT: u16 = 9100;

/// Returns the ports of the executors if an agent with these measures closes them. It cannot if it offers one of them to tasks.
pub(crate) fn closed_executor_ports(
    spec: &Spec,
    agent: &Node,
    measures: Measures,
) -> Option<RangeInclusive<u16>> {
    let are_closed = spec.closes_mesos_ports(measures) && !spec.offers_executor_ports(agent);
    are_closed.then_some(EXECUTOR_PORTS)
}

/// Ports of the services that only the cluster itself uses.
pub(crate) fn of_services() -> [u16; 7] {
    [ZOOKEEPER_PORT, 2888, 3888, MASTER_PORT, AGENT_PORT, MARATHON_PORT, MARATHON_LIBPROCESS_PORT]
}

/// Port of the ingress' follower for its metrics.
pub(crate) const FOLLOWER_PORT: u16 = 18406;
