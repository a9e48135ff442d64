//! Rendering of volumes.

use serde_json::{Value, json};

use crate::command::call::{View, format_time, merge_objects};
use crate::command::disk_properties::storage_type;
use crate::command::infrastructure::{CLUSTER, POD, STORAGE};
use crate::command::response_fields::{OWNER_FIELDS, ResponseFields, ZONE_FIELDS};
use crate::model::{Format, Volume};

/// Response fields of a volume.
pub(super) const VOLUME: ResponseFields = ResponseFields::of(&[
    OWNER_FIELDS,
    ZONE_FIELDS,
    &["id", "name", "type", "deviceid:long", "virtualmachineid", "templateid", "templatename"],
    &["templatedisplaytext", "vmname", "vmdisplayname", "vmstate", "vmtype", "provisioningtype", "size"],
    &[
        "created",
        "state",
        "storagetype",
        "hypervisor",
        "destroyed",
        "serviceofferingid",
        "serviceofferingname",
    ],
    &[
        "serviceofferingdisplaytext",
        "isextractable",
        "quiescevm",
        "supportsstoragesnapshot",
        "deleteprotection",
    ],
    &["diskofferingid", "diskofferingname", "diskofferingdisplaytext", "attached", "snapshotid"],
    &["isoid", "isoname", "isodisplaytext", "encryptformat"],
    &["diskkbsread", "diskkbswrite", "diskioread", "diskiowrite", "tags", "hasannotations"],
    &["displayvolume", "storage", "storageid", "clusterid", "clustername", "podid", "podname"],
])
.with_nested(&[("tags", &crate::command::tag::TAG)]);

/// Location of a volume, for root admins.
fn location(view: View<'_>, volume: &Volume) -> Value {
    let catalogue = &view.settings.catalogue;
    json!({
        "displayvolume": true,
        "storagetype": storage_type(view.model.is_local(volume)),
        "hypervisor": catalogue.hypervisor,
        "storage": STORAGE,
        "storageid": catalogue.built_in_id("storage pool", "1"),
        "clusterid": catalogue.built_in_id("cluster", "1"),
        "clustername": CLUSTER,
        "podid": catalogue.built_in_id("pod", "1"),
        "podname": POD,
    })
}

pub(super) fn view(view: View<'_>, volume: &Volume) -> Value {
    let machine = volume.virtual_machine.and_then(|machine| view.model.virtual_machines.get(machine));
    let source = volume.template.and_then(|template| view.model.templates.get(template));
    // For a machine that boots from an ISO, the ISO replaces the template in the response.
    let (iso, template) = match source {
        Some(source) if source.format == Format::Iso => (Some(source), None),
        source => (None, source),
    };
    let offering = view.model.offering_of_root_disk(volume);
    let disk_offering = volume.disk_offering.and_then(|offering| view.model.disk_offerings.get(offering));
    merge_objects([
        json!({
            "id": volume.id,
            "name": volume.name,
            "type": volume.kind.name(),
            "deviceid": volume.virtual_machine.map(|_| volume.device),
            "virtualmachineid": volume.virtual_machine,
            "templateid": template.map(|template| template.id),
            "templatename": template.map(|template| &template.name),
            "templatedisplaytext": template.map(|template| &template.display_text),
            "isoid": iso.map(|iso| iso.id),
            "isoname": iso.map(|iso| &iso.name),
            "isodisplaytext": iso.map(|iso| &iso.display_text),
            "vmname": machine.map(|machine| &machine.name),
            "vmdisplayname": machine.map(|machine| &machine.display_name),
            "vmstate": machine.map(|machine| machine.state.name()),
            "vmtype": machine.map(|_| "User"),
            "provisioningtype": "thin",
            "size": volume.bytes,
            "created": format_time(volume.created),
            "state": volume.state_name(),
            "attached": volume.attached.map(format_time),
            "encryptformat": (volume.ready && view.model.is_encrypted(volume)).then_some("luks"),
            "destroyed": volume.destroyed,
        }),
        json!({
            "serviceofferingid": offering.map(|offering| offering.id),
            "serviceofferingname": offering.map(|offering| &offering.name),
            "serviceofferingdisplaytext": offering.map(|offering| &offering.display_text),
            "diskofferingid": disk_offering.map(|offering| offering.id),
            "diskofferingname": disk_offering.map(|offering| &offering.name),
            "diskofferingdisplaytext": disk_offering.map(|offering| &offering.display_text),
            "diskkbsread": 0,
            "diskkbswrite": 0,
            "diskioread": 0,
            "diskiowrite": 0,
            "isextractable": false,
            "quiescevm": false,
            "supportsstoragesnapshot": false,
            "deleteprotection": volume.delete_protection,
            "tags": view.tags(volume.id),
            "hasannotations": false,
        }),
        if view.root_admin { location(view, volume) } else { Value::Null },
        view.zone(),
        view.ownership(volume.account),
    ])
}
