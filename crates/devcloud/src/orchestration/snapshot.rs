//! Begins snapshots, and finishes them with the driver.

use jiff::Timestamp;
use uuid::Uuid;

use crate::driver::LayerId;
use crate::error::ApiError;
use crate::fault_rules::must_fail;
use crate::model::{Model, Resource, Snapshot, TagSet, TaggedKind, Volume, VolumeKind};
use crate::orchestration::router::injected_failure;
use crate::zone_core::{Core, Settings};

impl Model {
    /// Adds an unfinished snapshot and returns its id. A refusal changes nothing.
    pub(crate) fn begin_snapshot(
        &mut self,
        settings: &Settings,
        volume: &Volume,
        name: Option<&str>,
        interval: Option<usize>,
        now: Timestamp,
    ) -> Result<Uuid, ApiError> {
        if !volume.ready {
            return Err(ApiError::invalid(format!(
                "VolumeId: {} is not in Ready state but Allocated. Cannot take snapshot.",
                volume.id
            )));
        }
        let gib = i64::try_from(volume.bytes.div_ceil(1 << 30)).unwrap_or(i64::MAX);
        for more in [(Resource::Snapshots, 1), (Resource::SecondaryStorage, gib)] {
            self.check_limit(volume.account, more, &settings.config.limits)?;
        }
        let machine = volume.virtual_machine.and_then(|machine| self.virtual_machines.get(machine));
        let runs = machine.is_some_and(|machine| machine.state.is_up());
        if runs && settings.catalogue.hypervisor == "KVM" && !self.takes_kvm_snapshots() {
            return Err(ApiError::internal("KVM Snapshot is not supported for Running VMs"));
        }
        let template = volume.template.and_then(|template| self.templates.get(template));
        let os_type = template.map(|template| template.os_type);
        let default_name = || {
            let stamp = now.strftime("%Y%m%d%H%M%S");
            format!("{}_{}_{stamp}", machine.map_or("detached", |machine| &machine.name), volume.name)
        };
        let name = name.map_or_else(default_name, str::to_owned);
        let id = self.next_id();
        let mut layers = volume.layers.clone();
        layers.push(LayerId(format!("snapshot-{id}")));
        let snapshot = Snapshot {
            number: self.next_number(),
            id,
            account: volume.account,
            name,
            volume: volume.id,
            volume_name: volume.name.clone(),
            volume_kind: volume.kind,
            template: volume.template,
            os_type,
            layers,
            bytes: volume.bytes,
            physical_bytes: 0,
            created: now,
            ready: false,
            disk_offering: volume.disk_offering,
            interval,
        };
        self.snapshots.insert(snapshot);
        Ok(id)
    }
}

impl Core {
    /// Copies the written data of a volume into the snapshot's own layer, and marks the snapshot as ready.
    /// Adds the tags then. Removes the snapshot if the copy fails.
    pub(crate) async fn finish_snapshot(
        &self,
        id: Uuid,
        mut tags: Vec<(String, String)>,
    ) -> Result<(), ApiError> {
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
                    let (account, kind) = (snapshot.account, TaggedKind::Snapshot);
                    if let Some(set) = model.tags.edit(id) {
                        tags.retain(|(key, _)| set.tags.iter().all(|(other, _)| other != key));
                        set.tags.extend(tags);
                    } else if !tags.is_empty() {
                        let number = model.next_number();
                        model.tags.insert(TagSet { number, resource: id, kind, account, tags });
                    }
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
