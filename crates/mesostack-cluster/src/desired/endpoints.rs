//! Addresses and host keys of the existing nodes.

use std::sync::Arc;

use mesostack_config::{Node, NodeName, Role};
use mesostack_node::NodeEndpoint;

use super::{Desired, Entrance};
use crate::state::{MachineState, Observed, VirtualMachine};

impl Desired {
    /// Returns the endpoints of the masters that run, also of those that the file removes.
    pub(crate) fn running_masters(&self, observed: &Observed) -> Arc<[NodeEndpoint]> {
        let masters = observed.machines.iter().filter(|machine| self.role_of(machine) == Some(Role::Master));
        masters.filter_map(|machine| self.endpoint(observed, machine, &Arc::default())).collect()
    }

    /// Returns the role of a machine's node. Returns `None` if the machine is no node of the cluster.
    pub(crate) fn role_of(&self, machine: &VirtualMachine) -> Option<Role> {
        Some(NodeName::of_host(self.cluster(), &machine.reference.name)?.role)
    }

    /// Returns a machine's node with the machine's address. The masters know that address, even if the file now says another one.
    pub(crate) fn node_of(&self, machine: &VirtualMachine) -> Option<Node> {
        let name = NodeName::of_host(self.cluster(), &machine.reference.name)?;
        let node = self.spec.node(name.role, name.number)?;
        Some(Node { address: machine.address.unwrap_or(node.address), ..node })
    }

    /// Returns the endpoint of a node whose machine runs, and whose host key is known.
    pub(crate) fn endpoint(
        &self,
        observed: &Observed,
        machine: &VirtualMachine,
        masters: &Arc<[NodeEndpoint]>,
    ) -> Option<NodeEndpoint> {
        if machine.state != MachineState::Running {
            return None;
        }
        let name = &machine.reference.name;
        let host_key = observed.record().trusted_host_key(name)?;
        Some(Entrance::of(observed, name)?.endpoint(self.node_of(machine)?, host_key, Arc::clone(masters)))
    }
}
