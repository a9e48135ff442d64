//! The part of a plan that only a released signature needs.

use super::{Plan, machine_difference::NEW_MACHINE, remark::RUNNING_JOBS};

impl Plan {
    /// Returns the remarks on how new machines differ from present machines.
    ///
    /// The released `UpgradeOverview::text` has only a `Plan`, whose remarks are texts. All other code keeps the differences as
    /// values of [`MachineDifference`](super::MachineDifference).
    pub fn machine_differences(&self) -> Vec<String> {
        self.remarks.iter().filter(|remark| remark.starts_with(NEW_MACHINE)).cloned().collect()
    }

    /// Returns the remark on running jobs, for the released `UpgradeOverview::text`.
    pub fn remark_on_jobs(&self) -> Option<String> {
        self.remarks.iter().find(|remark| remark.starts_with(RUNNING_JOBS)).cloned()
    }
}
