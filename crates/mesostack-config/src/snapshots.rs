//! The section `[snapshots]`: how many snapshots of each data disk the cloud keeps.

use std::collections::BTreeMap;

use serde::Serialize;

use super::{cluster::Cluster, section::Section};

/// The most snapshots of one policy with CloudStack's default settings. Users cannot read these settings.
const DEFAULT_MOST: u32 = 8;

/// The number of daily snapshots of each data disk, if the file has no number and the account has room.
pub const DEFAULT_DAILY_SNAPSHOTS: u32 = 3;

/// The time between two snapshots of a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SnapshotInterval {
    Hourly,
    Daily,
    Weekly,
}

impl SnapshotInterval {
    /// The intervals in the order in which CloudStack numbers them.
    pub const ALL: [Self; 3] = [Self::Hourly, Self::Daily, Self::Weekly];

    /// Returns the key in the file.
    pub fn name(self) -> &'static str {
        ["hourly", "daily", "weekly"][self as usize]
    }

    pub fn hours(self) -> i64 {
        [1, 24, 7 * 24][self as usize]
    }

    /// Returns the time of the snapshots in UTC, in CloudStack's form `MINUTE:HOUR:DAY`. No two intervals share a time.
    pub fn schedule(self) -> &'static str {
        ["10", "30:02", "40:03:1"][self as usize]
    }
}

pub(super) fn default_for(cluster: &Cluster) -> BTreeMap<SnapshotInterval, u32> {
    BTreeMap::from_iter(
        cluster.has_data_disks().then_some((SnapshotInterval::Daily, DEFAULT_DAILY_SNAPSHOTS)),
    )
}

/// Reads the section. Returns `None` if it has no key.
pub(super) fn read(mut keys: Section<'_, '_>, cluster: &Cluster) -> Option<BTreeMap<SnapshotInterval, u32>> {
    let has_key = SnapshotInterval::ALL.iter().any(|interval| keys.contains(interval.name()));
    let mut kept = BTreeMap::new();
    for interval in SnapshotInterval::ALL {
        let name = interval.name();
        let path = keys.path_of(interval.name());
        let Some(count) = keys.optional_number(name, 0..=1000).filter(|count| *count > 0) else { continue };
        if !cluster.has_data_disks() {
            keys.found.warn(
                &path,
                format!(
                    "`{path}` concerns only data disks; `cluster.agent_data_disk` gives agents such disks"
                ),
            );
        } else if count > DEFAULT_MOST {
            keys.found.warn(&path, format!(
                "CloudStack refuses more than {DEFAULT_MOST} {name} snapshots, unless its administrator has raised snapshot.max.{name}"
            ));
        }
        kept.insert(interval, count);
    }
    keys.reject_unknown_keys();
    has_key.then_some(kept)
}
