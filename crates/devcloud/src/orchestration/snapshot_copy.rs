//! Takes a begun snapshot through its states: the driver's copy, and then the time and the faults of the zone's storage.

use std::sync::Arc;
use std::time::Duration;

use uuid::Uuid;

use crate::config::SnapshotFault;
use crate::error::ApiError;
use crate::fault_rules::must_fail;
use crate::model::{
    Model, SnapshotLocation, SnapshotProgress, TagSet, TaggedKind, Volume, VolumeActivity, VolumeKind,
};
use crate::orchestration::router::injected_failure;
use crate::queues::QueueSlot;
use crate::zone_core::Core;

/// Time after which CloudStack gives up a command to an agent (twice `wait`), and cancels a job in a machine's queue
/// (`job.cancel.threshold.minutes`).
const TIME_LIMIT: Duration = Duration::from_secs(3600);

/// Snapshot whose contents the driver has stored.
struct RunningCopy {
    snapshot: Uuid,
    volume: Volume,
    location: SnapshotLocation,
    physical_bytes: u64,
    fails: bool,
}

fn not_found() -> ApiError {
    ApiError::internal("The snapshot no longer exists")
}

/// Returns CloudStack's error for a failed snapshot, which never names the cause.
fn failure(volume: Uuid) -> ApiError {
    ApiError::internal(format!(
        "Failed to create snapshot due to an internal error creating snapshot for volume {volume}"
    ))
}

impl Model {
    /// Sets the state of a snapshot. The volume is `Snapshotting` while the snapshot is `Creating`.
    fn set_snapshot_progress(&mut self, id: Uuid, progress: SnapshotProgress) {
        let Some(snapshot) = self.snapshots.edit(id) else { return };
        let volume = snapshot.volume;
        let before = std::mem::replace(&mut snapshot.progress, progress);
        if progress == SnapshotProgress::Creating {
            self.set_volume_activity(volume, Some(VolumeActivity::Snapshotting));
        } else if before == SnapshotProgress::Creating {
            self.set_volume_activity(volume, None);
        }
    }

    /// Returns true if the volume's machine has an unfinished snapshot. Under KVM, CloudStack then takes no further snapshot.
    fn has_busy_machine(&self, volume: Uuid) -> bool {
        let machine_of = |volume| self.volumes.get(volume).and_then(|volume| volume.virtual_machine);
        let Some(machine) = machine_of(volume) else { return false };
        self.snapshots.iter().any(|other| {
            !other.ready
                && other.progress == SnapshotProgress::BackingUp
                && machine_of(other.volume) == Some(machine)
        })
    }

    fn tag_snapshot(&mut self, id: Uuid, account: Uuid, mut tags: Vec<(String, String)>) {
        if let Some(set) = self.tags.edit(id) {
            tags.retain(|(key, _)| set.tags.iter().all(|(other, _)| other != key));
            set.tags.extend(tags);
        } else if !tags.is_empty() {
            let number = self.next_number();
            self.tags.insert(TagSet { number, resource: id, kind: TaggedKind::Snapshot, account, tags });
        }
    }
}

impl Core {
    /// Does the work of a snapshot's job. Adds the tags only if the job succeeds.
    ///
    /// The slot in the volume's queue protects only the driver's work. After that, the volume's state decides what is allowed.
    pub(crate) async fn finish_snapshot(
        self: &Arc<Self>,
        id: Uuid,
        tags: Vec<(String, String)>,
        volume_slot: Option<QueueSlot>,
    ) -> Result<(), ApiError> {
        let storage = self.settings().storage;
        let mut copy = match self.store_snapshot(id).await {
            Ok(copy) => copy,
            Err(error) => {
                self.undo_snapshot(id).await?;
                return Err(error);
            }
        };
        let volume = copy.volume.id;
        if let Some(percent) = storage.snapshot_percent {
            copy.physical_bytes = copy.volume.bytes.saturating_mul(percent.into()) / 100;
        }
        copy.fails = storage.snapshot_fault == Some(SnapshotFault::Error);
        let is_stuck = storage.snapshot_fault == Some(SnapshotFault::Stuck);
        let is_staged = matches!(copy.location, SnapshotLocation::Both(_));
        if is_stuck || is_staged {
            self.change(|model, _| {
                model.set_snapshot_progress(id, SnapshotProgress::BackingUp);
                Ok(())
            })
            .await?;
        }
        if is_stuck {
            return Err(failure(volume));
        }
        let mut time = self.draw("snapshot", storage.copy);
        if time.is_zero() || copy.location == SnapshotLocation::Primary {
            return self.end_copy(&copy, tags).await;
        }
        drop(volume_slot);
        if time > TIME_LIMIT && !is_staged {
            copy.fails = true;
            time = TIME_LIMIT;
        }
        if time > TIME_LIMIT && copy.volume.virtual_machine.is_some() {
            self.continue_without_job(copy, time);
            self.clock().wait(TIME_LIMIT).await;
            return Err(failure(volume));
        }
        self.clock().wait(time).await;
        self.end_copy(&copy, tags).await
    }

    /// Copies the written data of a volume into the snapshot's own layer.
    async fn store_snapshot(&self, id: Uuid) -> Result<RunningCopy, ApiError> {
        let begun = self.change(|model, _| {
            let source = model.snapshots.get(id).ok_or_else(not_found)?.volume;
            if model.has_busy_machine(source) {
                return Err(failure(source));
            }
            let snapshot = model.snapshots.edit(id).ok_or_else(not_found)?;
            let volume = model.volumes.get(snapshot.volume).filter(|volume| volume.activity.is_none());
            let volume = volume.cloned().ok_or_else(|| failure(snapshot.volume))?;
            let layer = snapshot.layers.pop().ok_or_else(not_found)?;
            // Reads the layers now, since the volume may have been captured after the request.
            snapshot.layers.clone_from(&volume.layers);
            snapshot.layers.push(layer.clone());
            let location = snapshot.location;
            model.set_snapshot_progress(id, SnapshotProgress::Creating);
            Ok((volume, layer, location))
        });
        let (volume, layer, location) = begun.await?;
        let stored = match volume.kind {
            _ if must_fail() => Err(injected_failure()),
            VolumeKind::Data => self.driver().copy_disk(&volume.as_disk(), &layer).await,
            VolumeKind::Root => self.driver().copy_volume(volume.id, &layer).await,
        };
        // The snapshot may have been removed with its account.
        self.remove_unused_layers(vec![layer]).await;
        let stored =
            stored.map_err(|error| ApiError::internal(format!("Failed to create snapshot: {error}")))?;
        Ok(RunningCopy { snapshot: id, volume, location, physical_bytes: stored.bytes, fails: false })
    }

    /// Removes a snapshot that the driver has not stored.
    async fn undo_snapshot(&self, id: Uuid) -> Result<(), ApiError> {
        let layers = self.change(|model, _| {
            model.set_snapshot_progress(id, SnapshotProgress::Error);
            model.tags.remove(id);
            Ok(model.snapshots.remove(id).map(|snapshot| snapshot.layers).unwrap_or_default())
        });
        self.remove_unused_layers(layers.await?).await;
        Ok(())
    }

    fn continue_without_job(self: &Arc<Self>, copy: RunningCopy, time: Duration) {
        let core = Arc::clone(self);
        self.spawn_background(async move {
            core.clock().wait(time).await;
            if let Err(error) = core.end_copy(&copy, Vec::new()).await {
                tracing::info!(snapshot = %copy.snapshot, %error, "the copy of a cancelled job failed");
            }
        });
    }

    /// Marks a snapshot as failed or as ready. A policy's ready snapshot replaces the oldest snapshots.
    async fn end_copy(&self, copy: &RunningCopy, tags: Vec<(String, String)>) -> Result<(), ApiError> {
        let id = copy.snapshot;
        let layers = self.change(|model, _| {
            if copy.fails {
                model.set_snapshot_progress(id, SnapshotProgress::Error);
                return Ok(Vec::new());
            }
            model.set_snapshot_progress(id, SnapshotProgress::BackingUp);
            let snapshot = model.snapshots.edit(id).ok_or_else(not_found)?;
            snapshot.physical_bytes = copy.physical_bytes;
            snapshot.ready = true;
            let interval = snapshot.interval;
            model.tag_snapshot(id, copy.volume.account, tags);
            Ok(interval.map(|interval| model.rotate_snapshots(copy.volume.id, interval)).unwrap_or_default())
        });
        self.remove_unused_layers(layers.await?).await;
        if copy.fails { Err(failure(copy.volume.id)) } else { Ok(()) }
    }
}
