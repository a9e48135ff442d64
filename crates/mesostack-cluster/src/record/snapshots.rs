//! The tags of snapshots and of their policies. CloudStack copies the tags of a policy to each finished snapshot.
//!
//! Each resource has a single tag, since `listSnapshots` of CloudStack 4.22 shows only one tag of a snapshot.

use cloudstack::{
    Id, JobLength, TagList,
    resource::{self, CreateTags, DeleteTags, ListTags},
};
use jiff::Timestamp;
use mesostack_config::SnapshotInterval;
use mesostack_messages::events::Work;
use sha2::{Digest, Sha256};

use super::{
    Policies, Record, RecordedPolicies, Tag, TagKind,
    data_disks::{AGENT_TAG, agent_in_name, source_in_name, value_of},
};
use crate::{
    engine::{Engine, StepError},
    state::{Observed, Snapshot, SnapshotOrigin, SnapshotPolicy, snapshot_progress::FINISHED},
};

/// Tag with the agent's host name on a backup's snapshot, until the backup is complete. The agent's tag then takes its place.
const UNFINISHED_TAG: &str = "mesostack.unfinished-backup";
/// Text between the agent's host name and the time, in the name of a backup's snapshot.
const BACKUP_INFIX: &str = "-backup-";
/// Tag with the agent's host name on the snapshot that is taken before a kept disk returns.
const KEPT_DISK_TAG: &str = "mesostack.kept-disk";
/// CloudStack's name of the type of resource.
const SNAPSHOT: &str = "Snapshot";

/// Tag with the agent's host name and the time at which a policy was set. CloudStack does not list that time.
const POLICY_TAG: &str = "mesostack.policy";

pub(crate) fn tags_of_policy(host_name: &str, now: Timestamp) -> TagList {
    TagList::from_iter([(POLICY_TAG, format!("{host_name} {now:.0}").as_str())])
}

/// The content of [`POLICY_TAG`].
struct PolicyTag<'a> {
    agent: &'a str,
    since: Timestamp,
}

fn read_policy_tag(tags: &[resource::Tag]) -> Option<PolicyTag<'_>> {
    let (agent, since) = value_of(tags, POLICY_TAG)?.split_once(' ')?;
    Some(PolicyTag { agent, since: since.parse().ok()? })
}

/// Returns the key of the tag that a new snapshot of a backup or of a restore gets. The tag's value is the agent's host name.
pub(crate) fn first_tag_key(origin: SnapshotOrigin) -> &'static str {
    if origin == SnapshotOrigin::Restore { KEPT_DISK_TAG } else { UNFINISHED_TAG }
}

pub(crate) fn name_for_backup(host_name: &str, now: Timestamp) -> String {
    format!("{host_name}{BACKUP_INFIX}{}", now.strftime("%Y%m%dT%H%M%SZ"))
}

/// Returns a name that a continued restore finds again, but only while the kept disk is unchanged.
///
/// Only a new machine can mount that disk, and the host key of each new machine is recorded first.
pub(crate) fn name_for_kept_disk(host_name: &str, observed: &Observed) -> String {
    let digest = match &observed.record().node(host_name).host_key {
        Some(host_key) => Sha256::digest(host_key),
        None => Sha256::digest(observed.snapshots.listed_at.known().copied().unwrap_or_default().to_string()),
    };
    format!("{host_name}-kept-disk-{}", hex::encode(&digest[..6]))
}

pub(crate) fn is_of_unfinished_backup(listed: &resource::Snapshot) -> bool {
    value_of(&listed.tags, UNFINISHED_TAG).is_some() && value_of(&listed.tags, AGENT_TAG).is_none()
}

async fn has_tag(engine: &Engine, snapshot: &Id, key: &str) -> Result<bool, StepError> {
    let tags = engine.client.list(&ListTags::new().resource_type(SNAPSHOT).resource_id(snapshot)).await?;
    Ok(value_of(&tags, key).is_some())
}

pub(crate) async fn add_tag(
    engine: &Engine,
    work: &Work,
    snapshot: &Id,
    key: &str,
    host_name: &str,
) -> Result<(), StepError> {
    let create = CreateTags::new(vec![snapshot.clone()], SNAPSHOT, TagList::from_iter([(key, host_name)]));
    let is_created = async || Ok(has_tag(engine, snapshot, key).await?.then_some(()));
    engine
        .create_once(work, is_created, async || engine.run_job(&create, JobLength::Short).await.map(drop))
        .await
}

/// Replaces the tag of an unfinished backup by the agent's tag. The snapshot has one of these tags at every moment.
pub(crate) async fn mark_backup_finished(
    engine: &Engine,
    work: &Work,
    host_name: &str,
    snapshot: &Snapshot,
) -> Result<(), StepError> {
    add_tag(engine, work, &snapshot.id, AGENT_TAG, host_name).await?;
    let delete = DeleteTags::new(vec![snapshot.id.clone()], SNAPSHOT)
        .tags(TagList::from_iter([(UNFINISHED_TAG, host_name)]));
    let is_deleted = async || Ok((!has_tag(engine, &snapshot.id, UNFINISHED_TAG).await?).then_some(()));
    engine
        .create_once(work, is_deleted, async || engine.run_job(&delete, JobLength::Short).await.map(drop))
        .await
}

/// Spells policies as the value of the network's tag, such as `hourly=0 daily=3 weekly=1`.
pub(super) fn policies_value(policies: &Policies) -> String {
    SnapshotInterval::ALL
        .map(|interval| format!("{}={}", interval.name(), policies.get(&interval).unwrap_or(&0)))
        .join(" ")
}

pub(super) fn read_policies(value: &str) -> Option<Policies> {
    let mut policies = Policies::new();
    for part in value.split(' ') {
        let (name, count) = part.split_once('=')?;
        let interval = SnapshotInterval::ALL.into_iter().find(|interval| interval.name() == name)?;
        policies.insert(interval, count.parse().ok()?);
    }
    policies.retain(|_, count| *count > 0);
    Some(policies)
}

impl RecordedPolicies {
    pub(crate) fn known(&self) -> Option<&Policies> {
        if let Self::Known(policies) = self { Some(policies) } else { None }
    }
}

impl Record {
    /// Returns true if this tag would record fewer snapshots than the network's tag does.
    pub fn is_reduction_of_policies(&self, (key, value): &Tag) -> bool {
        if *key != TagKind::SnapshotPolicies.key() {
            return false;
        }
        let Some(next) = read_policies(value) else {
            return false;
        };
        self.policies.known().into_iter().flatten().any(|(interval, count)| next.get(interval) < Some(count))
    }
}

impl Observed {
    /// Returns the policies that the cluster's disks are to have, if the record or a mounted disk tells them.
    pub(crate) fn applied_policies(&self) -> Option<Policies> {
        self.record().policies.known().cloned().or_else(|| {
            let disks = self.data_disks.by_agent.keys().filter_map(|agent| self.mounted_data_disk(agent));
            // After an interrupted `apply`, the disks can differ. The highest number counts.
            let mut highest = Policies::new();
            for policy in disks.flat_map(|disk| self.snapshots.known_own_policies(disk)) {
                let keep = highest.entry(policy.interval).or_default();
                *keep = policy.keep.max(*keep);
            }
            (!highest.is_empty()).then_some(highest)
        })
    }

    /// Returns the snapshot with the latest state of an agent's present or lost disk: the disk's newest snapshot, or else the snapshot
    /// from which the disk was made, or else the newest snapshot of any disk that the agent has had.
    pub fn snapshot_to_restore(&self, host_name: &str) -> Option<&Snapshot> {
        self.snapshot_of_own_disk(host_name).or(self.snapshots.of(host_name).first())
    }

    /// Returns the newest snapshot of an agent's present or lost disk, or else the snapshot from which the disk was made.
    pub(crate) fn snapshot_of_own_disk(&self, host_name: &str) -> Option<&Snapshot> {
        let present = self.data_disks.by_agent.get(host_name).map(|disk| &disk.reference);
        let node = self.record().node(host_name);
        let recorded = node.data_disk.as_ref().map(Id::as_str);
        let disk = present.map(|disk| disk.id.as_str()).or(recorded);
        let recorded_source = if disk == recorded { node.disk_source.as_ref().map(Id::as_str) } else { None };
        let source = present.and_then(|disk| source_in_name(&disk.name)).or(recorded_source);
        let all = self.snapshots.of(host_name);
        all.iter()
            .find(|snapshot| Some(snapshot.volume.as_str()) == disk || Some(snapshot.id.as_str()) == source)
    }
}

/// Returns the host name in a snapshot's tag, or else in the name of its volume.
pub(crate) fn agent_of(snapshot: &resource::Snapshot) -> Option<&str> {
    let of_policy = read_policy_tag(&snapshot.tags).map(|tag| tag.agent);
    of_policy
        .or(value_of(&snapshot.tags, AGENT_TAG))
        .or(value_of(&snapshot.tags, UNFINISHED_TAG))
        .or(value_of(&snapshot.tags, KEPT_DISK_TAG))
        .or_else(|| agent_in_name(snapshot.volume_name.as_ref()?))
}

impl Snapshot {
    /// Returns the text that all snapshots of one backup have in their names.
    pub(crate) fn backup_name(&self) -> &str {
        self.name.rsplit_once(BACKUP_INFIX).map_or(&self.name, |(_, time)| time)
    }

    /// Converts a listed snapshot, if it is finished.
    pub(crate) fn of(listed: &resource::Snapshot) -> Option<Self> {
        if listed.state != FINISHED {
            return None;
        }
        let origin = if value_of(&listed.tags, POLICY_TAG).is_some() {
            SnapshotOrigin::Policy
        } else if value_of(&listed.tags, AGENT_TAG).is_some() || is_of_unfinished_backup(listed) {
            SnapshotOrigin::Backup
        } else if value_of(&listed.tags, KEPT_DISK_TAG).is_some() {
            SnapshotOrigin::Restore
        } else {
            SnapshotOrigin::Others
        };
        Some(Self {
            id: listed.id.clone(),
            name: listed.name.clone(),
            volume: listed.volume_id.clone(),
            created: listed.created?,
            size_gib: listed.virtual_size.div_ceil(1 << 30),
            origin,
            interval: SnapshotInterval::ALL
                .into_iter()
                .find(|interval| interval.name().eq_ignore_ascii_case(&listed.interval_type)),
        })
    }
}

impl SnapshotPolicy {
    /// Converts a listed policy, if the file can ask for its interval.
    pub(crate) fn of(listed: &resource::SnapshotPolicy) -> Option<Self> {
        Some(Self {
            id: listed.id.clone(),
            interval: *SnapshotInterval::ALL.get(listed.interval_type as usize)?,
            keep: listed.max_snaps,
            own_since: read_policy_tag(&listed.tags).map(|tag| tag.since),
        })
    }
}
