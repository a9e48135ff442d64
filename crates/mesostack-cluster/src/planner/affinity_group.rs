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
    if let Some(group) = &observed.affinity_group
        && !group.managed
    {
        obstacles.push(AffinityGroupObstacle::OfOthers { group: &group.name }.into());
    }
    // Affinity groups have no zone.
    if let Some(group) = obsolete(desired, observed)
        && let Some(zone) = &observed.zone_with_same_cluster_name
    {
        obstacles.push(AffinityGroupObstacle::SharedWithZone { group: &group.name, zone: &zone.name }.into());
    }
}

/// Adds the step that deletes an obsolete group. Its members keep running. A repair of other nodes leaves it.
pub(super) fn delete_step(
    desired: &Desired,
    observed: &Observed,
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
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    deleted: Option<usize>,
    plan: &mut Plan,
) -> Option<usize> {
    let is_needed = machines.to_create.iter().any(|machine| desired.is_in_affinity_group(&machine.node));
    let has_group = observed.affinity_group.is_some() && deleted.is_none();
    if !is_needed || has_group {
        return None;
    }
    let non_strict = desired.spec.cluster.anti_affinity == AntiAffinity::NonStrict;
    Some(plan.add(CreateAffinityGroup { name: desired.affinity_group.clone(), non_strict }, deleted, []))
}

/// A group that the plan must not change.
#[derive(Debug, thiserror::Error)]
enum AffinityGroupObstacle<'a> {
    #[error("affinity group {group} exists and does not belong to this cluster")]
    OfOthers { group: &'a str },
    #[error(
        "affinity group {group} cannot be deleted: the cluster of the same name in zone {zone} may use it"
    )]
    SharedWithZone { group: &'a str, zone: &'a str },
}

impl From<AffinityGroupObstacle<'_>> for Obstacle {
    fn from(obstacle: AffinityGroupObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            AffinityGroupObstacle::OfOthers { .. } => {
                Self::new("cluster.name", message).with_help("choose another cluster.name")
            }
            AffinityGroupObstacle::SharedWithZone { .. } => Self::new("cluster.anti_affinity", message)
                .with_help("restore `cluster.anti_affinity`, or delete the group in CloudStack"),
        }
    }
}
