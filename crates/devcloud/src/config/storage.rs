//! Settings of a zone's storage.

use serde::{Deserialize, Serialize};

use crate::latency::Latency;

/// Behaviour of a zone's storage. By default, copies take only the driver's time, and succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Storage {
    /// Time on the zone's clock for a snapshot, a volume from a snapshot, or the migration of a disk.
    pub copy: Latency,
    /// Physical size of a snapshot, in percent of its volume's size. `None` means the size that the driver reports.
    pub snapshot_percent: Option<u8>,
    /// Way in which a snapshot reaches secondary storage.
    pub snapshot_method: SnapshotMethod,
    /// Fault of every snapshot.
    pub snapshot_fault: Option<SnapshotFault>,
    /// Value of `snapshot.backup.to.secondary`, until `updateConfiguration` changes that setting.
    pub backup_to_secondary: bool,
    /// Scope of secondary storage.
    pub image_store: ImageStore,
    /// True if a data disk that comes to another machine is copied to that machine's storage pool.
    pub migrates_disks: bool,
}

impl Default for Storage {
    fn default() -> Self {
        Self {
            copy: Latency::NONE,
            snapshot_percent: None,
            snapshot_method: SnapshotMethod::Direct,
            snapshot_fault: None,
            backup_to_secondary: true,
            image_store: ImageStore::Zone,
            migrates_disks: false,
        }
    }
}

/// Way in which a snapshot reaches secondary storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SnapshotMethod {
    /// A single step, as under KVM with NFS or local storage. The copy fails after an hour.
    Direct,
    /// A snapshot on primary storage and then a copy, as with Ceph. The copy outlasts its job's hour.
    Staged,
}

/// Fault of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SnapshotFault {
    /// The copy fails at its end, and the snapshot stays in `Error` for a day.
    Error,
    /// The job fails, and the snapshot stays in `BackingUp` until the zone is opened again.
    Stuck,
}

/// Scope of secondary storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ImageStore {
    /// A store of the zone, such as NFS.
    Zone,
    /// A store without a zone, such as S3 or Swift.
    Region,
}
