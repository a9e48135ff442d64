//! The agents that get a data disk.

use mesostack_config::{DiskSize, Node, NodeName, Role};

use super::{Desired, WantedMachine};
use crate::state::Observed;

impl Desired {
    /// Returns the size in GiB that the file gives for the node's data disk. An extra agent has none.
    pub(crate) fn data_disk_gib(&self, node: &Node) -> Option<u64> {
        let (_, size) = self.spec.cluster.agent_data_disk_of(node.group.as_deref());
        let is_extra = self.moves.is_extra(NodeName { role: node.role, number: node.number });
        size.filter(|_| node.role == Role::Agent && !is_extra).map(DiskSize::gib)
    }

    /// Returns the size in GiB of the data disk that is created with the node's next machine.
    pub(crate) fn new_data_disk_gib(&self, wanted: &WantedMachine, observed: &Observed) -> Option<u64> {
        self.data_disk_gib(&wanted.node)
            .filter(|_| !observed.data_disks.by_agent.contains_key(&wanted.host_name))
    }

    /// Returns true if the node's next machine has a data disk. An agent keeps its disk even if the file no longer asks for one.
    pub(crate) fn gets_data_disk(&self, wanted: &WantedMachine, observed: &Observed) -> bool {
        self.data_disk_gib(&wanted.node).is_some() || observed.mounted_data_disk(&wanted.host_name).is_some()
    }
}
