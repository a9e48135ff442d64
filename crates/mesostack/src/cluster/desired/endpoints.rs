//! Addresses and host keys of the existing nodes.

use std::sync::Arc;

use super::Desired;
use crate::{
    cluster::state::{MachineState, Observed, VirtualMachine, identity},
    config::{Node, Role},
    node::NodeEndpoint,
};

impl Desired {
    /// Returns the endpoints of the masters that run, also of those that the file removes.
    pub(crate) fn running_masters(&self, observed: &Observed) -> Arc<[NodeEndpoint]> {
        let masters = observed.machines.iter().filter(|machine| self.role_of(machine) == Some(Role::Master));
        masters.filter_map(|machine| self.endpoint(observed, machine, &Arc::default())).collect()
    }

    /// Returns the role of a machine's node. Returns `None` if the machine is no node of the cluster.
    pub(in crate::cluster) fn role_of(&self, machine: &VirtualMachine) -> Option<Role> {
        Some(identity::node_of(self.cluster(), &machine.reference.name)?.role)
    }

    /// Returns the endpoint of a node whose machine runs, and whose host key is known.
    pub(in crate::cluster) fn endpoint(
        &self,
        observed: &Observed,
        machine: &VirtualMachine,
        masters: &Arc<[NodeEndpoint]>,
    ) -> Option<NodeEndpoint> {
        let host_name = &machine.reference.name;
        let name = identity::node_of(self.cluster(), host_name)?;
        let node =
            self.spec.node(name.role, name.number).filter(|_| machine.state == MachineState::Running)?;
        Some(NodeEndpoint {
            node: Node { address: machine.address.unwrap_or(node.address), ..node },
            public_address: observed.public_address()?.address,
            host_key: observed.record().host_key(host_name)?.parse().ok()?,
            masters: Arc::clone(masters),
        })
    }
}
