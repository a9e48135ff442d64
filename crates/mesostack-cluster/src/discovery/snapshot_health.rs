//! The snapshots that a data disk should get, and the snapshots that have failed.

use std::collections::BTreeMap;

use cloudstack::{Id, resource};
use jiff::Timestamp;
use mesostack_config::SnapshotInterval;

use crate::{
    record::TagKind,
    state::{DataDisk, Observed, Snapshots},
};

/// The state of a snapshot that the cloud has given up.
const FAILED: &str = "Error";

/// Keeps the time of a listed snapshot in `failed`, if it is the newest failed snapshot of its disk.
pub(super) fn note_failure(failed: &mut BTreeMap<Id, Timestamp>, listed: &resource::Snapshot) {
    if listed.state == FAILED
        && let Some(created) = listed.created
    {
        let newest = failed.entry(listed.volume_id.clone()).or_insert(created);
        *newest = created.max(*newest);
    }
}

impl Snapshots {
    /// Returns the time of the disk's newest failed snapshot.
    pub fn last_failure(&self, disk: &DataDisk) -> Option<Timestamp> {
        self.failed.get(&disk.reference.id).copied()
    }

    /// Returns true if mesostack has set a policy of the disk.
    pub fn has_own_policy(&self, disk: &DataDisk) -> bool {
        self.policies_of(disk).iter().any(|policy| policy.own_since.is_some())
    }

    /// Returns the shortest interval of the disk's policies, including those of others.
    pub fn shortest_interval(&self, disk: &DataDisk) -> Option<SnapshotInterval> {
        self.policies_of(disk).iter().map(|policy| policy.interval).min()
    }
}

impl Observed {
    /// Returns true if the cluster has ever been applied with `[snapshots]`.
    pub fn has_had_snapshot_policies(&self) -> bool {
        self.record().has(TagKind::SnapshotPolicies)
    }
}
