//! The released methods of [`Snapshots`], which do not tell "not read" from "none".

use super::{DataDisk, Snapshots};

impl Snapshots {
    /// Returns true if an empty disk for this agent needs the user's decision.
    pub fn may_exist_for(&self, host_name: &str) -> bool {
        self.is_forbidden || !self.of(host_name).is_empty()
    }

    /// Returns true if the disk is known to have a policy that mesostack has set.
    pub fn has_own_policy(&self, disk: &DataDisk) -> bool {
        self.own_policy_exists(disk) == Some(true)
    }
}
