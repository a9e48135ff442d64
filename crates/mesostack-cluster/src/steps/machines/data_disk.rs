//! Data disks of agents that are created, attached and deleted.

use std::time::Duration;

use cloudstack::{AsyncCommand, Id, JobLength, resource::*};
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::{
    engine::{ConcurrencyGroup, OnDuplicate, StepError, absent_as_found, accept_not_found, retry_policy},
    record::data_disks,
    state::{DataDisk, DataDisks, ResourceRef},
};

/// Creates an agent's data disk, unless an interrupted run has, and gives it its tag.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CreateDataDisk {
    pub host_name: String,
    pub size_gib: u64,
    /// The disk offering; none if only the tag is missing.
    pub offering: Option<ResourceRef>,
    /// True if the offering leaves the size open.
    #[serde(skip)]
    pub is_custom: bool,
}

impl StepKind for CreateDataDisk {
    const KIND: &'static str = "create_data_disk";
    const EFFECT: Effect = Effect::ChangesResources;
    const TYPICAL_DURATION: Duration = Duration::from_secs(1);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("create the data disk of {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        let offering = self.offering.as_ref().map(|offering| format!(", {}", offering.name));
        let name = data_disks::name_of(&self.host_name);
        Some(Line::add(format!("data disk {name} ({}GB{})", self.size_gib, offering.unwrap_or_default())))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let disk = match run.observed.data_disks.by_agent.get(&self.host_name) {
            Some(untagged) => untagged.reference.id.clone(),
            None => self.create(run, work).await?,
        };
        run.tag_data_disk(work, &self.host_name, disk).await?;
        Ok(None)
    }
}

impl CreateDataDisk {
    async fn create(&self, run: &RunContext<'_>, work: &Work) -> Result<Id, StepError> {
        let offering = self.offering.as_ref().ok_or_else(|| StepError::unknown("the disk offering"))?;
        let zone = run.observed.catalogue.zone.as_ref().ok_or_else(|| StepError::unknown("the zone"))?;
        let name = data_disks::name_of(&self.host_name);
        let mut command = CreateVolume::new(&name).zone_id(&zone.id).disk_offering_id(&offering.id);
        command.size = self.is_custom.then_some(self.size_gib);
        let engine = &run.engine;
        let find = async || {
            let volumes = engine.client.list(&ListVolumes::new().name(&name).zone_id(&zone.id)).await?;
            let found = DataDisks::among(run.desired.cluster(), &volumes).by_agent.remove(&self.host_name);
            Ok(found.map(|disk| disk.reference.id))
        };
        let create = async || Ok(engine.run_job(&command, JobLength::Short).await?.id);
        engine.create_once_if(work, async || Ok(()), OnDuplicate::Created, find, create).await
    }
}

/// Attaches an agent's data disk to its machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AttachDataDisk {
    pub host_name: String,
    /// The disk; none if the same plan creates it.
    pub disk: Option<ResourceRef>,
}

impl StepKind for AttachDataDisk {
    const KIND: &'static str = "attach_data_disk";
    const EFFECT: Effect = Effect::StartsNodes;
    const TYPICAL_DURATION: Duration = Duration::from_secs(2);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("attach the data disk of {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        let name = &self.disk.as_ref()?.name;
        Some(Line::change(format!("data disk {name}: attach to {}, with its data", self.host_name)))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.attach_data_disk(work, &self.host_name).await?;
        Ok(None)
    }
}

/// Deletes a data disk that no agent uses any more.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeleteDataDisk {
    /// The disk's agent; none for an empty duplicate.
    pub agent: Option<String>,
    pub disk: ResourceRef,
    /// True if the whole cluster is destroyed.
    #[serde(skip)]
    pub with_cluster: bool,
}

impl StepKind for DeleteDataDisk {
    const KIND: &'static str = "delete_data_disk";
    const EFFECT: Effect = Effect::DeletesDisk;
    const TYPICAL_DURATION: Duration = Duration::from_secs(1);
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Machines;

    fn name(&self) -> String {
        format!("delete the data disk {}", self.disk.id)
    }

    fn line(&self) -> Option<Line> {
        let what = if self.agent.is_some() { "with its data" } else { "created twice and empty" };
        Some(Line::remove(format!("data disk {}, {what}", self.disk.name)))
    }

    fn effect(&self) -> Effect {
        if self.agent.is_some() { Self::EFFECT } else { Effect::ChangesResources }
    }

    fn phase(&self) -> Phase {
        if self.with_cluster { Phase::Destruction } else { Phase::Infrastructure }
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        if let Some(agent) = &self.agent {
            run.detach_from_earlier_machine(work, agent, &self.disk.id).await?;
        }
        run.delete_volume(work, &self.disk.id).await?;
        Ok(None)
    }
}

impl RunContext<'_> {
    pub(super) async fn delete_volume(&self, work: &Work, id: &Id) -> Result<(), StepError> {
        let client = &self.engine.client;
        let find = async || {
            let volumes = client.list(&ListVolumes::new().id(id)).await;
            absent_as_found(volumes.map(|volumes| volumes.iter().all(data_disks::is_deleted)))
        };
        let delete = async || accept_not_found(client.call(&DeleteVolume::new(id)).await);
        self.change_between_copies(work, id, async || self.engine.create_once(work, &find, &delete).await)
            .await
    }

    /// Gives an agent's data disk its tag.
    pub(in crate::steps) async fn tag_data_disk(
        &self,
        work: &Work,
        host_name: &str,
        disk: Id,
    ) -> Result<(), StepError> {
        let command = data_disks::tag_command(&disk, host_name);
        let find = async || Ok(self.fetch_data_disk(&disk).await?.filter(|disk| disk.is_tagged).map(drop));
        let tag = async || self.engine.run_job(&command, JobLength::Short).await.map(drop);
        self.engine.create_once(work, find, tag).await?;
        self.known().data_disks.insert(host_name.to_owned(), disk);
        Ok(())
    }

    /// Returns the data disk that an agent's next machine mounts. Returns `None` if it gets none.
    pub(in crate::steps) fn next_data_disk(&self, host_name: &str) -> Option<Id> {
        if !self.desired.gets_data_disk(self.desired.machine(host_name)?, self.observed) {
            return None;
        }
        self.known().data_disks.get(host_name).cloned()
    }

    /// Returns the id of the disk that the agent's machine mounts.
    pub(in crate::steps) fn mounted_data_disk(&self, host_name: &str) -> Option<Id> {
        let disk = self.known().data_disks.get(host_name).cloned();
        disk.filter(|disk| self.record.read(|record| record.node(host_name).data_disk.as_ref() == Some(disk)))
    }

    /// Returns true if the agent's persistent volumes outlast its present machine and its id.
    pub(crate) fn keeps_volumes(&self, host_name: &str) -> bool {
        let is_deleted = self.desired.changes.delete_data_disks && self.desired.machine(host_name).is_none();
        self.desired.has_volumes_on_data_disk(host_name, self.observed) && !is_deleted
    }

    /// Attaches the disk that the agent's machine mounts, if it has one.
    pub(super) async fn attach_data_disk(&self, work: &Work, host_name: &str) -> Result<(), StepError> {
        let Some(disk) = self.mounted_data_disk(host_name) else { return Ok(()) };
        let machine = self.machine_id(host_name)?;
        match self.observed.data_disks.by_agent.get(host_name) {
            Some(observed) if observed.reference.id == disk && observed.is_attached_to(&machine) => {
                return Ok(());
            }
            _ => self.detach_from_earlier_machine(work, host_name, &disk).await?,
        }
        let command = AttachVolume::new(&disk, &machine);
        self.change_attachment(work, &disk, &machine, &command, |now| now.is_attached_to(&machine)).await
    }

    /// Detaches a disk from the machine that the agent had before this run. Most clouds have done that when they destroyed it.
    pub(super) async fn detach_from_earlier_machine(
        &self,
        work: &Work,
        host_name: &str,
        disk: &Id,
    ) -> Result<(), StepError> {
        let observed = self.observed.data_disks.by_agent.get(host_name);
        let Some(earlier) = observed.and_then(|disk| disk.machine.as_ref()) else { return Ok(()) };
        let is_detached = |now: &DataDisk| !now.is_attached_to(&earlier.id);
        if self.fetch_data_disk(disk).await?.as_ref().is_none_or(is_detached) {
            return Ok(());
        }
        self.change_attachment(work, disk, &earlier.id, &DetachVolume::new(disk), is_detached).await
    }

    /// Runs a job until `is_done` holds. CloudStack refuses the job as invalid if an earlier one has done its work.
    pub(super) async fn change_attachment(
        &self,
        work: &Work,
        disk: &Id,
        machine: &Id,
        command: &impl AsyncCommand,
        is_done: impl Fn(&DataDisk) -> bool,
    ) -> Result<(), StepError> {
        let find = async || Ok(self.fetch_data_disk(disk).await?.filter(&is_done).map(drop));
        let job = async || {
            self.behind_copies(work, &[machine, disk], self.engine.run_job(command, JobLength::Long))
                .await
                .map(drop)
        };
        let change = async || self.engine.create_once(work, &find, &job).await;
        let Err(error) = self.change_between_copies(work, disk, change).await else { return Ok(()) };
        match self.engine.find(work, retry_policy::LOOKUP_DELAYS, &find).await {
            Ok(Some(())) => Ok(()),
            _ => Err(error),
        }
    }

    async fn fetch_data_disk(&self, id: &Id) -> Result<Option<DataDisk>, StepError> {
        Ok(self.engine.client.list(&ListVolumes::new().id(id)).await?.first().map(DataDisk::of))
    }
}
