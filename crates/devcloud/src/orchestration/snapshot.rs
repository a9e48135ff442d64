//! Finishes snapshots with the driver.

use uuid::Uuid;

use crate::error::ApiError;
use crate::fault_rules::must_fail;
use crate::model::{Volume, VolumeKind};
use crate::orchestration::router::injected_failure;
use crate::zone_core::Core;

impl Core {
    /// Copies the written data of a volume into the snapshot's own layer, and marks the snapshot as ready.
    /// Removes the snapshot if that fails.
    pub(crate) async fn finish_snapshot(&self, id: Uuid) -> Result<(), ApiError> {
        let not_found = || ApiError::internal("The snapshot no longer exists");
        // Reads the layers now, since the volume may have been captured after the request.
        let (volume, disk, layer) = self
            .change(|model, _| {
                let snapshot = model.snapshots.get(id).ok_or_else(not_found)?;
                let (volume, own) = (snapshot.volume, snapshot.layers.last().cloned().ok_or_else(not_found)?);
                let data = model.volumes.get(volume).filter(|volume| volume.kind == VolumeKind::Data);
                let disk = data.map(Volume::as_disk);
                let mut layers = model.volumes.get(volume).map(|volume| volume.layers.clone());
                layers.iter_mut().for_each(|layers| layers.push(own.clone()));
                let snapshot = model.snapshots.edit(id).ok_or_else(not_found)?;
                snapshot.layers = layers.unwrap_or_else(|| std::mem::take(&mut snapshot.layers));
                Ok((volume, disk, own))
            })
            .await?;
        let copied = match disk {
            _ if must_fail() => Err(injected_failure()),
            Some(disk) => self.driver().copy_disk(&disk, &layer).await,
            None => self.driver().copy_volume(volume, &layer).await,
        };
        let failed = |error: crate::driver::DriverError| {
            ApiError::internal(format!("Failed to create snapshot: {error}"))
        };
        let written = match copied.map_err(failed) {
            Err(error) => Err(error),
            Ok(copied) => {
                self.change(|model, _| {
                    // The snapshot may have been removed with its account.
                    let snapshot = model.snapshots.edit(id).ok_or_else(not_found)?;
                    snapshot.physical_bytes = copied.bytes;
                    snapshot.ready = true;
                    Ok(())
                })
                .await
            }
        };
        if let Err(error) = written {
            self.change(|model, _| {
                model.snapshots.remove(id);
                model.tags.remove(id);
                Ok(())
            })
            .await?;
            self.remove_unused_layers(vec![layer]).await;
            return Err(error);
        }
        Ok(())
    }

    /// Removes snapshots that a crash interrupted.
    pub(crate) async fn remove_unfinished_snapshots(&self) -> Result<(), ApiError> {
        let layers = self
            .change(|model, _| {
                let ids = model.snapshots.ids_where(|snapshot| !snapshot.ready);
                let mut layers = Vec::new();
                for id in ids {
                    layers.extend(model.snapshots.remove(id).and_then(|mut snapshot| snapshot.layers.pop()));
                    model.tags.remove(id);
                }
                Ok(layers)
            })
            .await?;
        self.remove_layers(layers).await;
        Ok(())
    }
}
