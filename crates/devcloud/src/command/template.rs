//! Templates: the built-in ones, those created from root volumes, and downloaded ones. ISOs are templates with their
//! own format ([`super::iso`]).

mod response;

use std::collections::BTreeMap;

use serde_json::{Value, json};
use uuid::Uuid;

use self::response::view_after_update;
pub(super) use self::response::{TEMPLATE, view};
use super::{AcceptedJob, Call, Command, Entity, JobContext, JobKind, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{Format, Lease, MachineState, Resource, Template, TemplateKind, VirtualMachine};
use crate::queues::OperationQueue;

/// The second hypervisor for which templates can be registered. Only CloudStack's rules for their root disks are imitated.
pub(super) const VMWARE: &str = "VMware";

/// Returns the hypervisor that a template is for.
pub(super) fn hypervisor_of(template: &Template, of_zone: &'static str) -> &'static str {
    if template.for_vmware { VMWARE } else { of_zone }
}

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listTemplates",
        "Lists templates",
        &[
            Parameter::text("templatefilter").required().with_description(
                "featured, self, selfexecutable, shared, sharedexecutable, executable, community or all",
            ),
            Parameter::id("id", Entity::Template),
            Parameter::ids("ids", Entity::Template),
            Parameter::text("name"),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::text("hypervisor"),
            Parameter::boolean("showunique"),
            Parameter::boolean("showremoved"),
            Parameter::boolean("isready"),
            Parameter::text("templatetype"),
            Parameter::texts("details"),
            Parameter::text("arch").with_description("x86_64"),
            Parameter::id("oscategoryid", Entity::OsCategory),
            Parameter::id("parenttemplateid", Entity::Template).with_description("matches nothing"),
            Parameter::boolean("isvnf").with_description("matches nothing: no network appliances"),
            Parameter::boolean("forcks").with_description("matches nothing: no Kubernetes templates"),
        ],
        |call| list(call, false),
    )
    .with_response(&TEMPLATE),
    Command::job(
        "createTemplate",
        "Creates a template from a stopped machine's root disk or from a snapshot of one",
        JobKind::new("user.template.CreateTemplateCmd")
            .with_admin_class("admin.template.CreateTemplateCmdByAdmin"),
        &[
            Parameter::text("name").required(),
            Parameter::id("ostypeid", Entity::OsType).required(),
            Parameter::text("displaytext").length(4096),
            Parameter::id("volumeid", Entity::Volume),
            Parameter::id("snapshotid", Entity::Snapshot),
            Parameter::id("virtualmachineid", Entity::VirtualMachine),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::boolean("ispublic"),
            Parameter::boolean("isfeatured"),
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
        create,
    )
    .with_response(&TEMPLATE),
    Command::change(
        "updateTemplate",
        "Changes the description and properties of a template",
        &[
            Parameter::id("id", Entity::Template).required(),
            Parameter::text("name"),
            Parameter::text("displaytext").length(4096),
            Parameter::id("ostypeid", Entity::OsType),
            Parameter::boolean("passwordenabled"),
            Parameter::boolean("isdynamicallyscalable"),
            Parameter::boolean("requireshvm"),
            Parameter::integer("sortkey"),
            Parameter::map("details"),
            Parameter::boolean("cleanupdetails"),
        ],
        |call| update(call, "template"),
    )
    .with_response(&TEMPLATE),
    Command::job(
        "deleteTemplate",
        "Deletes a template that no machine uses",
        JobKind::new("user.template.DeleteTemplateCmd"),
        &[
            Parameter::id("id", Entity::Template).required().without_owner_check(),
            Parameter::id("zoneid", Entity::Zone),
            Parameter::boolean("forced"),
        ],
        |call| delete(call, "Template"),
    ),
];

const FILTERS: [&str; 8] =
    ["featured", "self", "selfexecutable", "shared", "sharedexecutable", "executable", "community", "all"];

pub(super) fn list(call: &Call<'_>, isos: bool) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    let filter = if isos {
        arguments.text("isofilter").unwrap_or("selfexecutable")
    } else {
        arguments.required_text("templatefilter")?
    };
    if !FILTERS.contains(&filter) {
        return Err(ApiError::parameter(format!(
            "No enum constant com.cloud.template.VirtualMachineTemplate.TemplateFilter.{filter}"
        )));
    }
    if filter == "all" && !call.caller.root_admin {
        return Err(ApiError::invalid("Filter all can be specified by admin only"));
    }
    let by_id = arguments.id("id");
    if let Some(template) = by_id.and_then(|id| call.model.templates.get(id))
        && !usable(call, template)
    {
        return Err(ApiError::permission(format!(
            "{} does not have permission to operate with resource Template {}",
            call.caller.name, template.id
        )));
    }
    let mine = |template: &Template| template.account.is_some_and(|owner| scope.includes(owner));
    let shared = |template: &Template| template.shared_with.contains(&call.caller.account);
    let passes = |template: &Template| match filter {
        _ if by_id.is_some() => true,
        "featured" => template.featured,
        "self" => mine(template),
        "selfexecutable" => mine(template) && template.ready,
        "shared" => shared(template),
        "sharedexecutable" => shared(template) && template.ready,
        "community" => template.public && !template.featured,
        "executable" => mine(template) || template.public || shared(template),
        _ => true,
    };
    let flag_matches = |name: &str, value: bool| arguments.boolean(name).is_none_or(|wanted| wanted == value);
    let found = call.model.templates.iter().filter(|template| {
        (template.format == Format::Iso) == isos
            && call.text_matches("arch", "x86_64")
            && arguments.id("parenttemplateid").is_none()
            && arguments.boolean("isvnf") != Some(true)
            && arguments.boolean("forcks") != Some(true)
            && arguments.id("oscategoryid").is_none_or(|wanted| {
                let own = call.catalogue().os_type(template.os_type);
                own.is_some_and(|own| own.category == wanted)
            })
            && passes(template)
            && call.id_matches(template.id)
            && call.name_matches(&template.name)
            && call.keyword_matches(&[&template.name, &template.display_text])
            && call.tags_match(template.id)
            && (isos || call.text_matches("hypervisor", hypervisor_of(template, call.catalogue().hypervisor)))
            && call.text_matches("templatetype", template.kind.name())
            && flag_matches("isready", template.ready)
            && flag_matches("ispublic", template.public)
            && flag_matches("bootable", template.bootable)
    });
    let object = if isos { "iso" } else { "template" };
    Listing::of(object, arguments, found, |template| view(call.view(), template))
}

/// Returns whether the caller may deploy machines from a template.
pub(super) fn usable(call: &Call<'_>, template: &Template) -> bool {
    template.usable_by(call.caller.account)
        || template.account.is_some_and(|owner| call.may_use(owner))
        || call.caller.root_admin
}

/// Creates a template record from the arguments, without a disk.
pub(super) fn new_template(call: &mut Call<'_>, account: Uuid, format: Format) -> Result<Template, ApiError> {
    let arguments = call.arguments;
    let is_set = |name: &str| arguments.boolean(name) == Some(true);
    if is_set("ispublic") && !call.caller.root_admin && !call.users_may_publish_templates() {
        return Err(ApiError::invalid("Only private Templates/ISO can be created."));
    }
    call.check_limit(account, Resource::Templates, 1)?;
    let name = arguments.required_text("name")?.to_owned();
    let os_type = arguments.id("ostypeid").or_else(|| call.catalogue().os_type_named("").map(|it| it.id));
    let for_vmware = arguments.text("hypervisor").is_some_and(|name| name.eq_ignore_ascii_case(VMWARE));
    Ok(Template {
        number: call.model.next_number(),
        id: call.model.next_id(),
        account: Some(account),
        display_text: arguments.text("displaytext").unwrap_or(&name).to_owned(),
        name,
        kind: TemplateKind::User,
        created: call.now,
        os_type: os_type.unwrap_or_default(),
        layers: Vec::new(),
        bytes: 0,
        physical_bytes: 0,
        ready: false,
        public: is_set("ispublic"),
        featured: is_set("isfeatured") && call.caller.root_admin,
        password_enabled: is_set("passwordenabled"),
        dynamically_scalable: is_set("isdynamicallyscalable"),
        details: arguments.map("details").first().cloned().unwrap_or_default(),
        source: None,
        format,
        url: arguments.text("url").map(str::to_owned),
        checksum: arguments.text("checksum").map(str::to_owned),
        extractable: is_set("isextractable"),
        bootable: arguments.boolean("bootable").unwrap_or(true),
        requires_hvm: arguments.boolean("requireshvm").unwrap_or(true),
        sort_key: 0,
        shared_with: Vec::new(),
        user_data: None,
        for_vmware,
        deploy_as_is: for_vmware && is_set("deployasis"),
        failure: None,
        capture: None,
    })
}

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let arguments = call.arguments;
    let account = call.owner()?;
    let volume = match (arguments.id("volumeid"), arguments.id("snapshotid")) {
        (Some(volume), None) => volume,
        (None, Some(snapshot)) => return create_from_snapshot(call, account, snapshot),
        _ => {
            return Err(ApiError::invalid(
                "Please provide either a volumeId or a snapshotId, and not both of them",
            ));
        }
    };
    let volume = call.model.volumes.get(volume).cloned();
    let volume = volume.ok_or_else(|| ApiError::invalid("Unable to find the volume"))?;
    let machine = volume.virtual_machine.and_then(|machine| call.model.virtual_machines.get(machine));
    let (Some(machine), Some(source)) = (machine, volume.template) else {
        return Err(ApiError::invalid(
            "The volume is not the root disk of a machine, so this zone can't create a template from it",
        ));
    };
    if machine.state != MachineState::Stopped {
        return Err(ApiError::internal(format!(
            "Unable to create private Template for volume: {}; volume is attached to a non-stopped Instance, please stop the \
             Instance first",
            volume.name
        )));
    }
    if !volume.ready {
        return Err(ApiError::internal(format!(
            "Unable to create private Template for volume: {}; its machine was never started, so there is no disk yet",
            volume.name
        )));
    }
    if call.model.is_encrypted(&volume) {
        return Err(ApiError::internal("Cannot create templates from encrypted volumes"));
    }
    let inherited = inherited_details(machine);
    let machine = machine.id;
    let mut template = new_template(call, account, Format::Qcow2)?;
    let gigabytes = i64::try_from(volume.bytes.div_ceil(1 << 30)).unwrap_or(i64::MAX);
    call.check_limit(account, Resource::SecondaryStorage, gigabytes)?;
    let id = template.id;
    template.details = inherited.into_iter().chain(std::mem::take(&mut template.details)).collect();
    if let Some(controller) = call.model.templates.get(source).and_then(Template::root_disk_controller) {
        template.for_vmware = true;
        template
            .details
            .entry(Template::ROOT_DISK_CONTROLLER.to_owned())
            .or_insert_with(|| controller.to_owned());
    }
    template.bytes = volume.bytes;
    template.source = Some(source);
    template.capture = Some((volume.id, Template::own_layer(id)));
    call.model.templates.insert(template);
    Ok(AcceptedJob::creating(id, "Template", OperationQueue::Machine(machine), move |job| capture(job, id)))
}

/// Details of a machine that its templates keep: the SSH keys and the lease.
fn inherited_details(machine: &VirtualMachine) -> BTreeMap<String, String> {
    let keys = machine.details.clone().into_iter().filter(|(name, _)| name.starts_with("SSH."));
    keys.chain(machine.lease.into_iter().flat_map(Lease::details)).collect()
}

/// Creates a template from a snapshot. Only records change, because the snapshot already has its layers.
fn create_from_snapshot(call: &mut Call<'_>, account: Uuid, snapshot: Uuid) -> Result<AcceptedJob, ApiError> {
    let snapshot = call.model.snapshots.get(snapshot).cloned();
    let snapshot = snapshot.ok_or_else(|| ApiError::invalid("Unable to find the snapshot"))?;
    if snapshot.encrypted {
        return Err(ApiError::internal("Cannot create templates from snapshots of encrypted volumes"));
    }
    if !snapshot.ready || snapshot.template.is_none() {
        return Err(ApiError::invalid(
            "Snapshot is not in BackedUp state yet, or of no root disk, and can't be used for template creation",
        ));
    }
    let mut template = new_template(call, account, Format::Qcow2)?;
    let id = template.id;
    // CloudStack copies the details that the volume's machine has now.
    let machine = call.model.volumes.get(snapshot.volume).and_then(|volume| volume.virtual_machine);
    if let Some(machine) = machine.and_then(|machine| call.model.virtual_machines.get(machine)) {
        template.details =
            inherited_details(machine).into_iter().chain(std::mem::take(&mut template.details)).collect();
    }
    template.bytes = snapshot.bytes;
    template.source = snapshot.template;
    call.model.templates.insert(template);
    Ok(AcceptedJob::creating(id, "Template", OperationQueue::Unqueued, move |job| async move {
        let made = job
            .core
            .change(|model, _| {
                crate::fault_rules::check_must_not_fail()?;
                let source = snapshot.template.and_then(|template| model.templates.get(template));
                let below = source.map_or(0, |source| source.physical_bytes);
                let kept = model.snapshots.contains(snapshot.id);
                let template = model.templates.edit(id).filter(|_| kept);
                let template = template.ok_or_else(|| ApiError::internal("The snapshot is gone"))?;
                template.layers = snapshot.layers;
                template.physical_bytes = below + snapshot.physical_bytes;
                template.ready = true;
                Ok(())
            })
            .await;
        job.remove_on_failure(id, made).await?;
        job.template_answer(id, "template")
    }))
}

/// Captures the volume that a template is created from, and marks the template as ready.
async fn capture(job: JobContext, id: Uuid) -> Result<Value, ApiError> {
    let core = &job.core;
    let stopped = core.read(|model| {
        let (volume, _) = model.templates.get(id)?.capture.as_ref()?;
        let volume = model.volumes.get(*volume)?;
        Some(model.virtual_machines.get(volume.virtual_machine?)?.state == MachineState::Stopped)
    });
    // The machine may have been started while this job was queued.
    let captured = if stopped == Some(true) {
        core.finish_capture(id).await
    } else {
        Err(ApiError::internal("Failed to create template: its machine is not stopped any more"))
    };
    job.remove_on_failure(id, captured).await?;
    job.template_answer(id, "template")
}

impl JobContext {
    /// Removes the template if its creation failed.
    async fn remove_on_failure(&self, id: Uuid, made: Result<(), ApiError>) -> Result<(), ApiError> {
        if made.is_err() {
            self.core
                .change(|model, _| {
                    model.templates.remove(id);
                    model.tags.remove(id);
                    Ok(())
                })
                .await?;
        }
        made
    }

    /// Renders a template or an ISO as the result of a job.
    pub(super) fn template_answer(&self, id: Uuid, object: &'static str) -> Result<Value, ApiError> {
        self.render(object, |model| model.templates.get(id), view)
            .ok_or_else(|| ApiError::internal("The template is gone"))
    }
}

pub(super) fn update(call: &mut Call<'_>, object: &'static str) -> Result<Value, ApiError> {
    let arguments = call.arguments;
    let id = arguments.required_id("id")?;
    let not_found = || ApiError::invalid("Unable to find the template");
    let template = call.model.templates.edit(id).ok_or_else(not_found)?;
    if template.account.is_none() && !call.caller.root_admin {
        return Err(ApiError::not_owner());
    }
    if let Some(name) = arguments.text("name") {
        name.clone_into(&mut template.name);
    }
    if let Some(text) = arguments.text("displaytext") {
        text.clone_into(&mut template.display_text);
    }
    if let Some(os_type) = arguments.id("ostypeid") {
        template.os_type = os_type;
    }
    for (name, field) in [
        ("passwordenabled", &mut template.password_enabled),
        ("isdynamicallyscalable", &mut template.dynamically_scalable),
        ("requireshvm", &mut template.requires_hvm),
        ("bootable", &mut template.bootable),
    ] {
        *field = arguments.boolean(name).unwrap_or(*field);
    }
    template.sort_key = arguments.integer("sortkey").unwrap_or(template.sort_key);
    if arguments.boolean("cleanupdetails") == Some(true) {
        template.details.clear();
    } else if !arguments.map("details").is_empty() {
        template.details =
            arguments.map("details").iter().flatten().map(|(k, v)| (k.clone(), v.clone())).collect();
    }
    let template = call.model.templates.get(id).ok_or_else(not_found)?;
    Ok(json!({ object: view_after_update(call.view(), template) }))
}

pub(super) fn delete(call: &mut Call<'_>, instance: &'static str) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let forced = call.arguments.boolean("forced") == Some(true);
    if let Some(template) = call.model.templates.get(id)
        && !usable(call, template)
    {
        return Err(ApiError::not_owner());
    }
    Ok(AcceptedJob::new(Some((instance, Some(id))), OperationQueue::Unqueued, move |job| async move {
        let caller = job.caller.clone();
        let layers = job
            .core
            .change(|model, _| {
                let not_found = || ApiError::invalid(format!("Unable to find template with id {id}"));
                let template = model.templates.get(id).ok_or_else(not_found)?;
                let users = model.virtual_machines.iter();
                let users = users.filter(|machine| machine.template == id || machine.isos.contains(&id));
                let described: Vec<String> = users.map(|machine| model.describe_machine(machine.id)).collect();
                let users = described.len();
                if users > 0 && template.format == Format::Iso {
                    return Err(ApiError::invalid(format!(
                        "Unable to delete ISO, as it's used by other instances: {users} of them"
                    )));
                }
                if users > 0 && !forced {
                    return Err(ApiError::invalid(format!(
                        "Unable to delete template: Template {{\"format\":\"{}\",\"id\":{},\"name\":\"{}\",\"uuid\":\"{}\"}} \
                         because VM instances: [{}] are using it.",
                        template.format.name(), template.number, template.name, template.id, described.join(",")
                    )));
                }
                let owner = template.account;
                if !owner.is_some_and(|owner| crate::command::call::may_use(model, &caller, owner))
                    && !caller.root_admin
                {
                    let text = "Domain Admin and regular users can modify only their own Public Templates";
                    return Err(ApiError::internal(text));
                }
                if !template.ready && template.failure.is_none() {
                    return Err(ApiError::invalid("Please specify a template that is not currently being created."));
                }
                let template = model.templates.remove(id).ok_or_else(not_found)?;
                model.mark_template_removed(&template);
                Ok(template.layers)
            })
            .await?;
        job.core.remove_unused_layers(layers).await;
        Ok(json!({ "success": true }))
    }))
}
