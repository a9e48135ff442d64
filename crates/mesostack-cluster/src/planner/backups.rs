//! The snapshots that a backup takes, and the snapshots of earlier backups that it deletes.

use jiff::Timestamp;

use super::{
    empty_plan,
    snapshots::{self, SnapshotObstacle},
};
use crate::{
    desired::{Desired, WantedMachine},
    plan::{Plan, Remark, Step},
    record::snapshots::name_for_backup,
    state::{Observed, SnapshotOrigin},
    steps::{DeleteSnapshot, MarkBackupFinished, TakeSnapshot},
    storage::retention::{CleanUp, JudgedSnapshot},
};

/// The plans of a backup, in their order. The file is written after `snapshots`.
#[derive(Clone, Debug)]
pub struct BackupPlans {
    /// Deletes snapshots of unfinished backups, and at a limit also those that are too many even without the new backup.
    pub room: Plan,
    /// Takes the snapshots. This plan has the obstacles.
    pub snapshots: Plan,
    /// Marks the backup as finished, and deletes the snapshots that the backup replaces.
    pub end_if_complete: Plan,
    /// Deletes only snapshots of unfinished backups.
    pub end_if_incomplete: Plan,
    /// The host names of the agents whose disks are lost or not ready, and get no snapshot.
    pub skipped_agents: Vec<String>,
}

impl BackupPlans {
    /// Returns the steps that are expected, as one plan.
    pub fn whole(&self) -> Plan {
        let end =
            if self.skipped_agents.is_empty() { &self.end_if_complete } else { &self.end_if_incomplete };
        let mut whole = Plan { steps: Vec::new(), ..self.snapshots.clone() };
        for part in [&self.room, &self.snapshots, end] {
            let offset = whole.steps.len();
            let moved = |step: &Step| Step {
                after: step.after.iter().map(|at| at + offset).collect(),
                ..step.clone()
            };
            whole.steps.extend(part.steps.iter().map(moved));
        }
        whole
    }
}

/// Plans a snapshot of each data disk that the cluster has. With `keep`, a disk keeps the snapshots of this many finished backups.
pub fn plan_backup_snapshots(
    desired: &Desired,
    observed: &Observed,
    now: Timestamp,
    keep: Option<usize>,
) -> BackupPlans {
    let desired = &desired.existing(observed);
    let empty = empty_plan(desired, observed);
    let mut plans = BackupPlans {
        room: empty.clone(),
        snapshots: empty.clone(),
        end_if_complete: empty.clone(),
        end_if_incomplete: empty,
        skipped_agents: Vec::new(),
    };
    let mut agents = Vec::new();
    for wanted in &desired.machines {
        let agent = wanted.host_name.clone();
        if let Some(disk) = observed.mounted_data_disk(&agent).filter(|disk| !disk.is_new) {
            let snapshot = name_for_backup(&agent, now);
            plans.end_if_complete.add(
                MarkBackupFinished { agent: agent.clone(), snapshot: snapshot.clone() },
                [],
                [],
            );
            let disk = disk.reference.clone();
            plans.snapshots.add(
                TakeSnapshot { agent, disk, snapshot, origin: SnapshotOrigin::Backup },
                [],
                [],
            );
            agents.push(wanted);
        } else if should_have_disk(wanted, observed) {
            plans.snapshots.add_remark(Remark::DiskGetsNoSnapshot { agent: agent.clone() });
            plans.skipped_agents.push(agent);
        }
    }
    if agents.is_empty() && plans.skipped_agents.is_empty() {
        plans.snapshots.add_obstacle(SnapshotObstacle::NoDataDisks);
        return plans;
    }
    let obstacles_after = |deleted: &[&JudgedSnapshot]| {
        snapshots::check(desired, observed, &agents, agents.len() as u64, deleted)
    };
    let mut deleted_first = Vec::new();
    let judged = snapshots::judge(desired, observed, &[]);
    if let Some(keep) = keep {
        let deleted_by =
            |clean_up: CleanUp| judged.iter().filter(move |snapshot| clean_up.deletes(snapshot.reason));
        let has_room = obstacles_after(&Vec::from_iter(deleted_by(CleanUp::BeforeBackup))).is_empty();
        let before = if has_room { CleanUp::BeforeBackup } else { CleanUp::AtLimit { keep } };
        let is_left = |snapshot: &&JudgedSnapshot| !before.deletes(snapshot.reason);
        deleted_first.extend(deleted_by(before));
        add_deletions(&mut plans.room, deleted_by(before));
        add_deletions(&mut plans.end_if_complete, deleted_by(CleanUp::AfterBackup { keep }).filter(is_left));
        add_deletions(
            &mut plans.end_if_incomplete,
            deleted_by(CleanUp::AfterIncompleteBackup).filter(is_left),
        );
    }
    let of_policies =
        observed.applied_policies().unwrap_or_default().into_values().map(u64::from).sum::<u64>();
    let kept = of_policies.saturating_add(keep.unwrap_or(1) as u64);
    if let Some(remark) = snapshots::remark_on_room(desired, observed, &agents, kept) {
        plans.snapshots.add_remark(remark);
    }
    for mut obstacle in obstacles_after(&deleted_first) {
        if let SnapshotObstacle::Limit { can_keep_fewer, .. } = &mut obstacle {
            *can_keep_fewer = keep != Some(1);
        }
        plans.snapshots.add_obstacle(obstacle);
    }
    plans
}

/// Returns true if the agent has mounted a disk, or if an interrupted run was about to give it one.
fn should_have_disk(wanted: &WantedMachine, observed: &Observed) -> bool {
    let agent = &wanted.host_name;
    let is_unfinished = !observed.was_set_up(agent) && !observed.record().node(agent).is_extra;
    observed.record().node(agent).data_disk.is_some()
        || observed.data_disks.by_agent.get(agent).is_some_and(|disk| disk.machine.is_some() || is_unfinished)
}

/// Adds deletions that need the success of the plan's present steps.
fn add_deletions<'a>(plan: &mut Plan, deleted: impl Iterator<Item = &'a JudgedSnapshot>) {
    let earlier = 0..plan.steps.len();
    for JudgedSnapshot { agent, snapshot, .. } in deleted.cloned() {
        plan.add(DeleteSnapshot { agent, snapshot }, earlier.clone(), []);
    }
}
