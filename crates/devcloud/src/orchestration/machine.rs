//! Starts, stops, destroys, expunges and restores machines.

use std::sync::Arc;

use jiff::Timestamp;
use uuid::Uuid;

use crate::driver::{DriverError, Stop};
use crate::error::ApiError;
use crate::fault_rules::{MachineFault, check_must_not_fail};
use crate::latency::Latency;
use crate::model::{Entity, MachineState, Model, Resource, VirtualMachine, choose_host};
use crate::zone_core::Core;

fn not_found(id: Uuid) -> ApiError {
    ApiError::invalid(format!("unable to find a virtual machine with id {id}"))
}

fn edit(model: &mut Model, id: Uuid) -> Result<&mut VirtualMachine, ApiError> {
    model.virtual_machines.edit(id).ok_or_else(|| not_found(id))
}

fn set_state(model: &mut Model, id: Uuid, state: MachineState, now: Timestamp) -> Result<(), ApiError> {
    let machine = edit(model, id)?;
    machine.state = state;
    machine.updated = Some(now);
    if !state.is_up() {
        machine.host = None;
    }
    Ok(())
}

impl Core {
    pub(crate) async fn set_machine_state(&self, id: Uuid, state: MachineState) -> Result<(), ApiError> {
        self.change(|model, now| set_state(model, id, state, now)).await?;
        self.try_refresh_filters().await;
        Ok(())
    }

    fn machine_state(&self, id: Uuid) -> Result<MachineState, ApiError> {
        self.read(|model| model.virtual_machines.get(id).map(|machine| machine.state))
            .ok_or_else(|| not_found(id))
    }

    /// Starts a stopped machine: chooses a host unless `wanted` names one, starts the routers of its
    /// networks, and starts it in the driver.
    ///
    /// A machine that does not start gets the state `after_failure`.
    pub(crate) async fn start_machine(
        self: &Arc<Self>,
        id: Uuid,
        after_failure: MachineState,
        wanted: Option<u32>,
    ) -> Result<(), ApiError> {
        let hosts = self.settings().config.hosts;
        // `start_in_driver` waits until its own changes are durable, and with them this one.
        let ((name, networks, no_host), _) = self.transact(|model, now| {
            let machine = model.virtual_machines.get(id).ok_or_else(|| not_found(id))?;
            match machine.state {
                MachineState::Stopped => {}
                MachineState::Running => {
                    return Err(ApiError::invalid(format!(
                        "The virtual machine {id} ({}) is already running",
                        machine.display_name
                    )));
                }
                state => {
                    return Err(ApiError::internal(format!(
                        "Unable to start a VM [{id}]: it is in state {}",
                        state.name()
                    )));
                }
            }
            let host = wanted.or_else(|| choose_host(model, machine, hosts));
            let networks: Vec<Uuid> = machine.nics.iter().map(|nic| nic.network).collect();
            let (name, description) = (machine.name.clone(), model.describe_machine(id));
            if machine.security_groups.is_empty() && networks.iter().any(|it| model.has_security_groups(*it))
            {
                let default = model.default_security_group(machine.account);
                edit(model, id)?.security_groups.push(default);
            }
            let machine = edit(model, id)?;
            machine.updated = Some(now);
            match host {
                Some(host) => {
                    machine.host = Some(host);
                    machine.state = MachineState::Starting;
                    // This detail says that a machine was deployed without being started.
                    machine.details.remove("deployvm");
                    Ok((name, networks, None))
                }
                None => {
                    machine.state = after_failure;
                    Ok((name, networks, Some(description)))
                }
            }
        })?;
        if let Some(description) = no_host {
            self.wait_until_durable().await?;
            return Err(ApiError::capacity(
                4335,
                format!(
                    "No destination found for a deployment for {description}, Please check the affinity groups provided, there \
                     may not be sufficient capacity to follow them"
                ),
            ));
        }
        let fault = self.job_faults().next_for_machine(&name);
        let started = match fault {
            // The router is started although the machine is not.
            Some(MachineFault::Error) => match self.start_routers(&networks).await {
                Ok(()) => Err(ApiError::internal(format!("Unable to start a VM [{id}]: injected fault"))),
                failed => failed,
            },
            _ => self.start_in_driver(id, &networks).await,
        };
        let after_failure =
            if fault == Some(MachineFault::Error) { MachineState::Error } else { after_failure };
        // Only answers depend on this state, and they wait until it is durable. If the process dies before,
        // the next one finds the machine `Starting` and asks the driver.
        let started = started
            .and_then(|()| self.transact(|model, now| set_state(model, id, MachineState::Running, now)));
        if let Err(error) = started {
            tracing::warn!(machine = %id, %error, "a machine could not be started");
            self.undo_start(id, after_failure).await?;
            return Err(error);
        }
        self.try_refresh_filters().await;
        if let Some(MachineFault::Dies(after)) = fault {
            self.stop_after(id, after);
        }
        Ok(())
    }

    /// Stops a machine whose start failed, and sets its state.
    async fn undo_start(&self, id: Uuid, state: MachineState) -> Result<(), ApiError> {
        if let Err(error) = self.driver().stop_machine(id, Stop::Forced).await {
            tracing::warn!(machine = %id, %error, "a machine that failed to start could not be stopped");
        }
        self.set_machine_state(id, state).await
    }

    async fn start_routers(&self, networks: &[Uuid]) -> Result<(), ApiError> {
        for network in networks {
            self.start_router(*network).await?;
        }
        Ok(())
    }

    /// Stops a machine after a while without changing its records.
    fn stop_after(self: &Arc<Self>, id: Uuid, after: Latency) {
        let core = Arc::clone(self);
        drop(self.spawn(async move {
            core.wait_on_zone_clock("death", after).await;
            if let Err(error) = core.driver().stop_machine(id, Stop::Forced).await {
                tracing::warn!(machine = %id, %error, "a machine could not be stopped for an injected fault");
            }
        }));
    }

    async fn start_in_driver(&self, id: Uuid, networks: &[Uuid]) -> Result<(), ApiError> {
        check_must_not_fail()?;
        self.start_routers(networks).await?;
        let machine = self.read(|model| model.driver_machine(id)).ok_or_else(|| not_found(id))?;
        for disk in &machine.disks {
            self.place_disk(disk.volume, id).await?;
        }
        let disks = machine.disks.iter().map(|disk| disk.volume);
        let volumes: Vec<Uuid> = [machine.volume].into_iter().chain(disks).collect();
        for volume in &volumes {
            self.discard_reverted_writes(*volume).await?;
        }
        // From here on, disks may exist even if the start fails.
        self.change(|model, _| {
            for volume in volumes {
                if model.volumes.get(volume).is_some_and(|volume| !volume.ready)
                    && let Some(volume) = model.volumes.edit(volume)
                {
                    volume.ready = true;
                }
            }
            Ok(())
        })
        .await?;
        let started = async {
            self.refresh_filters(networks).await?;
            self.randomize_encrypted_disks(&machine).await?;
            let is_from_image = self.driver().disk_image_bytes(&machine.layers).await?.is_some();
            match self.read(|model| model.qemu_root_bytes(id, is_from_image)) {
                Some(root_bytes) => self.driver().start_qemu_machine(&machine, root_bytes).await,
                None => self.driver().start_machine(&machine).await,
            }
        };
        started.await.map_err(|error| match error {
            DriverError::Capacity(why) => ApiError::capacity(
                4335,
                format!("Unable to create a deployment for VM [{id}] after 1 attempts: {why}"),
            ),
            DriverError::Failed(why) => ApiError::internal(format!(
                "Unable to start a VM [{id}] due to insufficient capacity. ({why})"
            )),
        })
    }

    /// Stops a running machine. Does nothing if it is stopped.
    pub(crate) async fn stop_machine(&self, id: Uuid, how: Stop) -> Result<(), ApiError> {
        match self.machine_state(id)? {
            MachineState::Stopped => return Ok(()),
            MachineState::Running => {}
            state => {
                return Err(ApiError::internal(format!(
                    "Unable to stop VM [{id}]: it is in state {}",
                    state.name()
                )));
            }
        }
        self.set_machine_state(id, MachineState::Stopping).await?;
        if let Err(error) = self.driver().stop_machine(id, how).await {
            tracing::warn!(machine = %id, %error, "a machine could not be stopped");
            self.set_machine_state(id, MachineState::Running).await?;
            let machine = self.read(|model| model.describe_machine(id));
            return Err(ApiError::internal(format!("Unable to stop {machine}")));
        }
        self.set_machine_state(id, MachineState::Stopped).await
    }

    /// Stops and starts a running machine. Its state stays `Running`.
    pub(crate) async fn reboot_machine(&self, id: Uuid, how: Stop) -> Result<(), ApiError> {
        if self.machine_state(id)? != MachineState::Running {
            let name = self.read(|model| model.virtual_machines.get(id).map(|machine| machine.name.clone()));
            return Err(ApiError::invalid(format!(
                "The Instance {id} ({}) is not running, unable to reboot it",
                name.unwrap_or_default()
            )));
        }
        let networks = self.read(|model| {
            let machine = model.virtual_machines.get(id);
            machine
                .map(|machine| machine.nics.iter().map(|nic| nic.network).collect::<Vec<_>>())
                .unwrap_or_default()
        });
        let rebooted = match self.driver().stop_machine(id, how).await {
            Ok(()) => self.start_in_driver(id, &networks).await,
            Err(error) => return Err(ApiError::internal(format!("Failed to reboot vm instance: {error}"))),
        };
        if let Err(error) = rebooted {
            tracing::warn!(machine = %id, %error, "a machine did not start again after a reboot");
            self.undo_start(id, MachineState::Stopped).await?;
            return Err(error);
        }
        Ok(())
    }

    /// Stops a machine for good. Returns true if it had failed to start, so that nothing of it needs to be
    /// kept.
    pub(crate) async fn destroy_machine(&self, id: Uuid) -> Result<bool, ApiError> {
        let state = self.machine_state(id)?;
        match state {
            MachineState::Running | MachineState::Starting | MachineState::Stopping => {
                self.set_machine_state(id, MachineState::Stopping).await?;
                if let Err(error) = self.driver().stop_machine(id, Stop::Forced).await {
                    tracing::warn!(machine = %id, %error, "a machine could not be stopped before it is destroyed");
                    self.set_machine_state(id, MachineState::Running).await?;
                    return Err(ApiError::internal(format!(
                        "Failed to destroy vm with specified vmId: {error}"
                    )));
                }
            }
            MachineState::Stopped | MachineState::Error => {}
            MachineState::Destroyed | MachineState::Expunging => return Ok(false),
        }
        self.set_machine_state(id, MachineState::Destroyed).await?;
        Ok(state == MachineState::Error)
    }

    /// Removes a destroyed machine with its disk, rules and records.
    pub(crate) async fn expunge_machine(&self, id: Uuid) -> Result<(), ApiError> {
        self.set_machine_state(id, MachineState::Expunging).await?;
        let (volume, networks) = self
            .read(|model| {
                let machine = model.virtual_machines.get(id)?;
                Some((machine.volume, machine.nics.iter().map(|nic| nic.network).collect::<Vec<_>>()))
            })
            .ok_or_else(|| not_found(id))?;
        let failed = |error: DriverError| ApiError::internal(format!("Failed to expunge vm [{id}]: {error}"));
        // An earlier process may have died while it was starting the machine.
        self.driver().remove_machine(id).await.map_err(failed)?;
        self.driver().remove_volume(volume).await.map_err(failed)?;
        let layers = self
            .change(|model, _| {
                model.remove_rules_of(id);
                model.virtual_machines.remove(id);
                model.mark_removed(id, VirtualMachine::KIND);
                // A machine whose deployment was refused has no volume.
                let root = model.volumes.remove(volume);
                if root.is_some() {
                    model.mark_removed(volume, "volume");
                }
                let layers = root.map(|volume| volume.layers).unwrap_or_default();
                for disk in model.volumes.ids_where(|disk| disk.virtual_machine == Some(id)) {
                    if let Some(disk) = model.volumes.edit(disk) {
                        disk.detach();
                    }
                }
                for network in &networks {
                    model.detach_unused_addresses(*network);
                    model.router_changed(*network);
                }
                Ok(layers.into_iter().filter(|layer| !model.layer_in_use(layer)).collect())
            })
            .await?;
        self.remove_layers(layers).await;
        for network in networks {
            // The machine is removed even if the router fails. The next change updates the router.
            if let Err(error) = self.refresh_router(network).await {
                tracing::warn!(%network, %error, "a router could not be updated after a machine was removed");
            }
        }
        Ok(())
    }

    /// Replaces a machine's root disk by a new one from its template or another one. A running machine is
    /// stopped and started again.
    pub(crate) async fn restore_machine(
        self: &Arc<Self>,
        id: Uuid,
        template: Option<Uuid>,
        bytes: Option<u64>,
    ) -> Result<(), ApiError> {
        let before = self.machine_state(id)?;
        match before {
            MachineState::Running => self.stop_machine(id, Stop::Forced).await?,
            MachineState::Stopped => {}
            state => {
                return Err(ApiError::internal(format!(
                    "Vm {id} currently in {} state, restore vm can only execute when VM in Running or Stopped",
                    state.name()
                )));
            }
        }
        let (resizes, limits) =
            (self.settings().differences().restore_resizes, self.settings().config.limits);
        let (old, layers) = self
            .change(|model, now| {
                let machine = model.virtual_machines.get(id).ok_or_else(|| not_found(id))?;
                let usual_bytes = model.templates.get(machine.template).map(|template| template.bytes);
                let template = template.unwrap_or(machine.template);
                let source = model.templates.get(template).filter(|template| template.ready).cloned();
                let source = source.ok_or_else(|| {
                    ApiError::invalid(format!("Cannot find template {template} to restore machine {id} from"))
                })?;
                let old = machine.volume;
                let (account, old_bytes) = model
                    .volumes
                    .get(old)
                    .map(|old| (old.account, old.bytes))
                    .ok_or_else(|| not_found(id))?;
                // CloudStack remembers a machine's root size only if it differs from the template's.
                let own = Some(old_bytes).filter(|own| Some(*own) != usual_bytes);
                let new_bytes = match resizes {
                    true => bytes.or(own).unwrap_or_default().max(source.bytes),
                    false => own.unwrap_or(source.bytes),
                };
                let more = new_bytes.div_ceil(1 << 30).saturating_sub(old_bytes.div_ceil(1 << 30));
                if more > 0 {
                    let more = i64::try_from(more).unwrap_or(i64::MAX);
                    model.check_limit(account, (Resource::PrimaryStorage, more), &limits).map_err(
                        |error| {
                            ApiError::internal(format!("Failed to restore VM {id} due to {}", error.text))
                        },
                    )?;
                }
                let mut volume = model.volumes.remove(old).ok_or_else(|| not_found(id))?;
                model.mark_removed(old, "volume");
                let layers = std::mem::replace(&mut volume.layers, source.disk_layers());
                volume.number = model.next_number();
                volume.id = model.next_id();
                volume.template = Some(template);
                volume.bytes = new_bytes;
                volume.created = now;
                volume.ready = false;
                // The new disk has no password yet.
                let password = source.password_enabled.then(|| model.next_password());
                let machine = edit(model, id)?;
                machine.password_due = password.is_some();
                machine.password = password;
                let network = machine.nics.first().map(|nic| nic.network);
                machine.volume = volume.id;
                machine.template = template;
                machine.updated = Some(now);
                model.volumes.insert(volume);
                if let Some(network) = network {
                    model.router_changed(network);
                }
                Ok((old, layers))
            })
            .await?;
        if let Err(error) = self.driver().remove_volume(old).await {
            tracing::warn!(volume = %old, %error, "a replaced root disk could not be removed");
        }
        self.remove_unused_layers(layers).await;
        if before == MachineState::Running {
            self.start_machine(id, MachineState::Stopped, None).await?;
        }
        Ok(())
    }
}
