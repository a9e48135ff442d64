//! Ports on the public address of the cluster: a forwarded SSH port for each node, and the two user interfaces.

use std::fmt;

/// The public port of the leading Mesos master.
pub const MESOS_PORT: u16 = 5050;
/// The public port of the leading Marathon.
pub const MARATHON_PORT: u16 = 8080;

/// The owner of a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PortOwner {
    /// The master with this number.
    Master(u32),
    /// The agent with this number.
    Agent(u32),
    /// The user interface of Mesos.
    Mesos,
    /// The user interface of Marathon.
    Marathon,
}

impl fmt::Display for PortOwner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Master(number) => write!(f, "master-{number}"),
            Self::Agent(number) => write!(f, "agent-{number}"),
            Self::Mesos => write!(f, "the Mesos user interface"),
            Self::Marathon => write!(f, "the Marathon user interface"),
        }
    }
}

/// The reason why a node cannot get its SSH port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PortConflict {
    /// `owner` has the port already.
    Taken { port: u32, node: PortOwner, owner: PortOwner },
    /// The port would be above 65535.
    OutOfRange { port: u32, node: PortOwner },
}

impl PortConflict {
    /// Returns the node that needs another port.
    pub(super) fn owner_to_move(self) -> PortOwner {
        match self {
            Self::Taken { node, .. } | Self::OutOfRange { node, .. } => node,
        }
    }
}

impl fmt::Display for PortConflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Taken { port, node, owner } => {
                write!(f, "{node} would get the SSH port {port}, which belongs to {owner}")
            }
            Self::OutOfRange { port, node } => {
                write!(f, "{node} would get the SSH port {port}; the last port is 65535")
            }
        }
    }
}

/// Consecutive ports of consecutive owners.
#[derive(Clone, Copy, Debug)]
struct PortBlock {
    first: u32,
    count: u32,
    owner: fn(u32) -> PortOwner,
}

impl PortBlock {
    fn end(self) -> u32 {
        self.first + self.count
    }

    fn owner_of(self, port: u32) -> PortOwner {
        (self.owner)(port - self.first + 1)
    }
}

/// The consecutive SSH ports of a role's nodes.
#[derive(Clone, Copy, Debug)]
pub(super) struct SshPorts {
    pub(super) first: u32,
    pub(super) count: u32,
}

/// Finds conflicts of the nodes' SSH ports.
///
/// Of conflicts between the same two kinds of owners, only the first is returned.
pub(super) fn port_conflicts(masters: SshPorts, agents: SshPorts) -> Vec<PortConflict> {
    let fixed = |port: u16, owner| PortBlock { first: u32::from(port), count: 1, owner };
    let nodes = [
        PortBlock { first: masters.first, count: masters.count, owner: PortOwner::Master },
        PortBlock { first: agents.first, count: agents.count, owner: PortOwner::Agent },
    ];
    let others =
        [fixed(MESOS_PORT, |_| PortOwner::Mesos), fixed(MARATHON_PORT, |_| PortOwner::Marathon), nodes[0]];
    let mut conflicts = Vec::new();
    for (index, block) in nodes.into_iter().enumerate() {
        // Masters are compared with the user interfaces, agents with the masters too.
        for other in others.into_iter().take(2 + index) {
            let port = block.first.max(other.first);
            if port < block.end().min(other.end()) {
                let node = block.owner_of(port);
                let owner = other.owner_of(port);
                conflicts.push(PortConflict::Taken { port, node, owner });
            }
        }
        if block.end() > 1 << 16 {
            let port = block.first.max(1 << 16);
            conflicts.push(PortConflict::OutOfRange { port, node: block.owner_of(port) });
        }
    }
    conflicts
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn ports(first: u32, count: u32) -> SshPorts {
        SshPorts { first, count }
    }

    #[test]
    fn agent_2829_would_get_the_port_of_mesos() {
        assert_eq!(port_conflicts(ports(1222, 3), ports(2222, 2828)), []);
        let conflict =
            PortConflict::Taken { port: 5050, node: PortOwner::Agent(2829), owner: PortOwner::Mesos };
        assert_eq!(port_conflicts(ports(1222, 3), ports(2222, 2829)), [conflict]);
        assert_eq!(
            conflict.to_string(),
            "agent-2829 would get the SSH port 5050, which belongs to the Mesos user interface"
        );
    }

    #[test]
    fn master_1001_would_get_the_port_of_agent_1() {
        let conflict =
            PortConflict::Taken { port: 2222, node: PortOwner::Agent(1), owner: PortOwner::Master(1001) };
        assert_eq!(port_conflicts(ports(1222, 1001), ports(2222, 1)), [conflict]);
    }

    #[test]
    fn ports_end_at_65535() {
        assert_eq!(port_conflicts(ports(1222, 1), ports(65535, 1)), []);
        let conflict = PortConflict::OutOfRange { port: 65536, node: PortOwner::Agent(2) };
        assert_eq!(port_conflicts(ports(1222, 1), ports(65535, 2)), [conflict]);
    }

    proptest! {
        #[test]
        fn without_conflicts_every_port_is_distinct_and_exists(
            first_master in 1u32..65536, masters in 0u32..3000, first_agent in 1u32..65536, agents in 0u32..3000,
        ) {
            let all = (first_master..first_master + masters)
                .chain(first_agent..first_agent + agents)
                .chain([5050, 8080])
                .collect::<Vec<_>>();
            let distinct = all.iter().collect::<BTreeSet<_>>().len() == all.len();
            let exist = all.iter().all(|port| *port < 65536);
            prop_assert_eq!(port_conflicts(ports(first_master, masters), ports(first_agent, agents)).is_empty(), distinct && exist);
        }
    }
}
