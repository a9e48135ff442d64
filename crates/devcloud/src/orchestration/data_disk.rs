//! Attaches data disks to machines, and detaches them.

use uuid::Uuid;

use crate::driver::{DataDisk, DriverError, Machine};
use crate::error::ApiError;
use crate::zone_core::Core;

impl Core {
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
