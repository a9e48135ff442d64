//! Resource limits of accounts and domains.

use serde_json::{Value, json};
use uuid::Uuid;

use super::account::limit_of;
use super::call::{Scope, View, merge_objects};
use super::response_fields::{OWNER_FIELDS, ResponseFields};
use super::{Call, Command, CommonParameters, Entity, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{RESOURCE_TYPES, Resource};

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listResourceLimits",
        "Lists the resource limits of an account or a domain",
        &[Parameter::integer("resourcetype"), Parameter::text("resourcetypename")],
        list,
    )
    .with_response(&LIMIT)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::change(
        "updateResourceLimit",
        "Sets a resource limit of an account or a domain",
        &[
            Parameter::integer("resourcetype").required(),
            Parameter::long("max").with_description("-1 for no limit"),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        update,
    )
    .with_response(&LIMIT)
    .for_admins(),
    Command::change(
        "updateResourceCount",
        "Recalculates the resource usage of an account or a domain",
        &[
            Parameter::id("domainid", Entity::Domain).required(),
            Parameter::text("account"),
            Parameter::project(),
            Parameter::integer("resourcetype"),
        ],
        count,
    )
    .with_response(&COUNT)
    .for_admins(),
];

const COUNT: ResponseFields =
    ResponseFields::of(&[OWNER_FIELDS, &["resourcetype", "resourcetypename", "resourcecount"]]);

const LIMIT: ResponseFields =
    ResponseFields::of(&[OWNER_FIELDS, &["resourcetype", "resourcetypename", "max"]]);

/// Owner of a resource limit.
#[derive(Clone, Copy)]
enum LimitOwner {
    Account(Uuid),
    /// A domain. `None` means ROOT.
    Domain(Option<Uuid>),
}

impl LimitOwner {
    /// Returns the named account, else the named domain, else the caller.
    fn of(call: &Call<'_>) -> Result<Self, ApiError> {
        let arguments = call.arguments;
        let named = arguments.text("account").is_some() || arguments.id("projectid").is_some();
        if arguments.id("domainid").is_none() || named {
            return call.owner().map(Self::Account);
        }
        let domain = call.named_domain();
        if call.may_read_domain(domain) { Ok(Self::Domain(domain)) } else { Err(ApiError::not_owner()) }
    }
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let alone = call.arguments.text("account").is_none() && call.arguments.id("domainid").is_some();
    let limit_owner = if alone { LimitOwner::of(call)? } else { LimitOwner::Account(listed_account(call)?) };
    let wanted = call.arguments.integer("resourcetype");
    let found = RESOURCE_TYPES.into_iter().filter_map(|(number, name, _)| {
        let by_name = call.text_matches("resourcetypename", name);
        (wanted.is_none_or(|wanted| wanted == i64::from(number)) && by_name).then_some(number)
    });
    Listing::of("resourcelimit", call.arguments, found, |number| view(call.view(), limit_owner, number))
}

/// Account whose limits are listed: the named one, or the caller.
fn listed_account(call: &Call<'_>) -> Result<Uuid, ApiError> {
    Ok(match call.scope()? {
        Scope::Account(account) => account,
        Scope::Several(_) | Scope::Everyone => call.caller.account,
    })
}

fn update(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let limit_owner = LimitOwner::of(call)?;
    check_may_limit(call, limit_owner)?;
    let number = call.arguments.integer("resourcetype").unwrap_or(-1);
    let known = RESOURCE_TYPES.into_iter().find(|(known, ..)| i64::from(*known) == number);
    let (number, ..) = known.ok_or_else(|| ApiError::invalid("Please specify a valid resource type"))?;
    let max = call.arguments.integer("max").unwrap_or(-1).max(-1);
    let limits = match limit_owner {
        LimitOwner::Account(account) => call.model.accounts.edit(account).map(|account| &mut account.limits),
        LimitOwner::Domain(domain) => {
            domain.and_then(|domain| call.model.domains.edit(domain)).map(|domain| &mut domain.limits)
        }
    };
    if let Some(limits) = limits {
        limits.insert(number, max);
    }
    Ok(json!({ "resourcelimit": view(call.view(), limit_owner, number) }))
}

/// Checks that the caller may set a limit. Root admins may set all except those of ROOT. Domain admins may set those in
/// their domain, but not of the domain itself or of their own account.
fn check_may_limit(call: &Call<'_>, whose: LimitOwner) -> Result<(), ApiError> {
    let own = call.model.accounts.get(call.caller.account).and_then(|account| account.domain);
    match whose {
        LimitOwner::Domain(None) => Err(ApiError::permission("Cannot update resource limit for ROOT domain")),
        LimitOwner::Domain(domain) if !call.caller.root_admin && domain == own => {
            Err(ApiError::permission("Cannot update resource limit for the caller's own domain"))
        }
        LimitOwner::Account(account) if !call.caller.root_admin && account == call.caller.account => {
            Err(ApiError::permission("Unable to update resource limit for your own account"))
        }
        _ => Ok(()),
    }
}

// Counts are always computed, so there is nothing to update.
fn count(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let limit_owner = LimitOwner::of(call)?;
    let wanted = call.arguments.integer("resourcetype");
    let counts: Vec<Value> = Resource::ALL
        .into_iter()
        .filter(|resource| wanted.is_none_or(|wanted| wanted == i64::from(resource.number())))
        .map(|resource| {
            let used = match limit_owner {
                LimitOwner::Account(account) => call.model.usage(account, resource),
                LimitOwner::Domain(domain) => call.model.domain_usage(domain, resource),
            };
            merge_objects([
                json!({
                    "resourcetype": resource.number().to_string(),
                    "resourcetypename": resource.name(),
                    "resourcecount": used,
                }),
                owner(call.view(), limit_owner),
            ])
        })
        .collect();
    if counts.is_empty() {
        return Err(ApiError::invalid("Please specify a valid resource type"));
    }
    Ok(json!({ "count": counts.len(), "resourcecount": counts }))
}

fn owner(view: View<'_>, whose: LimitOwner) -> Value {
    match whose {
        LimitOwner::Account(account) => view.ownership(account),
        LimitOwner::Domain(domain) => view.domain(domain),
    }
}

fn view(view: View<'_>, whose: LimitOwner, number: u8) -> Value {
    let (_, name, _) = RESOURCE_TYPES[usize::from(number)];
    let max = match whose {
        LimitOwner::Account(account) => limit_of(view, account, number),
        LimitOwner::Domain(domain) => view.model.domain_limit(domain, number, &view.settings.config.limits),
    };
    merge_objects([
        json!({ "resourcetype": number.to_string(), "resourcetypename": name, "max": max }),
        owner(view, whose),
    ])
}
