//! The obstacles to an adoption.

use std::{fmt::Display, net::Ipv4Addr};

use ipnet::Ipv4Net;
use mesostack_cluster::Obstacle;
use mesostack_config::{NodeName, Role};
use mesostack_messages::counted;

/// A reason why the machines cannot be matched with nodes.
#[derive(Debug, thiserror::Error)]
pub(super) enum MachineObstacle {
    #[error("the network has no machine {machine} that can become {node}")]
    Missing { machine: String, node: NodeName },
    #[error("no machine was recognised as a master")]
    NoMaster,
    #[error("machine {machine} becomes {}, but has the name of another node", node_or_none(*.becomes))]
    NameOfOtherNode { machine: String, becomes: Option<NodeName>, cluster: String },
}

impl From<MachineObstacle> for Obstacle {
    fn from(obstacle: MachineObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            MachineObstacle::Missing { .. } => Self::new("network.name", message),
            MachineObstacle::NoMaster => Self::new("cluster.masters", message).with_help(
                "name each master with `--node master-1=MACHINE`, where MACHINE is the name or id of its \
                 machine",
            ),
            MachineObstacle::NameOfOtherNode { cluster, .. } => {
                Self::new("cluster.name", message).with_help(format!(
                    "choose a name for the cluster that no machine's name starts with, such as \
                     `name = \"{cluster}2\"` in [cluster]"
                ))
            }
        }
    }
}

fn node_or_none(node: Option<NodeName>) -> String {
    node.map_or_else(|| "no node".to_owned(), |node| node.to_string())
}

/// A value in the file that differs from the running cluster. Each variant has the value of the cluster.
#[derive(Debug, thiserror::Error)]
pub(super) enum ValueObstacle {
    #[error("the cluster's network is {name}")]
    NetworkName { name: String },
    #[error("the network has the range {range}")]
    NetworkRange { range: Ipv4Net },
    #[error("the cluster has {}, but the file says {in_file}", counted(*.count, .role.name()))]
    NodeCount { role: Role, count: usize, in_file: u16 },
    #[error("master-1 has the SSH port {port}")]
    FirstMasterPort { port: u16 },
    #[error("the agents' SSH ports start at {port}")]
    FirstAgentPort { port: u16 },
    #[error("master-1 has the address {address}")]
    FirstMasterAddress { address: Ipv4Addr, offset: u32 },
    #[error("the masters' addresses do not follow one another")]
    MasterAddressesWithGaps { addresses: Vec<Ipv4Addr> },
    #[error("the masters have other addresses")]
    OtherMasterAddresses { addresses: Vec<Ipv4Addr> },
}

impl From<ValueObstacle> for Obstacle {
    fn from(obstacle: ValueObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            ValueObstacle::NetworkName { name } => wrong_value("network.name", message, quoted(name)),
            ValueObstacle::NetworkRange { range } => wrong_value("network.range", message, quoted(range)),
            ValueObstacle::NodeCount { role: Role::Master, count, .. } => {
                wrong_value("cluster.masters", message, count)
            }
            ValueObstacle::NodeCount { role: Role::Agent, count, .. } => {
                wrong_value("cluster.agents", message, count)
            }
            ValueObstacle::FirstMasterPort { port } => wrong_value("access.first_master_port", message, port),
            ValueObstacle::FirstAgentPort { port } => wrong_value("access.first_agent_port", message, port),
            ValueObstacle::FirstMasterAddress { offset, .. } => {
                wrong_value("cluster.first_master", message, offset)
            }
            ValueObstacle::MasterAddressesWithGaps { addresses }
            | ValueObstacle::OtherMasterAddresses { addresses } => {
                let list = addresses.iter().map(quoted).collect::<Vec<_>>().join(", ");
                wrong_value("cluster.master_addresses", message, format!("[{list}]"))
            }
        }
    }
}

/// Creates an obstacle that names the right value of a key.
fn wrong_value(path: &str, message: String, right: impl Display) -> Obstacle {
    let (section, key) = path.rsplit_once('.').unwrap_or(("", path));
    Obstacle::new(path, message).with_help(format!("set `{key} = {right}` in [{section}]"))
}

fn quoted(value: impl Display) -> String {
    format!("\"{value}\"")
}
