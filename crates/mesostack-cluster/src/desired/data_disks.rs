//! The agents that get a data disk.

use mesostack_config::{DiskSize, Node, NodeName, Role, SnapshotInterval};

use super::{Desired, WantedMachine};
use crate::state::{Observed, Snapshot, SnapshotOrigin};

impl Desired {
    /// Returns true if one of the file's policies has taken the snapshot.
    pub(crate) fn has_policy_of(&self, snapshot: &Snapshot) -> bool {
        snapshot.origin == SnapshotOrigin::Policy
            && snapshot.interval.is_none_or(|one| self.spec.snapshots.contains_key(&one))
    }

    /// Lists the file's snapshot policies that an agent's present or next disk lacks. A policy of others is never overwritten.
    pub(crate) fn lacking_policies(
        &self,
        wanted: &WantedMachine,
        observed: &Observed,
    ) -> Vec<(SnapshotInterval, u32)> {
        let disk = observed.data_disks.by_agent.get(&wanted.host_name);
        let present = disk.map_or(&[][..], |disk| observed.snapshots.policies_of(disk));
        let lacks = |(interval, keep): &(SnapshotInterval, u32)| {
            let same = present.iter().find(|policy| policy.interval == *interval);
            // A repair works with an outdated file, so it changes no policy.
            same.is_none_or(|same| same.own_since.is_some() && same.keep != *keep && !self.is_repair())
        };
        let all = self.spec.snapshots.iter().map(|(interval, keep)| (*interval, *keep));
        all.filter(|_| self.changes.include(&wanted.node) && self.gets_data_disk(wanted, observed))
            .filter(lacks)
            .collect()
    }

    /// Returns the size in GiB that the file gives for the node's data disk. An extra agent has none.
    pub fn data_disk_gib(&self, node: &Node) -> Option<u64> {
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
