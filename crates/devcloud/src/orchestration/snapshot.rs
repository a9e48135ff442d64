//! Begins snapshots, and removes failed and interrupted snapshots.

use jiff::{SignedDuration, Timestamp};
use uuid::Uuid;

use crate::{
    config::SnapshotMethod,
    driver::LayerId,
    error::ApiError,
    model::{Model, Resource, Snapshot, SnapshotLocation, SnapshotProgress, Volume},
    zone_core::{Core, Settings},
};

/// Age at which a failed snapshot is removed (`storage.cleanup.interval`).
const CLEANUP_INTERVAL: SignedDuration = SignedDuration::from_hours(24);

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
        volume.check_ready_for_snapshot()?;
        let storage = &settings.storage;
        let location = match storage.snapshot_method {
            _ if !self.backs_up_snapshots(storage) => SnapshotLocation::Primary,
            SnapshotMethod::Direct => SnapshotLocation::Secondary(storage.image_store),
            SnapshotMethod::Staged => SnapshotLocation::Both(storage.image_store),
        };
        let gib = i64::try_from(volume.bytes.div_ceil(1 << 30)).unwrap_or(i64::MAX);
        for more in [(Resource::Snapshots, 1), (location.resource(), gib)] {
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
            encrypted: self.is_encrypted(volume),
            interval,
            progress: SnapshotProgress::Allocated,
            location,
        };
        self.snapshots.insert(snapshot);
        Ok(id)
    }
}

impl Core {
    /// Removes the snapshots in `Error` that are old enough.
    pub(super) async fn remove_failed_snapshots(&self) -> Result<(), ApiError> {
        let is_due = |snapshot: &Snapshot| {
            snapshot.has_failed() && self.now().duration_since(snapshot.created) >= CLEANUP_INTERVAL
        };
        let due = self.read(|model| model.snapshots.ids_where(is_due));
        if !due.is_empty() {
            let layers = self.change(|model, _| Ok(model.remove_snapshots(&due))).await?;
            self.remove_unused_layers(layers).await;
        }
        Ok(())
    }

    /// Removes snapshots that a crash interrupted.
    pub(crate) async fn remove_unfinished_snapshots(&self) -> Result<(), ApiError> {
        let layers = self
            .change(|model, _| {
                let ids = model.snapshots.ids_where(Snapshot::is_unfinished);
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
