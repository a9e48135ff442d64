//! Snapshots of the agents' data disks, their policies, and the disks that a restore has made or replaced.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::Id;
use jiff::{SignedDuration, Timestamp};
use mesostack_config::SnapshotInterval;
use mesostack_messages::{counted, time_text};
use serde::Serialize;

use super::{AccountLimits, DataDisk, Reading, ResourceRef, snapshot_progress::COPY_TIMEOUT};

/// The cloud's means of bringing data disks back. The snapshots, the policies and the limits are read only on demand.
#[derive(Clone, Debug, Default)]
pub struct Snapshots {
    /// The finished snapshots by the host names of their agents, the newest first.
    pub by_agent: BTreeMap<String, Vec<Snapshot>>,
    /// The times of the failed snapshots by the ids of their disks, the newest first.
    pub(crate) failed: BTreeMap<Id, Vec<Timestamp>>,
    /// The time of each disk's oldest snapshot that the cloud has neither finished nor given up in time, by the ids of the disks.
    pub(crate) stuck: BTreeMap<Id, Timestamp>,
    /// The locations of the finished snapshots that are not known to be on secondary storage, by the ids of the snapshots.
    pub(crate) locations: BTreeMap<Id, SnapshotLocation>,
    /// The storage that running snapshots have booked. At their end, the cloud frees the part that they do not need.
    pub(crate) booked_gib: u64,
    /// The ids of the snapshots whose backups have not marked them as finished.
    pub(crate) of_unfinished_backups: BTreeSet<Id>,
    /// The time at which the snapshots were listed. Unless it is known, a disk can have snapshots that this value lacks.
    pub listed_at: Reading<Timestamp>,
    /// The policies of the cluster's disks, also those of others, by the ids of the disks.
    pub(crate) policies: Reading<BTreeMap<Id, Vec<SnapshotPolicy>>>,
    /// The disks that a restore has replaced, each with the host name of its agent.
    pub former_disks: Vec<(String, DataDisk)>,
    /// The ids of the present disks that were former disks once, and so have been in use before.
    pub returned_disks: BTreeSet<Id>,
    /// The volumes that an interrupted restore has made from snapshots, each with the agent that has not got the volume.
    pub(crate) unused_copies: Vec<(String, DataDisk)>,
    /// The disks from which `restore --app` copies volumes, or which such a restore has left.
    pub temporary_disks: Vec<TemporaryDisk>,
    /// The ids of encrypted volumes and disk offerings.
    pub(crate) encrypted: BTreeSet<Id>,
    /// True if the agents run under KVM.
    pub(crate) is_kvm: bool,
    /// True if the cloud takes no snapshots of the disks of running agents.
    pub(crate) needs_stopped_machines: bool,
    /// The account or the project, and the limits of that owner and of its domains.
    pub(crate) limits: Reading<AccountLimits>,
}

/// A disk that exists only so that an agent can read a snapshot.
#[derive(Clone, Debug)]
pub struct TemporaryDisk {
    pub snapshot: Id,
    pub disk: DataDisk,
}

/// A finished snapshot of a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Snapshot {
    pub id: Id,
    pub name: String,
    /// The id of the volume, which may no longer exist.
    pub volume: Id,
    pub created: Timestamp,
    /// The size of the volume.
    pub size_gib: u64,
    pub origin: SnapshotOrigin,
    /// The interval of the policy that has taken the snapshot.
    pub interval: Option<SnapshotInterval>,
}

/// The cause of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SnapshotOrigin {
    /// A policy of `[snapshots]`.
    Policy,
    /// `mesostack backup --snapshots`.
    Backup,
    /// `mesostack restore --kept-disk`, before Marathon can destroy volumes on that disk.
    Restore,
    /// A person or a policy of others. mesostack restores such a snapshot, and never deletes it.
    Others,
}

/// The storage that has a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotLocation {
    /// The snapshot outlasts its disk.
    Secondary,
    /// The cloud has `snapshot.backup.to.secondary = false`, and deletes the snapshot with its disk.
    OnlyPrimary,
    /// The server is older than 4.19.
    Unknown,
}

/// A snapshot policy of a data disk.
#[derive(Clone, Debug)]
pub(crate) struct SnapshotPolicy {
    pub(crate) id: Id,
    pub(crate) interval: SnapshotInterval,
    /// The number of snapshots that the cloud keeps.
    pub(crate) keep: u32,
    /// The time at which mesostack set the policy. It is `None` for a policy of others.
    pub(crate) own_since: Option<Timestamp>,
}

impl Snapshots {
    /// Returns true if the cloud has listed the snapshots.
    pub fn are_known(&self) -> bool {
        self.listed_at.known().is_some()
    }

    /// Returns true if the cloud has listed the policies.
    pub fn has_listed_policies(&self) -> bool {
        matches!(self.policies, Reading::Known(_))
    }

    /// Lists the snapshots of an agent's present and earlier disks, the newest first.
    pub fn of(&self, host_name: &str) -> &[Snapshot] {
        self.by_agent.get(host_name).map_or(&[], Vec::as_slice)
    }

    /// Returns the newest snapshot of the disk with this id, or else the newest snapshot of any disk that the agent has had.
    pub fn newest(&self, host_name: &str, disk: Option<&str>) -> Option<&Snapshot> {
        let all = self.of(host_name);
        all.iter().find(|snapshot| Some(snapshot.volume.as_str()) == disk).or(all.first())
    }

    /// Returns whether any of the agent's present and earlier disks has a snapshot.
    pub fn exist_for(&self, host_name: &str) -> Reading<bool> {
        // A listed snapshot counts also if a later call has failed.
        if !self.of(host_name).is_empty() {
            return Reading::Known(true);
        }
        match self.listed_at {
            Reading::NotRead => Reading::NotRead,
            Reading::Forbidden => Reading::Forbidden,
            Reading::Known(_) => Reading::Known(false),
        }
    }

    pub(crate) fn location(&self, snapshot: &Snapshot) -> SnapshotLocation {
        self.locations.get(&snapshot.id).copied().unwrap_or(SnapshotLocation::Secondary)
    }

    /// Returns true if the newest snapshot is only on primary storage. Users cannot read the setting that decides this.
    pub fn stay_on_primary_storage(&self) -> bool {
        let newest = self.by_agent.values().flatten().max_by_key(|snapshot| snapshot.created);
        newest.is_some_and(|snapshot| self.location(snapshot) == SnapshotLocation::OnlyPrimary)
    }

    /// Returns true if this policy of the snapshot's disk can delete the snapshot before a copy that begins now has ended.
    pub(crate) fn is_rotated_soon(&self, snapshot: &Snapshot, policy: &SnapshotPolicy) -> bool {
        let lifetime = SignedDuration::from_hours(policy.interval.hours() * i64::from(policy.keep));
        let is_old =
            self.listed_at.known().is_none_or(|&now| snapshot.created + lifetime <= now + COPY_TIMEOUT);
        // The policy counts each failed attempt as one of its snapshots.
        snapshot.interval == Some(policy.interval) && (is_old || self.failed.contains_key(&snapshot.volume))
    }

    /// Lists the policies of a disk, also those of others. Returns `None` if the policies are not known.
    pub(crate) fn policies_of(&self, disk: &ResourceRef) -> Option<&[SnapshotPolicy]> {
        Some(self.policies.known()?.get(&disk.id).map_or(&[], Vec::as_slice))
    }

    /// Lists the policies that mesostack is known to have set for a disk.
    pub(crate) fn known_own_policies(&self, disk: &DataDisk) -> impl Iterator<Item = &SnapshotPolicy> {
        self.policies_of(&disk.reference).into_iter().flatten().filter(|policy| policy.own_since.is_some())
    }

    /// Describes the time and the age of a snapshot.
    pub fn time_and_age(&self, snapshot: &Snapshot) -> String {
        let age = self.listed_at.known().unwrap_or(&snapshot.created).duration_since(snapshot.created);
        let age = match age.as_hours() {
            ..2 => counted(age.as_mins().max(0), "minute"),
            hours @ 2..48 => counted(hours, "hour"),
            hours => counted(hours / 24, "day"),
        };
        format!("{}, {age} ago", snapshot.time())
    }

    /// Returns true if a policy should have finished a newer snapshot of the disk. The cloud gets half an interval for its copy.
    pub fn is_overdue(&self, host_name: &str, disk: &DataDisk, interval: SnapshotInterval) -> bool {
        let own = self.of(host_name).iter().find(|snapshot| snapshot.volume == disk.reference.id);
        let policy = self.known_own_policies(disk).find(|policy| policy.interval == interval);
        let last = own.map(|snapshot| snapshot.created).max(policy.and_then(|policy| policy.own_since));
        self.listed_at.known().is_some_and(|now| {
            last.is_none_or(|last| now.duration_since(last).as_mins() > interval.hours() * 90)
        })
    }
}

impl Snapshot {
    pub fn has_id_or_name(&self, text: &str) -> bool {
        self.id.as_str().eq_ignore_ascii_case(text) || self.name == text
    }

    /// Describes the time of the snapshot.
    pub fn time(&self) -> String {
        time_text(self.created)
    }
}
