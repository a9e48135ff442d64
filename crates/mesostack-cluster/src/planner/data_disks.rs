//! Data disks of agents, and agents that Mesos has to forget. Their steps are inserted beside those of the agents' machines.

use std::collections::BTreeMap;

use mesostack_config::{Node, NodeName, Role};

use super::{insertions::Insertions, machines::MachineChanges, replacement_advice};
use crate::{
    desired::{Desired, WantedMachine},
    plan::{NEW_MACHINE, Plan},
    record::Entry,
    state::{DataDisk, MachineState, Observed, Obstacle, join_first_few},
    steps::{Action, AttachDataDisk, CreateDataDisk, DeleteDataDisk, RemoveLostAgent},
    storage::lost_disks::LostDisk,
};

/// Reports disks that new machines cannot get.
pub(super) fn check(
    desired: &Desired,
    observed: &Observed,
    new: &[&WantedMachine],
    obstacles: &mut Vec<Obstacle>,
) {
    let disks = &observed.data_disks;
    obstacles.extend(disks.conflicts.iter().cloned());
    let lost = new
        .iter()
        .filter_map(|wanted| LostDisk::of(desired, wanted, observed))
        .filter(|lost| lost.needs_decision);
    obstacles
        .extend(lost.map(|lost| Obstacle::new("cluster", lost.loss_in_cloud()).with_help(lost.remedy())));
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
}

/// Refuses a disk that somebody has attached to another machine than its agent's.
fn in_use_elsewhere(agent: &str, disk: &DataDisk, observed: &Observed) -> Option<Obstacle> {
    let own =
        observed.machine(agent).or(observed.removed.retired.get(agent)).map(|machine| &machine.reference.id);
    let other =
        disk.machine.as_ref().filter(|machine| Some(&machine.id) != own && !disk.is_machine_destroyed)?;
    let message = format!("the data disk {} of {agent} is attached to {}", disk.reference.name, other.name);
    Some(Obstacle::new("cluster", message).with_help("unmount and detach it there"))
}

/// Returns the tag that the network lacks for a data disk that is attached to its agent's machine.
fn missing_tag(agent: &str, observed: &Observed) -> Option<(String, String)> {
    let disk =
        observed.data_disks.by_agent.get(agent).filter(|_| observed.record().data_disk(agent).is_none())?;
    let is_attached = disk.machine.as_ref()?.id == observed.machine(agent)?.reference.id;
    is_attached.then(|| Entry::DataDisk(agent, &disk.reference.id).tag())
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
fn is_given_up(agent: &str, desired: &Desired, observed: &Observed) -> bool {
    let node = observed.node(desired.cluster(), agent).filter(|_| desired.machine(agent).is_none());
    node.is_some_and(|node| {
        node.is_missing() && node.data_disk.is_some() && !desired.changes.remove.contains(&node.name)
    })
}

/// Reports agents whose disks differ from the file, and the disks that are kept without their agents.
pub(super) fn describe(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    plan: &mut Plan,
) {
    let mut differences = BTreeMap::<(String, String), Vec<String>>::new();
    for wanted in &desired.machines {
        let name = &wanted.host_name;
        let gib = desired.data_disk_gib(&wanted.node);
        let stays = observed.machine(name).is_some() && !machines.destroys(name);
        let mounted = observed.mounted_data_disk(name);
        if let Some(elsewhere) =
            mounted.filter(|_| stays).and_then(|disk| in_use_elsewhere(name, disk, observed))
        {
            let note =
                "the agent cannot work without its disk; unmount and detach the disk there, and apply again";
            plan.add_unresolved(elsewhere.message, note);
            continue;
        }
        if stays
            && gib.is_some()
            && let Some((key, id)) = missing_tag(name, observed)
        {
            let note =
                format!("if the agent mounts that disk, write {id} into the network tag {key} in CloudStack");
            plan.add_unresolved(
                format!("the data disk of {name} is attached, but no tag of the network names the disk"),
                note,
            );
            continue;
        }
        let disk = if stays { mounted } else { mounted.or(gib.and(observed.data_disks.by_agent.get(name))) };
        let restored =
            desired.restore().data_for(name).filter(|_| !stays && desired.gets_data_disk(wanted, observed));
        let disk_gib = disk.map(|disk| disk.size_gib).or_else(|| restored?.size_gib(observed));
        let lost = LostDisk::of(desired, wanted, observed);
        if let Some(lost) = lost.as_ref().filter(|lost| stays && lost.needs_decision) {
            plan.add_unresolved(lost.loss_in_cloud(), lost.remedy());
            continue;
        }
        let difference = match (disk_gib, gib) {
            (None, _) if stays && observed.record().data_disk(name).is_some() => {
                let advice = format!(
                    "otherwise `mesostack replace {}` gives the agent an empty disk",
                    wanted.node.name()
                );
                let note = format!(
                    "the agent cannot start. CloudStack can recover a destroyed volume until it expunges the volume; {}",
                    replacement_advice::checked((desired, observed), &[wanted], &advice)
                );
                plan.add_unresolved(lost.map_or(format!("the data disk of {name} is gone"), |lost| lost.loss_in_cloud()), note);
                continue;
            }
            (None, Some(_)) if stays => (
                "without a data disk".to_owned(),
                replacement_advice::checked((desired, observed), &[wanted], "`mesostack replace NODE` gives an agent a new machine with a data disk"),
            ),
            (Some(_), None) => (
                "with a data disk that the file does not ask for".to_owned(),
                "an agent keeps its disk until it is removed".to_owned(),
            ),
            (Some(disk_gib), Some(gib)) if disk_gib != gib => (
                format!("with a data disk of {disk_gib}GB instead of {gib}GB"),
                "not changed; after a volume is enlarged in the cloud, its file system grows at the next boot".to_owned(),
            ),
            _ => continue,
        };
        differences.entry(difference).or_default().push(wanted.node.name());
    }
    for ((what, note), agents) in differences {
        plan.add_changed(format!("{} {what}", agents.join(", ")), note);
    }
    plan.remarks
        .extend(machines.to_create.iter().filter_map(|wanted| empty_disk_remark(desired, wanted, observed)));
    let removed = machines.to_remove.iter().filter(|_| !desired.changes.delete_data_disks);
    let kept = removed.filter_map(|machine| observed.data_disks.by_agent.get(&machine.reference.name));
    plan.remarks.extend(kept_remark(kept));
    for (agent, disk) in
        observed.data_disks.by_agent.iter().filter(|(agent, _)| is_given_up(agent, desired, observed))
    {
        plan.remarks.push(format!(
            "{agent} is lost, and is not created again because the file asks for fewer agents. Its data disk {} is kept. To get \
             the agent back instead, restore the number in the file, or name another agent with --remove",
            disk.reference.name
        ));
    }
}

/// Says that a new machine gets an empty disk, if an agent of its name had data.
fn empty_disk_remark(desired: &Desired, wanted: &WantedMachine, observed: &Observed) -> Option<String> {
    desired.new_data_disk_gib(wanted, observed)?;
    // A restore says itself which disks it leaves empty.
    if desired.restore().disks.contains_key(&wanted.host_name) {
        return None;
    }
    let why =
        match (LostDisk::of(desired, wanted, observed), observed.snapshots.of(&wanted.host_name).first()) {
            (Some(lost), None) => format!("since {}", lost.loss_in_cloud()),
            (None, Some(newest)) => format!(
                "although an earlier disk has a snapshot from {}. `mesostack restore` brings data back",
                newest.time()
            ),
            _ => return None,
        };
    Some(format!("{NEW_MACHINE} {}: an empty data disk, {why}", wanted.node.name()))
}

/// Inserts the deletion of the disks that restores have left, if the command deletes disks.
fn insert_deletion_after_restores(
    desired: &Desired,
    observed: &Observed,
    with_cluster: bool,
    insertions: &mut Insertions,
) {
    let former = observed.snapshots.former_disks.iter().filter(|(_, disk)| disk.machine.is_none());
    for (agent, disk) in
        former.chain(&observed.snapshots.unused_copies).filter(|_| desired.changes.delete_data_disks)
    {
        insert_deletion(Some(agent), disk, (None, with_cluster), insertions);
    }
}

fn kept_remark<'a>(disks: impl Iterator<Item = &'a DataDisk>) -> Option<String> {
    let names = disks.map(|disk| &disk.reference.name).collect::<Vec<_>>();
    (!names.is_empty()).then(|| {
        format!(
            "data disks are kept with their persistent volumes: {}. A later agent of the same name gets its disk again; \
             --delete-data-disks deletes them",
            join_first_few(names)
        )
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
    let mut found = BTreeMap::<_, MachineSteps>::new();
    for (index, action) in plan.steps.iter().map(|step| &step.action).enumerate() {
        let Some(host_name) = action.host_name() else { continue };
        let steps = found.entry(host_name).or_default();
        steps.all.push(index);
        match action {
            Action::Discard(_) | Action::Destroy(_) => steps.removal = Some(index),
            Action::AttachDataDisk(_) => steps.attachment = Some(index),
            Action::Start(_) => steps.start = Some(index),
            _ if action.creates_machine() => steps.creation = Some(index),
            _ => {}
        }
    }
    found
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
            insert_deletion(Some(agent), disk, (removal, false), &mut insertions);
        } else if let Some(removal) = removal.filter(|_| masters_to_ask && desired.machine(agent).is_none()) {
            let node = NodeName::of_host(desired.cluster(), agent);
            let node = node.and_then(|name| desired.spec.node(Role::Agent, name.number));
            node.into_iter()
                .for_each(|node| insertions.after(removal, removal_from_mesos(agent, node, observed)));
        }
    }
    insert_deletion_after_restores(desired, observed, false, &mut insertions);
    for disk in observed.data_disks.duplicates.iter().filter(|_| desired.changes.only.is_none()) {
        insert_deletion(None, disk, (None, false), &mut insertions);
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
        insert_deletion(Some(agent), disk, (removal, true), &mut insertions);
    }
    insert_deletion_after_restores(desired, observed, true, &mut insertions);
    for disk in &disks.duplicates {
        insert_deletion(None, disk, (None, true), &mut insertions);
    }
    insertions.insert_into(plan);
    plan.remarks.extend(kept_remark(disks.by_agent.values().filter(|disk| !deletes && disk.is_tagged)));
    if !obstacles.is_empty() {
        plan.steps = Vec::new();
        plan.obstacles = obstacles;
    }
}

fn insert_deletion(
    agent: Option<&String>,
    disk: &DataDisk,
    (removal, with_cluster): (Option<usize>, bool),
    insertions: &mut Insertions,
) {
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
    let (size_gib, choice) = match disks.by_agent.get(&host_name) {
        Some(disk) if disk.is_tagged => return None,
        Some(disk) => (disk.size_gib, None),
        None => {
            let gib = desired.new_data_disk_gib(wanted, observed)?;
            // Without an offering the step fails, and no machine is created without its disk.
            (gib, disks.offerings.get(&gib).and_then(|choice| choice.as_ref().ok()))
        }
    };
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
    let is_stopped = observed.machine(name).is_some_and(|machine| machine.state == MachineState::Stopped);
    match (observed.machine(name), steps.creation) {
        _ if observed.record().host_key(name).is_none() => {}
        (None, Some(creation)) => insertions.first(removal(), vec![creation], Vec::new()),
        _ if !desired.has_volumes_on_data_disk(name, observed) => {}
        (_, Some(creation)) => match (steps.removal, steps.start) {
            (Some(machine_removal), _) => insertions.after(machine_removal, removal()),
            (None, Some(start)) => insertions.before(start, removal()),
            (None, None) => insertions.before(creation, removal()),
        },
        // An interrupted run has made the new machine.
        (_, None) if is_stopped && !observed.was_set_up(name) => {
            steps.start.into_iter().for_each(|start| insertions.before(start, removal()));
        }
        (_, None) => {}
    }
}

fn removal_from_mesos(host_name: &str, node: Node, observed: &Observed) -> RemoveLostAgent {
    // Masters know the agent by its current address, even if the file now says another one.
    let address = observed.machine(host_name).and_then(|machine| machine.address).unwrap_or(node.address);
    RemoveLostAgent { host_name: host_name.to_owned(), node: Node { address, ..node } }
}
