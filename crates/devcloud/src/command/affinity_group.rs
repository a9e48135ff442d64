//! Affinity groups.

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, merge_objects};
use super::response_fields::{OWNER_FIELDS, ResponseFields, ZONE_FIELDS};
use super::virtual_machine::MACHINE;
use super::{
    AcceptedJob, Call, Command, CommonParameters, Entity, JobKind, Listing, Parameter, ReportedInstance,
};
use crate::error::ApiError;
use crate::model::{AffinityGroup, AffinityType, MachineState, Model};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createAffinityGroup",
        "Creates an affinity group",
        JobKind::new("user.affinitygroup.CreateAffinityGroupCmd"),
        &[
            Parameter::text("name").required(),
            Parameter::text("type").required(),
            Parameter::text("description"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        create,
    )
    .with_response(&GROUP),
    Command::list(
        "listAffinityGroups",
        "Lists affinity groups",
        &[
            Parameter::id("id", Entity::AffinityGroup),
            Parameter::text("name"),
            Parameter::text("type"),
            Parameter::id("virtualmachineid", Entity::VirtualMachine),
        ],
        list,
    )
    .with_response(&GROUP)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::list("listAffinityGroupTypes", "Lists types of affinity groups", &[], list_types)
        .with_response(&TYPE)
        .with_common_parameters(CommonParameters::Paged),
    Command::job(
        "deleteAffinityGroup",
        "Deletes an affinity group, and removes its machines from it",
        JobKind::new("user.affinitygroup.DeleteAffinityGroupCmd"),
        &[
            Parameter::id("id", Entity::AffinityGroup),
            Parameter::text("name"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        delete,
    ),
    Command::job(
        "updateVMAffinityGroup",
        "Sets the affinity groups of a stopped machine",
        JobKind::new("user.affinitygroup.UpdateVMAffinityGroupCmd"),
        &[
            Parameter::id("id", Entity::VirtualMachine).required(),
            Parameter::ids("affinitygroupids", Entity::AffinityGroup),
            Parameter::texts("affinitygroupnames"),
        ],
        update_machine,
    )
    .with_response(&MACHINE),
];

const GROUP: ResponseFields =
    ResponseFields::of(&[OWNER_FIELDS, &["id", "name", "description", "type", "virtualmachineIds"]]);

const TYPE: ResponseFields = ResponseFields::of(&[&["type"]]);

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let account = call.owner()?;
    let name = call.arguments.required_text("name")?.to_owned();
    let kind = call.arguments.required_text("type")?;
    let kind = AffinityType::of(kind).ok_or_else(|| {
        let valid: Vec<&str> = AffinityType::ALL.into_iter().map(AffinityType::name).collect();
        ApiError::invalid(format!(
            "Unable to create affinity group, invalid affinity group type: {kind}. Valid values are {}",
            valid.join(",")
        ))
    })?;
    if call.model.affinity_groups.iter().any(|group| group.account == account && group.name == name) {
        return Err(ApiError::invalid(format!(
            "Unable to create affinity group, a group with name {name} already exists."
        )));
    }
    let id = call.model.next_id();
    let group = AffinityGroup {
        number: call.model.next_number(),
        id,
        account,
        name,
        description: call.arguments.text("description").map(str::to_owned),
        kind,
    };
    let view = view(call.view(), &group);
    call.model.affinity_groups.insert(group);
    let mut job = AcceptedJob::creating(id, "AffinityGroup", OperationQueue::Unqueued, move |_| async move {
        Ok(json!({ "affinitygroup": view }))
    });
    job.instance = Some(("AffinityGroup", None));
    Ok(job.undone_by(move |job| async move {
        let undo = |model: &mut Model, _| {
            remove(model, id);
            Ok(())
        };
        job.core.change(undo).await
    }))
}

/// Removes a group, also from its machines.
fn remove(model: &mut Model, id: Uuid) {
    for member in model.virtual_machines.ids_where(|machine| machine.affinity_groups.contains(&id)) {
        if let Some(machine) = model.virtual_machines.edit(member) {
            machine.affinity_groups.retain(|group| *group != id);
        }
    }
    model.affinity_groups.remove(id);
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    let machine = arguments.id("virtualmachineid").map(|id| call.model.virtual_machines.get(id));
    let found = call.model.affinity_groups.iter().filter(|group| {
        scope.includes(group.account)
            && call.id_matches(group.id)
            && call.name_matches(&group.name)
            && call.keyword_matches(&[&group.name])
            && arguments.text("type").is_none_or(|kind| kind == group.kind.name())
            && machine.is_none_or(|machine| {
                machine.is_some_and(|machine| machine.affinity_groups.contains(&group.id))
            })
    });
    Listing::of("affinitygroup", arguments, found, |group| view(call.view(), group))
}

fn list_types(call: &Call<'_>) -> Result<Listing, ApiError> {
    Listing::of("affinityGroupType", call.arguments, AffinityType::ALL, |kind| json!({ "type": kind.name() }))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let account = call.owner()?;
    let arguments = call.arguments.clone();
    // The job has no instance type if the group is given by name, because the server looks up the name only in the job.
    let naming =
        if arguments.id("id").is_some() { ReportedInstance::Kind } else { ReportedInstance::Nothing };
    let job =
        AcceptedJob::new(Some(("AffinityGroup", None)), OperationQueue::Unqueued, move |job| async move {
            job.core
                .change(|model, _| {
                    let found = model.affinity_groups.iter().find(|group| match arguments.id("id") {
                        Some(id) => group.id == id,
                        None => {
                            group.account == account && arguments.text("name") == Some(group.name.as_str())
                        }
                    });
                    let Some(id) = found.map(|group| group.id) else {
                        let wanted = arguments
                            .text("name")
                            .map(str::to_owned)
                            .or(arguments.id("id").map(|id| id.to_string()));
                        let text = format!("Unable to find affinity group {}", wanted.unwrap_or_default());
                        return Err(ApiError::invalid(text));
                    };
                    remove(model, id);
                    Ok(json!({ "success": true }))
                })
                .await
        });
    Ok(AcceptedJob { reported_instance: naming, ..job })
}

/// Finds the affinity groups that the command names, either by id or by name. Each has to belong to the account.
pub(super) fn requested_groups(call: &Call<'_>, account: Uuid) -> Result<Vec<Uuid>, ApiError> {
    match (call.arguments.ids("affinitygroupids"), call.arguments.texts("affinitygroupnames")) {
        (Some(_), Some(_)) => Err(ApiError::invalid(
            "affinitygroupids parameter is mutually exclusive with affinitygroupnames parameter",
        )),
        (Some(ids), None) => Ok(ids.to_vec()),
        (None, Some(names)) => names
            .iter()
            .map(|name| {
                let mut groups = call.model.affinity_groups.iter();
                groups
                    .find(|group| group.account == account && group.name == *name)
                    .map(|group| group.id)
                    .ok_or_else(|| ApiError::invalid(format!("Unable to find group by name {name}")))
            })
            .collect(),
        (None, None) => Ok(Vec::new()),
    }
}

fn update_machine(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let owner = call.model.virtual_machines.get(id).map_or(call.caller.account, |machine| machine.account);
    let groups = requested_groups(call, owner)?;
    let job = AcceptedJob::new(
        Some(("AffinityGroup", None)),
        OperationQueue::Machine(id),
        move |job| async move {
            job
            .core
            .change(|model, _| {
                let not_found = || ApiError::invalid("Unable to find the virtual machine");
                let machine = model.virtual_machines.edit(id).ok_or_else(not_found)?;
                let state = machine.state;
                if state != MachineState::Stopped {
                    return Err(ApiError::invalid(format!(
                        "Unable update affinity groups of the virtual machine {} in state {}; make sure the virtual machine \
                         is stopped and not in an error state before updating.",
                        model.describe_machine(id),
                        state.name()
                    )));
                }
                machine.affinity_groups = groups;
                Ok(())
            })
            .await?;
            // This response has fewer fields than `listVirtualMachines`.
            job.machine_answer(id).map(|answer| keep_fields(answer, FIELDS_AFTER_UPDATE))
        },
    );
    Ok(AcceptedJob { reported_instance: ReportedInstance::Nothing, ..job })
}

/// Machine fields in the response of `updateVMAffinityGroup`, besides owner and zone.
const FIELDS_AFTER_UPDATE: &[&str] = &[
    "id",
    "name",
    "displayname",
    "userid",
    "username",
    "created",
    "lastupdated",
    "state",
    "haenable",
    "guestosid",
    "ostypeid",
    "osdisplayname",
    "hypervisor",
    "securitygroup",
    "details",
    "keypairs",
    "affinitygroup",
    "isdynamicallyscalable",
    "deleteprotection",
    "pooltype",
    "receivedbytes",
    "sentbytes",
    "tags",
    "hasannotations",
];

/// Keeps only these fields and those of owner and zone, and empties the list of NICs.
fn keep_fields(mut answer: Value, fields: &[&str]) -> Value {
    if let Some(machine) = answer["virtualmachine"].as_object_mut() {
        machine.retain(|name, _| {
            let name = name.as_str();
            fields.contains(&name) || OWNER_FIELDS.contains(&name) || ZONE_FIELDS.contains(&name)
        });
        machine.insert("nic".to_owned(), json!([]));
    }
    answer
}

fn view(view: View<'_>, group: &AffinityGroup) -> Value {
    let members: Vec<_> = view
        .model
        .virtual_machines
        .iter()
        .filter(|machine| machine.affinity_groups.contains(&group.id))
        .map(|machine| machine.id)
        .collect();
    merge_objects([
        json!({
            "id": group.id,
            "name": group.name,
            "description": group.description,
            "type": group.kind.name(),
            "virtualmachineIds": (!members.is_empty()).then_some(members),
        }),
        view.ownership(group.account),
    ])
}
