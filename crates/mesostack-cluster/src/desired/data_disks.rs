//! The agents that get a data disk.

use mesostack_config::{DiskSize, Node, NodeName, Role, SnapshotInterval};

use super::{Desired, WantedMachine};
use crate::state::{Observed, Snapshot, SnapshotOrigin, SnapshotPolicy};

impl Desired {
    /// Returns true if one of the file's policies has taken the snapshot.
    pub(crate) fn has_policy_of(&self, snapshot: &Snapshot) -> bool {
        snapshot.origin == SnapshotOrigin::Policy
            && snapshot.interval.is_none_or(|interval| self.spec.snapshots.contains_key(&interval))
    }

    /// Lists the snapshot policies that the disk of the agent's next machine has already, also those of others.
    pub(crate) fn policies_of_next_disk<'a>(
        &self,
        host_name: &str,
        observed: &'a Observed,
    ) -> &'a [SnapshotPolicy] {
        let disk = match self.restore().data_for(host_name) {
            Some(source) => source.existing_disk(),
            None => observed.data_disks.by_agent.get(host_name).map(|disk| &disk.reference),
        };
        // `discover` leaves the policies unread only if the file has none, or if there is no disk.
        disk.and_then(|disk| observed.snapshots.policies_of(disk)).unwrap_or_default()
    }

    /// Lists the file's snapshot policies that an agent's present or next disk lacks. A policy of others is never overwritten.
    pub(crate) fn lacking_policies(
        &self,
        wanted: &WantedMachine,
        observed: &Observed,
    ) -> Vec<(SnapshotInterval, u32)> {
        if !self.changes.include(&wanted.node) || !self.gets_data_disk(wanted, observed) {
            return Vec::new();
        }
        let present = self.policies_of_next_disk(&wanted.host_name, observed);
        let lacks = |(interval, keep): &(SnapshotInterval, u32)| {
            let same = present.iter().find(|policy| policy.interval == *interval);
            // A repair works with an outdated file, so it changes no policy.
            same.is_none_or(|same| same.own_since.is_some() && same.keep != *keep && !self.is_repair())
        };
        let all = self.spec.snapshots.iter().map(|(interval, keep)| (*interval, *keep));
        all.filter(lacks).collect()
    }

    /// Returns the size in GiB that the file gives for the node's data disk. An extra agent has none.
    pub fn data_disk_gib(&self, node: &Node) -> Option<u64> {
        let (_, size) = self.spec.cluster.agent_data_disk_of(node.group.as_deref());
        let is_extra = self.moves.is_extra(NodeName::from(node));
        if node.role == Role::Agent && !is_extra { size.map(DiskSize::gib) } else { None }
    }

    /// Returns the size in GiB of the empty data disk that is created with the node's next machine.
    pub(crate) fn new_data_disk_gib(&self, wanted: &WantedMachine, observed: &Observed) -> Option<u64> {
        let has_disk = observed.data_disks.by_agent.contains_key(&wanted.host_name);
        if has_disk || self.restore().data_for(&wanted.host_name).is_some() {
            return None;
        }
        self.data_disk_gib(&wanted.node)
    }

    /// Returns the size in GiB of the agent's present disk, or else of the restored or empty disk that the agent gets.
    pub(crate) fn next_disk_gib(&self, wanted: &WantedMachine, observed: &Observed) -> Option<u64> {
        if let Some(disk) = observed.data_disks.by_agent.get(&wanted.host_name) {
            return Some(disk.size_gib);
        }
        match self.restore().data_for(&wanted.host_name) {
            Some(source) => source.size_gib(observed),
            None => self.data_disk_gib(&wanted.node),
        }
    }

    /// Returns true if the node's next machine has a data disk. An agent keeps its disk even if the file no longer asks for one.
    pub(crate) fn gets_data_disk(&self, wanted: &WantedMachine, observed: &Observed) -> bool {
        self.data_disk_gib(&wanted.node).is_some()
            || self.has_volumes_on_data_disk(&wanted.host_name, observed)
    }

    /// Returns true if the agent's work directory is a data disk that exists, or a lost data disk that this command restores.
    pub(crate) fn has_volumes_on_data_disk(&self, host_name: &str, observed: &Observed) -> bool {
        let is_restored =
            observed.lost_data_disk(host_name).is_some() && self.restore().data_for(host_name).is_some();
        is_restored || observed.mounted_data_disk(host_name).is_some()
    }
}
