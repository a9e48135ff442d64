//! Background tasks of a zone: noticing machines that stopped by themselves, stopping unmanaged ones, ending leases,
//! expunging destroyed ones, stopping idle routers, taking snapshots, and removing old jobs and unused storage.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::SignedDuration;
use tokio::time::Instant;
use uuid::Uuid;

use crate::driver::Stop;
use crate::error::ApiError;
use crate::model::{MachineState, NetworkState};
use crate::queues::OperationQueue;
use crate::zone_core::Core;

impl Core {
    /// Runs the background tasks every `period`, for ever.
    pub(crate) async fn run_background_tasks(self: Arc<Self>, period: Duration) {
        loop {
            tokio::time::sleep(period).await;
            if let Err(error) = self.run_due_tasks().await {
                tracing::warn!(%error, "a background task failed");
            }
        }
    }

    /// Runs all tasks that are due. A failed task does not keep the others from running.
    ///
    /// # Errors
    /// Returns the first error.
    pub(crate) async fn run_due_tasks(self: &Arc<Self>) -> Result<(), ApiError> {
        let mut idle = self.idle_routers.lock().await;
        let mut outcome = Ok(());
        for result in [
            self.notice_stopped_machines().await,
            self.stop_unmanaged_machines().await,
            self.end_leases().await,
            self.expunge_destroyed_machines().await,
            self.stop_idle_routers(&mut idle).await,
            self.remove_failed_snapshots().await,
            self.take_due_snapshots().await,
            self.remove_old_jobs().await,
            self.remove_unused_storage().await,
        ] {
            outcome = outcome.and(result);
        }
        outcome
    }

    /// Marks machines as `Stopped` that are `Running` in the records, do not run in the driver, and have no
    /// job.
    async fn notice_stopped_machines(&self) -> Result<(), ApiError> {
        let running = |core: &Self| -> Vec<Uuid> {
            core.read(|model| {
                model.virtual_machines.ids_where(|machine| machine.state == MachineState::Running)
            })
        };
        // Read before the driver is asked, so that a machine that starts in between is not marked by mistake.
        let believed = running(self);
        if believed.is_empty() {
            return Ok(());
        }
        let found = self.running_in_driver().await?;
        for id in believed.into_iter().filter(|id| !found.contains(id)) {
            if self.queues().is_busy(OperationQueue::Machine(id)) {
                continue;
            }
            let Some(_turn) = self.queues().enqueue(OperationQueue::Machine(id)).wait().await else {
                continue;
            };
            // A job may have started the machine again in the meantime.
            if self.running_in_driver().await?.contains(&id) {
                continue;
            }
            self.change(|model, now| {
                if let Some(machine) = model.virtual_machines.edit(id)
                    && machine.state == MachineState::Running
                {
                    machine.state = MachineState::Stopped;
                    machine.host = None;
                    machine.updated = Some(now);
                }
                Ok(())
            })
            .await?;
            tracing::info!(machine = %id, "a machine stopped by itself");
            self.try_refresh_filters().await;
            // Releases what the stopped machine still uses, such as a disk that another machine may get.
            if let Err(error) = self.driver().stop_machine(id, Stop::Forced).await {
                tracing::warn!(machine = %id, %error, "the remains of a stopped machine could not be removed");
            }
        }
        Ok(())
    }

    async fn running_in_driver(&self) -> Result<BTreeSet<Uuid>, ApiError> {
        let found = self.driver().running().await;
        Ok(found.map_err(|error| ApiError::internal(error.to_string()))?.into_iter().collect())
    }

    /// Stops machines that run in the driver but not in the records, such as one whose failed start could not
    /// be undone.
    async fn stop_unmanaged_machines(&self) -> Result<(), ApiError> {
        let is_running_in_records = |core: &Self, id: Uuid| {
            let state = core.read(|model| model.virtual_machines.get(id).map(|machine| machine.state));
            state.is_some_and(MachineState::is_up)
        };
        for id in self.running_in_driver().await? {
            if is_running_in_records(self, id) || self.queues().is_busy(OperationQueue::Machine(id)) {
                continue;
            }
            let _turn = self.queues().enqueue(OperationQueue::Machine(id)).wait().await;
            if !is_running_in_records(self, id) {
                let stopped = self.driver().stop_machine(id, Stop::Forced).await;
                stopped.map_err(|error| ApiError::internal(error.to_string()))?;
                tracing::warn!(machine = %id, "a machine that should not run was stopped");
            }
        }
        Ok(())
    }

    async fn expunge_destroyed_machines(&self) -> Result<(), ApiError> {
        let now = self.now();
        let delay =
            SignedDuration::try_from(self.settings().config.expunge_delay).unwrap_or(SignedDuration::MAX);
        let due: Vec<Uuid> = self.read(|model| {
            let machines = model.virtual_machines.iter().filter(|machine| match machine.state {
                MachineState::Destroyed => {
                    machine.updated.is_some_and(|updated| now.duration_since(updated) >= delay)
                }
                // The driver could not remove this machine earlier.
                MachineState::Expunging => !self.queues().is_busy(OperationQueue::Machine(machine.id)),
                _ => false,
            });
            machines.map(|machine| machine.id).collect()
        });
        for id in due {
            let Some(_turn) = self.queues().enqueue(OperationQueue::Machine(id)).wait().await else {
                continue;
            };
            let state = self.read(|model| model.virtual_machines.get(id).map(|machine| machine.state));
            if matches!(state, Some(MachineState::Destroyed | MachineState::Expunging)) {
                self.expunge_machine(id).await?;
            }
        }
        Ok(())
    }

    async fn stop_idle_routers(&self, idle: &mut BTreeMap<Uuid, Instant>) -> Result<(), ApiError> {
        let Some(delay) = self.settings().config.network_gc else { return Ok(()) };
        let needed =
            |state| !matches!(state, MachineState::Stopped | MachineState::Destroyed | MachineState::Error);
        let unneeded: BTreeSet<Uuid> = self.read(|model| {
            let networks = model.networks.iter().filter(|network| network.state == NetworkState::Implemented);
            networks
                .filter(|network| network.shared.is_none())
                .map(|network| network.id)
                .filter(|network| !model.machines_in(*network).any(|machine| needed(machine.state)))
                .collect()
        });
        idle.retain(|network, _| unneeded.contains(network));
        for network in unneeded {
            let now = self.clock().instant();
            let since = *idle.entry(network).or_insert(now);
            if now.saturating_duration_since(since) >= delay {
                let Some(_turn) = self.queues().enqueue(OperationQueue::Network(network)).wait().await else {
                    continue;
                };
                self.stop_router(network).await?;
            }
        }
        Ok(())
    }

    async fn remove_old_jobs(&self) -> Result<(), ApiError> {
        let now = self.now();
        let kept =
            SignedDuration::try_from(self.settings().config.job_retention).unwrap_or(SignedDuration::MAX);
        let old: Vec<Uuid> = self.read(|model| {
            model.jobs.ids_where(|job| job.completed.is_some_and(|end| now.duration_since(end) >= kept))
        });
        if old.is_empty() {
            return Ok(());
        }
        self.change(|model, _| {
            for job in old {
                model.jobs.remove(job);
            }
            Ok(())
        })
        .await
    }
}
