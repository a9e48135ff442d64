//! Attachment of volumes to machines, and their device ids.

use uuid::Uuid;

use super::{answer, find, not_found};
use crate::{
    command::{AcceptedJob, Call, JobContext, disk_properties},
    error::ApiError,
    model::{MachineState, Model, VirtualMachine, Volume, VolumeKind},
    queues::OperationQueue,
};

/// Returns the device id for another disk of a machine. 0 is the root disk, 3 the ISO drive.
pub(super) fn free_device_id(call: &Call<'_>, machine: Uuid, wanted: Option<i64>) -> Result<u32, ApiError> {
    let disks = call.model.volumes.iter().filter(|volume| volume.virtual_machine == Some(machine));
    choose_device_id(&disks.map(|volume| volume.device).collect::<Vec<_>>(), wanted)
}

/// Returns the requested device id, or the first free one.
pub(in crate::command) fn choose_device_id(taken: &[u32], wanted: Option<i64>) -> Result<u32, ApiError> {
    let free = |place: &u32| *place != 0 && *place != 3 && !taken.contains(place);
    match wanted {
        None => (1..16).find(free).ok_or_else(|| {
            ApiError::invalid("The specified VM already has the maximum number of data disks attached")
        }),
        Some(0) => Err(ApiError::invalid("deviceId can't be 0, which is the root disk")),
        Some(wanted) => {
            u32::try_from(wanted).ok().filter(|place| *place < 64).filter(free).ok_or_else(|| {
                ApiError::internal(format!("deviceId {wanted} is used by VM or is not valid for a disk"))
            })
        }
    }
}

pub(super) fn set_attached(
    call: &mut Call<'_>,
    id: Uuid,
    machine: Uuid,
    wanted: Option<i64>,
) -> Result<(), ApiError> {
    let place = free_device_id(call, machine, wanted)?;
    let now = call.now;
    let volume = call.model.volumes.edit(id).ok_or_else(not_found)?;
    volume.virtual_machine = Some(machine);
    volume.device = place;
    volume.attached = Some(now);
    if !volume.ready {
        volume.placed_for = Some(machine);
    }
    volume.ready = true;
    Ok(())
}

/// Attaches the disk in the driver as recorded. If this fails, removes the attachment from the records.
pub(super) async fn attach_or_undo(job: &JobContext, id: Uuid, machine: Uuid) -> Result<(), ApiError> {
    let Err(error) = job.core.update_data_disks(machine).await else { return Ok(()) };
    let undone = job.core.change(|model, _| {
        model.volumes.edit(id).filter(|volume| volume.virtual_machine == Some(machine)).map(Volume::detach);
        Ok(())
    });
    undone.await?;
    if let Err(error) = job.core.update_data_disks(machine).await {
        tracing::warn!(%machine, volume = %id, %error, "the cleanup after a failed disk attachment failed");
    }
    Err(ApiError::internal(format!("Failed to attach volume {id} to VM {machine}; {error}")))
}

/// Checks that a volume can be attached to a machine, and returns the machine.
fn check_may_attach<'a>(call: &'a Call<'_>, id: Uuid, machine: Uuid) -> Result<&'a VirtualMachine, ApiError> {
    let volume = find(call, id)?;
    if volume.kind == VolumeKind::Root || volume.destroyed {
        return Err(ApiError::invalid("Can't attach a root disk, or one that is destroyed"));
    }
    if volume.virtual_machine.is_some() {
        return Err(ApiError::invalid("Please specify a volume that is not attached to any VM."));
    }
    if volume.activity.is_some() {
        return Err(ApiError::invalid("Volume state must be in Allocated, Ready or in Uploaded state"));
    }
    let target = call.model.virtual_machines.get(machine);
    let target = target.ok_or_else(|| ApiError::invalid("Unable to find the machine"))?;
    if !matches!(target.state, MachineState::Running | MachineState::Stopped) {
        return Err(ApiError::invalid("Please specify a VM that is either running or stopped."));
    }
    if target.account != volume.account {
        return Err(ApiError::permission("The volume and the machine belong to different accounts"));
    }
    disk_properties::check_attachment(call.model, volume, target)?;
    Ok(target)
}

pub(super) fn attach(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let machine = call.arguments.required_id("virtualmachineid")?;
    let wanted = call.arguments.integer("deviceid");
    let arguments = call.arguments.clone();
    let job = AcceptedJob::new(
        Some(("Volume", Some(id))),
        OperationQueue::Machine(machine),
        move |job| async move {
            let has_root_disk = job.change_as_caller(&arguments, |call| {
                let root = check_may_attach(call, id, machine)?.volume;
                Ok(call.model.volumes.get(root).is_some_and(|root| root.ready))
            });
            // A machine without a root disk gets its storage pool at its first start.
            if has_root_disk.await? {
                job.core.place_disk(id, machine).await?;
            }
            let attached = job
                .change_as_caller(&arguments, |call| {
                    check_may_attach(call, id, machine)?;
                    set_attached(call, id, machine, wanted)?;
                    answer(call, id)
                })
                .await?;
            attach_or_undo(&job, id, machine).await?;
            Ok(attached)
        },
    );
    Ok(job.with_second_queue(OperationQueue::Volume(id)))
}

/// Checks that a disk is still attached to the same machine as when the job was created. The job runs in the queue of
/// that machine.
pub(in crate::command) fn check_attachment_unchanged(
    model: &Model,
    id: Uuid,
    machine: Option<Uuid>,
) -> Result<(), ApiError> {
    let now = model.volumes.get(id).ok_or_else(not_found)?.virtual_machine;
    if now == machine {
        return Ok(());
    }
    Err(ApiError::invalid("The volume was attached or detached while this job was queued; try again"))
}

pub(super) fn detach(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let volume = match (arguments.id("id"), arguments.id("virtualmachineid"), arguments.integer("deviceid")) {
        (Some(id), None, None) => find(call, id)?,
        (None, Some(machine), Some(place)) => {
            let mut volumes = call.model.volumes.iter();
            let found = volumes
                .find(|volume| volume.virtual_machine == Some(machine) && i64::from(volume.device) == place);
            found.ok_or_else(not_found)?
        }
        _ => {
            return Err(ApiError::invalid(
                "Please provide either a volume id, or a tuple(device id, instance id)",
            ));
        }
    };
    let id = volume.id;
    let holder = volume.virtual_machine;
    let queue = holder.map_or(OperationQueue::Unqueued, OperationQueue::Machine);
    let arguments = call.arguments.clone();
    let job = AcceptedJob::new(Some(("Volume", Some(id))), queue, move |job| async move {
        let may_be_detached = |call: &Call<'_>| {
            let volume = find(call, id)?;
            let Some(machine) = volume.virtual_machine else {
                return Err(ApiError::invalid("The specified volume is not attached to a VM."));
            };
            check_attachment_unchanged(call.model, id, holder)?;
            if volume.kind == VolumeKind::Root {
                return Err(ApiError::invalid(
                    "Please specify a data disk: root disks can't be detached in this zone",
                ));
            }
            Ok(machine)
        };
        let machine = job.change_as_caller(&arguments, |call| may_be_detached(call)).await?;
        job.core.detach_disk(machine, id).await?;
        job.change_as_caller(&arguments, |call| {
            may_be_detached(call)?;
            call.model.volumes.edit(id).ok_or_else(not_found)?.detach();
            answer(call, id)
        })
        .await
    });
    Ok(job.with_second_queue(OperationQueue::Volume(id)))
}
