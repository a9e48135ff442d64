//! Snapshots of volumes.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{INTERVALS, VolumeKind, entity};
use crate::driver::LayerId;

/// Contents of a volume at one time.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Snapshot {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) account: Uuid,
    pub(crate) name: String,
    /// Id of the volume, which may no longer exist.
    pub(crate) volume: Uuid,
    pub(crate) volume_name: String,
    pub(crate) volume_kind: VolumeKind,
    pub(crate) template: Option<Uuid>,
    pub(crate) os_type: Option<Uuid>,
    /// Layers with the contents, lowest first. While the snapshot is being made, the last one does not exist
    /// yet.
    pub(crate) layers: Vec<LayerId>,
    /// Size of the volume in bytes.
    pub(crate) bytes: u64,
    /// Size of the snapshot's own layer in bytes.
    pub(crate) physical_bytes: u64,
    pub(crate) created: Timestamp,
    pub(crate) ready: bool,
    #[serde(default)]
    pub(crate) disk_offering: Option<Uuid>,
    /// Position in [`INTERVALS`], if a policy took the snapshot.
    #[serde(default)]
    pub(crate) interval: Option<usize>,
}

impl Snapshot {
    /// Returns `MANUAL`, or the name of the policy's interval.
    pub(crate) fn type_name(&self) -> &'static str {
        self.interval.map_or("MANUAL", |interval| INTERVALS[interval])
    }
}

entity!(Snapshot, "snapshot");
