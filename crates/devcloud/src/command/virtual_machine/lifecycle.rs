//! Life cycle of machines: start, stop, reboot, destroy, expunge and restore.

use serde_json::json;
use uuid::Uuid;

use crate::command::{AcceptedJob, Call};
use crate::driver::Stop;
use crate::error::ApiError;
use crate::model::{Entity, Format, MachineState, Volume, VolumeKind};
use crate::queues::OperationQueue;

fn instance(id: Uuid) -> Option<(&'static str, Option<Uuid>)> {
    Some(("VirtualMachine", Some(id)))
}

/// Finds the host that `hostid` names. `podid` and `clusterid` have no effect, because the zone has one pod and one
/// cluster.
pub(super) fn wanted_host(call: &Call<'_>) -> Result<Option<u32>, ApiError> {
    for parameter in ["hostid", "podid", "clusterid"] {
        if call.arguments.id(parameter).is_some() && !call.caller.root_admin {
            return Err(ApiError::permission(format!(
                "Parameter {parameter} can only be specified by a Root Admin, permission denied"
            )));
        }
    }
    let Some(id) = call.arguments.id("hostid") else { return Ok(None) };
    let found = (0..call.settings.config.hosts).find(|host| call.catalogue().host_id(*host) == id);
    found.map(Some).ok_or_else(|| ApiError::invalid(format!("Unable to find a host by id {id}")))
}

pub(super) fn start(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let host = wanted_host(call)?;
    Ok(AcceptedJob::new(instance(id), OperationQueue::Machine(id), move |job| async move {
        job.core.start_machine(id, MachineState::Stopped, host).await?;
        job.started_answer(id).await
    }))
}

pub(super) fn stop(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let how = if call.arguments.boolean("forced") == Some(true) { Stop::Forced } else { Stop::Orderly };
    Ok(AcceptedJob::new(instance(id), OperationQueue::Machine(id), move |job| async move {
        job.core.stop_machine(id, how).await?;
        job.machine_answer(id)
    }))
}

pub(super) fn reboot(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let how = if call.arguments.boolean("forced") == Some(true) { Stop::Forced } else { Stop::Orderly };
    let running =
        call.model.virtual_machines.get(id).filter(|machine| machine.state == MachineState::Running);
    let offering = running.and_then(|machine| call.model.service_offerings.get(machine.offering));
    let is_volatile = offering.is_some_and(|offering| offering.volatile);
    Ok(AcceptedJob::new(instance(id), OperationQueue::Machine(id), move |job| async move {
        if is_volatile {
            job.core.restore_machine(id, None, None).await?;
        } else {
            job.core.reboot_machine(id, how).await?;
        }
        job.machine_answer(id)
    }))
}

/// Returns a job that fails, if a snapshot of the machine's root disk is being copied.
fn refusal_for_root_snapshot(call: &Call<'_>, id: Uuid, action: &str) -> Option<AcceptedJob> {
    let root = call.model.virtual_machines.get(id)?.volume;
    call.model.snapshots.iter().find(|snapshot| snapshot.volume == root && snapshot.is_being_copied())?;
    let error = ApiError::internal(format!(
        "There is/are unbacked up snapshot(s) on ROOT volume, {action} is not permitted, please try again later."
    ));
    Some(AcceptedJob::new(instance(id), OperationQueue::Unqueued, |_| async { Err(error) }))
}

pub(super) fn destroy(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let expunge = call.arguments.boolean("expunge") == Some(true);
    let may_expunge = call.may_expunge_machines();
    let refused = call.settings.differences().expunge_refused;
    let disks = call.arguments.ids("volumeids").unwrap_or_default().to_vec();
    let is_its_disk = |disk: &Uuid| {
        let disk = call.model.volumes.get(*disk);
        disk.is_some_and(|disk| disk.virtual_machine == Some(id) && disk.kind == VolumeKind::Data)
    };
    if let Some(other) = disks.iter().find(|disk| !is_its_disk(disk)) {
        return Err(ApiError::invalid(format!(
            "Unable to delete volume {other}: it is not a data disk of the machine"
        )));
    }
    if call.model.virtual_machines.get(id).is_some_and(|machine| machine.delete_protection) {
        return Err(ApiError::invalid(format!(
            "Instance {id} has delete protection enabled and cannot be deleted."
        )));
    }
    if let Some(job) = refusal_for_root_snapshot(call, id, "vm destroy") {
        return Ok(job);
    }
    Ok(AcceptedJob::new(instance(id), OperationQueue::Machine(id), move |job| async move {
        if expunge && !may_expunge {
            return Err(ApiError::internal(refused));
        }
        let failed_before = job.core.destroy_machine(id).await?;
        let layers = job
            .core
            .change(|model, _| {
                let mut layers = Vec::new();
                for disk in disks {
                    // A disk that was detached meanwhile is kept.
                    if model.volumes.get(disk).is_some_and(|disk| disk.is_data_of(id)) {
                        layers.extend(model.volumes.remove(disk).into_iter().flat_map(|disk| disk.layers));
                        model.mark_removed(disk, Volume::KIND);
                    }
                }
                // CloudStack detaches the other data disks at once, so that they can serve another machine.
                model.detach_data_disks(id);
                Ok(layers)
            })
            .await?;
        job.core.remove_unused_layers(layers).await;
        let answer = job.machine_answer(id)?;
        if expunge || failed_before {
            job.core.expunge_machine(id).await?;
            // CloudStack's response for an expunged machine.
            return Ok(json!({ "virtualmachine": {
                "securitygroup": [], "nic": [], "affinitygroup": [], "deleteprotection": false, "tags": [],
            }}));
        }
        Ok(answer)
    }))
}

pub(super) fn expunge(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let may_expunge = call.may_expunge_machines();
    Ok(AcceptedJob::new(instance(id), OperationQueue::Machine(id), move |job| async move {
        if !may_expunge {
            return Err(ApiError::internal(
                "Expunging a vm can only be done by an Admin. Or when the allow.user.expunge.recover.vm key is set.",
            ));
        }
        let state = job.core.read(|model| model.virtual_machines.get(id).map(|machine| machine.state));
        match state {
            None => Err(ApiError::invalid(format!("unable to find a virtual machine with id {id}"))),
            Some(MachineState::Destroyed | MachineState::Expunging | MachineState::Error) => {
                job.core.expunge_machine(id).await?;
                Ok(json!({ "success": true }))
            }
            Some(_) => Err(ApiError::internal("Please destroy vm with specified vmId before expunge")),
        }
    }))
}

pub(super) fn restore(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("virtualmachineid")?;
    let template = call.arguments.id("templateid");
    let gigabytes = call.arguments.integer("rootdisksize");
    let bytes = match gigabytes.map(u64::try_from) {
        None => None,
        Some(Ok(gigabytes)) => Some(gigabytes << 30),
        Some(Err(_)) => return Err(ApiError::invalid("Root disk size should be a positive number.")),
    };
    let owner = call.model.virtual_machines.get(id).map_or(call.caller.account, |machine| machine.account);
    if let Some(template) = template.and_then(|template| call.model.templates.get(template)) {
        if !template.usable_by(owner) && !call.caller.root_admin {
            return Err(ApiError::not_owner());
        }
        if !template.ready {
            return Err(ApiError::internal(format!("Template {} is not ready", template.name)));
        }
        if template.format == Format::Iso {
            return Err(ApiError::invalid(format!(
                "{} is an ISO: machines can be restored only from templates",
                template.name
            )));
        }
    }
    if let Some(job) = refusal_for_root_snapshot(call, id, "Re-install VM") {
        return Ok(job);
    }
    Ok(AcceptedJob::new(instance(id), OperationQueue::Machine(id), move |job| async move {
        job.core.restore_machine(id, template, bytes).await?;
        let state = job.core.read(|model| model.virtual_machines.get(id).map(|machine| machine.state));
        match state {
            Some(MachineState::Running) => job.started_answer(id).await,
            _ => job.machine_answer(id),
        }
    }))
}
