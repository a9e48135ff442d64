//! The snapshots that a data disk should get, and the snapshots that have failed.

use cloudstack::resource;
use jiff::Timestamp;
use mesostack_config::SnapshotInterval;

use crate::{
    record::RecordedPolicies,
    state::{DataDisk, Observed, Snapshots, snapshot_progress::Progress},
};

impl Snapshots {
    /// Notes a listed snapshot that runs, has failed or is stuck. Newer snapshots have to come first.
    pub(super) fn note_progress(&mut self, listed: &resource::Snapshot, now: Timestamp) {
        let Some(created) = listed.created else { return };
        let disk = listed.volume_id.clone();
        match Progress::of(listed, now) {
            Progress::Failed => self.failed.entry(disk).or_default().push(created),
            Progress::Stuck => {
                self.stuck.insert(disk, created);
            }
            Progress::Running => self.booked_gib += listed.virtual_size >> 30,
            Progress::Finished | Progress::Unusable => {}
        }
    }

    /// Returns the times of the disk's failed snapshots, the newest first.
    pub fn failures(&self, disk: &DataDisk) -> &[Timestamp] {
        self.failed.get(&disk.reference.id).map_or(&[], Vec::as_slice)
    }

    /// Returns the time of a snapshot of the disk that the cloud has neither finished nor given up in time.
    pub fn stuck_since(&self, disk: &DataDisk) -> Option<Timestamp> {
        self.stuck.get(&disk.reference.id).copied()
    }

    /// Returns whether mesostack has set a policy of the disk, or `None` if the policies are not known.
    pub fn own_policy_exists(&self, disk: &DataDisk) -> Option<bool> {
        Some(self.policies_of(&disk.reference)?.iter().any(|policy| policy.own_since.is_some()))
    }

    /// Returns the shortest interval of the disk's policies, including those of others.
    pub fn shortest_interval(&self, disk: &DataDisk) -> Option<SnapshotInterval> {
        self.policies_of(&disk.reference)?.iter().map(|policy| policy.interval).min()
    }
}

impl Observed {
    /// Returns true if the cluster has ever been applied with `[snapshots]`.
    pub fn has_had_snapshot_policies(&self) -> bool {
        self.record().policies != RecordedPolicies::NeverApplied
    }
}
