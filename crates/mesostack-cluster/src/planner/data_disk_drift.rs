//! Data disks that differ from the file, that are kept without their agents, or that begin empty.

use std::collections::BTreeMap;

use mesostack_config::NodeName;

use super::{
    data_disks::{in_use_elsewhere, is_given_up},
    replacement_advice::checked,
};
use crate::{
    desired::{Desired, WantedMachine},
    plan::{DifferenceKind, Drift, DriftEntry, MachineDifference, Plan, Remark},
    planner::machines::MachineChanges,
    record::Entry,
    state::{DataDisk, Observed},
    storage::lost_disks::{DiskLoss, LostDisk},
};

/// A difference between an agent's disk and the file. The order of the fields sorts the drift.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct DiskDrift {
    what: String,
    note: String,
}

/// Reports agents whose disks differ from the file, and the disks that are kept without their agents.
pub(super) fn describe(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    plan: &mut Plan,
) {
    let mut differences = BTreeMap::<DiskDrift, Vec<String>>::new();
    for wanted in &desired.machines {
        let keeps_machine =
            observed.machine(&wanted.host_name).is_some() && !machines.destroys(&wanted.host_name);
        if keeps_machine && let Some(entry) = unusable_disk(desired, observed, wanted) {
            plan.drift.push(entry);
            continue;
        }
        let difference = if keeps_machine {
            of_present_machine(desired, observed, wanted)
        } else {
            of_next_machine(desired, observed, wanted)
        };
        if let Some(difference) = difference {
            differences.entry(difference).or_default().push(wanted.node.name());
        }
    }
    for (DiskDrift { what, note }, agents) in differences {
        plan.add_changed(format!("{} {what}", agents.join(", ")), note);
    }
    add_remarks(desired, observed, machines, plan);
}

/// Returns the reason why the agent's present machine cannot use its disk.
fn unusable_disk(desired: &Desired, observed: &Observed, wanted: &WantedMachine) -> Option<DriftEntry> {
    let name = &wanted.host_name;
    if let Some(disk) = observed.mounted_data_disk(name) {
        let what = in_use_elsewhere(name, disk, observed)?.message;
        let note = "the agent cannot work without its disk; unmount and detach the disk there, and apply \
                 again";
        return Some(DriftEntry::Other(Drift::unresolved(what, note)));
    }
    if observed.record().node(name).data_disk.is_none() {
        let DiskDrift { what, note } = unrecorded_disk(desired, observed, wanted)?;
        return Some(DriftEntry::Other(Drift::unresolved(what, note)));
    }
    let lost = LostDisk::of(desired, wanted, observed);
    if let Some(lost) = lost.as_ref().filter(|lost| lost.needs_decision) {
        return Some(DriftEntry::LostDisk { loss: DiskLoss::InCloud(lost.clone()), remedy: lost.remedy() });
    }
    let advice =
        format!("otherwise `mesostack replace {}` gives the agent an empty disk", wanted.node.name());
    let note = format!(
        "the agent cannot start. CloudStack can recover a destroyed volume until it expunges the \
                 volume; {}",
        checked(desired, observed, &[wanted], &advice)
    );
    Some(match lost {
        Some(lost) => DriftEntry::LostDisk { loss: DiskLoss::InCloud(lost), remedy: note },
        None => DriftEntry::Other(Drift::unresolved(format!("the data disk of {name} is gone"), note)),
    })
}

/// Describes a disk that the file asks for and that is attached to its agent, although the record names no disk.
fn unrecorded_disk(desired: &Desired, observed: &Observed, wanted: &WantedMachine) -> Option<DiskDrift> {
    let name = &wanted.host_name;
    let disk = observed.data_disks.by_agent.get(name)?;
    let machine = observed.machine(name)?;
    if desired.data_disk_gib(&wanted.node).is_none() || !disk.is_attached_to(&machine.reference.id) {
        return None;
    }
    let (key, id) = Entry::DataDisk(name, &disk.reference.id).tag();
    let tag = match observed.group_of_record() {
        Some(group) => format!("the tag {key} of the security group {group}"),
        None => format!("the network tag {key}"),
    };
    Some(DiskDrift {
        what: format!("the data disk of {name} is attached, but no tag of the network names the disk"),
        note: format!("if the agent mounts that disk, write {id} into {tag} in CloudStack"),
    })
}

/// Compares the disk that the agent mounts with the file.
fn of_present_machine(desired: &Desired, observed: &Observed, wanted: &WantedMachine) -> Option<DiskDrift> {
    let wanted_gib = desired.data_disk_gib(&wanted.node);
    match observed.mounted_data_disk(&wanted.host_name) {
        Some(disk) => size_difference(disk.size_gib, wanted_gib),
        None if wanted_gib.is_some() => {
            let advice = "`mesostack replace NODE` gives an agent a new machine with a data disk";
            Some(DiskDrift {
                what: "without a data disk".to_owned(),
                note: checked(desired, observed, &[wanted], advice),
            })
        }
        None => None,
    }
}

/// Compares the kept or restored disk that the agent's next machine gets with the file.
fn of_next_machine(desired: &Desired, observed: &Observed, wanted: &WantedMachine) -> Option<DiskDrift> {
    if !desired.gets_data_disk(wanted, observed) {
        return None;
    }
    let disk_gib = match observed.data_disks.by_agent.get(&wanted.host_name) {
        Some(disk) => disk.size_gib,
        None => desired.restore().data_for(&wanted.host_name)?.size_gib(observed)?,
    };
    size_difference(disk_gib, desired.data_disk_gib(&wanted.node))
}

fn size_difference(disk_gib: u64, wanted_gib: Option<u64>) -> Option<DiskDrift> {
    match wanted_gib {
        None => Some(DiskDrift {
            what: "with a data disk that the file does not ask for".to_owned(),
            note: "an agent keeps its disk until it is removed".to_owned(),
        }),
        Some(gib) if gib != disk_gib => Some(DiskDrift {
            what: format!("with a data disk of {disk_gib}GB instead of {gib}GB"),
            note: "not changed; after a volume is enlarged in the cloud, its file system grows at the next \
                 boot"
                .to_owned(),
        }),
        Some(_) => None,
    }
}

/// Adds the remarks on empty disks that follow disks with data, and on disks that stay without their agents.
fn add_remarks(desired: &Desired, observed: &Observed, machines: &MachineChanges<'_>, plan: &mut Plan) {
    for wanted in &machines.to_create {
        if let Some(difference) = empty_disk(desired, observed, wanted) {
            plan.add_remark(Remark::NewMachine { difference });
        }
    }

    let disks = &observed.data_disks.by_agent;
    if !desired.changes.delete_data_disks {
        add_kept_remark(
            machines.to_remove.iter().filter_map(|machine| disks.get(&machine.reference.name)),
            plan,
        );
    }
    for (agent, disk) in disks {
        if is_given_up(agent, desired, observed) {
            plan.add_remark(Remark::LostAgentGivenUp {
                agent: agent.clone(),
                disk: disk.reference.name.clone(),
            });
        }
    }
}

/// Says that a new machine gets an empty disk, if an agent of its name had data.
pub(super) fn empty_disk(
    desired: &Desired,
    observed: &Observed,
    wanted: &WantedMachine,
) -> Option<MachineDifference> {
    desired.new_data_disk_gib(wanted, observed)?;
    // A restore says itself which disks it leaves empty.
    if desired.restore().disks.contains_key(&wanted.host_name) {
        return None;
    }
    match (LostDisk::of(desired, wanted, observed), observed.snapshots.of(&wanted.host_name).first()) {
        (Some(lost), None) => Some(MachineDifference::after_loss(&lost)),
        (None, Some(newest)) => Some(MachineDifference {
            nodes: vec![NodeName::from(&wanted.node)],
            kind: DifferenceKind::EmptyDiskDespiteSnapshot { newest: newest.clone() },
        }),
        _ => None,
    }
}

/// Says that these disks outlast their agents, if there are any.
pub(super) fn add_kept_remark<'a>(disks: impl Iterator<Item = &'a DataDisk>, plan: &mut Plan) {
    let names = disks.map(|disk| disk.reference.name.as_str()).collect::<Vec<_>>();
    if !names.is_empty() {
        plan.add_remark(Remark::DataDisksKept { names: names.into_iter().map(str::to_owned).collect() });
    }
}
