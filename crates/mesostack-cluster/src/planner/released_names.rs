//! The released forms of the planner's functions.

use super::{check_replacements, destroy_protection, disk_restores, marathon::plan_with_same_marathon};
use crate::{
    desired::Desired,
    plan::{Plan, Subjects},
    state::{Observed, Obstacle},
};

/// Plans like [`plan`](super::plan), for commands other than an upgrade: a new master must not run another version of Marathon.
///
/// If it would, `observed` gets the masters' image as that of new machines.
pub fn plan_keeping_marathon(desired: &Desired, observed: &mut Observed) -> Plan {
    plan_with_same_marathon(desired, observed).0
}

/// Plans the steps to `desired`, including the restore of its disks. Chooses the image as [`plan_keeping_marathon`] does.
pub fn plan_disk_restores(desired: &Desired, observed: &mut Observed) -> Plan {
    disk_restores::plan_disk_restores(desired, observed).0
}

/// Returns the reasons why the cloud cannot give these nodes new machines.
pub fn replacement_obstacles(desired: &Desired, observed: &Observed, host_names: &[String]) -> Vec<Obstacle> {
    let mut obstacles = Vec::new();
    check_replacements(desired, observed, host_names, &mut obstacles, &mut Subjects::default());
    obstacles
}

impl Plan {
    /// Adds the step that turns `cluster.prevent_destroy` on or off as the file says.
    pub fn apply_prevent_destroy(&mut self, desired: &Desired, observed: &Observed) {
        destroy_protection::add_step(desired, observed, self, &mut Subjects::default());
    }
}
