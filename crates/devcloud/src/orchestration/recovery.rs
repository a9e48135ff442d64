//! Recovery after the process died. Before the first request, interrupted jobs are marked as failed,
//! unfinished rules are removed, stops are finished, and machines get the state that the driver reports.

use std::collections::BTreeSet;

use uuid::Uuid;

use crate::driver::{DriverError, Machine, Network, Stop};
use crate::error::ApiError;
use crate::model::{AddressState, JobStatus, MachineState, Model, NetworkState, ProgrammedGuests, RuleState};
use crate::zone_core::Core;

/// Error text of a job that a crash interrupted.
const INTERRUPTED: &str = "The zone's process ended while this job was running. The zone has recovered: check the \
                           resource, then try again";

impl Core {
    /// Recovers the state that an earlier process left.
    pub(crate) async fn recover(&self) -> Result<(), RecoveryError> {
        self.change(|model, now| {
            fail_interrupted_jobs(model, now);
            settle_unfinished_rules(model);
            remove_unfinished_templates(model);
            for volume in model.volumes.ids_where(|volume| volume.activity.is_some()) {
                model.set_volume_activity(volume, None);
            }
            Ok(())
        })
        .await?;
        let catalogue = &self.settings().catalogue;
        let (machines, raised): (Vec<Machine>, Vec<Network>) = self.read(|model| {
            let machines = model.virtual_machines.iter().filter(|machine| machine.state.is_up());
            let networks = model.networks.iter().filter(|network| network.state == NetworkState::Implemented);
            (
                machines.filter_map(|machine| model.driver_machine(machine.id)).collect(),
                networks
                    .filter_map(|network| {
                        model.driver_network(network.id, catalogue, &mut ProgrammedGuests::default())
                    })
                    .collect(),
            )
        });
        self.pass_network_settings();
        let found = self.driver().recover(&machines, &raised).await?;
        let mut running: BTreeSet<Uuid> = found.running.into_iter().collect();
        // A machine that was asked to power off may do so at any later time, so it cannot count as running.
        let is_stopping = |model: &Model, id| {
            model.virtual_machines.get(id).is_some_and(|it| it.state == MachineState::Stopping)
        };
        for machine in &machines {
            if self.read(|model| is_stopping(model, machine.id)) && running.remove(&machine.id) {
                self.driver().stop_machine(machine.id, Stop::Forced).await?;
            }
        }
        let routers: BTreeSet<Uuid> = found.raised.into_iter().collect();
        self.change(|model, now| {
            for machine in &machines {
                let Some(machine) = model.virtual_machines.edit(machine.id) else { continue };
                let state =
                    if running.contains(&machine.id) { MachineState::Running } else { MachineState::Stopped };
                if machine.state != state {
                    machine.state = state;
                    machine.updated = Some(now);
                }
                if state == MachineState::Stopped {
                    machine.host = None;
                }
            }
            let networks: Vec<Uuid> = model.networks.iter().map(|network| network.id).collect();
            for id in networks {
                let state =
                    if routers.contains(&id) { NetworkState::Implemented } else { NetworkState::Allocated };
                if model.networks.get(id).is_some_and(|network| network.state != state)
                    && let Some(network) = model.networks.edit(id)
                {
                    network.state = state;
                }
            }
            Ok(())
        })
        .await?;
        self.try_refresh_filters().await;
        self.remove_unfinished_snapshots().await?;
        self.finish_captures().await;
        self.finish_expunging().await;
        self.finish_reverts().await;
        self.finish_account_removals().await;
        if let Err(error) = self.remove_unused_storage().await {
            tracing::warn!(%error, "unused storage could not be removed");
        }
        Ok(())
    }

    /// Finishes captures of volumes. A capture may be done but not recorded, so that the records lack a layer
    /// of the volume. Repeating it is harmless.
    async fn finish_captures(&self) {
        let unfinished: Vec<Uuid> =
            self.read(|model| model.templates.ids_where(|template| template.capture.is_some()));
        for template in unfinished {
            if let Err(error) = self.finish_capture(template).await {
                tracing::warn!(%template, %error, "an unfinished template is removed");
                let removed = self
                    .change(|model, _| {
                        model.templates.remove(template);
                        model.tags.remove(template);
                        Ok(())
                    })
                    .await;
                if let Err(error) = removed {
                    tracing::error!(%template, %error, "an unfinished template could not be removed");
                }
            }
        }
    }

    async fn finish_reverts(&self) {
        let stale: Vec<Uuid> = self.read(|model| model.volumes.ids_where(|volume| volume.stale));
        for volume in stale {
            if let Err(error) = self.discard_reverted_writes(volume).await {
                tracing::warn!(%volume, %error, "a reverted volume could not be reset; its machine cannot start until \
                     then");
            }
        }
    }

    async fn finish_expunging(&self) {
        let unfinished: Vec<Uuid> = self.read(|model| {
            model.virtual_machines.ids_where(|machine| machine.state == MachineState::Expunging)
        });
        for machine in unfinished {
            if let Err(error) = self.expunge_machine(machine).await {
                tracing::warn!(%machine, %error, "a machine could not be expunged");
            }
        }
    }
}

/// Reason why a zone could not be recovered.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RecoveryError {
    #[error(transparent)]
    Api(#[from] ApiError),
    #[error(transparent)]
    Driver(#[from] DriverError),
}

fn fail_interrupted_jobs(model: &mut Model, now: jiff::Timestamp) {
    for job in model.jobs.ids_where(|job| job.status == JobStatus::Pending) {
        if let Some(job) = model.jobs.edit(job) {
            job.status = JobStatus::Failed { code: 530, text: INTERRUPTED.to_owned() };
            job.completed = Some(now);
        }
    }
}

/// Removes unfinished templates that were made from snapshots. Captures and downloads are finished instead.
fn remove_unfinished_templates(model: &mut Model) {
    let unfinished = model.templates.remove_all(|template| {
        !template.ready && template.failure.is_none() && template.capture.is_none() && template.url.is_none()
    });
    for template in unfinished {
        model.tags.remove(template);
    }
}

/// Removes rules that were being created or removed. Addresses that were being allocated are kept, since
/// their ids were answered.
fn settle_unfinished_rules(model: &mut Model) {
    let unfinished = |state: RuleState| state != RuleState::Active;
    let removed = [
        model.firewall_rules.remove_all(|rule| unfinished(rule.state)),
        model.port_forwarding_rules.remove_all(|rule| unfinished(rule.state)),
        model.load_balancer_rules.remove_all(|rule| unfinished(rule.state)),
        model.acl_rules.remove_all(|rule| unfinished(rule.state)),
    ];
    for rule in removed.into_iter().flatten() {
        model.tags.remove(rule);
    }
    for tier in model.networks.ids_where(|network| network.vpc.is_some()) {
        model.detach_unused_addresses(tier);
    }
    for id in model.public_ip_addresses.ids_where(|address| address.state == AddressState::Allocating) {
        if let Some(address) = model.public_ip_addresses.edit(id) {
            address.state = AddressState::Allocated;
        }
    }
}
