//! The cloud's part of `mesostack restore --app`: its record, and the temporary disks from which agents copy volumes.

use super::{
    empty_plan, limits,
    snapshot_policies::{add_pause, add_return, deletion_before_copy},
};
use crate::{
    desired::{Desired, Needs},
    plan::Plan,
    record::{AppRestore, TagKind},
    state::{LimitedResource, Observed, Obstacle, Snapshot, TemporaryDisk},
    steps::{AttachTemporaryDisk, CreateTemporaryDisk, DeleteTemporaryDisk, DetachTemporaryDisk, WriteTags},
};

/// Plans to record the state of a restore, or with `None` its end.
pub fn plan_app_restore_record(desired: &Desired, observed: &Observed, restore: Option<&AppRestore>) -> Plan {
    let record = observed.record();
    let mut set = restore.map(AppRestore::tags).unwrap_or_default();
    let recorded = record.keys(TagKind::AppRestore).chain(record.keys(TagKind::VolumeSwitch));
    let drop = recorded.filter(|key| set.iter().all(|(wanted, _)| wanted != key)).collect::<Vec<_>>();
    set.retain(|tag| !record.has_tag(tag));
    let mut plan = empty_plan(desired, observed);
    if !set.is_empty() || !drop.is_empty() {
        plan.add(WriteTags { set, host_keys: Vec::new(), drop }, [], []);
    }
    plan
}

/// Reports the account's limits that temporary disks of all these snapshots would exceed together.
pub fn temporary_disk_obstacles(observed: &Observed, snapshots: &[&Snapshot]) -> Vec<Obstacle> {
    let mut needs = Needs::default();
    for snapshot in snapshots {
        if observed.snapshots.temporary_disks.iter().all(|disk| disk.snapshot != snapshot.id) {
            needs.add_new(LimitedResource::Volumes, 1);
            needs.add_new(LimitedResource::PrimaryStorage, snapshot.size_gib);
        }
    }
    let mut obstacles = Vec::new();
    limits::check(&needs, observed.known_allowance(), &mut obstacles);
    obstacles
}

/// Plans to delete the policies that would delete these snapshots during their copies. [`plan_policies_return`] undoes that.
pub fn plan_policies_pause(desired: &Desired, observed: &Observed, snapshots: &[&Snapshot]) -> Plan {
    let mut plan = empty_plan(desired, observed);
    let deletions = snapshots.iter().filter_map(|snapshot| deletion_before_copy(observed, snapshot));
    add_pause(observed, &mut plan, deletions, &[]);
    plan
}

/// Plans to set the policies that the cluster's record has, and that a mounted disk is known to lack.
pub fn plan_policies_return(desired: &Desired, observed: &Observed) -> Plan {
    let mut plan = empty_plan(desired, observed);
    add_return(desired, observed, &mut plan, &[]);
    plan
}

/// Plans to make a temporary disk with the data of a snapshot, unless that disk exists.
pub fn plan_temporary_disk(desired: &Desired, observed: &Observed, snapshot: &Snapshot) -> Plan {
    let mut plan = empty_plan(desired, observed);
    plan.add_obstacles(temporary_disk_obstacles(observed, &[snapshot]));
    plan.add(CreateTemporaryDisk { snapshot: snapshot.clone() }, [], []);
    plan
}

/// Plans to attach the temporary disk of a snapshot to an agent.
pub fn plan_temporary_disk_attachment(
    desired: &Desired,
    observed: &Observed,
    snapshot: &Snapshot,
    agent: &str,
) -> Plan {
    let mut plan = empty_plan(desired, observed);
    if let Some(temporary) =
        observed.snapshots.temporary_disks.iter().find(|disk| disk.snapshot == snapshot.id)
    {
        plan.add(
            AttachTemporaryDisk { disk: temporary.disk.reference.clone(), agent: agent.to_owned() },
            [],
            [],
        );
    }
    plan
}

/// Plans to detach all temporary disks, and to delete the disks that are not needed any more.
pub fn plan_temporary_disks_release(
    desired: &Desired,
    observed: &Observed,
    is_needed: impl Fn(&TemporaryDisk) -> bool,
) -> Plan {
    let mut plan = empty_plan(desired, observed);
    for temporary in &observed.snapshots.temporary_disks {
        let disk = temporary.disk.reference.clone();
        if !is_needed(temporary) {
            plan.add(DeleteTemporaryDisk { disk }, [], []);
        } else if temporary.disk.machine.is_some() {
            plan.add(DetachTemporaryDisk { disk }, [], []);
        }
    }
    plan
}
