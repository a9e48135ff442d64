//! The decision which snapshots stay. [`judge`] gives each snapshot a reason, and each [`CleanUp`] deletes only certain reasons.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use serde::Serialize;

use crate::{
    record::{Policies, data_disks::source_in_name},
    state::{DataDisk, Observed, Snapshot, SnapshotOrigin, identity},
};

/// The reason why a snapshot stays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "reason", rename_all = "snake_case")]
pub enum Reason {
    OfOthers,
    /// The agent has no disk, and can return from any of its snapshots.
    AgentWithoutDisk,
    /// A policy of the present disk has taken the snapshot.
    Policy,
    /// A finished backup has taken the snapshot of the present disk. The newest such backup has the rank 1.
    FinishedBackup {
        rank: usize,
    },
    /// An unfinished backup has taken the newest snapshot of the present disk, which has no snapshot of a policy or a finished backup.
    OnlySnapshot,
    /// The last backup has taken the snapshot, and has failed or lacks a part.
    LastUnfinishedBackup,
    /// An earlier backup has taken the snapshot, and has failed or lacks a part.
    UnfinishedBackup,
    /// `restore --disk` would use the snapshot.
    NextRestore,
    /// The snapshot is the agent's newest, and the present disk has no snapshot yet.
    NewestOfAgent,
    /// The snapshot is of an earlier disk, and is a part of the cluster's newest finished backup.
    NewestBackup,
    /// The snapshot is the newest of a disk that no longer exists, and no disk was made from the snapshot.
    LastCopy,
    /// The snapshot was taken before a kept disk returned, and can have volumes that Marathon has destroyed since.
    UnknownVolumes,
    EarlierDisk,
    EarlierPolicy,
}

/// An occasion on which snapshots are deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CleanUp {
    /// `backup --keep`, before its own snapshots.
    BeforeBackup,
    /// The same, if the limits have no room otherwise.
    AtLimit { keep: usize },
    /// `backup --keep` has written a file that lacks a part.
    AfterIncompleteBackup,
    /// `backup --keep` has finished. Its own snapshots are not among the judged snapshots.
    AfterBackup { keep: usize },
    /// `apply --delete-snapshots`.
    Apply,
    /// `destroy --delete-snapshots`.
    Destroy,
}

impl CleanUp {
    pub(crate) fn deletes(self, reason: Reason) -> bool {
        let follows_backup = matches!(self, Self::AfterBackup { .. } | Self::AfterIncompleteBackup);
        match reason {
            Reason::OfOthers => false,
            _ if self == Self::Destroy => true,
            Reason::AgentWithoutDisk
            | Reason::Policy
            | Reason::NextRestore
            | Reason::NewestOfAgent
            | Reason::NewestBackup => false,
            Reason::FinishedBackup { rank } => match self {
                Self::AtLimit { keep } => rank > keep.max(1),
                Self::AfterBackup { keep } => rank >= keep,
                _ => false,
            },
            Reason::OnlySnapshot => follows_backup,
            Reason::LastUnfinishedBackup => follows_backup || matches!(self, Self::AtLimit { .. }),
            Reason::UnfinishedBackup => true,
            Reason::LastCopy | Reason::UnknownVolumes | Reason::EarlierDisk | Reason::EarlierPolicy => {
                self == Self::Apply
            }
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::OfOthers => "mesostack never deletes snapshots of others",
            Self::AgentWithoutDisk => "the agent has no disk",
            Self::Policy => "the disk's policy keeps it",
            Self::FinishedBackup { rank: 1 } | Self::NewestBackup => "the newest finished backup needs it",
            Self::FinishedBackup { rank } => {
                return write!(f, "a finished backup needs it, with --keep {rank} or more");
            }
            Self::OnlySnapshot => "its backup is unfinished, but the disk has no better snapshot",
            Self::LastUnfinishedBackup => "the last backup is unfinished; until the next `backup --keep`",
            Self::UnfinishedBackup => {
                "its backup is unfinished; until `backup --keep` or `apply --delete-snapshots`"
            }
            Self::NextRestore => "`restore --disk` would use it",
            Self::NewestOfAgent => "the agent's present disk has no snapshot yet",
            Self::LastCopy => "the last copy of a deleted disk; until `apply --delete-snapshots`",
            Self::UnknownVolumes => {
                "can have volumes that Marathon has destroyed; until `apply --delete-snapshots`"
            }
            Self::EarlierDisk => "of an earlier disk; until `apply --delete-snapshots`",
            Self::EarlierPolicy => "of an earlier policy; until `apply --delete-snapshots`",
        })
    }
}

/// A snapshot with the reason why it stays.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct JudgedSnapshot {
    /// The host name of the agent.
    #[serde(skip)]
    pub agent: String,
    #[serde(flatten)]
    pub snapshot: Snapshot,
    #[serde(flatten)]
    pub reason: Reason,
}

/// The cluster whose snapshots are judged.
pub(crate) struct Owner<'a> {
    pub(crate) cluster: &'a str,
    /// The host names of the agents that the cluster keeps.
    pub(crate) agents: BTreeSet<String>,
    pub(crate) policies: &'a Policies,
}

/// Gives each snapshot of a cluster its reason. Each agent's snapshots follow one another, the newest first.
pub(crate) fn judge(owner: &Owner<'_>, observed: &Observed) -> Vec<JudgedSnapshot> {
    let snapshots = &observed.snapshots;
    let own = || snapshots.by_agent.iter().filter(|(agent, _)| identity::is_node_name(owner.cluster, agent));
    // A backup marks its snapshots only after it has written its file, so one mark is enough.
    let marked = own().flat_map(|(_, all)| all).filter(|snapshot| {
        snapshot.origin == SnapshotOrigin::Backup && !snapshots.of_unfinished_backups.contains(&snapshot.id)
    });
    let newest_backup = marked.clone().max_by_key(|snapshot| snapshot.created).map(Snapshot::backup_name);
    let finished = marked.map(Snapshot::backup_name).collect::<BTreeSet<_>>();
    let disks = Vec::from_iter(observed.all_data_disks().map(|(_, disk)| disk));
    let last_copies = last_copies(own().flat_map(|(_, all)| all), &disks);
    let mut judged = Vec::new();
    for (agent, all) in own() {
        let stays = owner.agents.contains(agent);
        let mounted = if stays { observed.mounted_data_disk(agent) } else { None };
        let disk = mounted.map(|disk| &disk.reference.id);
        let next_restore = if stays { observed.snapshot_to_restore(agent) } else { None };
        let is_of_disk = |snapshot: &Snapshot| Some(&snapshot.volume) == disk;
        let is_finished = |snapshot: &Snapshot| {
            snapshot.origin == SnapshotOrigin::Backup && finished.contains(snapshot.backup_name())
        };
        let has_policy = |snapshot: &Snapshot| {
            snapshot.origin == SnapshotOrigin::Policy
                && snapshot.interval.is_none_or(|interval| owner.policies.contains_key(&interval))
        };
        let has_own_snapshot = all.iter().any(is_of_disk);
        let has_lasting_snapshot = all
            .iter()
            .any(|snapshot| is_of_disk(snapshot) && (is_finished(snapshot) || has_policy(snapshot)));
        let last_backup =
            all.iter().find(|snapshot| is_of_disk(snapshot) && snapshot.origin == SnapshotOrigin::Backup);
        let mut rank = 0;
        for snapshot in all {
            let reason = match snapshot.origin {
                SnapshotOrigin::Others => Reason::OfOthers,
                _ if stays && disk.is_none() => Reason::AgentWithoutDisk,
                SnapshotOrigin::Backup if is_of_disk(snapshot) && is_finished(snapshot) => {
                    rank += 1;
                    Reason::FinishedBackup { rank }
                }
                _ if last_backup == Some(snapshot) && has_lasting_snapshot => Reason::LastUnfinishedBackup,
                _ if last_backup == Some(snapshot) => Reason::OnlySnapshot,
                SnapshotOrigin::Backup if is_of_disk(snapshot) => Reason::UnfinishedBackup,
                _ if is_of_disk(snapshot) && has_policy(snapshot) => Reason::Policy,
                _ if next_restore == Some(snapshot) => Reason::NextRestore,
                SnapshotOrigin::Restore if is_of_disk(snapshot) => Reason::UnknownVolumes,
                _ if is_of_disk(snapshot) => Reason::EarlierPolicy,
                SnapshotOrigin::Backup if newest_backup == Some(snapshot.backup_name()) => {
                    Reason::NewestBackup
                }
                _ if stays && !has_own_snapshot && all.first() == Some(snapshot) => Reason::NewestOfAgent,
                _ if last_copies.contains(snapshot.id.as_str()) => Reason::LastCopy,
                _ => Reason::EarlierDisk,
            };
            judged.push(JudgedSnapshot { agent: agent.clone(), snapshot: snapshot.clone(), reason });
        }
    }
    judged
}

/// Returns the ids of the snapshots whose data none of these disks and no later snapshot has. Each disk's newest snapshot has to come first.
pub(crate) fn last_copies<'a>(
    snapshots: impl Iterator<Item = &'a Snapshot>,
    disks: &[&DataDisk],
) -> BTreeSet<&'a str> {
    let mut newest = BTreeMap::new();
    for snapshot in snapshots {
        newest.entry(&snapshot.volume).or_insert(snapshot.id.as_str());
    }
    let existing = disks.iter().map(|disk| &disk.reference.id).collect::<BTreeSet<_>>();
    let copied =
        disks.iter().filter_map(|disk| source_in_name(&disk.reference.name)).collect::<BTreeSet<_>>();
    newest.retain(|disk, snapshot| !existing.contains(disk) && !copied.contains(snapshot));
    newest.into_values().collect()
}
