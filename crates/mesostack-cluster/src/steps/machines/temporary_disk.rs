//! Temporary disks, which are made from snapshots so that an agent can copy single volumes.

use std::time::Duration;

use cloudstack::{
    Id,
    resource::{AttachVolume, DetachVolume, ListVolumes, Volume},
};
use mesostack_messages::events::Work;
use serde::Serialize;
use tokio::time::Instant;

use super::{Check, Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    engine::StepError,
    record::app_restore::{name_of_temporary_disk, source_of_temporary_disk},
    state::{ResourceRef, Snapshot},
    steps::wait,
};

/// Makes a temporary disk from a snapshot, unless that disk exists. The disk is detached afterwards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CreateTemporaryDisk {
    pub snapshot: Snapshot,
}

impl StepKind for CreateTemporaryDisk {
    const KIND: &'static str = "create_temporary_disk";
    const EFFECT: Effect = Effect::UsesTemporaryDisk;
    const TYPICAL_DURATION: Duration = Duration::from_secs(60);

    fn name(&self) -> String {
        format!("make a temporary disk from the snapshot {}", self.snapshot.id)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::add(format!("temporary disk from the snapshot of {}", self.snapshot.time())))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let cluster = run.desired.cluster();
        let name = name_of_temporary_disk(cluster, &self.snapshot.id);
        let is_own = |volume: &Volume| source_of_temporary_disk(cluster, volume).is_some();
        let disk = run.copy_snapshot(work, &self.snapshot, &name, is_own).await?.id;
        // The job of a killed run can have attached the disk since this run observed the cloud.
        run.detach_temporary_disk(work, &disk).await.map(|()| None)
    }
}

/// Attaches a temporary disk to a running agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AttachTemporaryDisk {
    pub disk: ResourceRef,
    pub agent: String,
}

impl StepKind for AttachTemporaryDisk {
    const KIND: &'static str = "attach_temporary_disk";
    const EFFECT: Effect = Effect::UsesTemporaryDisk;

    fn name(&self) -> String {
        format!("attach the temporary disk to {}", self.agent)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let machine = run.machine_id(&self.agent)?;
        let command = AttachVolume::new(&self.disk.id, &machine);
        run.change_attachment(work, &self.disk.id, &machine, &command, |now| now.is_attached_to(&machine))
            .await?;
        Ok(None)
    }
}

/// Detaches a temporary disk that is needed again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DetachTemporaryDisk {
    pub disk: ResourceRef,
}

impl StepKind for DetachTemporaryDisk {
    const KIND: &'static str = "detach_temporary_disk";
    const EFFECT: Effect = Effect::UsesTemporaryDisk;

    fn name(&self) -> String {
        format!("detach the temporary disk {}", self.disk.id)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.detach_temporary_disk(work, &self.disk.id).await.map(|()| None)
    }
}

/// Detaches and deletes a temporary disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeleteTemporaryDisk {
    pub disk: ResourceRef,
}

impl StepKind for DeleteTemporaryDisk {
    const KIND: &'static str = "delete_temporary_disk";
    const EFFECT: Effect = Effect::UsesTemporaryDisk;

    fn name(&self) -> String {
        format!("delete the temporary disk {}", self.disk.id)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("temporary disk {}", self.disk.name)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.detach_temporary_disk(work, &self.disk.id).await?;
        run.delete_volume(work, &self.disk.id).await.map(|()| None)
    }
}

impl RunContext<'_> {
    /// Waits until no job creates or attaches the disk, and detaches the disk if it is attached.
    pub(super) async fn detach_temporary_disk(&self, work: &Work, disk: &Id) -> Result<(), StepError> {
        let began = Instant::now();
        let check = async || {
            let volume = self.engine.client.list(&ListVolumes::new().id(disk)).await?.pop();
            Ok(match volume {
                Some(busy) if matches!(busy.state.as_str(), "Creating" | "Attaching" | "Migrating") => {
                    wait::with_busy_volume(&busy, began)
                }
                idle => Check::Done(idle.and_then(|volume| volume.virtual_machine_id)),
            })
        };
        let Some(machine) = self.wait(work, None).until(&check).await? else { return Ok(()) };
        self.change_attachment(work, disk, &machine, &DetachVolume::new(disk), |now| now.machine.is_none())
            .await
    }
}
