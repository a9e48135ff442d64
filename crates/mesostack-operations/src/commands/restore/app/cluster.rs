//! The cloud and the agents during the restore of an application: the record, the temporary disks, and the requests to agents.
//!
//! At most one temporary disk is attached at a time, so that an agent can find that disk with every hypervisor.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use cloudstack::Id;
use futures::{FutureExt, future::join_all};
use mesostack_cluster::{
    AppRestore, Desired, Observed, PersistentVolume, Plan, Snapshot,
    planner::{
        plan_app_restore_record, plan_policies_return, plan_temporary_disk, plan_temporary_disk_attachment,
        plan_temporary_disks_release,
    },
    read_snapshot_policies,
};
use mesostack_config::{Role, lengthened};
use mesostack_messages::{ErrorContext, UserError, events::Steps};
use mesostack_node::{NodeEndpoint, VolumeChange, WorkDirectory, nodes::VolumeFiles};
use miette::Result;
use tokio::time::Instant;

use super::refusal::Refused;
use crate::{
    change::{Confirmed, Planned, permit},
    check_machines_are_real,
    inventory::Inventory,
    node_requests::Services,
    operation::Operation,
};

/// Time limit for the connection to an agent.
const REACH_TIMEOUT: Duration = Duration::from_secs(20);
/// Time limit for work on an agent, which can be the copy of a whole disk.
const WORK_TIMEOUT: Duration = Duration::from_secs(12 * 60 * 60);

/// The cluster as it was last read, with the connections to its nodes.
pub(super) struct Cluster<'a> {
    pub(super) operation: &'a Operation<'a>,
    pub(super) nodes: Arc<dyn Services>,
    /// The cluster with the agents that it has, whatever the file says.
    pub(super) desired: Desired,
    pub(super) observed: Observed,
}

impl<'a> Cluster<'a> {
    pub(super) async fn read(operation: &'a Operation<'a>) -> Result<Self> {
        let observed = operation.observe_existing().await?;
        permit::RESTORE_VOLUMES.check_state(&observed, &operation.source)?;
        check_machines_are_real(&observed)?;
        operation.inventory(&observed).masters()?;
        Ok(Self {
            operation,
            nodes: operation.nodes()?,
            desired: operation.desired.existing(&observed),
            observed,
        })
    }

    /// Checks that the masters do not give an application new volumes at the moment.
    pub(super) async fn check_no_volume_change(&self, application: &str) -> Result<()> {
        let changes =
            self.nodes.volume_changes(&self.inventory().masters_in_service()).await.unwrap_or_default();
        let Some(change) = changes.iter().find(|one| one.id == application && !one.phase.is_finished())
        else {
            return Ok(());
        };
        let help = "wait for its end. `mesostack status` says what to do if the change does not end";
        Err(UserError::new(format!("{application} gets new persistent volumes: {change}"), help).into())
    }

    pub(super) fn inventory(&self) -> Inventory<'_> {
        Inventory { desired: &self.desired, observed: &self.observed }
    }

    /// Lists the host names of all agents.
    pub(super) fn agents(&self) -> Vec<String> {
        let agents = self.desired.machines().iter().filter(|wanted| wanted.node.role == Role::Agent);
        agents.map(|wanted| wanted.host_name.clone()).collect()
    }

    /// Sends requests to an agent, if that agent answers soon.
    pub(super) async fn ask_agent<T>(
        &self,
        agent: &str,
        requests: impl AsyncFnOnce(&dyn VolumeFiles, &NodeEndpoint, Instant) -> Result<T, mesostack_node::Error>,
    ) -> Result<T> {
        let at = match self.desired.machine(agent) {
            Some(wanted) if self.observed.is_in_service(agent) => {
                self.inventory().endpoint(wanted.node.clone())?
            }
            _ => return Err(Refused::AgentAway { agent: agent.to_owned() }.into()),
        };
        let files = self.nodes.volume_files().ok_or_else(|| {
            UserError::new("these connections cannot change volumes", "implement `Services::volume_files`")
        })?;
        let asking = async {
            self.nodes.wait_until_reachable(&at, Instant::now() + lengthened(REACH_TIMEOUT)).await?;
            requests(&*files, &at, self.operation.time_budget.step_deadline(WORK_TIMEOUT)).await
        };
        let explained = async { asking.await.context(format!("could not work on the volumes of {agent}")) };
        self.operation.cancellable(WORK_TIMEOUT, explained).await
    }

    pub(super) async fn change_volumes(&self, agent: &str, change: VolumeChange<'_>) -> Result<()> {
        self.ask_agent(agent, async |files, at, deadline| files.change_volumes(at, change, deadline).await)
            .await
    }

    pub(super) async fn work_directory(&self, agent: &str, application: &str) -> Result<WorkDirectory> {
        let prefix = PersistentVolume::id_prefix(application);
        self.ask_agent(agent, async |files, at, deadline| files.work_directory(at, &prefix, deadline).await)
            .await
    }

    pub(super) async fn volume_owners(
        &self,
        agent: &str,
        application: &str,
    ) -> Result<Option<BTreeMap<String, String>>> {
        let prefix = PersistentVolume::id_prefix(application);
        self.ask_agent(agent, async |files, at, deadline| files.volume_owners(at, &prefix, deadline).await)
            .await
    }

    /// Applies a plan that changes tags or disks, and reads the cloud again. The next plan needs these changes.
    pub(super) async fn apply(&mut self, confirmed: &Confirmed<'_>, plan: Plan) -> Result<()> {
        if !plan.is_empty() {
            self.apply_without_reading(confirmed, plan).await?;
            self.observed = self.operation.observe_existing().await?;
        }
        Ok(())
    }

    async fn apply_without_reading(&self, confirmed: &Confirmed<'_>, plan: Plan) -> Result<()> {
        if !plan.is_empty() {
            confirmed.apply(Planned::new(&self.desired, self.observed.clone(), plan)).boxed_local().await?;
        }
        Ok(())
    }

    /// Removes the record. The cloud is not read again, so that a finished restore cannot fail afterwards.
    pub(super) async fn end_record(&self, confirmed: &Confirmed<'_>) -> Result<()> {
        let plan = plan_app_restore_record(&self.desired, &self.observed, None);
        self.apply_without_reading(confirmed, plan).await
    }

    /// Records the state of the restore.
    pub(super) async fn record(&mut self, confirmed: &Confirmed<'_>, restore: &AppRestore) -> Result<()> {
        let plan = plan_app_restore_record(&self.desired, &self.observed, Some(restore));
        self.apply(confirmed, plan).await
    }

    /// Sets the policies again that this restore or an interrupted restore has paused. A refusal does not end the restore.
    pub(super) async fn resume_policies(&mut self, confirmed: &Confirmed<'_>) -> Result<()> {
        let operation = self.operation;
        let resuming = async {
            operation
                .read(read_snapshot_policies(&mut self.observed, &operation.client, &self.desired))
                .await?;
            let plan = plan_policies_return(&self.desired, &self.observed);
            self.apply_without_reading(confirmed, plan).await
        };
        match resuming.await {
            Err(error) if !operation.stop.is_cancelled() => {
                operation.command.note(&format!(
                    "a data disk can lack its snapshot policy: {error}. `mesostack apply` sets the policy"
                ));
                Ok(())
            }
            result => result,
        }
    }

    /// Returns the id of the temporary disk of a snapshot, if that disk is attached to this agent.
    fn attached_disk(&self, snapshot: &Snapshot, agent: &str) -> Option<Id> {
        let machine = &self.observed.machine(agent)?.reference.id;
        let mut disks = self.observed.snapshots.temporary_disks.iter();
        let found = disks
            .find(|temporary| temporary.snapshot == snapshot.id && temporary.disk.is_attached_to(machine))?;
        Some(found.disk.reference.id.clone())
    }

    /// Gives an agent a temporary disk with the data of a snapshot, and returns the id of that disk.
    ///
    /// The temporary disks of other snapshots stay only if these snapshots are `needed`.
    pub(super) async fn attach(
        &mut self,
        confirmed: &Confirmed<'_>,
        snapshot: &Snapshot,
        agent: &str,
        needed: &BTreeSet<Id>,
    ) -> Result<Id> {
        if let Some(disk) = self.attached_disk(snapshot, agent) {
            return Ok(disk);
        }
        self.release_disks(confirmed, needed).await?;
        self.operation.read(self.observed.read_limits(&self.operation.client)).await?;
        let plan = plan_temporary_disk(&self.desired, &self.observed, snapshot);
        self.apply(confirmed, plan).await?;
        self.change_volumes(agent, VolumeChange::ExpectDisk).await?;
        let plan = plan_temporary_disk_attachment(&self.desired, &self.observed, snapshot, agent);
        self.apply(confirmed, plan).await?;
        let detached = || {
            UserError::new(
                format!("somebody has detached the temporary disk from {agent}"),
                "run the command again",
            )
        };
        Ok(self.attached_disk(snapshot, agent).ok_or_else(detached)?)
    }

    /// Detaches all temporary disks, and deletes each disk whose snapshot is not `needed`.
    pub(super) async fn release_disks(
        &mut self,
        confirmed: &Confirmed<'_>,
        needed: &BTreeSet<Id>,
    ) -> Result<()> {
        let disks = &self.observed.snapshots.temporary_disks;
        let mut readers = self.agents();
        readers.retain(|agent| {
            let machine = self.observed.machine(agent);
            machine.is_some_and(|machine| {
                disks.iter().any(|temporary| temporary.disk.is_attached_to(&machine.reference.id))
            })
        });
        self.change_where_possible(&readers, VolumeChange::EndReading).await;
        let plan = plan_temporary_disks_release(&self.desired, &self.observed, |disk| {
            needed.contains(&disk.snapshot)
        });
        self.apply(confirmed, plan).await?;
        // A failure here ends the restore. The clean-up repeats this request, and otherwise tells the user to repeat it.
        for agent in &readers {
            self.change_volumes(agent, VolumeChange::ForgetDisk).await?;
        }
        Ok(())
    }

    pub(super) fn has_leftovers(&self) -> bool {
        self.observed.record().app_restore.is_some() || !self.observed.snapshots.temporary_disks.is_empty()
    }

    /// Removes what a restore has left that did not get as far as to stop its application. Keeps the disks of `needed` snapshots.
    pub(super) async fn remove_leftovers(
        &mut self,
        confirmed: &Confirmed<'_>,
        needed: &BTreeSet<Id>,
    ) -> Result<()> {
        self.release_disks(confirmed, needed).await?;
        let agents = self.agents();
        self.change_where_possible(&agents, VolumeChange::ForgetDisk).await;
        self.change_where_possible(&agents, VolumeChange::DiscardCopies).await;
        Ok(())
    }

    /// Cleans up on agents. An agent that is away does not end the command.
    pub(super) async fn change_where_possible(&self, agents: &[String], change: VolumeChange<'_>) {
        let results = join_all(agents.iter().map(|agent| self.change_volumes(agent, change))).await;
        for (agent, result) in agents.iter().zip(results) {
            if let Err(error) = result
                && !self.operation.stop.is_cancelled()
            {
                self.operation.command.note(&format!(
                    "could not clean up on {agent}: {error}. `mesostack restore --app APPLICATION --cancel` does that later"
                ));
            }
        }
    }
}

/// Runs work on nodes or in Marathon with a journal. The work reports its progress as steps.
pub(super) async fn with_steps<T>(
    confirmed: &Confirmed<'_>,
    work: impl AsyncFnOnce(&Steps) -> Result<T>,
) -> Result<T> {
    confirmed.with_journal(async |listener| work(&Steps { phase: "restore", listener }).await).await
}

/// Lists the host names of the agents that have these volumes.
pub(super) fn agents_of(volumes: &[PersistentVolume]) -> Vec<String> {
    Vec::from_iter(volumes.iter().map(|volume| volume.agent.clone()).collect::<BTreeSet<_>>())
}
