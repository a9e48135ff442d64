//! The tags of snapshots and of their policies. CloudStack copies the tags of a policy to each finished snapshot.
//!
//! Each resource has a single tag, since `listSnapshots` of CloudStack 4.22 shows only one tag of a snapshot.

use cloudstack::{TagList, resource};
use jiff::Timestamp;
use mesostack_config::SnapshotInterval;

use super::data_disks::{AGENT_TAG, agent_in_name, value_of};
use crate::state::{Snapshot, SnapshotOrigin, SnapshotPolicy};

/// Tag with the agent's host name and the time at which a policy was set. CloudStack does not list that time.
const POLICY_TAG: &str = "mesostack.policy";
/// The state of a snapshot from which a volume can be made.
pub(crate) const FINISHED: &str = "BackedUp";

pub(crate) fn tags_of_policy(host_name: &str, now: Timestamp) -> TagList {
    TagList::from_iter([(POLICY_TAG, format!("{host_name} {now:.0}").as_str())])
}

fn read_policy_tag(tags: &[resource::Tag]) -> Option<(&str, Timestamp)> {
    let (agent, since) = value_of(tags, POLICY_TAG)?.split_once(' ')?;
    Some((agent, since.parse().ok()?))
}

pub(crate) fn tags_for_backup(host_name: &str) -> TagList {
    TagList::from_iter([(AGENT_TAG, host_name)])
}

/// Returns the host name in a snapshot's tag, or else in the name of its volume.
pub(crate) fn agent_of(snapshot: &resource::Snapshot) -> Option<&str> {
    let of_policy = read_policy_tag(&snapshot.tags).map(|(agent, _)| agent);
    of_policy
        .or(value_of(&snapshot.tags, AGENT_TAG))
        .or_else(|| agent_in_name(snapshot.volume_name.as_ref()?))
}

impl Snapshot {
    /// Converts a listed snapshot, if it is finished.
    pub(crate) fn of(listed: &resource::Snapshot) -> Option<Self> {
        let origin = match [AGENT_TAG, POLICY_TAG].map(|key| value_of(&listed.tags, key)) {
            [_, Some(_)] => SnapshotOrigin::Policy,
            [Some(_), None] => SnapshotOrigin::Backup,
            [None, None] => SnapshotOrigin::Others,
        };
        Some(Self {
            id: listed.id.clone(),
            name: listed.name.clone(),
            volume: listed.volume_id.clone(),
            created: listed.created.filter(|_| listed.state == FINISHED)?,
            size_gib: listed.virtual_size.div_ceil(1 << 30),
            origin,
            interval: SnapshotInterval::ALL
                .into_iter()
                .find(|one| one.name().eq_ignore_ascii_case(&listed.interval_type)),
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
            own_since: read_policy_tag(&listed.tags).map(|(_, since)| since),
        })
    }
}
