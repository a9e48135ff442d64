//! Volumes: root disks and data disks.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Key, Model, ServiceOffering, entity};
use crate::{
    driver::{DataDisk, LayerId},
    error::ApiError,
};

/// Root disk or data disk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Volume {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) account: Uuid,
    pub(crate) name: String,
    /// Machine that the volume is attached to.
    pub(crate) virtual_machine: Option<Uuid>,
    /// Template of a root disk.
    pub(crate) template: Option<Uuid>,
    #[serde(default)]
    pub(crate) kind: VolumeKind,
    /// Position among the machine's disks; a root disk has 0.
    #[serde(default)]
    pub(crate) device: u32,
    #[serde(default)]
    pub(crate) disk_offering: Option<Uuid>,
    /// Snapshot that a data disk was made from.
    #[serde(default)]
    pub(crate) snapshot: Option<Uuid>,
    #[serde(default)]
    pub(crate) attached: Option<Timestamp>,
    #[serde(default)]
    pub(crate) destroyed: bool,
    #[serde(default)]
    pub(crate) delete_protection: bool,
    /// True after the volume was reverted, until the data above its layers is deleted. No machine may use it
    /// before that.
    #[serde(default)]
    pub(crate) stale: bool,
    /// Read-only layers below the written data, lowest first.
    pub(crate) layers: Vec<LayerId>,
    pub(crate) bytes: u64,
    pub(crate) created: Timestamp,
    /// True once the volume's machine was started or the volume was attached, so that a disk exists.
    pub(crate) ready: bool,
    #[serde(default)]
    pub(crate) activity: Option<VolumeActivity>,
    /// Machine in whose storage pool a data disk lies.
    #[serde(default)]
    pub(crate) placed_for: Option<Uuid>,
}

/// Copy that occupies a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum VolumeActivity {
    Creating,
    Snapshotting,
    Migrating,
}

impl Volume {
    pub(crate) fn state_name(&self) -> &'static str {
        match self.activity {
            _ if self.destroyed => "Destroy",
            Some(VolumeActivity::Creating) => "Creating",
            Some(VolumeActivity::Snapshotting) => "Snapshotting",
            Some(VolumeActivity::Migrating) => "Migrating",
            None if self.ready => "Ready",
            None => "Allocated",
        }
    }

    /// Checks that the volume's state allows a snapshot or a snapshot policy.
    pub(crate) fn check_ready_for_snapshot(&self) -> Result<(), ApiError> {
        if self.ready && !self.destroyed && self.activity.is_none() {
            return Ok(());
        }
        Err(ApiError::invalid(format!(
            "Volume: {} is not in Ready state but {}. Cannot take snapshot.",
            self.id,
            self.state_name()
        )))
    }

    /// Checks that no copy occupies the volume.
    pub(crate) fn check_idle(&self) -> Result<(), ApiError> {
        if self.activity.is_none() {
            return Ok(());
        }
        Err(ApiError::invalid(format!(
            "Volume {} is in state {}; try again when the volume is Ready",
            self.id,
            self.state_name()
        )))
    }

    /// Returns true if this is a data disk of the machine.
    pub(crate) fn is_data_of(&self, machine: Uuid) -> bool {
        self.virtual_machine == Some(machine) && self.kind == VolumeKind::Data
    }

    /// Returns the data disk for the driver.
    pub(crate) fn as_disk(&self) -> DataDisk {
        DataDisk { volume: self.id, place: self.device, layers: self.layers.clone(), bytes: self.bytes }
    }

    /// Detaches the volume from its machine.
    pub(crate) fn detach(&mut self) {
        (self.virtual_machine, self.attached, self.device) = (None, None, 0);
    }
}

/// Type of a volume.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum VolumeKind {
    /// Root disk. It is created and removed with its machine.
    #[default]
    Root,
    /// Data disk.
    Data,
}

impl VolumeKind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Root => "ROOT",
            Self::Data => "DATADISK",
        }
    }
}

// Data disks are looked up by their machine.
entity!(Volume, "volume", keys: |volume| {
    let machine = volume.virtual_machine.filter(|machine| volume.is_data_of(*machine));
    machine.map(Key::of).into_iter().collect()
});

impl Model {
    /// Detaches all data disks of a machine.
    pub(crate) fn detach_data_disks(&mut self, machine: Uuid) {
        for disk in self.volumes.ids_where(|disk| disk.is_data_of(machine)) {
            if let Some(disk) = self.volumes.edit(disk) {
                disk.detach();
            }
        }
    }

    /// Sets the activity of a volume, if the volume still exists.
    pub(crate) fn set_volume_activity(&mut self, id: Uuid, activity: Option<VolumeActivity>) {
        if let Some(volume) = self.volumes.edit(id) {
            volume.activity = activity;
        }
    }

    /// Returns true if the volume's offering encrypts it.
    pub(crate) fn is_encrypted(&self, volume: &Volume) -> bool {
        volume
            .disk_offering
            .and_then(|id| self.disk_offerings.get(id))
            .is_some_and(|offering| offering.encrypt)
            || self.offering_of_root_disk(volume).is_some_and(|offering| offering.encrypt_root)
    }

    /// Returns true if the volume's offering has local storage.
    pub(crate) fn is_local(&self, volume: &Volume) -> bool {
        volume.disk_offering.and_then(|id| self.disk_offerings.get(id)).is_some_and(|offering| offering.local)
            || self.offering_of_root_disk(volume).is_some_and(|offering| offering.local)
    }

    /// Returns the service offering of the machine whose root disk the volume is.
    pub(crate) fn offering_of_root_disk(&self, volume: &Volume) -> Option<&ServiceOffering> {
        let machine = volume.virtual_machine.filter(|_| volume.kind == VolumeKind::Root)?;
        self.service_offerings.get(self.virtual_machines.get(machine)?.offering)
    }

    /// Returns the data disks of a machine.
    pub(crate) fn data_disks_of(&self, machine: Uuid) -> impl Iterator<Item = &Volume> {
        self.volumes.with_key(Key::of(machine)).filter(move |disk| disk.is_data_of(machine))
    }
}
