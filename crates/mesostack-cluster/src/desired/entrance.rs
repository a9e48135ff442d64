//! The addresses at which operators and clients reach the nodes.

use std::{net::Ipv4Addr, sync::Arc};

use mesostack_config::{Node, NodeName, Role};
use mesostack_node::{NodeEndpoint, SSH_PORT};
use remote::HostKey;

use crate::state::{MachineState, Observed};

/// The way from outside to one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entrance {
    /// The cluster's public address, with the node's forwarded port or through a master.
    PublicAddress(Ipv4Addr),
    /// The address of the node's own machine in a shared network.
    Machine(Ipv4Addr),
    /// A node in a shared network has no machine. Its earlier address can belong to somebody else by now.
    NoMachine,
}

impl Entrance {
    /// Returns the way to the node with this host name. Returns `None` if the cluster lacks its public address.
    pub fn of(observed: &Observed, host_name: &str) -> Option<Self> {
        let public = observed.public_address().map(|public| public.address);
        let of_machine = observed.machine(host_name).and_then(|machine| observed.machine_address(machine));
        Self::choose(observed, public, of_machine)
    }

    /// Chooses between the cluster's public address and the address of a node's machine, either of which a run may have changed.
    pub(crate) fn choose(
        observed: &Observed,
        public: Option<Ipv4Addr>,
        of_machine: Option<Ipv4Addr>,
    ) -> Option<Self> {
        match observed.shared_network {
            None => public.map(Self::PublicAddress),
            Some(_) => Some(of_machine.map_or(Self::NoMachine, Self::Machine)),
        }
    }

    /// Lists the addresses at which Mesos, Marathon and the ingress answer: the public address, or else the addresses of the
    /// masters' machines. Masters that run come first.
    pub fn of_clients(observed: &Observed) -> Vec<Ipv4Addr> {
        if observed.shared_network.is_none() {
            return Vec::from_iter(observed.public_address().map(|public| public.address));
        }
        let cluster = observed.record().cluster.as_deref().unwrap_or_default();
        let masters = observed.machines.iter().filter_map(|machine| {
            let name = NodeName::of_host(cluster, &machine.reference.name)
                .filter(|name| name.role == Role::Master)?;
            Some((machine.state != MachineState::Running, name, observed.machine_address(machine)?))
        });
        let mut masters = masters.collect::<Vec<_>>();
        masters.sort();
        masters.into_iter().map(|(_, _, address)| address).collect()
    }

    pub(crate) fn address(self) -> Option<Ipv4Addr> {
        match self {
            Self::PublicAddress(address) | Self::Machine(address) => Some(address),
            Self::NoMachine => None,
        }
    }

    /// Returns the port at which a node's SSH server answers at that address.
    pub(crate) fn ssh_port(self, node: &Node) -> Option<u16> {
        match self {
            Self::PublicAddress(_) => node.ssh_port,
            Self::Machine(_) => Some(SSH_PORT),
            Self::NoMachine => None,
        }
    }

    /// Returns the endpoint of the node.
    pub fn endpoint(self, node: Node, host_key: HostKey, masters: Arc<[NodeEndpoint]>) -> NodeEndpoint {
        let public_address = self.address().unwrap_or(Ipv4Addr::UNSPECIFIED);
        let node = Node { ssh_port: self.ssh_port(&node), ..node };
        NodeEndpoint { node, public_address, host_key, masters }
    }
}
