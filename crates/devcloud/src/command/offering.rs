//! Service offerings (sizes of machines) and disk offerings (sizes of data disks).

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{format_time, merge_objects};
use super::disk_properties::{is_local_requested, storage_type};
use super::response_fields::ResponseFields;
use super::{Call, Command, CommonParameters, Entity, Listing, Parameter, lease};
use crate::error::ApiError;
use crate::model::{DiskOffering, Entity as _, QEMU_HOST_TAG, ServiceOffering, Size, SizeBounds};

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listServiceOfferings",
        "Lists service offerings (sizes of machines)",
        &[
            Parameter::id("id", Entity::ServiceOffering),
            Parameter::text("name"),
            Parameter::id("virtualmachineid", Entity::VirtualMachine)
                .with_description("excludes the current offering of this machine"),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::boolean("issystem"),
            Parameter::integer("cpunumber"),
            Parameter::integer("cpuspeed"),
            Parameter::integer("memory"),
            Parameter::text("storagetype"),
            Parameter::text("state"),
            Parameter::id("templateid", Entity::Template)
                .without_owner_check()
                .with_description("no effect: all offerings suit all templates"),
        ],
        list_service_offerings,
    )
    .with_response(&SERVICE_OFFERING)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::change(
        "createServiceOffering",
        "Creates a service offering (a size of machines)",
        &[
            Parameter::text("name").required(),
            Parameter::text("displaytext").length(4096),
            Parameter::integer("cpunumber").with_description("without it, each deployment sets the size"),
            Parameter::integer("cpuspeed").with_description("MHz"),
            Parameter::integer("memory").with_description("MiB"),
            Parameter::boolean("customized"),
            Parameter::integer("mincpunumber"),
            Parameter::integer("maxcpunumber"),
            Parameter::integer("minmemory").with_description("MiB"),
            Parameter::integer("maxmemory").with_description("MiB"),
            Parameter::long("rootdisksize").with_description("GiB"),
            Parameter::boolean("dynamicscalingenabled"),
            Parameter::boolean("offerha"),
            lease::DURATION,
            lease::ACTION,
            Parameter::boolean("isvolatile"),
            Parameter::boolean("encryptroot").with_description("encrypts nothing, but has the refusals"),
            Parameter::text("hosttags").with_description("only qemu: runs the machines under QEMU"),
            Parameter::text("storagetype"),
            Parameter::text("provisioningtype"),
        ],
        create_service_offering,
    )
    .refusing_parameters(&[
        "deploymentplanner",
        "domainid",
        "gpucount",
        "serviceofferingdetails",
        "systemvmtype",
        "vgpuprofileid",
    ])
    .with_response(&SERVICE_OFFERING)
    .for_root_admin(),
    Command::change(
        "updateServiceOffering",
        "Changes a service offering's texts and state",
        &[
            Parameter::id("id", Entity::ServiceOffering).required(),
            Parameter::text("name"),
            Parameter::text("displaytext").length(4096),
            Parameter::text("state"),
        ],
        update_service_offering,
    )
    .with_response(&SERVICE_OFFERING)
    .for_root_admin(),
    Command::change(
        "deleteServiceOffering",
        "Deletes a service offering; machines that use it keep it",
        &[Parameter::id("id", Entity::ServiceOffering).required()],
        delete_service_offering,
    )
    .for_root_admin(),
    Command::list(
        "listDiskOfferings",
        "Lists disk offerings (sizes of data disks)",
        &[
            Parameter::id("id", Entity::DiskOffering),
            Parameter::text("name"),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::text("state"),
        ],
        list_disk_offerings,
    )
    .with_response(&DISK_OFFERING)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::change(
        "createDiskOffering",
        "Creates a disk offering (a size of data disks)",
        &[
            Parameter::text("name").required(),
            Parameter::text("displaytext").length(4096),
            Parameter::long("disksize").with_description("GiB"),
            Parameter::boolean("customized").with_description("the size is set for each disk"),
            Parameter::text("storagetype"),
            Parameter::text("provisioningtype"),
            Parameter::boolean("displayoffering"),
            Parameter::boolean("encrypt")
                .with_description("encrypts nothing, but a new disk begins with random bytes"),
        ],
        create_disk_offering,
    )
    .refusing_parameters(&["customizediops", "disksizestrictness", "domainid", "maxiops", "miniops", "tags"])
    .with_response(&DISK_OFFERING)
    .for_root_admin(),
    Command::change(
        "updateDiskOffering",
        "Changes a disk offering's texts and state",
        &[
            Parameter::id("id", Entity::DiskOffering).required(),
            Parameter::text("name"),
            Parameter::text("displaytext").length(4096),
            Parameter::text("state"),
        ],
        update_disk_offering,
    )
    .with_response(&DISK_OFFERING)
    .for_root_admin(),
    Command::change(
        "deleteDiskOffering",
        "Deletes a disk offering; disks that use it keep it",
        &[Parameter::id("id", Entity::DiskOffering).required()],
        delete_disk_offering,
    )
    .for_root_admin(),
];

const SERVICE_OFFERING: ResponseFields = ResponseFields::of(&[
    &["id", "name", "displaytext", "state", "cpunumber", "cpuspeed", "memory", "created", "storagetype"],
    &["provisioningtype", "offerha", "limitcpuuse", "isvolatile", "issystem", "defaultuse", "iscustomized"],
    &["rootdisksize", "dynamicscalingenabled", "diskofferingstrictness", "diskofferingid"],
    &["diskofferingname", "diskofferingdisplaytext", "encryptroot", "hasannotations", "hosttags"],
    &["serviceofferingdetails", "leaseduration", "leaseexpiryaction"],
]);

const DISK_OFFERING: ResponseFields = ResponseFields::of(&[
    &["id", "name", "displaytext", "state", "disksize", "created", "iscustomized"],
    &[
        "storagetype",
        "provisioningtype",
        "displayoffering",
        "disksizestrictness",
        "encrypt",
        "hasannotations",
    ],
]);

fn state_matches(call: &Call<'_>, is_active: bool) -> bool {
    match call.arguments.text("state") {
        None => is_active,
        Some(state) if state.eq_ignore_ascii_case("all") => true,
        Some(state) => state.eq_ignore_ascii_case(state_name(is_active)),
    }
}

fn state_name(is_active: bool) -> &'static str {
    if is_active { "Active" } else { "Inactive" }
}

fn list_service_offerings(call: &Call<'_>) -> Result<Listing, ApiError> {
    let arguments = call.arguments;
    let current = arguments.id("virtualmachineid");
    let current = current.and_then(|machine| call.model.virtual_machines.get(machine));
    if let Some(machine) = current {
        call.check_may_use(machine.account)?;
    }
    let current = current.map(|machine| machine.offering);
    let at_least = |name: &str, has: Option<i64>| {
        arguments.integer(name).is_none_or(|wanted| has.is_none_or(|has| has >= wanted))
    };
    let found = call.model.service_offerings.iter().filter(|offering| {
        let size = offering.size;
        call.id_matches(offering.id)
            && call.name_matches(&offering.name)
            && call.keyword_matches(&[&offering.name, &offering.display_text])
            && arguments.boolean("issystem") != Some(true)
            && call.text_matches("storagetype", storage_type(offering.local))
            && state_matches(call, offering.active)
            && at_least("cpunumber", size.map(|size| size.processors.into()))
            && at_least("cpuspeed", size.map(|size| size.speed_mhz.into()))
            && at_least("memory", size.map(|size| i64::try_from(size.memory_mib).unwrap_or(i64::MAX)))
            && current != Some(offering.id)
    });
    Listing::of("serviceoffering", arguments, found, service_offering_view)
}

/// Parses a number greater than zero.
fn positive_number(call: &Call<'_>, name: &str, what: &str) -> Result<Option<u64>, ApiError> {
    let positive = |number: i64| {
        u64::try_from(number).ok().filter(|number| (1..=2_147_483_647).contains(number)).ok_or_else(|| {
            ApiError::invalid(format!(
                "Failed to create service offering: specify the {what} between 1 and 2147483647"
            ))
        })
    };
    call.arguments.integer(name).map(positive).transpose()
}

/// Parses the bounds of a custom offering. They need each other, and the speed.
fn requested_bounds(call: &Call<'_>, speed_mhz: Option<u64>) -> Result<Option<SizeBounds>, ApiError> {
    let [least, most, least_mib, most_mib] = ["mincpunumber", "maxcpunumber", "minmemory", "maxmemory"]
        .map(|name| positive_number(call, name, name));
    match (least?, most?, least_mib?, most_mib?, speed_mhz) {
        (None, None, None, None, _) => Ok(None),
        (Some(least), Some(most), Some(least_mib), Some(most_mib), Some(speed_mhz)) => {
            Ok(Some(SizeBounds { processors: least..=most, memory_mib: least_mib..=most_mib, speed_mhz }))
        }
        _ => Err(ApiError::invalid(
            "For creating a custom compute offering min/max cpu and min/max memory/cpu speed should all be null or all specified",
        )),
    }
}

fn create_service_offering(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let arguments = call.arguments;
    let name = arguments.required_text("name")?.to_owned();
    let processors = positive_number(call, "cpunumber", "cpu number")?;
    let speed = positive_number(call, "cpuspeed", "cpu speed")?;
    let memory = positive_number(call, "memory", "memory size value")?;
    let size = match (processors, speed, memory) {
        (None, _, None) => None,
        _ if arguments.boolean("customized") == Some(true) => None,
        (Some(processors), speed, Some(memory_mib)) => Some(Size {
            processors: u32::try_from(processors).unwrap_or(u32::MAX),
            speed_mhz: u32::try_from(speed.unwrap_or(1000)).unwrap_or(u32::MAX),
            memory_mib,
        }),
        _ => {
            return Err(ApiError::invalid(
                "For creating a custom compute offering min/max cpu and min/max memory/custom: give cpunumber and memory, or neither",
            ));
        }
    };
    let qemu = match arguments.text("hosttags") {
        None | Some("") => false,
        Some(QEMU_HOST_TAG) => true,
        Some(_) => {
            return Err(ApiError::invalid(format!(
                "The hosts of this zone have only the tag {QEMU_HOST_TAG}: give that as hosttags, or none"
            )));
        }
    };
    let (id, disk_offering) = (call.model.next_id(), call.model.next_id());
    let offering = ServiceOffering {
        number: call.model.next_number(),
        id,
        disk_offering,
        display_text: arguments.text("displaytext").unwrap_or(&name).to_owned(),
        name,
        size,
        bounds: requested_bounds(call, speed)?.filter(|_| size.is_none()),
        root_gigabytes: positive_number(call, "rootdisksize", "root disk size")?.unwrap_or(0),
        qemu,
        dynamically_scalable: arguments.boolean("dynamicscalingenabled") == Some(true),
        offers_ha: arguments.boolean("offerha") == Some(true),
        volatile: arguments.boolean("isvolatile") == Some(true),
        local: is_local_requested(call)?,
        encrypt_root: arguments.boolean("encryptroot") == Some(true),
        lease: lease::requested_terms(call, None)?,
        active: true,
        created: call.now,
    };
    let answer = json!({ "serviceoffering": service_offering_view(&offering) });
    call.model.service_offerings.insert(offering);
    Ok(answer)
}

/// Applies `name`, `displaytext` and `state` to an offering.
fn apply_description(
    call: &Call<'_>,
    name: &mut String,
    display_text: &mut String,
    is_active: &mut bool,
) -> Result<(), ApiError> {
    for (parameter, field) in [("name", name), ("displaytext", display_text)] {
        if let Some(text) = call.arguments.text(parameter) {
            text.clone_into(field);
        }
    }
    match call.arguments.text("state").map(str::to_lowercase).as_deref() {
        None => {}
        Some("active") => *is_active = true,
        Some("inactive") => *is_active = false,
        Some(other) => return Err(ApiError::invalid(format!("Invalid state value: {other}"))),
    }
    Ok(())
}

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find the offering")
}

fn update_service_offering(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = call.arguments.required_id("id")?;
    let mut changed = call.model.service_offerings.get(id).cloned().ok_or_else(not_found)?;
    apply_description(call, &mut changed.name, &mut changed.display_text, &mut changed.active)?;
    let answer = json!({ "serviceoffering": service_offering_view(&changed) });
    *call.model.service_offerings.edit(id).ok_or_else(not_found)? = changed;
    Ok(answer)
}

// Machines keep using a deleted offering, so it only becomes inactive.
fn delete_service_offering(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = call.arguments.required_id("id")?;
    let used = call.model.virtual_machines.iter().any(|machine| machine.offering == id);
    if used {
        call.model.service_offerings.edit(id).ok_or_else(not_found)?.active = false;
    } else {
        call.model.service_offerings.remove(id).ok_or_else(not_found)?;
        call.model.mark_removed(id, ServiceOffering::KIND);
    }
    Ok(json!({ "success": true }))
}

fn service_offering_view(offering: &ServiceOffering) -> Value {
    let (size, bounds) = (offering.size, offering.bounds.as_ref());
    merge_objects([json!({
        "id": offering.id,
        "name": offering.name,
        "displaytext": offering.display_text,
        "state": state_name(offering.active),
        "cpunumber": size.map(|size| size.processors),
        "cpuspeed": size.map(|size| u64::from(size.speed_mhz)).or(bounds.map(|bounds| bounds.speed_mhz)),
        "serviceofferingdetails": bounds.map(|SizeBounds { processors, memory_mib, .. }| json!({
            "mincpunumber": processors.start().to_string(),
            "maxcpunumber": processors.end().to_string(),
            "minmemory": memory_mib.start().to_string(),
            "maxmemory": memory_mib.end().to_string(),
        })),
        "memory": size.map(|size| size.memory_mib),
        "created": format_time(offering.created),
        "storagetype": storage_type(offering.local),
        "provisioningtype": "thin",
        "offerha": offering.offers_ha,
        "limitcpuuse": false,
        "isvolatile": offering.volatile,
        "leaseduration": offering.lease.map(|lease| lease.days),
        "leaseexpiryaction": offering.lease.map(|lease| lease.action),
        "issystem": false,
        "defaultuse": false,
        "iscustomized": size.is_none(),
        "rootdisksize": offering.root_gigabytes,
        "hosttags": offering.qemu.then_some(QEMU_HOST_TAG),
        "dynamicscalingenabled": offering.dynamically_scalable,
        "diskofferingstrictness": false,
        "diskofferingid": offering.disk_offering,
        "diskofferingname": offering.name,
        "diskofferingdisplaytext": offering.display_text,
        "encryptroot": offering.encrypt_root,
        "hasannotations": false,
    })])
}

fn list_disk_offerings(call: &Call<'_>) -> Result<Listing, ApiError> {
    let found = call.model.disk_offerings.iter().filter(|offering| {
        call.id_matches(offering.id)
            && call.name_matches(&offering.name)
            && state_matches(call, offering.active)
            && call.keyword_matches(&[&offering.name, &offering.display_text])
    });
    Listing::of("diskoffering", call.arguments, found, disk_offering_view)
}

fn create_disk_offering(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let arguments = call.arguments;
    let name = arguments.required_text("name")?.to_owned();
    let customized = arguments.boolean("customized") == Some(true);
    let gigabytes = match (customized, arguments.integer("disksize")) {
        (true, None) => 0,
        (true, Some(_)) => {
            return Err(ApiError::invalid("Disksize is not allowed for a customized disk offering"));
        }
        (false, Some(size)) if (1..=1024).contains(&size) => u64::try_from(size).unwrap_or(1),
        (false, _) => {
            return Err(ApiError::invalid(
                "Disksize is required for a non-customized disk offering, from 1 to 1024",
            ));
        }
    };
    let offering = DiskOffering {
        number: call.model.next_number(),
        id: call.model.next_id(),
        display_text: arguments.text("displaytext").unwrap_or(&name).to_owned(),
        name,
        gigabytes,
        local: is_local_requested(call)?,
        encrypt: arguments.boolean("encrypt") == Some(true),
        active: true,
        created: call.now,
    };
    let answer = json!({ "diskoffering": disk_offering_view(&offering) });
    call.model.disk_offerings.insert(offering);
    Ok(answer)
}

fn update_disk_offering(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = call.arguments.required_id("id")?;
    let mut changed = call.model.disk_offerings.get(id).cloned().ok_or_else(not_found)?;
    apply_description(call, &mut changed.name, &mut changed.display_text, &mut changed.active)?;
    let answer = json!({ "diskoffering": disk_offering_view(&changed) });
    *call.model.disk_offerings.edit(id).ok_or_else(not_found)? = changed;
    Ok(answer)
}

fn delete_disk_offering(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id: Uuid = call.arguments.required_id("id")?;
    if call.model.volumes.iter().any(|volume| volume.disk_offering == Some(id)) {
        call.model.disk_offerings.edit(id).ok_or_else(not_found)?.active = false;
    } else {
        call.model.disk_offerings.remove(id).ok_or_else(not_found)?;
        call.model.mark_removed(id, DiskOffering::KIND);
    }
    Ok(json!({ "success": true }))
}

fn disk_offering_view(offering: &DiskOffering) -> Value {
    json!({
        "id": offering.id,
        "name": offering.name,
        "displaytext": offering.display_text,
        "state": state_name(offering.active),
        "disksize": offering.gigabytes,
        "created": format_time(offering.created),
        "iscustomized": offering.gigabytes == 0,
        "storagetype": storage_type(offering.local),
        "provisioningtype": "thin",
        "displayoffering": true,
        "disksizestrictness": false,
        "encrypt": offering.encrypt,
        "hasannotations": false,
    })
}
