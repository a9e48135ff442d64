//! The masters' anti-affinity group. CloudStack cannot change the type of a group, so one of another type is deleted.

use mesostack_config::{AntiAffinity, Role};

use super::machines::MachineChanges;
use crate::{
    desired::Desired,
    plan::Plan,
    state::{AffinityGroup, Observed, Obstacle},
    steps::{CreateAffinityGroup, DeleteAffinityGroup},
};

/// Returns the cluster's group if the file asks for another type, or for none.
fn obsolete<'a>(desired: &Desired, observed: &'a Observed) -> Option<&'a AffinityGroup> {
    let wants_none = desired.spec.cluster.anti_affinity == AntiAffinity::None;
    let group = observed.affinity_group.as_ref();
    group.filter(|group| group.managed && (wants_none || group.name != desired.affinity_group))
}

pub(super) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    if let Some(group) = observed.affinity_group.as_ref().filter(|group| !group.managed) {
        let message = format!("affinity group {} exists and does not belong to this cluster", group.name);
        obstacles.push(Obstacle::new("cluster.name", message).with_help("choose another cluster.name"));
    }
    // Affinity groups have no zone.
    if let Some((group, zone)) =
        obsolete(desired, observed).zip(observed.zone_with_same_cluster_name.as_ref())
    {
        let message = format!(
            "affinity group {} cannot be deleted: the cluster of the same name in zone {} may use it",
            group.name, zone.name
        );
        let help = "restore `cluster.anti_affinity`, or delete the group in CloudStack";
        obstacles.push(Obstacle::new("cluster.anti_affinity", message).with_help(help));
    }
}

/// Adds the step that deletes an obsolete group. Its members keep running. A repair of other nodes leaves it.
pub(super) fn delete_step(
    (desired, observed): (&Desired, &Observed),
    machines: &MachineChanges<'_>,
    plan: &mut Plan,
) -> Option<usize> {
    if desired.changes.only.is_some()
        && machines.to_create.iter().all(|machine| machine.node.role == Role::Agent)
    {
        return None;
    }
    let AffinityGroup { id, name, .. } = obsolete(desired, observed)?;
    let why = format!("the file says anti_affinity = \"{}\"", desired.spec.cluster.anti_affinity.name());
    Some(plan.add(DeleteAffinityGroup { name: name.clone(), group: id.clone(), why: Some(why) }, [], []))
}

/// Adds the step that creates the group, if a new master needs it. It follows the step `deleted`, so that a cluster has one group.
pub(super) fn create_step(
    (desired, observed): (&Desired, &Observed),
    machines: &MachineChanges<'_>,
    deleted: Option<usize>,
    plan: &mut Plan,
) -> Option<usize> {
    let is_needed = machines.to_create.iter().any(|machine| desired.is_in_affinity_group(&machine.node));
    let non_strict = desired.spec.cluster.anti_affinity == AntiAffinity::NonStrict;
    (is_needed && (observed.affinity_group.is_none() || deleted.is_some())).then(|| {
        plan.add(CreateAffinityGroup { name: desired.affinity_group.clone(), non_strict }, deleted, [])
    })
}
