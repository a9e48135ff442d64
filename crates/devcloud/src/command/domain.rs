//! Domains, and the roles of accounts.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use uuid::Uuid;

use super::account::{COUNTS, PROJECT_COUNTS};
use super::call::{View, format_time, merge_objects};
use super::response_fields::ResponseFields;
use super::{AcceptedJob, Call, Command, CommonParameters, Entity, JobKind, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{Domain, Entity as _, Model};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listDomains",
        "Lists domains",
        &[Parameter::id("id", Entity::Domain), Parameter::text("name"), Parameter::integer("level")],
        |call| list(call, false),
    )
    .with_response(&DOMAIN)
    .for_admins()
    .with_common_parameters(CommonParameters::Tagged),
    Command::list(
        "listDomainChildren",
        "Lists the subdomains of a domain",
        &[
            Parameter::id("id", Entity::Domain),
            Parameter::text("name"),
            Parameter::boolean("listall"),
            Parameter::boolean("isrecursive"),
        ],
        |call| list(call, true),
    )
    .with_response(&DOMAIN)
    .for_admins()
    .with_common_parameters(CommonParameters::Paged),
    Command::change(
        "createDomain",
        "Creates a subdomain",
        &[
            Parameter::text("name").required(),
            Parameter::id("parentdomainid", Entity::Domain),
            Parameter::text("networkdomain"),
        ],
        create,
    )
    .with_response(&DOMAIN)
    .for_admins(),
    Command::change(
        "updateDomain",
        "Changes a domain's name and network domain",
        &[
            Parameter::id("id", Entity::Domain).required(),
            Parameter::text("name"),
            Parameter::text("networkdomain"),
        ],
        update,
    )
    .with_response(&DOMAIN)
    .for_admins(),
    Command::job(
        "deleteDomain",
        "Deletes an empty domain, or with cleanup a domain and its contents",
        JobKind::new("admin.domain.DeleteDomainCmd"),
        &[Parameter::id("id", Entity::Domain).required(), Parameter::boolean("cleanup")],
        delete,
    )
    .for_admins(),
    Command::list(
        "listRoles",
        "Lists the roles of accounts",
        &[Parameter::id("id", Entity::Role), Parameter::text("name"), Parameter::text("type")],
        list_roles,
    )
    .with_response(&ROLE)
    .with_common_parameters(CommonParameters::Paged)
    .for_admins(),
];

const DOMAIN: ResponseFields = ResponseFields::of(&[
    &[
        "id",
        "name",
        "level:integer",
        "parentdomainid",
        "parentdomainname",
        "haschild",
        "networkdomain",
        "path",
    ],
    &["state", "created", "hasannotations"],
    COUNTS,
    PROJECT_COUNTS,
]);

const ROLE: ResponseFields =
    ResponseFields::of(&[&["id", "name", "type", "description", "isdefault", "ispublic", "state"]]);

/// Id of a domain. `None` means ROOT.
type DomainId = Option<Uuid>;

fn domain_id(call: &Call<'_>, id: Uuid) -> DomainId {
    Some(id).filter(|id| *id != call.catalogue().domain_id)
}

/// Domain of the caller.
fn caller_domain(call: &Call<'_>) -> DomainId {
    call.model.accounts.get(call.caller.account).and_then(|account| account.domain)
}

fn list(call: &Call<'_>, children: bool) -> Result<Listing, ApiError> {
    let arguments = call.arguments;
    let wanted = arguments.id("id").map(|id| domain_id(call, id));
    let everything =
        arguments.boolean("listall") == Some(true) || arguments.boolean("isrecursive") == Some(true);
    let all = std::iter::once(None).chain(call.model.domains.iter().map(|domain| Some(domain.id)));
    let found = all.filter(|domain| {
        let below = |top: DomainId| match everything {
            true => *domain != top && call.model.domain_contains(top, *domain),
            false => domain.is_some_and(|id| call.model.domains.get(id).is_some_and(|it| it.parent == top)),
        };
        let meant = match (children, wanted) {
            (true, top) => below(top.unwrap_or_else(|| caller_domain(call))),
            (false, Some(wanted)) => *domain == wanted,
            (false, None) => {
                arguments.boolean("listall") != Some(false) && call.caller.root_admin
                    || call.model.domain_contains(caller_domain(call), *domain)
            }
        };
        let name = call.model.domain_name(*domain);
        meant
            && call.may_read_domain(*domain)
            && call.name_matches(name)
            && call.keyword_matches(&[name])
            && arguments
                .integer("level")
                .is_none_or(|level| usize::try_from(level).ok() == Some(call.model.domain_level(*domain)))
    });
    Listing::of("domain", arguments, found, |domain| view(call.view(), domain))
}

fn check_may_change(call: &Call<'_>, domain: DomainId) -> Result<(), ApiError> {
    let reach = call.caller.root_admin
        || call.caller.domain_admin.is_some_and(|top| call.model.domain_contains(top, domain));
    if reach { Ok(()) } else { Err(ApiError::not_owner()) }
}

fn check_name_is_free(call: &Call<'_>, parent: DomainId, name: &str) -> Result<(), ApiError> {
    let taken = call
        .model
        .domains
        .iter()
        .any(|domain| domain.parent == parent && domain.name.eq_ignore_ascii_case(name));
    if taken {
        return Err(ApiError::invalid(format!(
            "Domain with name {name} already exists for the parent {}",
            call.model.domain_name(parent)
        )));
    }
    Ok(())
}

fn create(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let parent = match call.arguments.id("parentdomainid") {
        Some(parent) => domain_id(call, parent),
        None => caller_domain(call),
    };
    check_may_change(call, parent)?;
    let name = call.arguments.required_text("name")?.to_owned();
    check_name_is_free(call, parent, &name)?;
    let network_domain = call.arguments.changed_network_domain(None)?;
    let id = call.model.next_id();
    let domain = Domain {
        number: call.model.next_number(),
        id,
        name,
        parent,
        network_domain,
        created: call.now,
        limits: BTreeMap::new(),
    };
    call.model.domains.insert(domain);
    Ok(json!({ "domain": view(call.view(), Some(id)) }))
}

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find the domain")
}

fn update(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = call.arguments.required_id("id")?;
    let domain = domain_id(call, id);
    check_may_change(call, domain)?;
    let before = call.model.domains.get(id).ok_or_else(not_found)?;
    let name = call.arguments.text("name").filter(|name| !name.eq_ignore_ascii_case(&before.name));
    if let Some(name) = name {
        check_name_is_free(call, before.parent, name)?;
    }
    let network_domain = call.arguments.changed_network_domain(before.network_domain.as_ref())?;
    let edited = call.model.domains.edit(id).ok_or_else(not_found)?;
    if let Some(name) = name {
        name.clone_into(&mut edited.name);
    }
    edited.network_domain = network_domain;
    Ok(json!({ "domain": view(call.view(), domain) }))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = call.arguments.required_id("id")?;
    let domain = domain_id(call, id);
    check_may_change(call, domain)?;
    if domain.is_none() || domain == caller_domain(call) {
        return Err(ApiError::permission("ROOT and the caller's own domain can't be deleted"));
    }
    let cleanup = call.arguments.boolean("cleanup") == Some(true);
    Ok(AcceptedJob::new(Some(("Domain", Some(id))), OperationQueue::Unqueued, move |job| async move {
        let core = &job.core;
        loop {
            // The check for remaining accounts and the removal are in one transaction.
            let left = core.change(|model, _| remove_if_empty(model, id, cleanup)).await?;
            if left.is_empty() {
                break;
            }
            for account in left {
                core.remove_account(account).await?;
            }
        }
        Ok(json!({ "success": true }))
    }))
}

/// Removes a domain and its subdomains if they contain no accounts. Otherwise returns these accounts, those of projects
/// before the accounts that lead the projects.
fn remove_if_empty(model: &mut Model, id: Uuid, with_all: bool) -> Result<Vec<Uuid>, ApiError> {
    let inside = model.domains.ids_where(|inner| model.domain_contains(Some(id), Some(inner.id)));
    let accounts = model.accounts.iter().filter(|account| model.domain_contains(Some(id), account.domain));
    let mut accounts: Vec<_> = accounts.map(|account| (account.project.is_none(), account.id)).collect();
    if model.networks.iter().filter_map(|network| network.sharing_domain()?.id).any(|id| inside.contains(&id))
    {
        return Err(ApiError::internal(
            "Failed to delete domain; it has a shared network. Delete that network first",
        ));
    }
    if !with_all && (inside.len() > 1 || !accounts.is_empty()) {
        return Err(ApiError::internal(
            "Failed to delete domain; it has accounts or domains in it. Pass cleanup=true to remove them too",
        ));
    }
    if accounts.is_empty() {
        for domain in inside {
            model.domains.remove(domain);
            model.mark_removed(domain, Domain::KIND);
        }
    }
    accounts.sort_unstable();
    Ok(accounts.into_iter().map(|(_, id)| id).collect())
}

fn view(view: View<'_>, domain: Option<Uuid>) -> Value {
    let root = view.settings.catalogue.domain_id;
    let known = domain.and_then(|domain| view.model.domains.get(domain));
    let parent = known.map(|known| known.parent);
    let accounts =
        view.model.accounts.iter().filter(|account| view.model.domain_contains(domain, account.domain));
    let accounts: Vec<Uuid> = accounts.map(|account| account.id).collect();
    merge_objects([
        json!({
            "id": domain.unwrap_or(root),
            "name": view.model.domain_name(domain),
            "level": view.model.domain_level(domain),
            "parentdomainid": parent.map(|parent| parent.unwrap_or(root)),
            "parentdomainname": parent.map(|parent| view.model.domain_name(parent)),
            "haschild": view.model.domains.iter().any(|inner| inner.parent == domain),
            "networkdomain": known.and_then(|known| known.network_domain.as_ref()),
            "path": view.model.domain_path(domain),
            "state": "Active",
            "created": format_time(known.map_or(view.settings.catalogue.created, |known| known.created)),
            "hasannotations": false,
        }),
        Value::Object(super::account::resource_counts(view, &accounts, |number| {
            view.model.domain_limit(domain, number, &view.settings.config.limits)
        })),
    ])
}

fn list_roles(call: &Call<'_>) -> Result<Listing, ApiError> {
    let found = call.catalogue().roles().filter(|role| {
        call.id_matches(role.id)
            && call.name_matches(role.name)
            && call.keyword_matches(&[role.name])
            && call.text_matches("type", role.kind)
    });
    Listing::of("role", call.arguments, found, |role| {
        json!({
            "id": role.id,
            "name": role.name,
            "type": role.kind,
            "description": format!("Default {} role", role.name.to_lowercase()),
            "isdefault": true,
            "ispublic": true,
            "state": "enabled",
        })
    })
}
