//! Copies data disks, attaches them to machines, and detaches them.

use uuid::Uuid;

use crate::{
    driver::{DataDisk, DriverError, Machine},
    error::ApiError,
    model::VolumeActivity,
    zone_core::Core,
};

impl Core {
    /// Waits for the copy of a snapshot to a new volume. Destroys the volume if the snapshot was deleted meanwhile.
    pub(crate) async fn copy_from_snapshot(&self, id: Uuid, snapshot: Uuid) -> Result<(), ApiError> {
        self.wait_on_zone_clock("volume from snapshot", self.settings().storage.copy).await;
        let copied = self.change(|model, _| {
            let Some(volume) = model.volumes.edit(id) else { return Ok(false) };
            volume.activity = None;
            volume.destroyed = !model.snapshots.contains(snapshot);
            Ok(!volume.destroyed)
        });
        if copied.await? { Ok(()) } else { Err(ApiError::internal(format!("Failed to create volume: {id}"))) }
    }

    /// Brings a data disk into a machine's storage pool. If the zone migrates disks, an existing disk is `Migrating` meanwhile.
    pub(crate) async fn place_disk(&self, id: Uuid, machine: Uuid) -> Result<(), ApiError> {
        let volume = self.read(|model| model.volumes.get(id).cloned());
        let Some(volume) = volume.filter(|volume| volume.placed_for != Some(machine)) else { return Ok(()) };
        let storage = self.settings().storage;
        if storage.migrates_disks && volume.ready {
            self.change(|model, _| {
                model.set_volume_activity(id, Some(VolumeActivity::Migrating));
                Ok(())
            })
            .await?;
            self.wait_on_zone_clock("migration", storage.copy).await;
        }
        self.change(|model, _| {
            if let Some(volume) = model.volumes.edit(id) {
                volume.activity.take_if(|activity| *activity == VolumeActivity::Migrating);
                volume.placed_for = Some(machine);
            }
            Ok(())
        })
        .await
    }

    /// Gives the machine the data disks that its records name, each with its size.
    pub(crate) async fn update_data_disks(&self, machine: Uuid) -> Result<(), DriverError> {
        self.update_data_disks_with(machine, |_| {}).await
    }

    /// Detaches a data disk from the machine. The records still contain it, since the machine can refuse.
    pub(crate) async fn detach_disk(&self, machine: Uuid, volume: Uuid) -> Result<(), ApiError> {
        let taken = self
            .update_data_disks_with(machine, |machine| machine.disks.retain(|disk| disk.volume != volume))
            .await;
        let Err(error) = taken else { return Ok(()) };
        if let Err(error) = self.update_data_disks(machine).await {
            tracing::warn!(%machine, %volume, %error, "a disk that was not detached may be missing in its machine");
        }
        Err(ApiError::internal(format!("Failed to detach volume {volume} from VM {machine}; {error}")))
    }

    /// Gives those of the machine's encrypted disks their first contents that have none yet.
    pub(super) async fn randomize_encrypted_disks(&self, machine: &Machine) -> Result<(), DriverError> {
        let is_encrypted = |disk: &DataDisk| {
            self.read(|model| model.volumes.get(disk.volume).is_some_and(|volume| model.is_encrypted(volume)))
        };
        for disk in &machine.disks {
            if disk.layers.is_empty() && is_encrypted(disk) {
                self.driver().randomize_disk(disk).await?;
            }
        }
        Ok(())
    }

    async fn update_data_disks_with(
        &self,
        machine: Uuid,
        change: impl FnOnce(&mut Machine),
    ) -> Result<(), DriverError> {
        // A removed machine has no disks.
        let Some(mut machine) = self.read(|model| model.driver_machine(machine)) else { return Ok(()) };
        change(&mut machine);
        self.randomize_encrypted_disks(&machine).await?;
        self.driver().equip_machine(&machine).await
    }
}
