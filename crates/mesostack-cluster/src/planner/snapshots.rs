//! The deletion of snapshots by `apply` and `destroy`, and what prevents new snapshots.

use std::collections::BTreeSet;

use cloudstack::{Id, resource::LimitOwner};
use mesostack_config::{NodeName, Role};
use mesostack_messages::counted;
use mesostack_node::host_name_of;

use super::{
    keys,
    shortage::{LimitHolder, Shortage},
};
use crate::{
    desired::{Desired, WantedMachine},
    plan::{Plan, Remark, Step},
    record::data_disks::source_in_name,
    state::{
        AccountLimits, Observed, Obstacle, Snapshot, SnapshotLocation, SnapshotOrigin, identity,
        join_first_few,
    },
    steps::{Action, DeleteSnapshot},
    storage::retention::{self, CleanUp, JudgedSnapshot, Owner},
};

/// Reports why the cloud cannot take `count` further snapshots of the disks of these agents, after the deletion of `deleted`.
pub(super) fn check<'a>(
    desired: &Desired,
    observed: &'a Observed,
    agents: &[&WantedMachine],
    count: u64,
    deleted: &[&JudgedSnapshot],
) -> Vec<SnapshotObstacle<'a>> {
    let mut obstacles = Vec::new();
    if observed.snapshots.needs_stopped_machines {
        obstacles.push(SnapshotObstacle::RunningMachines);
    }
    let encrypted = agents.iter().filter(|wanted| has_encrypted_disk(desired, observed, wanted));
    let encrypted = encrypted.map(|wanted| NodeName::from(&wanted.node)).collect::<Vec<_>>();
    if !encrypted.is_empty() {
        obstacles.push(SnapshotObstacle::EncryptedDisks { agents: encrypted });
    }
    let more_snapshots = count.saturating_sub(deleted.len() as u64);
    // CloudStack asks for room for the whole volume, and then counts only the bytes that it has stored.
    let largest_gib =
        agents.iter().filter_map(|wanted| desired.next_disk_gib(wanted, observed)).max().unwrap_or_default();
    // A snapshot frees at most the size of its disk. If it frees too little, the cloud refuses the new snapshot.
    let more_gib = largest_gib.saturating_sub(deleted.iter().map(|judged| judged.snapshot.size_gib).sum());
    let is_obsolete =
        |judged: &JudgedSnapshot| CleanUp::Apply.deletes(judged.reason) && !deleted.contains(&judged);
    // Unknown limits are no obstacle, since the cloud itself refuses a snapshot that exceeds them.
    let Some(limits) = observed.snapshots.limits.known() else { return obstacles };
    for shortage in shortages(observed, limits, more_snapshots, more_gib) {
        let obsolete = judge(desired, observed, &[]).into_iter().filter(is_obsolete).count();
        obstacles.push(SnapshotObstacle::Limit { shortage, obsolete, can_keep_fewer: false });
    }
    obstacles
}

/// Returns true if the agent's present disk is encrypted, or the empty disk that the agent gets.
fn has_encrypted_disk(desired: &Desired, observed: &Observed, wanted: &WantedMachine) -> bool {
    let encrypted = &observed.snapshots.encrypted;
    if let Some(disk) = observed.data_disks.by_agent.get(&wanted.host_name) {
        return encrypted.contains(&disk.reference.id);
    }
    let offering =
        desired.new_data_disk_gib(wanted, observed).and_then(|gib| observed.data_disks.offerings.get(&gib));
    matches!(offering, Some(Ok(offering)) if encrypted.contains(&offering.reference.id))
}

/// Lists the limits that further snapshots and further secondary storage would exceed.
pub(super) fn shortages<'a>(
    observed: &Observed,
    limits: &'a AccountLimits,
    more_snapshots: u64,
    more_gib: u64,
) -> Vec<Shortage<'a>> {
    let AccountLimits { allowance, owners } = limits;
    let mut shortages = Vec::new();
    for (index, owner) in owners.iter().enumerate() {
        let holder = if index == 0 { LimitHolder::Account } else { LimitHolder::Domain };
        if more_snapshots > 0
            && let Some((limit, used)) = owner.snapshots()
        {
            shortages.push(Shortage {
                allowance,
                holder,
                noun: "snapshots",
                name: "snapshot",
                limit,
                used,
                peak: used + more_snapshots,
            });
        }
        if more_gib > 0
            && !observed.snapshots.stay_on_primary_storage()
            && let Some((limit, used)) = owner.secondary_storage_gib()
        {
            let used = used.saturating_sub(observed.snapshots.booked_gib);
            shortages.push(Shortage {
                allowance,
                holder,
                noun: "GiB of secondary storage",
                name: "secondary_storage",
                limit,
                used,
                peak: used + more_gib,
            });
        }
    }
    shortages.retain(|shortage| shortage.peak > shortage.limit);
    shortages
}

/// Returns a remark if `kept` snapshots of each of these disks can leave no room for the next snapshot, once the disks are full.
pub(super) fn remark_on_room(
    desired: &Desired,
    observed: &Observed,
    agents: &[&WantedMachine],
    kept: u64,
) -> Option<Remark> {
    if observed.snapshots.stay_on_primary_storage() {
        return Some(Remark::SnapshotsOnPrimaryStorage);
    }
    let owners = observed.snapshots.limits.known()?.owners.iter();
    let limit_gib = owners.filter_map(LimitOwner::secondary_storage_gib).map(|(limit, _)| limit).min()?;
    let sizes = agents.iter().filter_map(|wanted| desired.next_disk_gib(wanted, observed));
    let needed_gib = sizes.clone().sum::<u64>().saturating_mul(kept).saturating_add(sizes.max()?);
    (needed_gib > limit_gib).then_some(Remark::SnapshotsCanFillStorage { kept, needed_gib, limit_gib })
}

/// Judges the snapshots for the cluster after these steps. An agent that the file lacks stays unless a step removes that agent.
pub(super) fn judge(desired: &Desired, observed: &Observed, steps: &[Step]) -> Vec<JudgedSnapshot> {
    let recorded =
        observed.roster(desired.cluster(), Role::Agent).into_iter().filter(|agent| !agent.is_leaving());
    let mut agents = recorded.map(|agent| host_name_of(&desired.spec, agent.name)).collect::<BTreeSet<_>>();
    for step in steps {
        if let Action::RemoveNodeTags(removal) = &step.action {
            for name in &removal.host_names {
                agents.remove(name);
            }
        }
    }
    agents.extend(desired.machines.iter().map(|wanted| wanted.host_name.clone()));
    retention::judge(
        &Owner { cluster: desired.cluster(), agents, policies: &desired.spec.snapshots },
        observed,
    )
}

/// Lists the snapshots that the policies, the backups and the restores of a cluster have taken.
fn own<'a>(cluster: &'a str, observed: &'a Observed) -> impl Iterator<Item = (&'a String, &'a Snapshot)> {
    let agents =
        observed.snapshots.by_agent.iter().filter(move |(agent, _)| identity::is_node_name(cluster, agent));
    let all = agents.flat_map(|(agent, all)| all.iter().map(move |snapshot| (agent, snapshot)));
    all.filter(|(_, snapshot)| snapshot.origin != SnapshotOrigin::Others)
}

/// Returns true if a restore has given an agent the data of this snapshot. Marathon can have destroyed a part of that data at once.
fn can_have_unknown_volumes(observed: &Observed, snapshot: &Snapshot) -> bool {
    let mut sources = observed.all_data_disks().filter_map(|(_, disk)| source_in_name(&disk.reference.name));
    snapshot.origin == SnapshotOrigin::Restore || sources.any(|source| source == snapshot.id.as_str())
}

impl Plan {
    /// Adds the deletion of the cluster's own snapshots: of all for [`CleanUp::Destroy`], and for [`CleanUp::Apply`] of the
    /// snapshots of earlier disks, earlier policies and unfinished backups that nothing needs.
    pub(crate) fn delete_snapshots(&mut self, desired: &Desired, observed: &Observed, clean_up: CleanUp) {
        let mut obsolete = judge(&desired.with_existing_agents(observed), observed, &self.steps);
        obsolete.retain(|judged| clean_up.deletes(judged.reason));
        if obsolete.is_empty() || !self.obstacles().iter().all(is_snapshot_limit) {
            return;
        }
        for entry in std::mem::take(&mut self.obstacles) {
            self.add_unresolved(
                entry.shown().message,
                "this run only deletes snapshots; apply again afterwards",
            );
        }
        let others = 0..self.steps.len();
        let of_backups = obsolete.iter().map(|judged| &judged.snapshot).filter(|snapshot| {
            snapshot.origin == SnapshotOrigin::Backup
                && !observed.snapshots.of_unfinished_backups.contains(&snapshot.id)
        });
        let backups = of_backups
            .map(|snapshot| snapshot.backup_name().escape_debug().to_string())
            .collect::<BTreeSet<_>>();
        if !backups.is_empty() {
            self.add_remark(Remark::BackupsLoseSnapshots { backups });
        }
        for JudgedSnapshot { agent, snapshot, .. } in obsolete {
            if can_have_unknown_volumes(observed, &snapshot) {
                self.add_remark(Remark::SnapshotOfRestoredDisk {
                    agent: agent.clone(),
                    snapshot: snapshot.clone(),
                });
            }
            self.add(DeleteSnapshot { agent, snapshot }, others.clone(), []);
        }
    }

    /// Returns the ids of the disks and of the snapshots that the steps delete.
    fn deleted_data(&self) -> BTreeSet<&Id> {
        let ids = self.steps.iter().filter_map(|step| match &step.action {
            Action::DeleteDataDisk(step) => Some(&step.disk.id),
            Action::DeleteSnapshot(step) => Some(&step.snapshot.id),
            _ => None,
        });
        ids.collect()
    }

    /// Describes each disk and each snapshot that the plan deletes, and that has data of which no other copy stays.
    pub fn last_copies(&self, observed: &Observed) -> Vec<String> {
        self.remarks_on_last_copies(observed).iter().map(ToString::to_string).collect()
    }

    pub(crate) fn remarks_on_last_copies(&self, observed: &Observed) -> Vec<Remark> {
        let deleted = self.deleted_data();
        let snapshots = &observed.snapshots;
        let mut remarks = Vec::new();
        let mut staying = Vec::new();
        for (agent, disk) in
            observed.all_data_disks().chain(snapshots.unused_copies.iter().map(|(agent, disk)| (agent, disk)))
        {
            let id = &disk.reference.id;
            if !deleted.contains(id) {
                staying.push(disk);
            } else if !disk.is_new {
                let left = snapshots
                    .of(agent)
                    .iter()
                    .filter(|snapshot| snapshot.volume == *id && !deleted.contains(&snapshot.id));
                let on =
                    |location| left.clone().filter(move |snapshot| snapshots.location(snapshot) == location);
                remarks.push(Remark::DiskIsLastCopy {
                    id: id.clone(),
                    agent: agent.clone(),
                    newest_snapshot: on(SnapshotLocation::Secondary).next().cloned(),
                });
                if let count @ 1.. = on(SnapshotLocation::OnlyPrimary).count() {
                    remarks.push(Remark::SnapshotsEndWithDisk { id: id.clone(), count });
                }
                if let count @ 1.. = on(SnapshotLocation::Unknown).count() {
                    remarks.push(Remark::SnapshotsMayEndWithDisk { id: id.clone(), count });
                }
            }
        }
        let last = retention::last_copies(snapshots.by_agent.values().flatten(), &staying);
        for (agent, snapshot) in own(&self.cluster, observed) {
            if deleted.contains(&snapshot.id) && last.contains(snapshot.id.as_str()) {
                remarks
                    .push(Remark::SnapshotIsLastCopy { agent: agent.to_owned(), snapshot: snapshot.clone() });
            }
        }
        remarks
    }

    /// Says how many snapshots outlast the cluster.
    pub(crate) fn remark_on_kept_snapshots(&mut self, observed: &Observed) {
        let deleted = self.deleted_data();
        let is_kept = |snapshot: &Snapshot| {
            !deleted.contains(&snapshot.volume)
                || observed.snapshots.location(snapshot) == SnapshotLocation::Secondary
        };
        let count = own(&self.cluster, observed).filter(|(_, snapshot)| is_kept(snapshot)).count();
        if count > 0 {
            self.add_remark(Remark::SnapshotsKept { count });
        }
    }
}

/// The reason why the cloud cannot take snapshots.
#[derive(Debug, thiserror::Error)]
pub(super) enum SnapshotObstacle<'a> {
    #[error("no agent has a data disk, so no snapshot can be taken")]
    NoDataDisks,
    #[error("this cloud takes no snapshots of the disks of running KVM machines")]
    RunningMachines,
    #[error(
        "CloudStack cannot restore the encrypted data disks of {} from snapshots",
        join_first_few(.agents)
    )]
    EncryptedDisks { agents: Vec<NodeName> },
    #[error("the account's role does not allow snapshot policies")]
    PoliciesForbidden,
    #[error(
        "the limits `snapshot` and `secondary_storage` have no room for them beside the snapshots of backups"
    )]
    NoRoomForDefault,
    #[error("{shortage}")]
    Limit { shortage: Shortage<'a>, obsolete: usize, can_keep_fewer: bool },
}

impl From<SnapshotObstacle<'_>> for Obstacle {
    fn from(obstacle: SnapshotObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            SnapshotObstacle::NoDataDisks => Self::new("cluster", message).with_help("leave out --snapshots"),
            SnapshotObstacle::RunningMachines => Self::new(keys::SNAPSHOTS, message)
                .with_help("ask the cloud's administrator to turn on kvm.snapshot.enabled"),
            SnapshotObstacle::EncryptedDisks { .. } => Self::new(keys::SNAPSHOTS, message)
                .with_help("name an offering without encryption in cluster.data_disk_offering for new disks"),
            SnapshotObstacle::PoliciesForbidden => Self::new(keys::SNAPSHOTS, message).with_help(
                "ask the cloud's administrator to allow listSnapshotPolicies, createSnapshotPolicy and deleteSnapshotPolicies",
            ),
            SnapshotObstacle::NoRoomForDefault => Self::new(keys::SNAPSHOTS, message).with_help(
                "ask the cloud's administrator for room for 6 snapshots of each data disk, delete those that `mesostack list --snapshots` \
                 shows as not needed, or write `daily = 1` into [snapshots]",
            ),
            SnapshotObstacle::Limit { shortage, obsolete, can_keep_fewer } => {
                Self::new(keys::SNAPSHOTS, message)
                    .with_help(limit_help(shortage, obsolete, can_keep_fewer))
                    .about_limit()
            }
        }
    }
}

/// Returns true for the written form of [`SnapshotObstacle::Limit`].
fn is_snapshot_limit(obstacle: &Obstacle) -> bool {
    obstacle.is_limit && obstacle.path == keys::SNAPSHOTS
}

/// Returns the advice at a limit. `obsolete` is the number of snapshots that nothing needs.
fn limit_help(shortage: Shortage<'_>, obsolete: usize, can_keep_fewer: bool) -> String {
    let mut help = shortage.help();
    if obsolete > 0 {
        help +=
            &format!(". `mesostack apply --delete-snapshots` would delete {}", counted(obsolete, "snapshot"));
    }
    if can_keep_fewer {
        help += ". With --keep 1, a backup first deletes the snapshots of all but the newest backup";
    }
    help
}
