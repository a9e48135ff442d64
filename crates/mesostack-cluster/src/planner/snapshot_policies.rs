//! The snapshot policies of data disks. Only the disk that an agent mounts has policies: the cloud would go on taking snapshots
//! of a kept disk, and would delete the earlier snapshots for them.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    data_disks::steps_by_machine,
    insertions::Insertions,
    snapshots::{self, SnapshotObstacle},
};
use crate::{
    desired::{Desired, Restore, WantedMachine},
    plan::{Plan, Remark},
    record::{Entry, RecordedPolicies},
    state::{DataDisk, Observed, Obstacle, Reading, Snapshot, SnapshotPolicy},
    steps::{Action, DeleteSnapshotPolicy, SetSnapshotPolicy, WriteTags},
};

/// Returns the reason why a disk cannot get the daily snapshots of a file without `[snapshots]`. All policies then stay as they are.
pub(super) fn obstacle_to_default(desired: &Desired, observed: &Observed) -> Option<Obstacle> {
    if !desired.spec.has_default_snapshots {
        return None;
    }
    let lacks_policy = |wanted: &&WantedMachine| !desired.lacking_policies(wanted, observed).is_empty();
    let agents = Vec::from_iter(desired.machines.iter().filter(lacks_policy));
    if agents.is_empty() {
        None
    } else if matches!(observed.snapshots.policies, Reading::Forbidden) {
        Some(SnapshotObstacle::PoliciesForbidden.into())
    } else if desired.room_for_daily_snapshots(observed) == Some(0) {
        Some(SnapshotObstacle::NoRoomForDefault.into())
    } else {
        // The number of daily snapshots fits the limit already.
        snapshots::check(desired, observed, &agents, 0, &[]).into_iter().next().map(Obstacle::from)
    }
}

/// Returns true if the command leaves the default policies of existing disks to `apply`. So a cloud that refuses them blocks no other
/// work, and no repair records a default that the limits have no room for.
fn leaves_default_to_apply(desired: &Desired, observed: &Observed) -> bool {
    desired.spec.has_default_snapshots
        && !observed.is_new_cluster()
        && (desired.is_repair() || !desired.refits_snapshots() && !observed.data_disks.by_agent.is_empty())
        && *desired.restore() == Restore::default()
}

/// Returns the record of the file's policies, if the plan is to keep that record current. A repair changes no record.
pub(super) fn entry<'a>(
    desired: &'a Desired,
    observed: &Observed,
    to_create: &[&WantedMachine],
) -> Option<Entry<'a>> {
    let is_written = match observed.record().policies {
        RecordedPolicies::NeverApplied => !desired.spec.snapshots.is_empty(),
        // The tag gets its numbers with the next machine, so that an unchanged cluster has an empty plan.
        RecordedPolicies::WithoutNumbers => !desired.is_repair() && !to_create.is_empty(),
        RecordedPolicies::Known(_) => !desired.is_repair(),
    };
    (is_written
        && !leaves_default_to_apply(desired, observed)
        && obstacle_to_default(desired, observed).is_none())
    .then_some(Entry::SnapshotPolicies(&desired.spec.snapshots))
}

/// Adds the steps for policies to a plan that has the steps for disks, or the obstacles to these policies.
pub(super) fn add_steps(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let is_open_choice = obstacle_to_default(desired, observed).is_some();
    if !desired.spec.snapshots.is_empty() && !is_open_choice {
        add_lacking(desired, observed, plan);
    }
    // A disk keeps its earlier policies until it gets the default one.
    let keeps_policies = is_open_choice || leaves_default_to_apply(desired, observed);
    if plan.obstacles.is_empty() && !desired.is_repair() {
        insert_deletions(observed, plan, |agent, disk, policy| {
            // A restore deletes all policies of the disk that it replaces.
            if desired.restore().replaced_disk(agent, observed) == Some(&disk.reference) {
                return false;
            }
            let is_used =
                desired.machine(agent).is_some() && observed.data_disks.by_agent.get(agent) == Some(disk);
            !is_used || !keeps_policies && !desired.spec.snapshots.contains_key(&policy.interval)
        });
    }
}

fn add_lacking(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    let by_machine = steps_by_machine(plan);
    let write_tags = plan.steps.iter().position(|step| matches!(step.action, Action::WriteTags(_)));
    let mut added = Vec::new();
    let mut agents = Vec::new();
    let mut of_others = Vec::new();
    let mut needed = 0;
    for wanted in desired.machines.iter().filter(|wanted| desired.gets_data_disk(wanted, observed)) {
        let agent = &wanted.host_name;
        let steps = by_machine.get(agent.as_str());
        let mounted = observed.mounted_data_disk(agent);
        // CloudStack refuses a policy until a running machine has had the volume.
        let after = Vec::from_iter(
            steps.into_iter().flat_map(|steps| [steps.creation, steps.attachment, steps.start]).flatten(),
        );
        if steps.is_none_or(|steps| steps.creation.is_none())
            && mounted.is_none_or(|disk| disk.is_new && after.is_empty())
        {
            continue;
        }
        if leaves_default_to_apply(desired, observed)
            && (after.is_empty() || matches!(observed.record().policies, RecordedPolicies::NeverApplied))
        {
            continue;
        }
        let present = desired.policies_of_next_disk(agent, observed);
        let others = present.iter().filter(|policy| {
            policy.own_since.is_none() && desired.spec.snapshots.contains_key(&policy.interval)
        });
        of_others
            .extend(others.map(|policy| format!("{} snapshot policy of {agent}", policy.interval.name())));
        for (interval, keep) in desired.lacking_policies(wanted, observed) {
            let kept = present.iter().find(|policy| policy.interval == interval).map(|policy| policy.keep);
            added.push((SetSnapshotPolicy { agent: agent.clone(), interval, keep, kept }, after.clone()));
        }
        if !desired.spec.has_default_snapshots {
            needed += further_snapshots(desired, observed, agent);
        }
        agents.push(wanted);
    }
    for policy in of_others {
        plan.add_unmanaged(policy, "made by others; kept in place of the file's policy");
    }
    if added.iter().any(|(step, _)| step.kept < Some(step.keep)) {
        let obstacles = snapshots::check(desired, observed, &agents, needed, &[]);
        let obstacles = obstacles.into_iter().map(Obstacle::from).collect::<Vec<_>>();
        // A repair and a restore matter more than later snapshots.
        if desired.is_repair() || desired.restore().cluster.is_some() {
            for obstacle in &obstacles {
                plan.add_remark(Remark::LaterSnapshotsFail { obstacle: obstacle.clone() });
            }
            // CloudStack accepts a policy while the limit is used up, unless the policy alone exceeds the limit.
            let owners = observed.snapshots.limits.known().into_iter().flat_map(|limits| &limits.owners);
            let limits = owners.filter_map(|owner| owner.snapshots()).map(|(limit, _)| limit);
            let lowest_limit = limits.min().unwrap_or(u64::MAX);
            if obstacles.iter().all(|obstacle| obstacle.is_limit) {
                added.retain(|(step, _)| u64::from(step.keep) <= lowest_limit);
            } else {
                added.clear();
            }
        } else if !obstacles.is_empty() {
            plan.steps = Vec::new();
            plan.obstacles.clear();
            plan.add_obstacles(obstacles);
            return;
        }
        let kept = desired.spec.snapshots.values().sum::<u32>().into();
        if let Some(remark) = snapshots::remark_on_room(desired, observed, &agents, kept) {
            plan.add_remark(remark);
        }
    }
    for (step, after) in added {
        plan.add(step, after.into_iter().chain(write_tags), []);
    }
}

/// Counts the snapshots that the file's policies add at most to the present snapshots of an agent's disk.
fn further_snapshots(desired: &Desired, observed: &Observed, agent: &str) -> u64 {
    let disk = match observed.data_disks.by_agent.get(agent) {
        Some(disk) => Some(disk.reference.id.as_str()),
        None if desired.restore().data_for(agent).is_some() => observed.lost_data_disk(agent),
        None => None,
    };
    let of_policies = observed.snapshots.of(agent).iter().filter(|snapshot| desired.has_policy_of(snapshot));
    let taken = of_policies.filter(|snapshot| disk == Some(snapshot.volume.as_str())).count();
    // The cloud deletes the oldest snapshot only after it has taken another snapshot.
    u64::from(desired.spec.snapshots.values().sum::<u32>()).saturating_sub(taken as u64) + 1
}

fn deletion(disk: &DataDisk, policy: &SnapshotPolicy) -> DeleteSnapshotPolicy {
    DeleteSnapshotPolicy {
        disk: disk.reference.clone(),
        interval: policy.interval,
        policy: policy.id.clone(),
    }
}

/// Returns the deletion of mesostack's policy that would delete this snapshot during a copy. CloudStack does not lock a snapshot that it reads.
pub(super) fn deletion_before_copy(observed: &Observed, snapshot: &Snapshot) -> Option<DeleteSnapshotPolicy> {
    let (_, disk) = observed.all_data_disks().find(|(_, disk)| disk.reference.id == snapshot.volume)?;
    let mut own = observed.snapshots.known_own_policies(disk);
    own.find(|policy| observed.snapshots.is_rotated_soon(snapshot, policy))
        .map(|policy| deletion(disk, policy))
}

/// Returns the deletion of each of mesostack's policies.
pub(super) fn deletions_of_all(observed: &Observed) -> impl Iterator<Item = DeleteSnapshotPolicy> {
    observed.all_data_disks().flat_map(|(_, disk)| {
        observed.snapshots.known_own_policies(disk).map(move |policy| deletion(disk, policy))
    })
}

/// Adds those deletions that [`add_return`] can undo, after the steps `after`.
pub(super) fn add_pause(
    observed: &Observed,
    plan: &mut Plan,
    deletions: impl Iterator<Item = DeleteSnapshotPolicy>,
    after: &[usize],
) {
    let applied = observed.applied_policies().unwrap_or_default();
    let deletions = deletions.filter(|deletion| applied.contains_key(&deletion.interval)).collect::<Vec<_>>();
    let mut after = after.to_vec();
    // The policies return from the recorded numbers.
    if !deletions.is_empty() && observed.record().policies.known().is_none() {
        let numbers = WriteTags::setting(vec![Entry::SnapshotPolicies(&applied).tag()]);
        after = vec![plan.add(numbers, after, [])];
    }
    for deletion in deletions {
        plan.add(deletion, after.clone(), []);
    }
}

/// Adds the policies that the cluster's record has, and that a mounted disk is known to lack, once the steps `over` have ended.
pub(super) fn add_return(desired: &Desired, observed: &Observed, plan: &mut Plan, over: &[usize]) {
    for agent in desired.machines.iter().map(|wanted| &wanted.host_name) {
        let Some(disk) = observed.mounted_data_disk(agent).filter(|disk| !disk.is_new) else { continue };
        let Some(present) = observed.snapshots.policies_of(&disk.reference) else { continue };
        for (&interval, &keep) in observed.record().policies.known().into_iter().flatten() {
            if present.iter().all(|policy| policy.interval != interval) {
                plan.add(
                    SetSnapshotPolicy { agent: agent.clone(), interval, keep, kept: None },
                    [],
                    over.to_vec(),
                );
            }
        }
    }
}

/// Inserts the deletion of mesostack's obsolete policies. The policy of a disk that the plan deletes ends with that disk.
pub(super) fn insert_deletions(
    observed: &Observed,
    plan: &mut Plan,
    is_obsolete: impl Fn(&str, &DataDisk, &SnapshotPolicy) -> bool,
) {
    if observed.snapshots.policies.known().is_none_or(BTreeMap::is_empty) {
        return;
    }
    let deleted = plan.steps.iter().filter_map(|step| match &step.action {
        Action::DeleteDataDisk(step) => Some(&step.disk.id),
        _ => None,
    });
    let deleted = deleted.collect::<BTreeSet<_>>();
    let by_machine = steps_by_machine(plan);
    let mut insertions = Insertions::default();
    for (agent, disk) in observed.all_data_disks().filter(|(_, disk)| !deleted.contains(&disk.reference.id)) {
        let own = observed.snapshots.known_own_policies(disk);
        for policy in own.filter(|policy| is_obsolete(agent, disk, policy)) {
            let step = deletion(disk, policy);
            // The agent stays if its drain fails.
            match by_machine.get(agent.as_str()).and_then(|steps| steps.removal) {
                Some(removal) => insertions.after(removal, step),
                None => insertions.first(step, Vec::new(), Vec::new()),
            }
        }
    }
    insertions.insert_into(plan);
}
