//! Rendering of templates and ISOs, for lists and for the response of an update.

use serde_json::{Value, json};
use uuid::Uuid;

use crate::command::call::{View, format_time, merge_objects, without_fields};
use crate::command::infrastructure::IMAGES;
use crate::command::response_fields::{OWNER_FIELDS, ResponseFields, ZONE_FIELDS};
use crate::model::{Format, Template};

/// Response fields of a template or an ISO.
pub(in crate::command) const TEMPLATE: ResponseFields = ResponseFields::of(&[
    OWNER_FIELDS,
    ZONE_FIELDS,
    &[
        "id",
        "name",
        "displaytext",
        "ispublic",
        "created",
        "isready",
        "passwordenabled",
        "format",
        "isfeatured",
    ],
    &["crossZones", "ostypeid", "ostypename", "status", "size", "physicalsize", "templatetype", "hypervisor"],
    &["isextractable", "sourcetemplateid", "details", "downloaddetails", "arch", "bits", "sshkeyenabled"],
    &[
        "isdynamicallyscalable",
        "directdownload",
        "deployasis",
        "requireshvm",
        "url",
        "checksum",
        "bootable",
        "forcks",
    ],
    &["userdataid", "userdataname", "userdatapolicy", "tags", "hasannotations"],
])
.with_nested(&[("tags", &crate::command::tag::TAG)]);

/// Renders a template in the response of its update. As in CloudStack, it has no location or size, and is shown as not
/// ready.
pub(super) fn view_after_update(of: View<'_>, template: &Template) -> Value {
    const OMITTED: &[&str] = &[
        "zoneid",
        "zonename",
        "status",
        "size",
        "physicalsize",
        "passwordenabled",
        "isextractable",
        "sourcetemplateid",
        "downloaddetails",
        "checksum",
        "arch",
        "sshkeyenabled",
        "directdownload",
        "deployasis",
        "forcks",
        "requireshvm",
        "url",
    ];
    let kept = without_fields(view(of, template), OMITTED);
    merge_objects([
        kept,
        json!({ "isready": false, "bootable": template.bootable || template.format != Format::Iso }),
    ])
}

/// Download state in the image store, for a template that is ready.
fn downloads(template: &Template) -> Vec<Value> {
    let kept = template
        .ready
        .then(|| json!({ "datastore": IMAGES, "downloadPercent": "100", "downloadState": "DOWNLOADED" }));
    kept.into_iter().collect()
}

/// Progress of the template, with the texts of CloudStack.
fn status(template: &Template) -> String {
    match (&template.failure, template.ready, &template.url) {
        (Some(failure), ..) => failure.clone(),
        (None, true, _) => "Download Complete".to_owned(),
        (None, false, Some(_)) => "0% Downloaded".to_owned(),
        (None, false, None) => "Processing".to_owned(),
    }
}

pub(in crate::command) fn view(view: View<'_>, template: &Template) -> Value {
    let os_type = view.settings.catalogue.os_type(template.os_type);
    let iso = template.format == Format::Iso;
    let ownership = match template.account {
        Some(account) => view.ownership(account),
        None => merge_objects([view.ownership(Uuid::nil()), json!({ "account": "system" })]),
    };
    let user_data = template.user_data.as_ref().and_then(|(id, policy)| {
        let known = view.model.user_data.get(*id)?;
        Some(json!({ "userdataid": id, "userdataname": known.name, "userdatapolicy": policy }))
    });
    merge_objects([
        json!({
            "id": template.id,
            "name": template.name,
            "displaytext": template.display_text,
            "ispublic": template.public,
            "created": format_time(template.created),
            "isready": template.ready,
            "passwordenabled": template.password_enabled,
            "format": (!iso).then(|| template.format.name()),
            "bootable": iso.then_some(template.bootable),
            "isfeatured": template.featured,
            "crossZones": template.account.is_none(),
            "ostypeid": template.os_type,
            "ostypename": os_type.map(|os_type| os_type.name),
            "size": (template.ready || template.url.is_none()).then_some(template.bytes),
            "physicalsize": template.ready.then_some(template.physical_bytes),
            "templatetype": template.kind.name(),
            "hypervisor": if iso { "None" } else { super::hypervisor_of(template, view.settings.catalogue.hypervisor) },
            "isextractable": template.extractable,
            "sourcetemplateid": template.source,
            "details": template.details,
            "downloaddetails": downloads(template),
            "checksum": template.checksum,
        }),
        json!({
            "arch": "x86_64",
            "bits": 64,
            "sshkeyenabled": false,
            "isdynamicallyscalable": template.dynamically_scalable,
            "directdownload": false,
            "deployasis": template.deploy_as_is,
            "forcks": false,
            "requireshvm": template.requires_hvm,
            "tags": view.tags(template.id),
            "hasannotations": false,
        }),
        // Only the owner and root admins see the origin of a template.
        if view.root_admin || template.account == Some(view.account) {
            json!({ "status": status(template), "url": template.url })
        } else {
            Value::Null
        },
        user_data.unwrap_or(Value::Null),
        view.zone(),
        ownership,
    ])
}
