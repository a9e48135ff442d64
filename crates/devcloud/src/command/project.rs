//! Projects and their members.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use uuid::Uuid;

use super::account::{COUNTS, limit_of, machine_counts, resource_counts};
use super::call::{View, format_time, merge_objects};
use super::response_fields::ResponseFields;
use super::{AcceptedJob, Call, Command, CommonParameters, Entity, JobKind, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{Account, AccountState, ApiKeyAccess, Model, Project, Resource};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::job(
        "createProject",
        "Creates a project; its owner becomes the leader",
        JobKind::new("user.project.CreateProjectCmd"),
        &[
            Parameter::text("name").required(),
            Parameter::text("displaytext"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
        ],
        create,
    )
    .with_response(&PROJECT),
    Command::list(
        "listProjects",
        "Lists projects",
        &[
            Parameter::id("id", Entity::Project),
            Parameter::text("name"),
            Parameter::text("displaytext"),
            Parameter::text("state"),
            Parameter::map("tags"),
        ],
        list,
    )
    .with_response(&PROJECT)
    .with_common_parameters(CommonParameters::Account),
    Command::job(
        "updateProject",
        "Changes a project's texts or its leader",
        JobKind::new("user.project.UpdateProjectCmd"),
        &[
            Parameter::id("id", Entity::Project).required(),
            Parameter::text("name"),
            Parameter::text("displaytext"),
            Parameter::text("account"),
        ],
        update,
    )
    .with_response(&PROJECT),
    Command::job(
        "activateProject",
        "Activates a suspended project",
        JobKind::new("user.project.ActivateProjectCmd"),
        &[Parameter::id("id", Entity::Project).required()],
        |call| set_active(call, true),
    )
    .with_response(&PROJECT),
    Command::job(
        "suspendProject",
        "Suspends a project and stops its machines",
        JobKind::new("user.project.SuspendProjectCmd"),
        &[Parameter::id("id", Entity::Project).required()],
        |call| set_active(call, false),
    )
    .with_response(&PROJECT),
    Command::job(
        "deleteProject",
        "Deletes a project; with cleanup also its resources",
        JobKind::new("user.project.DeleteProjectCmd"),
        &[Parameter::id("id", Entity::Project).required(), Parameter::boolean("cleanup")],
        delete,
    ),
    Command::job(
        "addAccountToProject",
        "Adds an account to a project",
        JobKind::new("user.account.AddAccountToProjectCmd"),
        &[Parameter::id("projectid", Entity::Project).required(), Parameter::text("account")],
        add_member,
    ),
    Command::job(
        "deleteAccountFromProject",
        "Removes an account from a project",
        JobKind::new("user.account.DeleteAccountFromProjectCmd"),
        &[Parameter::id("projectid", Entity::Project).required(), Parameter::text("account").required()],
        remove_member,
    ),
    Command::list(
        "listProjectAccounts",
        "Lists the accounts in a project",
        &[
            Parameter::id("projectid", Entity::Project).required(),
            Parameter::text("account"),
            Parameter::text("role"),
        ],
        list_members,
    )
    .with_response(&PROJECT)
    .with_common_parameters(CommonParameters::Paged),
];

const PROJECT: ResponseFields = ResponseFields::of(&[
    &["id", "name", "displaytext", "domainid", "domain", "projectaccountname", "owner", "state", "created"],
    &["vmstopped", "vmrunning", "tags:list"],
    COUNTS,
])
.with_nested(&[("tags", &super::tag::TAG)]);

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find the project")
}

/// Finds the project that a parameter names, and checks that the caller may change it.
fn project_to_change(call: &Call<'_>, parameter: &'static str) -> Result<Uuid, ApiError> {
    let id = call.arguments.required_id(parameter)?;
    let project = call.model.projects.get(id).ok_or_else(not_found)?;
    let leads = project.members.first() == Some(&call.caller.account);
    let over = || call.caller.account != project.account && !project.members.contains(&call.caller.account);
    if leads || call.caller.root_admin || (over() && call.may_use(project.account)) {
        return Ok(id);
    }
    Err(ApiError::permission(format!("Account {} can't change project id={id}", call.caller.name)))
}

fn create(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let leader = call.owner()?;
    call.check_limit(leader, Resource::Projects, 1)?;
    let domain = call.model.accounts.get(leader).and_then(|account| account.domain);
    let name = call.arguments.required_text("name")?.to_owned();
    let taken = call.model.projects.iter().any(|project| {
        let account = call.model.accounts.get(project.account);
        project.name.eq_ignore_ascii_case(&name) && account.is_some_and(|account| account.domain == domain)
    });
    if taken {
        return Err(ApiError::invalid(format!("Project with name {name} already exists in the domain")));
    }
    let number = call.model.next_number();
    let (id, account) = (call.model.next_id(), call.model.next_id());
    let own_account = Account {
        api_key_access: ApiKeyAccess::Inherit,
        number: call.model.next_number(),
        id: account,
        name: format!("PrjAcct-{name}-{number}"),
        root_admin: false,
        domain_admin: false,
        domain,
        state: AccountState::Enabled,
        being_removed: false,
        project: Some(id),
        network_domain: None,
        created: call.now,
        limits: BTreeMap::new(),
        users: Vec::new(),
    };
    call.model.default_security_group(own_account.id);
    call.model.accounts.insert(own_account);
    let project = Project {
        number,
        id,
        display_text: call.arguments.text("displaytext").unwrap_or(&name).to_owned(),
        name,
        account,
        members: vec![leader],
        active: true,
        created: call.now,
    };
    call.model.projects.insert(project);
    let arguments = call.arguments.clone();
    let job = AcceptedJob::creating(id, "Project", OperationQueue::Unqueued, move |job| async move {
        job.change_as_caller(&arguments, |call| answer(call, id)).await
    });
    Ok(job.undone_by(move |job| async move { job.core.remove_account(account).await }))
}

fn answer(call: &Call<'_>, id: Uuid) -> Result<Value, ApiError> {
    let project = call.model.projects.get(id).ok_or_else(not_found)?;
    Ok(json!({ "project": view(call.view(), project) }))
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let arguments = call.arguments;
    let all = call.caller.root_admin
        && (arguments.boolean("listall") == Some(true) || arguments.id("id").is_some());
    let found = call.model.projects.iter().filter(|project| {
        (all || project.members.contains(&call.caller.account)
            || (call.caller.domain_admin.is_some() && call.may_use(project.account)))
            && call.id_matches(project.id)
            && call.name_matches(&project.name)
            && call.text_matches("displaytext", &project.display_text)
            && call.text_matches("state", state(call.model, project))
            && call.tags_match(project.id)
            && call.keyword_matches(&[&project.name, &project.display_text])
    });
    Listing::of("project", arguments, found, |project| view(call.view(), project))
}

fn update(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = project_to_change(call, "id")?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("Project", Some(id))), OperationQueue::Unqueued, move |job| async move {
        job.change_as_caller(&arguments, |call| {
            let leader = match call.arguments.text("account") {
                Some(name) => Some(project_member(call, id, name)?),
                None => None,
            };
            let arguments = call.arguments;
            let project = call.model.projects.edit(id).ok_or_else(not_found)?;
            if let Some(text) = arguments.text("displaytext") {
                text.clone_into(&mut project.display_text);
            }
            if let Some(name) = arguments.text("name") {
                name.clone_into(&mut project.name);
            }
            if let Some(leader) = leader {
                project.members.retain(|member| *member != leader);
                project.members.insert(0, leader);
            }
            answer(call, id)
        })
        .await
    }))
}

fn set_active(call: &mut Call<'_>, active: bool) -> Result<AcceptedJob, ApiError> {
    let id = project_to_change(call, "id")?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("Project", Some(id))), OperationQueue::Unqueued, move |job| async move {
        let account = job
            .change_as_caller(&arguments, |call| {
                let project = call.model.projects.edit(id).ok_or_else(not_found)?;
                project.active = active;
                Ok(project.account)
            })
            .await?;
        if !active {
            job.core.stop_machines_of(account).await?;
        }
        job.change_as_caller(&arguments, |call| answer(call, id)).await
    }))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = project_to_change(call, "id")?;
    let account = call.model.projects.get(id).ok_or_else(not_found)?.account;
    if call.arguments.boolean("cleanup") != Some(true) && call.model.owns_anything(account) {
        return Err(ApiError::invalid("The project still has resources; delete them, or pass cleanup=true"));
    }
    Ok(AcceptedJob::new(Some(("Project", Some(id))), OperationQueue::Unqueued, move |job| async move {
        job.core.remove_account(account).await?;
        Ok(json!({ "success": true }))
    }))
}

/// Finds an account in the project's domain by its name.
fn account_by_name(call: &Call<'_>, project: Uuid, name: &str) -> Result<Uuid, ApiError> {
    let project = call.model.projects.get(project).ok_or_else(not_found)?;
    let domain = call.model.accounts.get(project.account).and_then(|account| account.domain);
    let account = call.model.account_in(domain, name);
    let account = account.filter(|account| account.project.is_none() && !account.being_removed);
    account
        .map(|account| account.id)
        .ok_or_else(|| ApiError::invalid(format!("Unable to find account {name} in the project's domain")))
}

fn project_member(call: &Call<'_>, project: Uuid, name: &str) -> Result<Uuid, ApiError> {
    let account = account_by_name(call, project, name)?;
    let known = call.model.projects.get(project).is_some_and(|project| project.members.contains(&account));
    let none = || ApiError::invalid(format!("Account {name} is not in the project; add it first"));
    if known { Ok(account) } else { Err(none()) }
}

fn add_member(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = project_to_change(call, "projectid")?;
    let name = call.arguments.text("account").ok_or_else(|| {
        ApiError::invalid("account must be specified: this zone does not support invitations by email")
    })?;
    let account = account_by_name(call, id, name)?;
    Ok(AcceptedJob::new(Some(("Project", Some(id))), OperationQueue::Unqueued, move |job| async move {
        job.core
            .change(|model, _| {
                let project = model.projects.edit(id).ok_or_else(not_found)?;
                if !project.members.contains(&account) {
                    project.members.push(account);
                }
                Ok(json!({ "success": true }))
            })
            .await
    }))
}

fn remove_member(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = project_to_change(call, "projectid")?;
    let account = project_member(call, id, call.arguments.required_text("account")?)?;
    if call.model.projects.get(id).is_some_and(|project| project.members.first() == Some(&account)) {
        return Err(ApiError::invalid("The account that leads the project can't be removed from it"));
    }
    Ok(AcceptedJob::new(Some(("Project", Some(id))), OperationQueue::Unqueued, move |job| async move {
        job.core
            .change(|model, _| {
                let project = model.projects.edit(id).ok_or_else(not_found)?;
                project.members.retain(|member| *member != account);
                Ok(json!({ "success": true }))
            })
            .await
    }))
}

fn list_members(call: &Call<'_>) -> Result<Listing, ApiError> {
    let arguments = call.arguments;
    let project = arguments.id("projectid").and_then(|id| call.model.projects.get(id));
    let project = project.filter(|project| call.may_use(project.account));
    let members = project.into_iter().flat_map(|project| {
        project.members.iter().enumerate().filter_map(move |(number, member)| {
            let role = if number == 0 { "Admin" } else { "Regular" };
            Some((project, call.model.accounts.get(*member)?, role))
        })
    });
    let found = members.filter(|(_, account, role)| {
        call.text_matches("account", &account.name)
            && call.text_matches("role", role)
            && call.keyword_matches(&[&account.name])
    });
    Listing::of("projectaccount", arguments, found, |(project, account, role)| {
        json!({
            "projectid": project.id,
            "project": project.name,
            "account": account.name,
            "accountid": account.id,
            "accounttype": account.kind(),
            "role": role,
        })
    })
}

fn state(model: &Model, project: &Project) -> &'static str {
    match project.active {
        // The project is being deleted.
        _ if model.is_being_removed(project.account) => "Disabled",
        true => "Active",
        false => "Suspended",
    }
}

fn view(view: View<'_>, project: &Project) -> Value {
    let account = view.model.accounts.get(project.account);
    let domain = account.and_then(|account| account.domain);
    let leaders: Vec<Value> = project
        .members
        .first()
        .and_then(|leader| view.model.accounts.get(*leader))
        .map(|leader| json!({ "account": leader.name }))
        .into_iter()
        .collect();
    merge_objects([
        json!({
            "id": project.id,
            "name": project.name,
            "displaytext": project.display_text,
            "domainid": domain.unwrap_or(view.settings.catalogue.domain_id),
            "domain": view.model.domain_name(domain),
            "projectaccountname": account.map(|account| &account.name),
            "owner": leaders,
            "state": state(view.model, project),
            "created": format_time(project.created),
            "tags": view.tags(project.id),
        }),
        machine_counts(view, project.account),
        Value::Object(
            resource_counts(view, &[project.account], |number| limit_of(view, project.account, number))
                .into_iter()
                .filter(|(name, _)| !name.starts_with("project"))
                .collect(),
        ),
    ])
}
