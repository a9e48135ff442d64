//! The first half of a restore: the search in the snapshots, and the copies. The application runs meanwhile.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use cloudstack::Id;
use futures::FutureExt;
use jiff::Timestamp;
use mesos::StoredDefinitions;
use mesostack_backup::Change;
use mesostack_cluster::{
    Obstacle, PersistentVolume, Plan, planner::plan_policies_pause, read_snapshot_policies,
    temporary_disk_obstacles,
};
use mesostack_messages::events::{Event, Steps, Work};
use mesostack_node::{
    RestoreFolder, VolumeChange, marathon_user, nodes::SavedFolder, repository::MastersRequest,
};
use miette::Result;
use tokio::time::sleep;

use super::{
    awaiting::{awaited_instances, awaiting},
    choice::{self, AgentSnapshot, SavedInstance, Transfer, by_instance},
    cluster::{Cluster, agents_of, with_steps},
    marathon::Application,
    overview::{Overview, OwnerChange},
    refusal::Refused,
    request::SavedData,
};
use crate::{CONFIRMATION_TIMEOUT, change::Confirmed, commands::restore::definitions::RunningMarathon};

const MIB: u64 = 1 << 20;
/// The share of an agent's disk that a copy leaves free for the other applications.
const RESERVE_PERCENT: u64 = 5;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// A restore from snapshots, as far as it is known before a snapshot has been read.
#[derive(Debug)]
pub(super) struct CopyPlan<'a> {
    target: &'a str,
    saved: &'a SavedData<'a>,
    snapshots: Vec<AgentSnapshot>,
    /// The changes that deploy the backup's definition, if Marathon lacks the application.
    deployment: Vec<Change>,
    /// The volumes that the application has before the restore.
    volumes: Vec<PersistentVolume>,
    /// The expected transfers. The list is empty if the snapshots have to be searched first.
    expected: Vec<Transfer>,
    /// The deletion of the policies that would delete the snapshots during their copies.
    pub(super) policies_pause: Box<Plan>,
}

/// The volumes that the snapshots really have.
#[derive(Default)]
struct Found {
    instances: Vec<SavedInstance>,
    /// The folders, by the ids of the saved volumes.
    folders: BTreeMap<String, SavedFolder>,
}

impl<'a> CopyPlan<'a> {
    /// Chooses the snapshots, and checks the application and its agents. Changes nothing.
    pub(super) async fn new(
        cluster: &mut Cluster<'_>,
        target: &'a str,
        saved: &'a SavedData<'a>,
        began: Option<Timestamp>,
    ) -> Result<Self> {
        let operation = cluster.operation;
        operation.read(cluster.observed.read_snapshots(&operation.client)).await?;
        operation.read(cluster.observed.read_limits(&operation.client)).await?;
        let mut deployment = Vec::new();
        let mut volumes = Vec::new();
        if let Some(application) = cluster.find_application(target).await? {
            application.check()?;
            volumes = application.volumes;
        } else if let Some(definitions) = saved.definitions
            && let Some(definition) = saved.definition(target)
        {
            if StoredDefinitions::volume_sizes(definition).is_empty() {
                return Err(Refused::NoVolumes { application: target.to_owned() }.into());
            }
            deployment =
                RunningMarathon::read(operation, &cluster.observed).await?.addition_of(target, definitions);
        } else {
            return Err(Refused::NotDeployed { application: target.to_owned() }.into());
        }
        for agent in agents_of(&volumes) {
            cluster.work_directory(&agent, target).await?;
        }
        let original = cluster.find_application(&saved.application).await?;
        let present = original.map(|original| original.volumes).unwrap_or_default();
        let sources = choice::sources(cluster.desired.cluster(), &cluster.observed, saved, &present, began)?;
        let expected = match sources.expected {
            Some(instances) => choice::transfers(saved, &instances, &volumes)?,
            None => Vec::new(),
        };
        // With named data, some instances can keep their volumes as they are.
        let targets = if saved.is_named() { &targets_of(&expected) } else { &volumes };
        cluster.check_targets(target, targets).await?;
        let copied = Vec::from_iter(sources.snapshots.iter().map(|source| &source.snapshot));
        if copied.iter().any(|snapshot| snapshot.interval.is_some()) {
            operation
                .read(read_snapshot_policies(&mut cluster.observed, &operation.client, &cluster.desired))
                .await?;
        }
        let policies_pause = Box::new(plan_policies_pause(&cluster.desired, &cluster.observed, &copied));
        Ok(Self {
            target,
            saved,
            snapshots: sources.snapshots,
            deployment,
            volumes,
            expected,
            policies_pause,
        })
    }

    pub(super) fn snapshot_ids(&self) -> BTreeSet<Id> {
        self.snapshots.iter().map(|source| source.snapshot.id.clone()).collect()
    }

    /// Reports the account's limits that the temporary disks are sure to exceed. Each disk is checked again before it is made.
    pub(super) fn obstacles(&self, cluster: &Cluster<'_>) -> Vec<Obstacle> {
        // The disks of an interrupted restore are used again, or make room.
        if !cluster.observed.snapshots.temporary_disks.is_empty() {
            return Vec::new();
        }
        let mut at_once = Vec::from_iter(self.snapshots.iter().map(|source| &source.snapshot));
        if self.expected.is_empty() {
            at_once = Vec::from_iter(at_once.into_iter().max_by_key(|snapshot| snapshot.size_gib));
        }
        temporary_disk_obstacles(&cluster.observed, &at_once)
    }

    pub(super) fn overview(&self) -> Overview<'_> {
        Overview {
            application: self.target,
            snapshots: &self.snapshots,
            deploys: !self.deployment.is_empty(),
            keeps_definition: self.deployment.is_empty() && self.saved.definitions.is_some(),
            transfers: &self.expected,
            ..Overview::default()
        }
    }

    /// Copies the saved data to folders beside the volumes. Returns `None` if the user does not want the data that was found.
    pub(super) async fn copy(
        &self,
        cluster: &mut Cluster<'_>,
        confirmed: &Confirmed<'_>,
        run: &str,
    ) -> Result<Option<Vec<Transfer>>> {
        cluster.apply(confirmed, Plan::clone(&self.policies_pause)).await?;
        let found = self.search(cluster, confirmed).boxed_local().await?;
        if found.instances.is_empty() {
            return Err(Refused::NotInSnapshots { application: self.saved.application.clone() }.into());
        }
        if !self.deployment.is_empty()
            && let Some(definition) = self.saved.definition(self.target)
        {
            let instances = choice::check_instances(self.saved, &found.instances, definition)?;
            with_steps(confirmed, async |steps| self.deploy(cluster, steps, instances).boxed_local().await)
                .await?;
        }
        let application = cluster.application(self.target).await?;
        application.check()?;
        let transfers = choice::transfers(self.saved, &found.instances, &application.volumes)?;
        let is_reserved =
            |transfer: &Transfer| application.volumes.iter().any(|own| own.id == transfer.from.id);
        let is_waiting = application.spec.wanted == 0 && awaited_instances(&application.spec).is_some();
        if is_waiting && transfers.iter().any(is_reserved) {
            return Err(Refused::StillEmpty { application: application.spec.id }.into());
        }
        if transfers != self.expected {
            cluster.check_targets(self.target, &targets_of(&transfers)).await?;
        }
        check_room(cluster, &application, &transfers, &found).await?;
        let owner_changes = owner_changes(cluster, self.target, &transfers, &found).await?;
        let is_as_shown = transfers == self.expected && owner_changes.is_empty();
        if !is_as_shown && !confirm_found(cluster, &application, &transfers, &owner_changes, &found).await? {
            return Ok(None);
        }
        for (done, transfer) in transfers.iter().enumerate() {
            let needed = transfers[done..].iter().map(|later| later.snapshot.id.clone()).collect();
            let disk = cluster.attach(confirmed, &transfer.snapshot, &transfer.to.agent, &needed).await?;
            let copy =
                VolumeCopy { run, disk: &disk, transfer, bytes: found.folders[&transfer.from.id].bytes };
            with_steps(confirmed, async |steps| copy.run(cluster, steps).await).await?;
        }
        for OwnerChange { volume, .. } in &owner_changes {
            let copy = RestoreFolder { run: run.to_owned(), volume: volume.id.clone() };
            cluster
                .ask_agent(&volume.agent, async |files, at, deadline| {
                    files.change_owner(at, &copy, deadline).await
                })
                .await?;
        }
        cluster.release_disks(confirmed, &BTreeSet::new()).await?;
        Ok(Some(transfers))
    }

    /// Lists the application's volumes in each snapshot. Only the temporary disks that have such volumes stay.
    async fn search(&self, cluster: &mut Cluster<'_>, confirmed: &Confirmed<'_>) -> Result<Found> {
        let prefix = PersistentVolume::id_prefix(&self.saved.application);
        let mut needed = self.snapshot_ids();
        let mut found = Found::default();
        for AgentSnapshot { agent, snapshot } in &self.snapshots {
            let reader = self.reader(cluster, agent).await?;
            let disk = cluster.attach(confirmed, snapshot, &reader, &needed).await?;
            let listing = cluster.ask_agent(&reader, async |files, at, deadline| {
                files.saved_folders(at, disk.as_str(), &prefix, deadline).await
            });
            let mut volumes = Vec::new();
            for saved in listing.await? {
                let volume = PersistentVolume::new(agent, &saved.volume);
                // Another framework can have chosen an id with the same start.
                if volume.application.is_some() {
                    volumes.push(volume);
                    found.folders.insert(saved.volume.clone(), saved);
                }
            }
            if volumes.is_empty() {
                needed.remove(&snapshot.id);
            }
            for volumes in by_instance(&volumes) {
                found.instances.push(SavedInstance { snapshot: snapshot.clone(), volumes });
            }
        }
        Ok(found)
    }

    /// Chooses the agent that reads the snapshot of `owner`: if possible an agent that will need the data.
    async fn reader(&self, cluster: &Cluster<'_>, owner: &str) -> Result<String> {
        let mut agents = if self.volumes.is_empty() { cluster.agents() } else { agents_of(&self.volumes) };
        agents.sort_by_key(|agent| agent != owner);
        let mut failure = Refused::AgentAway { agent: owner.to_owned() }.into();
        for agent in agents {
            let checking = async {
                cluster.work_directory(&agent, self.target).await?;
                // The agents of expected transfers were checked before the question.
                if self.expected.is_empty() { cluster.check_takes_disks(&agent).await } else { Ok(()) }
            };
            match checking.await {
                Ok(()) => return Ok(agent),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// Deploys the backup's definition without instances, with new volumes for this number of them.
    async fn deploy(&self, cluster: &Cluster<'_>, steps: &Steps, instances: u64) -> Result<()> {
        let operation = cluster.operation;
        let marathon = RunningMarathon::read(operation, &cluster.observed).await?;
        for change in &self.deployment {
            if change.id != self.target {
                cluster.send(change).await?;
                continue;
            }
            let definition = &awaiting(&change.definition, instances);
            let user = definition["user"].as_str().unwrap_or(marathon_user(cluster.desired.spec()));
            let request = MastersRequest::Reserve { definition, instances, user };
            marathon
                .create(operation, steps, &format!("reserve volumes for {}", self.target), &[request])
                .await?
                .check("`mesostack status` shows the agents")?;
        }
        Ok(())
    }
}

fn targets_of(transfers: &[Transfer]) -> Vec<PersistentVolume> {
    transfers.iter().map(|transfer| transfer.to.clone()).collect()
}

/// Checks that the data fits into each volume, and onto each agent's disk beside the data that it replaces.
async fn check_room(
    cluster: &Cluster<'_>,
    application: &Application,
    transfers: &[Transfer],
    found: &Found,
) -> Result<()> {
    let definition = cluster.definition(&application.spec).await?;
    let sizes_mib = StoredDefinitions::volume_sizes(&definition);
    let mut bytes_by_agent = BTreeMap::<&str, u64>::new();
    for Transfer { from, to, .. } in transfers {
        let bytes = found.folders[&from.id].bytes;
        *bytes_by_agent.entry(&to.agent).or_default() += bytes;
        let needed_mib = bytes.div_ceil(MIB);
        if let Some(&size_mib) = to.name().and_then(|name| sizes_mib.get(name))
            && needed_mib > size_mib
        {
            return Err(Refused::VolumeTooSmall { volume: to.clone(), size_mib, needed_mib }.into());
        }
    }
    for (agent, bytes) in bytes_by_agent {
        let directory = cluster.work_directory(agent, &application.spec.id).await?;
        let needed_mib = (bytes + directory.total_bytes / 100 * RESERVE_PERCENT).div_ceil(MIB);
        let free_mib = directory.free_bytes / MIB;
        if needed_mib > free_mib {
            return Err(Refused::DiskTooFull { agent: agent.to_owned(), free_mib, needed_mib }.into());
        }
    }
    Ok(())
}

/// Lists the volumes whose saved files belong to another user than the present task. Mesos gives a task only its volume's top folder.
async fn owner_changes(
    cluster: &Cluster<'_>,
    id: &str,
    transfers: &[Transfer],
    found: &Found,
) -> Result<Vec<OwnerChange>> {
    let mut changes = Vec::new();
    for transfer in transfers {
        let Some(from) = found.folders[&transfer.from.id].owner.clone() else { continue };
        let to =
            cluster.volume_owners(&transfer.to.agent, id).await?.unwrap_or_default().remove(&transfer.to.id);
        // A task of root can read all files, and may have given them to a user of its container.
        if let Some(to) = to.filter(|to| *to != from && to != "root") {
            changes.push(OwnerChange { volume: transfer.to.clone(), from, to });
        }
    }
    Ok(changes)
}

/// Shows which data goes where, and asks the user. The first question could not say that, or has said something else.
async fn confirm_found(
    cluster: &Cluster<'_>,
    application: &Application,
    transfers: &[Transfer],
    owner_changes: &[OwnerChange],
    found: &Found,
) -> Result<bool> {
    let saved = found.instances.iter().flat_map(|instance| &instance.volumes);
    let overview = Overview {
        application: &application.spec.id,
        transfers,
        owner_changes,
        unchanged: application
            .volumes
            .iter()
            .filter(|volume| transfers.iter().all(|transfer| transfer.to != **volume))
            .collect(),
        unused: saved.filter(|volume| transfers.iter().all(|transfer| transfer.from != **volume)).collect(),
        ..Overview::default()
    };
    let operation = cluster.operation;
    overview.show(operation)?;
    operation.cancellable(CONFIRMATION_TIMEOUT, operation.command.confirm(overview.question())).await
}

/// The copy of one volume from an attached temporary disk.
struct VolumeCopy<'a> {
    run: &'a str,
    disk: &'a Id,
    transfer: &'a Transfer,
    bytes: u64,
}

impl VolumeCopy<'_> {
    async fn run(&self, cluster: &Cluster<'_>, steps: &Steps) -> Result<()> {
        let Transfer { from, to, .. } = self.transfer;
        let step = format!("copy the {to}");
        let change = VolumeChange::Copy {
            run: self.run,
            volume: &to.id,
            disk: self.disk.as_str(),
            saved_volume: &from.id,
        };
        let folder = RestoreFolder { run: self.run.to_owned(), volume: to.id.clone() };
        let copying = cluster.ask_agent(&to.agent, async |files, at, deadline| {
            let report_progress = async {
                loop {
                    sleep(PROGRESS_INTERVAL).await;
                    if let Some(bytes) = files.copied_bytes(at, &folder, deadline).await {
                        let work = Work::new(step.as_str());
                        steps.listener.on_event(Event::Copied {
                            work,
                            bytes: bytes.min(self.bytes),
                            total: self.bytes,
                        });
                    }
                }
            };
            tokio::select! {
                copied = files.change_volumes(at, change, deadline) => copied,
                never = report_progress => never,
            }
        });
        steps.run(&step, copying.boxed_local(), |()| Some(format!("{} MiB", self.bytes.div_ceil(MIB)))).await
    }
}
