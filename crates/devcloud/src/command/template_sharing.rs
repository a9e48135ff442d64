//! Registration, extraction, copies and permissions of templates and ISOs.

use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{format_time, merge_objects};
use super::response_fields::{ResponseFields, ZONE_FIELDS};
use super::template::{TEMPLATE, new_template, usable, view};
use super::{AcceptedJob, Call, Command, Entity, JobKind, Parameter};
use crate::error::ApiError;
use crate::model::{Format, Template};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::change(
        "registerTemplate",
        "Downloads a template from a URL",
        &[
            Parameter::text("name").required(),
            Parameter::text("url").required().length(2048),
            Parameter::text("format").required().with_description("QCOW2, RAW, VHD, VMDK, OVA or TAR"),
            Parameter::text("hypervisor").required().with_description("the zone's, or VMware"),
            Parameter::boolean("deployasis")
                .with_description("for VMware: machines take no size for their root disk"),
            Parameter::text("displaytext").length(4096),
            Parameter::id("ostypeid", Entity::OsType),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::texts("zoneids"),
            Parameter::text("checksum"),
            Parameter::boolean("ispublic"),
            Parameter::boolean("isfeatured"),
            Parameter::boolean("isextractable"),
            Parameter::boolean("passwordenabled"),
            Parameter::boolean("requireshvm"),
            Parameter::boolean("isdynamicallyscalable"),
            Parameter::integer("bits"),
            Parameter::text("templatetag"),
            Parameter::map("details"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        register_template,
    )
    .with_response(&TEMPLATE),
    Command::change(
        "registerIso",
        "Downloads an ISO from a URL",
        &[
            Parameter::text("name").required(),
            Parameter::text("url").required().length(2048),
            Parameter::id("zoneid", Entity::Zone).required(),
            Parameter::text("displaytext").length(4096),
            Parameter::id("ostypeid", Entity::OsType),
            Parameter::text("checksum"),
            Parameter::boolean("bootable"),
            Parameter::boolean("ispublic"),
            Parameter::boolean("isfeatured"),
            Parameter::boolean("isextractable"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        register_iso,
    )
    .with_response(&TEMPLATE),
    Command::change(
        "updateTemplatePermissions",
        "Changes the accounts that may use a template",
        PERMISSIONS,
        update_permissions,
    ),
    Command::change(
        "updateIsoPermissions",
        "Changes the accounts that may use an ISO",
        PERMISSIONS,
        update_permissions,
    ),
    Command::read(
        "listTemplatePermissions",
        "Lists the accounts that may use a template",
        &[Parameter::id("id", Entity::Template).required()],
        list_permissions,
    )
    .with_response(&SHARED),
    Command::read(
        "listIsoPermissions",
        "Lists the accounts that may use an ISO",
        &[Parameter::id("id", Entity::Template).required()],
        list_permissions,
    )
    .with_response(&SHARED),
    Command::job(
        "copyTemplate",
        "Copies a template to another zone; this cloud has only one",
        JobKind::new("user.template.CopyTemplateCmd"),
        COPY,
        |call| copy(call, "Template"),
    )
    .with_response(&TEMPLATE),
    Command::job(
        "copyIso",
        "Copies an ISO to another zone; this cloud has only one",
        JobKind::new("user.iso.CopyIsoCmd"),
        COPY,
        |call| copy(call, "Iso"),
    )
    .with_response(&TEMPLATE),
    Command::job(
        "extractTemplate",
        "Returns the download URL of a template",
        JobKind::new("user.template.ExtractTemplateCmd"),
        EXTRACT,
        |call| extract(call, "template", "Template"),
    )
    .with_response(&EXTRACTED),
    Command::job(
        "extractIso",
        "Returns the download URL of an ISO",
        JobKind::new("user.iso.ExtractIsoCmd"),
        EXTRACT,
        |call| extract(call, "iso", "Iso"),
    )
    .with_response(&EXTRACTED),
    Command::change(
        "linkUserDataToTemplate",
        "Links registered user-data to a template, for all machines deployed from it",
        &[
            Parameter::id("templateid", Entity::Template),
            Parameter::id("isoid", Entity::Template),
            Parameter::id("userdataid", Entity::UserData),
            Parameter::text("userdatapolicy").with_description("ALLOWOVERRIDE, DENYOVERRIDE or APPEND"),
        ],
        link_user_data,
    )
    .with_response(&TEMPLATE),
];

const PERMISSIONS: &[Parameter] = &[
    Parameter::id("id", Entity::Template).required(),
    Parameter::boolean("ispublic"),
    Parameter::boolean("isfeatured"),
    Parameter::boolean("isextractable"),
    Parameter::text("op").with_description("add, remove or reset"),
    Parameter::texts("accounts"),
    Parameter::ids("projectids", Entity::Project),
];

const COPY: &[Parameter] = &[
    Parameter::id("id", Entity::Template).required().without_owner_check(),
    Parameter::id("destzoneid", Entity::Zone),
    Parameter::ids("destzoneids", Entity::Zone),
    Parameter::id("sourcezoneid", Entity::Zone),
];

const EXTRACT: &[Parameter] = &[
    Parameter::id("id", Entity::Template).required().without_owner_check(),
    Parameter::text("mode").required(),
    Parameter::text("url").length(2048),
    Parameter::id("zoneid", Entity::Zone),
];

const SHARED: ResponseFields =
    ResponseFields::of(&[&["id", "ispublic", "domainid", "account:list", "projectids"]]);

const EXTRACTED: ResponseFields = ResponseFields::of(&[
    ZONE_FIELDS,
    &["id", "name", "extractId", "extractMode", "state", "status", "url", "created", "accountid"],
]);

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find the template")
}

/// Parses a template format in any case, and checks that the URL has a matching extension.
fn parse_format(name: &str, url: &str) -> Result<Format, ApiError> {
    let known = Format::ALL.into_iter().filter(|format| *format != Format::Iso);
    let format = known.into_iter().find(|format| format.name().eq_ignore_ascii_case(name));
    let format = format
        .ok_or_else(|| ApiError::invalid(format!("Please specify a valid format: {name} is unknown")))?;
    check_url(url, format.name())?;
    Ok(format)
}

fn check_url(url: &str, extension: &str) -> Result<(), ApiError> {
    let address = url.split(['?', '#']).next().unwrap_or(url).to_lowercase();
    if !["http://", "https://", "ftp://"].iter().any(|scheme| address.starts_with(scheme)) {
        return Err(ApiError::invalid(format!("Unsupported scheme for url: {url}")));
    }
    let packed = [".gz", ".bz2", ".zip", ".xz"];
    let plain = packed.iter().find_map(|ending| address.strip_suffix(ending)).unwrap_or(&address);
    let wanted = format!(".{}", extension.to_lowercase());
    if plain.ends_with(&wanted) || (extension == "RAW" && plain.ends_with(".img")) {
        return Ok(());
    }
    Err(ApiError::invalid(format!("Please specify a valid {}", extension.to_lowercase())))
}

fn register_template(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let arguments = call.arguments;
    let hypervisor = arguments.required_text("hypervisor")?;
    if ![call.catalogue().hypervisor, super::template::VMWARE]
        .iter()
        .any(|known| hypervisor.eq_ignore_ascii_case(known))
    {
        return Err(ApiError::invalid(format!(
            "Hypervisor Type: {hypervisor} is invalid. Supported Hypervisor types are {}",
            call.catalogue().hypervisor
        )));
    }
    let zone = call.catalogue().zone_id.to_string();
    let zones = arguments.texts("zoneids");
    match (arguments.id("zoneid"), zones) {
        (Some(_), Some(_)) => {
            return Err(ApiError::invalid("Both zoneid and zoneids cannot be specified at the same time"));
        }
        (None, None) if arguments.integer("zoneid").is_none() => {
            return Err(ApiError::invalid("Either zoneid or zoneids must be specified"));
        }
        (None, Some(zones)) if zones.iter().any(|id| id != "-1" && *id != zone) => {
            return Err(ApiError::unknown_entity("registertemplate", "zoneids", &zones.join(",")));
        }
        _ => {}
    }
    let format = parse_format(arguments.required_text("format")?, arguments.required_text("url")?)?;
    register(call, format, "template")
}

fn register_iso(call: &mut Call<'_>) -> Result<Value, ApiError> {
    check_url(call.arguments.required_text("url")?, "ISO")?;
    if call.arguments.boolean("bootable") != Some(false) && call.arguments.id("ostypeid").is_none() {
        return Err(ApiError::invalid("Please pass a valid GuestOS Id"));
    }
    register(call, Format::Iso, "iso")
}

fn register(call: &mut Call<'_>, format: Format, object: &'static str) -> Result<Value, ApiError> {
    let account = call.owner()?;
    let template = new_template(call, account, format)?;
    let id = template.id;
    call.model.templates.insert(template);
    call.templates_to_fetch.push(id);
    let template = call.model.templates.get(id).ok_or_else(not_found)?;
    Ok(json!({ "count": 1, object: [view(call.view(), template)] }))
}

fn owned_template<'a>(call: &'a Call<'_>) -> Result<&'a Template, ApiError> {
    let template = call.model.templates.get(call.arguments.required_id("id")?).ok_or_else(not_found)?;
    let owned = template.account.is_some_and(|owner| call.may_use(owner));
    if owned || call.caller.root_admin { Ok(template) } else { Err(ApiError::not_owner()) }
}

fn update_permissions(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let arguments = call.arguments;
    let template = owned_template(call)?;
    let (id, owner) = (template.id, template.account);
    let domain = owner.and_then(|owner| call.model.accounts.get(owner)).and_then(|owner| owner.domain);
    let mut named = Vec::new();
    for name in arguments.texts("accounts").unwrap_or_default() {
        let account = call.model.account_in(domain, name).ok_or_else(|| {
            ApiError::invalid(format!(
                "Unable to grant or revoke permissions: there is no account {name} in the domain"
            ))
        })?;
        named.push(account.id);
    }
    for project in arguments.ids("projectids").unwrap_or_default() {
        named.extend(call.model.projects.get(*project).map(|project| project.account));
    }
    let operation = arguments.text("op").map(str::to_lowercase);
    if operation.is_none() && !named.is_empty() {
        return Err(ApiError::invalid("Invalid operation: op must be one of add, remove and reset"));
    }
    let may_publish = call.caller.root_admin || call.users_may_publish_templates();
    if arguments.boolean("ispublic") == Some(true) && !may_publish {
        return Err(ApiError::invalid("Only private Templates/ISO can be created."));
    }
    let may_feature = call.caller.root_admin;
    let template = call.model.templates.edit(id).ok_or_else(not_found)?;
    template.public = arguments.boolean("ispublic").unwrap_or(template.public);
    template.extractable = arguments.boolean("isextractable").unwrap_or(template.extractable);
    if let Some(featured) = arguments.boolean("isfeatured").filter(|_| may_feature) {
        template.featured = featured;
    }
    match operation.as_deref() {
        None => {}
        Some("add") => {
            named.retain(|account| Some(*account) != owner && !template.shared_with.contains(account));
            template.shared_with.extend(named);
        }
        Some("remove") => template.shared_with.retain(|account| !named.contains(account)),
        Some("reset") => {
            template.shared_with.clear();
            (template.public, template.featured) = (false, false);
        }
        Some(other) => {
            return Err(ApiError::invalid(format!(
                "Invalid operation {other}: op must be one of add, remove and reset"
            )));
        }
    }
    Ok(json!({ "success": true }))
}

fn list_permissions(call: &Call<'_>) -> Result<Value, ApiError> {
    let template = owned_template(call)?;
    let accounts = || template.shared_with.iter().filter_map(|id| call.model.accounts.get(*id));
    let people: Vec<&String> =
        accounts().filter(|account| account.project.is_none()).map(|account| &account.name).collect();
    let projects: Vec<Uuid> = accounts().filter_map(|account| account.project).collect();
    let domain =
        template.account.and_then(|owner| call.model.accounts.get(owner)).and_then(|owner| owner.domain);
    Ok(json!({ "templatepermission": merge_objects([json!({
        "id": template.id,
        "ispublic": template.public,
        "domainid": call.caller.root_admin.then(|| domain.unwrap_or(call.catalogue().domain_id)),
        "account": (!people.is_empty()).then_some(people),
        "projectids": (!projects.is_empty()).then_some(projects),
    })]) }))
}

// As in CloudStack, the job reports the error.
fn copy(call: &mut Call<'_>, instance: &'static str) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let template = call.model.templates.get(id).ok_or_else(not_found)?;
    if !usable(call, template) {
        return Err(ApiError::not_owner());
    }
    let named = call.arguments.id("destzoneid").is_some() || call.arguments.ids("destzoneids").is_some();
    Ok(AcceptedJob::new(Some((instance, Some(id))), OperationQueue::Unqueued, move |_| async move {
        Err(ApiError::invalid(match named {
            true => "Please specify different source and destination zones.",
            false => "Either destzoneid or destzoneids parameters have to be specified.",
        }))
    }))
}

fn extract(
    call: &mut Call<'_>,
    object_name: &'static str,
    instance: &'static str,
) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let template = call.model.templates.get(id).cloned().ok_or_else(not_found)?;
    let may = call.caller.root_admin || (template.extractable && usable(call, &template));
    if !may {
        return Err(ApiError::permission(format!("The template {id} is not extractable by this account")));
    }
    let mode = call.arguments.required_text("mode")?.to_uppercase();
    let extract_id = call.model.next_id();
    Ok(AcceptedJob::new(Some((instance, Some(id))), OperationQueue::Unqueued, move |job| async move {
        if mode != "HTTP_DOWNLOAD" {
            return Err(ApiError::invalid(
                "Please specify a valid extract Mode: this zone supports HTTP_DOWNLOAD",
            ));
        }
        let url = template.url.as_ref().filter(|_| template.ready).ok_or_else(|| {
            ApiError::internal(
                "Only templates and ISOs registered from a URL can be downloaded, from the same URL",
            )
        })?;
        let zone = job.with_view(|context| context.zone());
        let extracted = merge_objects([
            json!({
                "id": template.id,
                "name": template.name,
                "extractId": extract_id,
                "extractMode": mode,
                "state": "DOWNLOAD_URL_CREATED",
                "url": url,
                "created": format_time(template.created),
                "accountid": template.account,
            }),
            zone,
        ]);
        Ok(json!({ object_name: extracted }))
    }))
}

fn link_user_data(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let arguments = call.arguments;
    let id = match (arguments.id("templateid"), arguments.id("isoid")) {
        (Some(id), None) | (None, Some(id)) => id,
        _ => return Err(ApiError::invalid("Exactly one of templateid and isoid has to be given")),
    };
    let policy = arguments.text("userdatapolicy").unwrap_or("ALLOWOVERRIDE").to_uppercase();
    if !["ALLOWOVERRIDE", "DENYOVERRIDE", "APPEND"].contains(&policy.as_str()) {
        return Err(ApiError::invalid(format!("Invalid userdatapolicy {policy}")));
    }
    let linked = arguments.id("userdataid").map(|user_data| (user_data, policy));
    call.model.templates.edit(id).ok_or_else(not_found)?.user_data = linked;
    let template = call.model.templates.get(id).ok_or_else(not_found)?;
    Ok(json!({ "template": view(call.view(), template) }))
}
