//! Volume snapshots.

mod stores;

use serde_json::{Value, json};
use uuid::Uuid;

use self::stores::StoreFilter;
use super::call::{View, format_time, merge_objects, without_fields};
use super::response_fields::{OWNER_FIELDS, ResponseFields, ZONE_FIELDS};
use super::{AcceptedJob, Call, Command, Entity, JobContext, JobKind, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{MachineState, Snapshot, Volume};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createSnapshot",
        "Takes a snapshot of a volume",
        JobKind::new("user.snapshot.CreateSnapshotCmd"),
        &[
            Parameter::id("volumeid", Entity::Volume).required(),
            Parameter::text("name"),
            Parameter::map("tags"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::boolean("quiescevm"),
            Parameter::boolean("asyncbackup"),
            Parameter::text("locationtype"),
        ],
        create,
    )
    .with_response(&SNAPSHOT),
    Command::list(
        "listSnapshots",
        "Lists snapshots",
        &[
            Parameter::id("id", Entity::Snapshot),
            Parameter::ids("ids", Entity::Snapshot),
            Parameter::text("name"),
            Parameter::id("volumeid", Entity::Volume),
            Parameter::text("snapshottype"),
            Parameter::text("intervaltype"),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::boolean("showunique"),
            Parameter::text("locationtype").with_description("primary or secondary; needs showunique=false"),
        ],
        list,
    )
    .with_response(&SNAPSHOT),
    Command::job(
        "revertSnapshot",
        "Reverts a stopped machine's root disk to a snapshot",
        JobKind::new("user.snapshot.RevertSnapshotCmd"),
        &[Parameter::id("id", Entity::Snapshot).required()],
        revert,
    )
    .with_response(&SNAPSHOT),
    Command::job(
        "deleteSnapshot",
        "Deletes a snapshot",
        JobKind::new("user.snapshot.DeleteSnapshotCmd"),
        &[Parameter::id("id", Entity::Snapshot).required(), Parameter::id("zoneid", Entity::Zone)],
        delete,
    ),
];

const SNAPSHOT: ResponseFields = ResponseFields::of(&[
    OWNER_FIELDS,
    ZONE_FIELDS,
    &["id", "name", "created", "snapshottype", "intervaltype", "volumeid", "volumename", "volumetype"],
    &["volumestate", "state:state", "physicalsize", "virtualsize", "revertable", "ostypeid", "osdisplayname"],
    &["tags", "hasannotations", "status", "downloaddetails:map", "datastorestate", "datastoretype"],
])
.with_nested(&[("tags", &super::tag::TAG)]);

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find the snapshot")
}

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let volume = arguments.required_id("volumeid")?;
    let volume = call.model.volumes.get(volume);
    let volume = volume.cloned().ok_or_else(|| ApiError::invalid("Unable to find the volume"))?;
    let id = call.model.begin_snapshot(call.settings, &volume, arguments.text("name"), None, call.now)?;
    super::tag::add_requested_tags(call, id, crate::model::TaggedKind::Snapshot, volume.account)?;
    // The tags are checked now, and appear when the snapshot is finished.
    let tags = call.model.tags.remove(id).map(|set| set.tags).unwrap_or_default();
    let queue = volume.virtual_machine.map_or(OperationQueue::Unqueued, OperationQueue::Machine);
    let job = AcceptedJob::creating(id, "Snapshot", queue, move |job| async move {
        job.core.finish_snapshot(id, tags, job.take_second_slot()).await?;
        job.snapshot_answer(id)
    });
    Ok(job.with_second_queue(OperationQueue::Volume(volume.id)))
}

impl JobContext {
    fn snapshot_answer(&self, id: Uuid) -> Result<Value, ApiError> {
        self.render("snapshot", |model| model.snapshots.get(id), view).ok_or_else(not_found)
    }
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    let found = call.model.snapshots.iter().rev().filter(|snapshot| {
        scope.includes(snapshot.account)
            && call.id_matches(snapshot.id)
            && call.name_matches(&snapshot.name)
            && call.keyword_matches(&[&snapshot.name])
            && call.tags_match(snapshot.id)
            && (call.text_matches("snapshottype", snapshot.type_name())
                || (snapshot.interval.is_some() && call.text_matches("snapshottype", "RECURRING")))
            && call.text_matches("intervaltype", snapshot.type_name())
            && arguments.id("volumeid").is_none_or(|volume| snapshot.volume == volume)
    });
    let filter = StoreFilter::of(call)?;
    Listing::of("snapshot", arguments, found.flat_map(|snapshot| filter.rows(snapshot)), |row| {
        // Only the job's result contains these fields.
        let shown = without_fields(view(call.view(), row.snapshot), &["snapshottype", "osdisplayname"]);
        filter.view(&row, shown)
    })
}

fn revert(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let snapshot = call.model.snapshots.get(id).ok_or_else(not_found)?;
    if !snapshot.ready {
        return Err(ApiError::invalid("The snapshot is not in Backed up state"));
    }
    let volume = snapshot.volume;
    let machine = call.model.volumes.get(volume).and_then(|volume| volume.virtual_machine);
    let job = AcceptedJob::new(
        Some(("Snapshot", Some(id))),
        machine.map_or(OperationQueue::Unqueued, OperationQueue::Machine),
        move |job| async move {
            let core = &job.core;
            let layers = core
                .change(|model, _| {
                    let layers = model.snapshots.get(id).ok_or_else(not_found)?.layers.clone();
                    if !model.volumes.contains(volume) {
                        return Err(ApiError::invalid("The snapshot's volume is gone"));
                    }
                    super::volume::check_attachment_unchanged(model, volume, machine)?;
                    let machine = machine.and_then(|machine| model.virtual_machines.get(machine));
                    if machine.is_some_and(|machine| machine.state != MachineState::Stopped) {
                        return Err(ApiError::invalid(
                            "The VM the specified disk is attached to is not in the shutdown state.",
                        ));
                    }
                    let volume = model.volumes.edit(volume);
                    let volume = volume.ok_or_else(|| ApiError::invalid("The snapshot's volume is gone"))?;
                    volume.check_idle()?;
                    // The next start discards the data written on top of the old layers.
                    volume.stale = true;
                    Ok(std::mem::replace(&mut volume.layers, layers))
                })
                .await?;
            core.discard_reverted_writes(volume).await?;
            core.remove_unused_layers(layers).await;
            job.snapshot_answer(id)
        },
    );
    Ok(job.with_second_queue(OperationQueue::Volume(volume)))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    Ok(AcceptedJob::new(Some(("Snapshot", Some(id))), OperationQueue::Unqueued, move |job| async move {
        let layers = job
            .core
            .change(|model, _| {
                let snapshot = model.snapshots.get(id).ok_or_else(not_found)?;
                if snapshot.is_being_copied() {
                    return Err(ApiError::invalid(format!(
                        "Can't delete snapshot {id} due to it is in {} Status",
                        snapshot.state_name()
                    )));
                }
                Ok(model.remove_snapshots(&[id]))
            })
            .await?;
        job.core.remove_unused_layers(layers).await;
        Ok(json!({ "success": true }))
    }))
}

fn view(view: View<'_>, snapshot: &Snapshot) -> Value {
    let volume: Option<&Volume> = view.model.volumes.get(snapshot.volume);
    let os_type = snapshot.os_type.and_then(|os_type| view.settings.catalogue.os_type(os_type));
    merge_objects([
        json!({
            "id": snapshot.id,
            "name": snapshot.name,
            "created": format_time(snapshot.created),
            "snapshottype": snapshot.type_name(),
            "intervaltype": snapshot.type_name(),
            "volumeid": snapshot.volume,
            "volumename": snapshot.volume_name,
            "volumetype": snapshot.volume_kind.name(),
            "volumestate": volume.map_or("Expunged", Volume::state_name),
            "state": snapshot.state_name(),
            "physicalsize": snapshot.physical_bytes,
            "virtualsize": snapshot.bytes,
            "revertable": snapshot.template.is_some(),
            "ostypeid": snapshot.os_type,
            "osdisplayname": os_type.map(|os_type| os_type.name),
            "tags": view.tags(snapshot.id),
            "hasannotations": false,
        }),
        view.zone(),
        view.ownership(snapshot.account),
    ])
}
