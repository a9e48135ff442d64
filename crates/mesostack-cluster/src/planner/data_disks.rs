//! Data disks of agents, and agents that Mesos has to forget. Their steps are inserted beside those of the agents' machines.

use std::collections::BTreeMap;

use mesostack_config::{Node, NodeName, Role};

use super::{data_disk_drift, insertions::Insertions};
use crate::{
    desired::{Desired, WantedMachine},
    plan::{ObstacleEntry, Plan, Remark},
    state::{DataDisk, MachineState, Observed, Obstacle},
    steps::{Action, AttachDataDisk, CreateDataDisk, DeleteDataDisk, RemoveLostAgent},
    storage::lost_disks::{DiskLoss, LostDisk},
};

/// Reports disks that new machines cannot get.
pub(super) fn check(desired: &Desired, observed: &Observed, new: &[&WantedMachine]) -> Vec<ObstacleEntry> {
    let disks = &observed.data_disks;
    let mut entries = disks.conflicts.iter().cloned().map(ObstacleEntry::Other).collect::<Vec<_>>();
    let lost = new
        .iter()
        .filter_map(|wanted| LostDisk::of(desired, wanted, observed))
        .filter(|lost| lost.needs_decision);
    for disk in lost {
        entries.push(ObstacleEntry::LostDisk { remedy: disk.remedy(), loss: DiskLoss::InCloud(disk) });
    }
    let mut obstacles = Vec::new();
    let mut lacking = BTreeMap::new();
    for wanted in new.iter().filter(|wanted| desired.gets_data_disk(wanted, observed)) {
        match (disks.by_agent.get(&wanted.host_name), desired.new_data_disk_gib(wanted, observed)) {
            (Some(disk), _) => obstacles.extend(in_use_elsewhere(&wanted.host_name, disk, observed)),
            (None, gib) => lacking.extend(gib.and_then(|gib| disks.offerings.get_key_value(&gib))),
        }
    }
    obstacles.extend(lacking.into_values().filter_map(|offering| offering.clone().err()));
    let deleted = disks.by_agent.iter().filter(|(agent, _)| is_deleted(agent, desired, observed));
    obstacles.extend(deleted.filter_map(|(agent, disk)| in_use_elsewhere(agent, disk, observed)));
    entries.extend(obstacles.into_iter().map(ObstacleEntry::Other));
    entries
}

/// Refuses a disk that somebody has attached to another machine than its agent's.
pub(super) fn in_use_elsewhere(agent: &str, disk: &DataDisk, observed: &Observed) -> Option<Obstacle> {
    let own =
        observed.machine(agent).or(observed.removed.retired.get(agent)).map(|machine| &machine.reference.id);
    let other =
        disk.machine.as_ref().filter(|machine| Some(&machine.id) != own && !disk.is_machine_destroyed)?;
    Some(
        DataDiskObstacle::AttachedElsewhere { disk: &disk.reference.name, agent, machine: &other.name }
            .into(),
    )
}

/// Returns true if the command deletes the disk, since no agent of the file uses it or is to get it.
fn is_deleted(agent: &str, desired: &Desired, observed: &Observed) -> bool {
    desired.changes.delete_data_disks
        && match desired.machine(agent) {
            Some(wanted) => !desired.gets_data_disk(wanted, observed),
            None => !is_given_up(agent, desired, observed),
        }
}

/// Returns true if a lost agent with a data disk does not return, and the command does not name it. The file then has no place
/// for the agent. The plan removes the agent and says so, but keeps the disk: nobody can say which persistent volumes it has.
pub(super) fn is_given_up(agent: &str, desired: &Desired, observed: &Observed) -> bool {
    if desired.machine(agent).is_some() {
        return false;
    }
    observed.node(desired.cluster(), agent).is_some_and(|node| {
        node.is_missing() && node.data_disk.is_some() && !desired.changes.remove.contains(&node.name)
    })
}

/// The steps of a plan that are about one machine.
#[derive(Debug, Default)]
pub(super) struct MachineSteps {
    all: Vec<usize>,
    pub(super) removal: Option<usize>,
    pub(super) creation: Option<usize>,
    pub(super) attachment: Option<usize>,
    pub(super) start: Option<usize>,
}

pub(super) fn steps_by_machine(plan: &Plan) -> BTreeMap<&str, MachineSteps> {
    let mut by_machine = BTreeMap::<_, MachineSteps>::new();
    for (index, action) in plan.steps.iter().map(|step| &step.action).enumerate() {
        let Some(host_name) = action.host_name() else { continue };
        let steps = by_machine.entry(host_name).or_default();
        steps.all.push(index);
        match action {
            Action::Discard(_) | Action::Destroy(_) => steps.removal = Some(index),
            Action::AttachDataDisk(_) => steps.attachment = Some(index),
            Action::Start(_) => steps.start = Some(index),
            _ if action.creates_machine() => steps.creation = Some(index),
            _ => {}
        }
    }
    by_machine
}

/// Inserts the steps for data disks and for lost agents into a plan that is otherwise complete.
pub(super) fn insert_steps(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let by_machine = steps_by_machine(plan);
    let no_steps = MachineSteps::default();
    let steps_of = |host_name: &str| by_machine.get(host_name).unwrap_or(&no_steps);
    let write_tags = plan.steps.iter().position(|step| matches!(step.action, Action::WriteTags(_)));
    let masters_to_ask = desired.masters().any(|wanted| observed.is_in_service(&wanted.host_name));
    let mut insertions = Insertions::default();
    let agents = desired.machines.iter().filter(|wanted| !wanted.is_master());
    for wanted in agents.filter(|wanted| desired.changes.include(&wanted.node)) {
        let steps = steps_of(&wanted.host_name);
        if masters_to_ask {
            insert_removal_from_mesos(desired, wanted, observed, steps, &mut insertions);
        }
        if steps.creation.is_some() && desired.gets_data_disk(wanted, observed) {
            // The tags of a new machine name its disk.
            if let Some(creation) = creation(desired, wanted, observed) {
                insertions.first(creation, steps.all.clone(), Vec::from_iter(write_tags));
            }
            insert_attachment(desired, wanted, observed, steps, &mut insertions);
        } else if observed.has_detached_disk(&wanted.host_name) {
            insert_attachment(desired, wanted, observed, steps, &mut insertions);
        }
    }
    for (agent, disk) in &observed.data_disks.by_agent {
        let removal = steps_of(agent).removal;
        if is_deleted(agent, desired, observed) {
            insert_deletion(Some(agent), disk, removal, Occasion::Apply, &mut insertions);
        } else if masters_to_ask
            && desired.machine(agent).is_none()
            && let Some(removal) = removal
            && let Some(name) = NodeName::of_host(desired.cluster(), agent)
            && let Some(node) = desired.spec.node(Role::Agent, name.number)
        {
            insertions.after(removal, removal_from_mesos(agent, node, observed));
        }
    }
    insert_deletion_after_restores(desired, observed, Occasion::Apply, &mut insertions);
    if desired.changes.only.is_none() {
        for disk in &observed.data_disks.duplicates {
            insert_deletion(None, disk, None, Occasion::Apply, &mut insertions);
        }
    }
    insertions.insert_into(plan);
}

/// Inserts the deletion of the disks into the plan that removes the cluster, or says that they are kept.
pub(super) fn insert_destruction(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let deletes = desired.changes.delete_data_disks;
    let by_machine = steps_by_machine(plan);
    let mut insertions = Insertions::default();
    let disks = &observed.data_disks;
    let mut obstacles = Vec::new();
    for (agent, disk) in disks.by_agent.iter().filter(|(_, disk)| deletes || !disk.is_tagged) {
        obstacles.extend(in_use_elsewhere(agent, disk, observed));
        let removal = by_machine.get(agent.as_str()).and_then(|steps| steps.removal);
        insert_deletion(Some(agent), disk, removal, Occasion::Destruction, &mut insertions);
    }
    insert_deletion_after_restores(desired, observed, Occasion::Destruction, &mut insertions);
    for disk in &disks.duplicates {
        insert_deletion(None, disk, None, Occasion::Destruction, &mut insertions);
    }
    insertions.insert_into(plan);
    if !deletes {
        data_disk_drift::add_kept_remark(disks.by_agent.values().filter(|disk| disk.is_tagged), plan);
        let of_restores = observed.snapshots.former_disks.iter().chain(&observed.snapshots.unused_copies);
        let ids = of_restores.map(|(_, disk)| disk.reference.id.clone()).collect::<Vec<_>>();
        if !ids.is_empty() {
            plan.add_remark(Remark::DisksOfRestoresKept { ids });
        }
    }
    if !obstacles.is_empty() {
        plan.steps = Vec::new();
        plan.obstacles.clear();
        plan.add_obstacles(obstacles);
    }
}

/// The kind of plan that deletes a disk.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Occasion {
    Apply,
    Destruction,
}

/// Inserts the deletion of the disks that restores have left, if the command deletes disks.
fn insert_deletion_after_restores(
    desired: &Desired,
    observed: &Observed,
    occasion: Occasion,
    insertions: &mut Insertions,
) {
    if !desired.changes.delete_data_disks {
        return;
    }
    let former = observed.snapshots.former_disks.iter().filter(|(_, disk)| disk.machine.is_none());
    for (agent, disk) in former.chain(&observed.snapshots.unused_copies) {
        insert_deletion(Some(agent), disk, None, occasion, insertions);
    }
}

/// Inserts the deletion of a disk after the step `removal`, which removes the disk's machine.
fn insert_deletion(
    agent: Option<&String>,
    disk: &DataDisk,
    removal: Option<usize>,
    occasion: Occasion,
    insertions: &mut Insertions,
) {
    let with_cluster = occasion == Occasion::Destruction;
    let deletion = DeleteDataDisk { agent: agent.cloned(), disk: disk.reference.clone(), with_cluster };
    match removal {
        Some(removal) => insertions.after(removal, deletion),
        None => insertions.first(deletion, Vec::new(), Vec::new()),
    }
}

/// Returns the step that creates an agent's disk or finishes its creation. Returns `None` if the disk is complete.
fn creation(desired: &Desired, wanted: &WantedMachine, observed: &Observed) -> Option<CreateDataDisk> {
    let disks = &observed.data_disks;
    let host_name = wanted.host_name.clone();
    if let Some(disk) = disks.by_agent.get(&host_name) {
        if disk.is_tagged {
            return None;
        }
        return Some(CreateDataDisk { host_name, size_gib: disk.size_gib, offering: None, is_custom: false });
    }
    let size_gib = desired.new_data_disk_gib(wanted, observed)?;
    // Without an offering the step fails, and no machine is created without its disk.
    let choice = disks.offerings.get(&size_gib).and_then(|choice| choice.as_ref().ok());
    let offering = choice.map(|choice| choice.reference.clone());
    let is_custom = choice.is_some_and(|choice| choice.is_custom);
    Some(CreateDataDisk { host_name, size_gib, offering, is_custom })
}

/// Inserts only the steps that attach detached disks.
pub(super) fn insert_attachments(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let mut by_machine = steps_by_machine(plan);
    let mut insertions = Insertions::default();
    for wanted in desired.machines.iter().filter(|wanted| observed.has_detached_disk(&wanted.host_name)) {
        let steps = by_machine.remove(wanted.host_name.as_str()).unwrap_or_default();
        insert_attachment(desired, wanted, observed, &steps, &mut insertions);
    }
    insertions.insert_into(plan);
}

/// Attaches the disk before the machine starts. A machine that one job creates and starts gets it afterwards: CloudStack destroys
/// all volumes of a machine if that job fails.
fn insert_attachment(
    desired: &Desired,
    wanted: &WantedMachine,
    observed: &Observed,
    steps: &MachineSteps,
    insertions: &mut Insertions,
) {
    let present = observed.data_disks.by_agent.get(&wanted.host_name).filter(|disk| disk.is_tagged);
    let disk = match desired.restore().data_for(&wanted.host_name) {
        Some(source) => source.existing_disk().cloned(),
        None => present.map(|disk| disk.reference.clone()),
    };
    let attachment = AttachDataDisk { host_name: wanted.host_name.clone(), disk };
    match (steps.start, steps.creation) {
        (Some(start), _) => insertions.before(start, attachment),
        (None, Some(creation)) => insertions.after(creation, attachment),
        (None, None) => insertions.first(attachment, steps.all.clone(), Vec::new()),
    }
}

/// Removes the earlier agent from Mesos: at once if its machine is gone, and otherwise after a drain that has left it registered.
fn insert_removal_from_mesos(
    desired: &Desired,
    wanted: &WantedMachine,
    observed: &Observed,
    steps: &MachineSteps,
    insertions: &mut Insertions,
) {
    let name = &wanted.host_name;
    let removal = || removal_from_mesos(name, wanted.node.clone(), observed);
    if observed.record().node(name).host_key.is_none() {
        return;
    }
    let Some(machine) = observed.machine(name) else {
        if let Some(creation) = steps.creation {
            insertions.first(removal(), vec![creation], Vec::new());
        }
        return;
    };
    if !desired.has_volumes_on_data_disk(name, observed) {
        return;
    }
    if let Some(creation) = steps.creation {
        match steps.removal {
            Some(machine_removal) => insertions.after(machine_removal, removal()),
            None => insertions.before(steps.start.unwrap_or(creation), removal()),
        }
    } else if machine.state == MachineState::Stopped
        && !observed.was_set_up(name)
        && let Some(start) = steps.start
    {
        // An interrupted run has made the new machine.
        insertions.before(start, removal());
    }
}

fn removal_from_mesos(host_name: &str, node: Node, observed: &Observed) -> RemoveLostAgent {
    // Masters know the agent by its current address, even if the file now says another one.
    let address = observed.machine(host_name).and_then(|machine| machine.address).unwrap_or(node.address);
    RemoveLostAgent { host_name: host_name.to_owned(), node: Node { address, ..node } }
}

/// A data disk that the plan cannot attach or delete.
#[derive(Debug, thiserror::Error)]
enum DataDiskObstacle<'a> {
    #[error("the data disk {disk} of {agent} is attached to {machine}")]
    AttachedElsewhere { disk: &'a str, agent: &'a str, machine: &'a str },
}

impl From<DataDiskObstacle<'_>> for Obstacle {
    fn from(obstacle: DataDiskObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            DataDiskObstacle::AttachedElsewhere { .. } => {
                Self::new("cluster", message).with_help("unmount and detach it there")
            }
        }
    }
}
