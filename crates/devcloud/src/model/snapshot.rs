//! Snapshots of volumes.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Entity, INTERVALS, Model, Resource, VolumeKind, entity};
use crate::{config::ImageStore, driver::LayerId};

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
    /// True if the volume was encrypted.
    #[serde(default)]
    pub(crate) encrypted: bool,
    /// Position in [`INTERVALS`], if a policy took the snapshot.
    #[serde(default)]
    pub(crate) interval: Option<usize>,
    /// State while the snapshot is not `ready`.
    #[serde(default)]
    pub(crate) progress: SnapshotProgress,
    #[serde(default)]
    pub(crate) location: SnapshotLocation,
}

/// State of a snapshot that is not ready.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum SnapshotProgress {
    #[default]
    Allocated,
    Creating,
    BackingUp,
    Error,
}

/// Stores that hold a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum SnapshotLocation {
    Primary,
    Secondary(ImageStore),
    Both(ImageStore),
}

impl Default for SnapshotLocation {
    fn default() -> Self {
        Self::Secondary(ImageStore::Zone)
    }
}

impl SnapshotLocation {
    /// Returns the resource whose limit applies to a snapshot's size.
    pub(crate) fn resource(self) -> Resource {
        match self {
            Self::Primary => Resource::PrimaryStorage,
            Self::Secondary(_) | Self::Both(_) => Resource::SecondaryStorage,
        }
    }
}

impl Snapshot {
    pub(crate) fn state_name(&self) -> &'static str {
        match self.progress {
            _ if self.ready => "BackedUp",
            SnapshotProgress::Allocated => "Allocated",
            SnapshotProgress::Creating => "Creating",
            SnapshotProgress::BackingUp => "BackingUp",
            SnapshotProgress::Error => "Error",
        }
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.progress == SnapshotProgress::Error
    }

    /// Returns true if the snapshot is neither ready nor failed.
    pub(crate) fn is_unfinished(&self) -> bool {
        !self.ready && !self.has_failed()
    }

    /// Returns true if the snapshot's copy has begun and not ended. Such a snapshot cannot be deleted.
    pub(crate) fn is_being_copied(&self) -> bool {
        self.is_unfinished() && self.progress != SnapshotProgress::Allocated
    }

    /// Returns the bytes that count against the limit: the volume's size, until a copy on secondary storage is ready.
    pub(crate) fn booked_bytes(&self) -> u64 {
        if self.ready && self.location != SnapshotLocation::Primary {
            self.physical_bytes
        } else {
            self.bytes
        }
    }

    /// Returns `MANUAL`, or the name of the policy's interval.
    pub(crate) fn type_name(&self) -> &'static str {
        self.interval.map_or("MANUAL", |interval| INTERVALS[interval])
    }
}

entity!(Snapshot, "snapshot");

impl Model {
    /// Removes snapshots, and returns their layers.
    pub(crate) fn remove_snapshots(&mut self, ids: &[Uuid]) -> Vec<LayerId> {
        let mut layers = Vec::new();
        for id in ids {
            if let Some(snapshot) = self.snapshots.remove(*id) {
                layers.extend(snapshot.layers);
                self.mark_removed(*id, Snapshot::KIND);
            }
        }
        layers
    }

    /// Removes a volume's snapshots from primary storage. A background task removes their layers.
    pub(super) fn remove_snapshots_on_primary(&mut self, volume: Uuid) {
        for id in self.snapshots.ids_where(|snapshot| snapshot.volume == volume) {
            let Some(snapshot) = self.snapshots.edit(id) else { continue };
            match snapshot.location {
                SnapshotLocation::Primary => drop(self.remove_snapshots(&[id])),
                SnapshotLocation::Both(store) => snapshot.location = SnapshotLocation::Secondary(store),
                SnapshotLocation::Secondary(_) => {}
            }
        }
    }
}
