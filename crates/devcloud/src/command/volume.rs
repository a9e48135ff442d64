//! Volumes: data disks, and root disks, which are created and removed with their machines.

mod attachment;
mod response;

use serde_json::{Value, json};
use uuid::Uuid;

use self::{
    attachment::{attach, attach_or_undo, detach, free_device_id, set_attached},
    response::{VOLUME, view},
};
use super::{
    AcceptedJob, Call, Command, Entity, JobKind, Listing, Parameter, disk_properties,
    infrastructure::matches_only_instance,
};
use crate::{
    error::ApiError,
    model::{Entity as _, Resource, Volume, VolumeActivity, VolumeKind},
    queues::OperationQueue,
};

pub(super) use self::attachment::{check_attachment_unchanged, choose_device_id};

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listVolumes",
        "Lists volumes",
        &[
            Parameter::id("id", Entity::Volume),
            Parameter::ids("ids", Entity::Volume),
            Parameter::text("name"),
            Parameter::text("type"),
            Parameter::text("state"),
            Parameter::id("virtualmachineid", Entity::VirtualMachine),
            Parameter::id("diskofferingid", Entity::DiskOffering),
            Parameter::id("serviceofferingid", Entity::ServiceOffering),
            Parameter::id("hostid", Entity::Infrastructure),
            Parameter::text("storageid"),
            Parameter::id("podid", Entity::Infrastructure),
            Parameter::id("clusterid", Entity::Infrastructure),
            Parameter::boolean("displayvolume"),
            Parameter::boolean("isencrypted"),
            Parameter::boolean("listsystemvms"),
            Parameter::boolean("retrieveonlyresourcecount"),
            Parameter::id("zoneid", Entity::Zone),
        ],
        list,
    )
    .with_response(&VOLUME),
    Command::job(
        "createVolume",
        "Creates a data disk; it uses storage after it is attached",
        JobKind::new("user.volume.CreateVolumeCmd").with_admin_class("admin.volume.CreateVolumeCmdByAdmin"),
        &[
            Parameter::text("name"),
            Parameter::id("diskofferingid", Entity::DiskOffering),
            Parameter::id("snapshotid", Entity::Snapshot),
            Parameter::long("size").with_description("GiB, if the offering is customized"),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::id("virtualmachineid", Entity::VirtualMachine)
                .with_description("attaches it to this machine"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        create,
    )
    .with_response(&VOLUME),
    Command::job(
        "attachVolume",
        "Attaches a data disk to a machine",
        JobKind::new("user.volume.AttachVolumeCmd").with_admin_class("admin.volume.AttachVolumeCmdByAdmin"),
        &[
            Parameter::id("id", Entity::Volume).required(),
            Parameter::id("virtualmachineid", Entity::VirtualMachine).required(),
            Parameter::long("deviceid"),
        ],
        attach,
    )
    .with_response(&VOLUME),
    Command::job(
        "detachVolume",
        "Detaches a data disk from its machine",
        JobKind::new("user.volume.DetachVolumeCmd").with_admin_class("admin.volume.DetachVolumeCmdByAdmin"),
        &[
            Parameter::id("id", Entity::Volume),
            Parameter::id("virtualmachineid", Entity::VirtualMachine),
            Parameter::long("deviceid"),
        ],
        detach,
    )
    .with_response(&VOLUME),
    Command::job(
        "resizeVolume",
        "Changes the size of a volume",
        JobKind::new("user.volume.ResizeVolumeCmd").with_admin_class("admin.volume.ResizeVolumeCmdByAdmin"),
        &[
            Parameter::id("id", Entity::Volume).required(),
            Parameter::long("size").with_description("GiB"),
            Parameter::id("diskofferingid", Entity::DiskOffering),
            Parameter::boolean("shrinkok"),
        ],
        resize,
    )
    .with_response(&VOLUME),
    Command::job(
        "updateVolume",
        "Changes a volume's name and delete protection",
        JobKind::new("user.volume.UpdateVolumeCmd"),
        &[
            Parameter::id("id", Entity::Volume),
            Parameter::text("name"),
            Parameter::boolean("deleteprotection"),
        ],
        update,
    )
    .with_response(&VOLUME)
    .for_admins(),
    Command::change(
        "deleteVolume",
        "Deletes a detached data disk",
        &[Parameter::id("id", Entity::Volume).required()],
        |call| remove(call).map(|_| json!({ "success": true })),
    ),
    Command::job(
        "destroyVolume",
        "Destroys a data disk; without expunge it can be recovered",
        JobKind::new("user.volume.DestroyVolumeCmd"),
        &[Parameter::id("id", Entity::Volume).required(), Parameter::boolean("expunge")],
        destroy,
    )
    .with_response(&VOLUME),
    Command::change(
        "recoverVolume",
        "Recovers a destroyed data disk",
        &[Parameter::id("id", Entity::Volume).required()],
        recover,
    )
    .with_response(&VOLUME),
];

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    let found = call.model.volumes.iter().filter(|volume| {
        let machine = volume.virtual_machine.and_then(|machine| call.model.virtual_machines.get(machine));
        scope.includes(volume.account)
            && call.id_matches(volume.id)
            && call.name_matches(&volume.name)
            && call.keyword_matches(&[&volume.name])
            && call.tags_match(volume.id)
            && call.text_matches("type", volume.kind.name())
            && call.text_matches("state", volume.state_name())
            && arguments.id("virtualmachineid").is_none_or(|machine| volume.virtual_machine == Some(machine))
            && arguments.id("diskofferingid").is_none_or(|offering| volume.disk_offering == Some(offering))
            && arguments.id("hostid").is_none_or(|host| {
                let on = machine.and_then(|machine| machine.host);
                on.is_some_and(|on| call.catalogue().host_id(on) == host)
            })
            && matches_only_instance(call, "podid", "pod")
            && matches_only_instance(call, "clusterid", "cluster")
            && arguments.boolean("displayvolume") != Some(false)
            && arguments
                .boolean("isencrypted")
                .is_none_or(|wanted| wanted == (volume.ready && call.model.is_encrypted(volume)))
            && arguments.text("storageid").is_none_or(|pool| {
                volume.ready && pool == call.catalogue().built_in_id("storage pool", "1").to_string()
            })
            && arguments
                .id("serviceofferingid")
                .is_none_or(|offering| machine.is_some_and(|machine| machine.offering == offering))
    });
    Listing::of("volume", arguments, found, |volume| view(call.view(), volume))
}

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find the volume")
}

fn find<'a>(call: &'a Call<'_>, id: Uuid) -> Result<&'a Volume, ApiError> {
    call.model.volumes.get(id).ok_or_else(not_found)
}

fn answer(call: &Call<'_>, id: Uuid) -> Result<Value, ApiError> {
    Ok(json!({ "volume": view(call.view(), find(call, id)?) }))
}

/// Returns the size of a new data disk in GiB. The requested size applies only to customized offerings.
pub(super) fn size_for(call: &Call<'_>, offering: Uuid, wanted: Option<i64>) -> Result<u64, ApiError> {
    let offering = call.model.disk_offerings.get(offering);
    let offering = offering.filter(|offering| offering.active);
    let offering = offering.ok_or_else(|| ApiError::invalid("Please specify a valid disk offering."))?;
    match (offering.gigabytes, wanted) {
        (0, None) => Err(ApiError::invalid("This disk offering requires a custom size specified")),
        (0, Some(size)) if (1..=1024).contains(&size) => Ok(u64::try_from(size).unwrap_or(1)),
        (0, Some(_)) => Err(ApiError::invalid("Volume size: is out of allowed range. Min: 1. Max: 1024")),
        (_, Some(_)) => Err(ApiError::invalid("This disk offering does not allow custom size")),
        (gigabytes, None) => Ok(gigabytes),
    }
}

/// Creates the record of a data disk that is not attached yet.
pub(super) fn new_data_disk(
    call: &mut Call<'_>,
    account: Uuid,
    name: Option<String>,
    offering: Option<Uuid>,
    bytes: u64,
) -> Result<Volume, ApiError> {
    if let Some(offering) = offering.and_then(|id| call.model.disk_offerings.get(id)) {
        disk_properties::check_storage(call.model, &offering.name, offering.local)?;
    }
    call.check_limit(account, Resource::Volumes, 1)?;
    call.check_limit(account, Resource::PrimaryStorage, i64::try_from(bytes >> 30).unwrap_or(i64::MAX))?;
    let number = call.model.next_number();
    Ok(Volume {
        number,
        id: call.model.next_id(),
        account,
        name: name.unwrap_or_else(|| format!("DATA-{number}")),
        virtual_machine: None,
        template: None,
        kind: VolumeKind::Data,
        device: 0,
        disk_offering: offering,
        snapshot: None,
        attached: None,
        destroyed: false,
        delete_protection: false,
        stale: false,
        activity: None,
        placed_for: None,
        layers: Vec::new(),
        bytes,
        created: call.now,
        ready: false,
    })
}

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let account = call.owner()?;
    let name = arguments.text("name").map(str::to_owned);
    let mut volume = match (arguments.id("snapshotid"), arguments.id("diskofferingid")) {
        (Some(snapshot), _) => {
            let snapshot = call.model.snapshots.get(snapshot).filter(|snapshot| snapshot.ready).cloned();
            let snapshot = snapshot.ok_or_else(|| {
                ApiError::invalid("Snapshot is not completed yet and cannot be used for creating volume")
            })?;
            let bytes = snapshot.bytes;
            let offering = arguments.id("diskofferingid").or(snapshot.disk_offering);
            let mut volume = new_data_disk(call, account, name, offering, bytes)?;
            volume.layers = snapshot.layers;
            volume.snapshot = Some(snapshot.id);
            volume.ready = true;
            volume.activity = Some(VolumeActivity::Creating);
            volume.placed_for = arguments.id("virtualmachineid");
            volume
        }
        (None, Some(offering)) => {
            if arguments.id("zoneid").is_none() && arguments.id("virtualmachineid").is_none() {
                return Err(ApiError::invalid("Missing parameter, zone must be specified."));
            }
            let bytes = size_for(call, offering, arguments.integer("size"))? << 30;
            new_data_disk(call, account, name, Some(offering), bytes)?
        }
        (None, None) => {
            return Err(ApiError::invalid(
                "Missing parameter(s),either a positive volume size or a valid disk offering id must be specified.",
            ));
        }
    };
    let machine = arguments.id("virtualmachineid");
    if let Some(machine) = machine {
        volume.device = free_device_id(call, machine, None)?;
    }
    let (id, snapshot) = (volume.id, volume.snapshot);
    call.model.volumes.insert(volume);
    let arguments = arguments.clone();
    let queue = machine.map_or(OperationQueue::Unqueued, OperationQueue::Machine);
    let job = AcceptedJob::creating(id, "Volume", queue, move |job| async move {
        if let Some(snapshot) = snapshot {
            if machine.is_none() {
                // Other jobs of the volume are refused during the copy, and do not wait.
                drop(job.take_second_slot());
            }
            job.core.copy_from_snapshot(id, snapshot).await?;
        }
        let made = job.change_as_caller(&arguments, |call| {
            if let Some(machine) = machine {
                set_attached(call, id, machine, None)?;
            }
            answer(call, id)
        });
        let mut made = made.await?;
        // CloudStack names the snapshot only here, and in no list.
        if let Some(snapshot) = snapshot {
            made["volume"]["snapshotid"] = json!(snapshot);
        }
        if let Some(machine) = machine {
            attach_or_undo(&job, id, machine).await?;
        }
        Ok(made)
    });
    let job = job.undone_by(move |job| async move {
        let layers = job.core.change(|model, _| {
            let volume = model.volumes.remove(id).ok_or_else(not_found)?;
            model.mark_removed(id, Volume::KIND);
            Ok(volume.layers)
        });
        job.core.remove_unused_layers(layers.await?).await;
        Ok(())
    });
    Ok(job.with_second_queue(OperationQueue::Volume(id)))
}

fn resize(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let id = arguments.required_id("id")?;
    let volume = find(call, id)?;
    volume.check_idle()?;
    let (before, account, root) = (volume.bytes, volume.account, volume.kind == VolumeKind::Root);
    let holder = volume.virtual_machine;
    let queue = holder.map_or(OperationQueue::Unqueued, OperationQueue::Machine);
    let own_offering = volume.disk_offering.and_then(|offering| call.model.disk_offerings.get(offering));
    let fixed = own_offering.is_some_and(|offering| offering.gigabytes > 0);
    let offering = arguments.id("diskofferingid");
    let gigabytes = match (offering, arguments.integer("size")) {
        (Some(offering), _) => size_for(call, offering, call.arguments.integer("size"))?,
        (None, Some(_)) if fixed && !root => {
            return Err(ApiError::invalid("This disk offering does not allow custom size"));
        }
        (None, Some(size)) => u64::try_from(size)
            .ok()
            .filter(|size| (1..=16_384).contains(size))
            .ok_or_else(|| ApiError::invalid("Requested size out of range"))?,
        (None, None) => {
            return Err(ApiError::invalid(
                "new size or a disk offering must be specified to resize a volume",
            ));
        }
    };
    let bytes = gigabytes << 30;
    if bytes < before && (root || arguments.boolean("shrinkok") != Some(true)) {
        return Err(ApiError::invalid(
            "Going from existing size to a smaller one would shrink the volume; need to sign off by supplying the \
             shrinkok parameter with value of true.",
        ));
    }
    let more = i64::try_from(bytes.saturating_sub(before) >> 30).unwrap_or(i64::MAX);
    call.check_limit(account, Resource::PrimaryStorage, more)?;
    let arguments = call.arguments.clone();
    let job = AcceptedJob::new(Some(("Volume", Some(id))), queue, move |job| async move {
        let (resized, machine) = job
            .change_as_caller(&arguments, |call| {
                check_attachment_unchanged(call.model, id, holder)?;
                let volume = call.model.volumes.edit(id).ok_or_else(not_found)?;
                volume.bytes = bytes;
                volume.disk_offering = offering.or(volume.disk_offering);
                let machine = volume.virtual_machine.filter(|_| !root);
                Ok((answer(call, id)?, machine))
            })
            .await?;
        if let Some(machine) = machine {
            let equipped = job.core.update_data_disks(machine).await;
            equipped.map_err(|error| ApiError::internal(format!("Failed to resize volume {id}; {error}")))?;
        }
        Ok(resized)
    });
    Ok(job.with_second_queue(OperationQueue::Volume(id)))
}

fn update(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.id("id");
    let id = id.ok_or_else(|| ApiError::invalid("The volume id is needed"))?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("Volume", Some(id))), OperationQueue::Unqueued, move |job| async move {
        job.change_as_caller(&arguments, |call| {
            let arguments = call.arguments;
            let volume = call.model.volumes.edit(id).ok_or_else(not_found)?;
            if let Some(name) = arguments.text("name") {
                name.clone_into(&mut volume.name);
            }
            volume.delete_protection =
                arguments.boolean("deleteprotection").unwrap_or(volume.delete_protection);
            answer(call, id)
        })
        .await
    }))
}

fn check_may_delete(call: &Call<'_>, id: Uuid) -> Result<(), ApiError> {
    let volume = find(call, id)?;
    if volume.virtual_machine.is_some() {
        return Err(ApiError::invalid("Please specify a volume that is not attached to any VM."));
    }
    if call.model.snapshots.iter().any(|snapshot| snapshot.volume == id && snapshot.is_unfinished()) {
        return Err(ApiError::invalid(format!(
            "Unable to delete volume {id}: a snapshot of it is being made"
        )));
    }
    volume.check_idle()?;
    if volume.delete_protection {
        return Err(ApiError::invalid(format!(
            "Volume [id = {id}, name = {}] has delete protection enabled and cannot be deleted.",
            volume.name
        )));
    }
    Ok(())
}

/// Removes a volume. Its layers are deleted when no other resource uses them.
fn remove(call: &mut Call<'_>) -> Result<Volume, ApiError> {
    let id = call.arguments.required_id("id")?;
    check_may_delete(call, id)?;
    let volume = call.model.volumes.remove(id).ok_or_else(not_found)?;
    call.model.mark_removed(id, Volume::KIND);
    Ok(volume)
}

fn destroy(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let expunge = call.arguments.boolean("expunge") == Some(true);
    if expunge && !call.may_expunge_volumes() {
        return Err(ApiError::permission(
            "Expunging a volume can only be done by an Admin. Or when the allow.user.expunge.recover.volume key is set.",
        ));
    }
    check_may_delete(call, id)?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("Volume", Some(id))), OperationQueue::Volume(id), move |job| async move {
        job.change_as_caller(&arguments, |call| {
            check_may_delete(call, id)?;
            call.model.volumes.edit(id).ok_or_else(not_found)?.destroyed = true;
            let shown = answer(call, id)?;
            if expunge {
                remove(call)?;
            }
            Ok(shown)
        })
        .await
    }))
}

fn recover(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = call.arguments.required_id("id")?;
    if !call.may_expunge_volumes() {
        return Err(ApiError::permission(
            "Recovering a volume can only be done by an Admin. Or when the allow.user.expunge.recover.volume key is set.",
        ));
    }
    if !find(call, id)?.destroyed {
        return Err(ApiError::invalid("Please specify a volume in Destroy state."));
    }
    call.model.volumes.edit(id).ok_or_else(not_found)?.destroyed = false;
    answer(call, id)
}
