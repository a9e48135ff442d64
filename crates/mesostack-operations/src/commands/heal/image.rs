//! The image of the virtual machines that a repair creates.

use mesostack_cluster::{Desired, Observed};
use mesostack_node::Status;

use super::Repair;
use crate::change::{running_image, use_image};

/// Makes a repair use the image that the cluster runs, as long as the cloud has it.
///
/// The newest image may be untested, or have another Marathon. So a master gets the image of the leading Marathon. Otherwise
/// the most frequent image of the node's role counts.
pub(crate) fn keep_running_image(
    observed: &mut Observed,
    desired: &Desired,
    repair: &Repair,
    status: &Status,
) {
    let role = repair.nodes().first().map(|node| node.role);
    let leader = status.leading_marathon.as_deref();
    use_image(observed, role.and_then(|role| running_image(desired, observed, role, leader)));
}
