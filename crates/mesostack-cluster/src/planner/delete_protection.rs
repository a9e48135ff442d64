//! Machines and data disks that CloudStack refuses to remove, since they have delete protection.

use crate::{
    plan::Plan,
    state::{Observed, Obstacle, join_first_few},
    steps::{Action, DeleteDataDisk, Destroy, Discard},
};

/// Replaces the steps of a plan by an obstacle if they would remove something that is protected.
pub(super) fn refuse(observed: &Observed, plan: &mut Plan) {
    let protected = plan.steps.iter().filter_map(|step| match &step.action {
        Action::Discard(Discard { host_name, machine, .. })
        | Action::Destroy(Destroy { host_name, machine }) => {
            observed.protected_machines.contains(machine).then(|| host_name.clone())
        }
        Action::DeleteDataDisk(DeleteDataDisk { disk, .. }) => {
            observed.data_disks.protected.contains(&disk.id).then(|| format!("the data disk {}", disk.name))
        }
        _ => None,
    });
    if let Some(obstacle) = obstacle(protected) {
        plan.steps.clear();
        plan.obstacles.push(obstacle);
    }
}

/// Returns an obstacle if one of these machines, which later plans replace, is protected.
pub(super) fn protection_obstacle(observed: &Observed, host_names: &[String]) -> Option<Obstacle> {
    let is_protected = |name: &&String| {
        observed.machine(name).is_some_and(|one| observed.protected_machines.contains(&one.reference.id))
    };
    obstacle(host_names.iter().filter(is_protected).cloned())
}

fn obstacle(protected: impl Iterator<Item = String>) -> Option<Obstacle> {
    let names = join_first_few(protected);
    let message = format!("the command would remove what has delete protection: {names}");
    let help = "turn the protection off in CloudStack: `updateVirtualMachine` or `updateVolume` with `deleteprotection=false`";
    (!names.is_empty()).then(|| Obstacle::new("cluster", message).with_help(help))
}
