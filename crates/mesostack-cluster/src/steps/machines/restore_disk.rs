//! Data disks that are made from snapshots, and that take the place of an agent's disk.

use std::time::Duration;

use cloudstack::{
    AsyncCommand, Id, JobLength,
    resource::{CreateVolume, ListVolumes, Volume},
};
use mesostack_messages::events::{Event, Work};
use serde::Serialize;
use tokio::time::Instant;

use super::{Check, Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    engine::{ConcurrencyGroup, StepError},
    record::data_disks,
    state::{DataDisk, ResourceRef, Snapshot},
    steps::wait,
};

/// Makes a volume from a snapshot, unless an interrupted run has. The volume is no agent's yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CopySnapshot {
    pub agent: String,
    pub snapshot: Snapshot,
}

impl StepKind for CopySnapshot {
    const KIND: &'static str = "copy_snapshot";
    const EFFECT: Effect = Effect::RestoresDisk;
    const TYPICAL_DURATION: Duration = Duration::from_secs(60);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("copy the snapshot for {}", self.agent)
    }

    fn line(&self) -> Option<Line> {
        let Self { agent, snapshot } = self;
        Some(Line::add(format!(
            "data disk for {agent} ({}GB), from the snapshot of {}",
            snapshot.size_gib,
            snapshot.time()
        )))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let name = data_disks::name_of_copy(&self.agent, &self.snapshot.id);
        let is_own = |volume: &Volume| data_disks::agent_of_unused_copy(volume).is_some();
        let copy = run.copy_snapshot(work, &self.snapshot, &name, is_own).await?;
        let copy = DataDisk::of(&copy);
        // CloudStack lists a snapshot with the latest size of its volume, so the plan can have named a larger size.
        if copy.size_gib < self.snapshot.size_gib {
            run.engine.emit(Event::Warning {
                message: smaller_disk_remark(&self.agent, copy.size_gib, self.snapshot.size_gib),
            });
        }
        run.known().copies.insert(self.agent.clone(), copy.reference);
        Ok(None)
    }
}

/// Says that a restored disk has the size that it had at the time of its snapshot.
pub(crate) fn smaller_disk_remark(agent: &str, gib: u64, wanted_gib: u64) -> String {
    format!(
        "the restored disk of {agent} has {gib}GB, as at the time of the snapshot, and not {wanted_gib}GB. Enlarge the volume in \
         CloudStack; its file system grows at the next boot"
    )
}

/// Makes another volume the data disk of an agent that has no running machine.
///
/// Until the last tag is written, every other command gives the agent its earlier disk again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SwitchDataDisk {
    pub agent: String,
    /// The agent's present disk, which is kept.
    pub from: Option<ResourceRef>,
    /// The agent's next disk; none if the same plan makes that disk from a snapshot.
    pub to: Option<ResourceRef>,
    /// The id that the agent has to have in Mesos, so that Marathon learns the end of its tasks.
    pub agent_id: Option<String>,
}

impl StepKind for SwitchDataDisk {
    const KIND: &'static str = "switch_data_disk";
    const EFFECT: Effect = Effect::RestoresDisk;

    fn name(&self) -> String {
        format!("give {} the restored data disk", self.agent)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change(format!("data disk {}: detach, and keep with its data", self.from.as_ref()?.name)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let to = self.to.clone().or(run.known().copies.get(&self.agent).cloned());
        let to = to.ok_or_else(|| StepError::unknown("the copy of the snapshot"))?.id;
        if let Some(from) = &self.from {
            run.detach_from_earlier_machine(work, &self.agent, &from.id).await?;
            self.untag(run, work, &from.id).await?;
        }
        if run.known().data_disks.get(&self.agent) != Some(&to) {
            run.tag_data_disk(work, &self.agent, to).await?;
        }
        run.known().agent_ids.insert(self.agent.clone(), self.agent_id.clone().unwrap_or_default());
        Ok(None)
    }
}

impl SwitchDataDisk {
    async fn untag(&self, run: &RunContext<'_>, work: &Work, disk: &Id) -> Result<(), StepError> {
        let mark = data_disks::mark_as_former_command(disk, &self.agent);
        run.change_volume(work, disk, &mark, |volume| data_disks::former_agent(volume).is_some()).await?;
        let untag = data_disks::untag_command(disk, &self.agent);
        run.change_volume(work, disk, &untag, |volume| data_disks::tagged_agent(volume).is_none()).await
    }
}

impl RunContext<'_> {
    /// Makes a volume with this name from a snapshot, unless an earlier attempt has made a volume that `is_own`.
    pub(super) async fn copy_snapshot(
        &self,
        work: &Work,
        snapshot: &Snapshot,
        name: &str,
        is_own: impl Fn(&Volume) -> bool,
    ) -> Result<Volume, StepError> {
        let of_network = self.observed.network.as_ref().map(|network| &network.zone);
        let zone = self
            .observed
            .catalogue
            .zone
            .as_ref()
            .or(of_network)
            .ok_or_else(|| StepError::unknown("the zone"))?;
        let began = Instant::now();
        let check = async || self.check_copies(work, name, &zone.id, began, &is_own).await;
        let find = async || self.wait(work, None).until(&check).await;
        let command = CreateVolume::new(name).zone_id(&zone.id).snapshot_id(&snapshot.id);
        let start = async || self.engine.client.start(&command).await;
        match find().await? {
            Some(copy) => Ok(copy),
            None => self.copy_once::<CreateVolume>(work, find, start).await,
        }
    }

    /// Returns the id of the snapshot from which the disk of the agent's next machine was made.
    pub(in crate::steps) fn source_of_next_disk(&self, host_name: &str) -> Option<Id> {
        let next = self.next_data_disk(host_name)?;
        let copy = self.known().copies.get(host_name).cloned();
        let existing = self.observed.all_data_disks().map(|(_, disk)| &disk.reference);
        let present = self.observed.data_disks.by_agent.get(host_name).map(|disk| &disk.reference);
        let disk = copy.iter().chain(present).chain(existing).find(|disk| disk.id == next)?;
        data_disks::source_in_name(&disk.name).map(Id::from)
    }

    /// Checks whether the cloud has finished all unused copies with this name. If so, returns a ready copy and deletes the other copies.
    async fn check_copies(
        &self,
        work: &Work,
        name: &str,
        zone: &Id,
        began: Instant,
        is_own: impl Fn(&Volume) -> bool,
    ) -> Result<Check<Option<Volume>>, StepError> {
        let mut copies = self.engine.client.list(&ListVolumes::new().name(name).zone_id(zone)).await?;
        copies.retain(is_own);
        let is_busy = |copy: &&Volume| match copy.state.as_str() {
            "Ready" => false,
            // The copy has this state until its job begins, and also after that job has failed.
            "Allocated" => began.elapsed() < self.engine.limits.short_job,
            _ => true,
        };
        if let Some(busy) = copies.iter().find(is_busy) {
            return Ok(wait::with_busy_volume(busy, began));
        }
        let ready = copies.iter().find(|copy| copy.state == "Ready").cloned();
        for copy in &copies {
            if ready.as_ref().is_none_or(|ready| ready.id != copy.id) {
                self.delete_volume(work, &copy.id).await?;
            }
        }
        Ok(Check::Done(ready))
    }

    /// Runs a short job, unless the volume shows that the job `is_done`.
    async fn change_volume<C: AsyncCommand>(
        &self,
        work: &Work,
        disk: &Id,
        command: &C,
        is_done: fn(&Volume) -> bool,
    ) -> Result<(), StepError> {
        let engine = &self.engine;
        let list = ListVolumes::new().id(disk);
        let find =
            async || Ok::<_, StepError>(engine.client.list(&list).await?.iter().all(is_done).then_some(()));
        if find().await?.is_some() {
            return Ok(());
        }
        engine
            .create_once(work, find, async || engine.run_job(command, JobLength::Short).await.map(drop))
            .await
    }
}
