//! Context of a command: caller, arguments and the state of the zone.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde_json::{Value, json};
use uuid::Uuid;

use super::{Arguments, GeneratedKey};
use crate::catalogue::Catalogue;
use crate::error::ApiError;
use crate::model::{Model, Resource};
use crate::zone_core::{ServerState, Settings};

/// Authenticated caller of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Caller {
    pub(crate) account: Uuid,
    pub(crate) name: String,
    pub(crate) user: Uuid,
    pub(crate) root_admin: bool,
    /// Domain that the caller administers, if it is a domain admin. The inner `None` means ROOT.
    pub(crate) domain_admin: Option<Option<Uuid>>,
}

/// A running command, which holds the lock of the zone.
pub(crate) struct Call<'a> {
    pub(crate) model: &'a mut Model,
    pub(crate) settings: &'a Settings,
    pub(crate) caller: &'a Caller,
    pub(crate) arguments: &'a Arguments,
    pub(crate) now: Timestamp,
    /// Networks whose routers have to be updated before the response is sent.
    pub(crate) routers_to_refresh: Vec<Uuid>,
    /// Templates to download after the change is saved.
    pub(crate) templates_to_fetch: Vec<Uuid>,
    /// State of the API server that received the call.
    pub(crate) server: ServerState<'a>,
    /// New RSA key, for a command that requires one.
    pub(crate) generated_key: Option<GeneratedKey>,
}

/// State needed to render a response.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    pub(crate) model: &'a Model,
    pub(crate) settings: &'a Settings,
    pub(crate) root_admin: bool,
    /// Account that receives the response.
    pub(crate) account: Uuid,
}

/// Accounts whose resources a list shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    Account(Uuid),
    Several(BTreeSet<Uuid>),
    Everyone,
}

impl Scope {
    pub(crate) fn includes(&self, owner: Uuid) -> bool {
        match self {
            Self::Account(account) => *account == owner,
            Self::Several(accounts) => accounts.contains(&owner),
            Self::Everyone => true,
        }
    }
}

/// Returns whether a caller may read and change the resources of an account. Users may use their own account and their
/// projects, domain admins also the accounts in their domain, root admins all.
pub(crate) fn may_use(model: &Model, caller: &Caller, owner: Uuid) -> bool {
    if caller.root_admin || owner == caller.account {
        return true;
    }
    let Some(owner) = model.accounts.get(owner) else { return false };
    let in_project = model.project_of(owner).is_some_and(|project| project.members.contains(&caller.account));
    in_project || caller.domain_admin.is_some_and(|domain| model.domain_contains(domain, owner.domain))
}

impl Call<'_> {
    pub(crate) fn view(&self) -> View<'_> {
        View {
            model: self.model,
            settings: self.settings,
            root_admin: self.caller.root_admin,
            account: self.caller.account,
        }
    }

    pub(crate) fn catalogue(&self) -> &Catalogue {
        &self.settings.catalogue
    }

    /// Returns the accounts whose resources this list command shows. Normal users always see only their own. Admins see
    /// their own, or all with `listall` or an id. `projectid` selects a project, or all projects of the caller.
    pub(crate) fn scope(&self) -> Result<Scope, ApiError> {
        let arguments = self.arguments;
        if arguments.integer("projectid") == Some(-1) {
            let all = self.model.projects.iter();
            let mine = all
                .filter(|project| self.caller.root_admin || project.members.contains(&self.caller.account));
            let own = (arguments.boolean("listall") == Some(true)).then_some(self.caller.account);
            return Ok(Scope::Several(mine.map(|project| project.account).chain(own).collect()));
        }
        if let Some(project) = arguments.id("projectid") {
            if arguments.text("account").is_some() {
                return Err(ApiError::invalid("Account and projectId can't be specified together"));
            }
            return Ok(Scope::Account(self.project_account(project)?));
        }
        if let Some(name) = arguments.text("account") {
            let domain = self.named_domain();
            let account = self.model.account_in(domain, name).ok_or_else(|| {
                ApiError::invalid(format!(
                    "could not find account {name} in domain {}",
                    self.model.domain_name(domain)
                ))
            })?;
            self.check_may_use(account.id)?;
            return Ok(Scope::Account(account.id));
        }
        if let Some(domain) = arguments.id("domainid") {
            return self.scope_of_domain(domain);
        }
        let by_id = arguments.id("id").is_some() || arguments.ids("ids").is_some();
        let everyone = arguments.boolean("listall") == Some(true);
        if self.caller.root_admin && (by_id || (everyone && self.model.projects.len() == 0)) {
            return Ok(Scope::Everyone);
        }
        let admin = self.caller.root_admin || self.caller.domain_admin.is_some();
        // Normal users have to pass `projectid` to find a resource of a project, even by its id.
        if by_id && admin {
            let usable = self.model.accounts.iter().filter(|account| self.may_use(account.id));
            return Ok(Scope::Several(usable.map(|account| account.id).collect()));
        }
        if admin && everyone {
            let usable = self.model.accounts.iter();
            let usable = usable.filter(|account| account.project.is_none() && self.may_use(account.id));
            return Ok(Scope::Several(usable.map(|account| account.id).collect()));
        }
        Ok(Scope::Account(self.caller.account))
    }

    /// Returns the accounts of the requested domain, with `isrecursive` also those of its subdomains. Normal users
    /// still see only their own account.
    fn scope_of_domain(&self, domain: Uuid) -> Result<Scope, ApiError> {
        let domain = Some(domain).filter(|domain| *domain != self.catalogue().domain_id);
        if !self.may_read_domain(domain) {
            return Err(ApiError::not_owner());
        }
        if !self.caller.root_admin && self.caller.domain_admin.is_none() {
            return Ok(Scope::Account(self.caller.account));
        }
        let recursive = self.arguments.boolean("isrecursive") == Some(true);
        let inside = self.model.accounts.iter().filter(|account| {
            account.project.is_none()
                && (account.domain == domain
                    || (recursive && self.model.domain_contains(domain, account.domain)))
        });
        Ok(Scope::Several(inside.map(|account| account.id).collect()))
    }

    /// Returns whether the caller may list resources of a domain. Root admins may use all domains, domain admins their
    /// own and its subdomains, users only the domain they are in.
    pub(crate) fn may_read_domain(&self, domain: Option<Uuid>) -> bool {
        self.caller.root_admin
            || self.caller.domain_admin.is_some_and(|top| self.model.domain_contains(top, domain))
            || self.model.accounts.get(self.caller.account).is_some_and(|own| own.domain == domain)
    }

    /// Account that owns the resources of a project.
    fn project_account(&self, id: Uuid) -> Result<Uuid, ApiError> {
        let project = self.model.projects.get(id);
        let project =
            project.ok_or_else(|| ApiError::invalid(format!("Unable to find project by id {id}")))?;
        if !self.may_use(project.account) {
            return Err(ApiError::permission(format!(
                "Account {} can't access project id={id}",
                self.caller.name
            )));
        }
        Ok(project.account)
    }

    /// Domain named by `domainid`, or the domain of the caller.
    pub(crate) fn named_domain(&self) -> Option<Uuid> {
        match self.arguments.id("domainid") {
            Some(domain) => Some(domain).filter(|domain| *domain != self.catalogue().domain_id),
            None => self.model.accounts.get(self.caller.account).and_then(|account| account.domain),
        }
    }

    /// Returns the owner of a new resource: the caller, a project, or another account that an admin names.
    pub(crate) fn owner(&self) -> Result<Uuid, ApiError> {
        if let Some(project) = self.arguments.id("projectid") {
            let account = self.project_account(project)?;
            let active = self.model.projects.get(project).is_some_and(|project| project.active);
            let leaving = self.model.is_being_removed(account);
            if !active || leaving {
                let state = if leaving { "Disabled" } else { "Suspended" };
                return Err(ApiError::permission(format!(
                    "Can't add resources to the project with specified projectId in state={state} as it's no longer active"
                ))
                .with_resource(project, "projectId"));
            }
            return Ok(account);
        }
        let Some(name) = self.arguments.text("account") else { return Ok(self.caller.account) };
        if self.arguments.id("domainid").is_none() {
            return Err(ApiError::invalid("account and domainid must be specified together"));
        }
        let domain = self.named_domain();
        let account = self.model.account_in(domain, name).filter(|account| !account.being_removed);
        let account = account.ok_or_else(|| {
            let domain = self.model.domain_name(domain);
            ApiError::invalid(format!("Unable to find account {name} in domain {domain}"))
        })?;
        self.check_may_use(account.id)?;
        Ok(account.id)
    }

    /// Returns whether the caller may read and change resources of this owner.
    pub(crate) fn may_use(&self, owner: Uuid) -> bool {
        may_use(self.model, self.caller, owner)
    }

    /// Refuses the call if the caller may not use resources of this owner.
    pub(crate) fn check_may_use(&self, owner: Uuid) -> Result<(), ApiError> {
        if self.may_use(owner) { Ok(()) } else { Err(ApiError::not_owner()) }
    }

    /// Returns whether `name` is absent or equal, ignoring case like the server's database.
    pub(crate) fn name_matches(&self, name: &str) -> bool {
        self.text_matches("name", name)
    }

    /// Returns whether a text parameter is absent or equal, ignoring case like the server's database.
    pub(crate) fn text_matches(&self, parameter: &str, value: &str) -> bool {
        self.arguments.text(parameter).is_none_or(|wanted| wanted.eq_ignore_ascii_case(value))
    }

    /// Returns whether a text parameter is absent or part of the value, ignoring case.
    pub(crate) fn text_contains(&self, parameter: &str, value: &str) -> bool {
        let part = self.arguments.text(parameter).map(str::to_lowercase);
        part.is_none_or(|part| value.to_lowercase().contains(&part))
    }

    /// Returns whether `keyword` is absent or part of one of these texts, ignoring case.
    pub(crate) fn keyword_matches(&self, texts: &[&str]) -> bool {
        let Some(keyword) = self.arguments.text("keyword") else { return true };
        let keyword = keyword.to_lowercase();
        texts.iter().any(|text| text.to_lowercase().contains(&keyword))
    }

    /// Returns whether a resource has one of the tags in the `tags` parameter.
    pub(crate) fn tags_match(&self, resource: Uuid) -> bool {
        let wanted = self.arguments.map("tags");
        let has = |tag: &BTreeMap<String, String>| {
            let set = self.model.tags.get(resource);
            set.is_some_and(|set| {
                set.tags.iter().any(|(key, value)| {
                    tag.get("key").is_none_or(|wanted| wanted == key)
                        && tag.get("value").is_none_or(|wanted| wanted == value)
                })
            })
        };
        wanted.is_empty() || wanted.iter().any(has)
    }

    /// Checks that an account may use this additional amount of a resource.
    pub(crate) fn check_limit(&self, account: Uuid, resource: Resource, more: i64) -> Result<(), ApiError> {
        self.model.check_limit(account, (resource, more), &self.settings.config.limits).map_err(|error| {
            let owner = self.model.accounts.get(account).filter(|_| resource == Resource::PublicAddresses);
            owner.map_or(error, |owner| ApiError::address_limit(&owner.name))
        })
    }
}

impl View<'_> {
    /// Amount of a resource that an account uses.
    pub(crate) fn usage(&self, account: Uuid, resource: Resource) -> i64 {
        self.model.usage(account, resource)
    }

    /// Fields of every resource with an owner: account or project, and domain.
    pub(crate) fn ownership(&self, account: Uuid) -> Value {
        let owner = self.model.accounts.get(account);
        let project = owner.and_then(|owner| self.model.project_of(owner));
        merge_objects([
            match project {
                Some(project) => json!({ "project": project.name, "projectid": project.id }),
                None => json!({ "account": owner.map(|owner| &owner.name) }),
            },
            self.domain(owner.and_then(|owner| owner.domain)),
        ])
    }

    /// Fields that name a domain.
    pub(crate) fn domain(&self, domain: Option<Uuid>) -> Value {
        json!({
            "domainid": domain.unwrap_or(self.settings.catalogue.domain_id),
            "domain": self.model.domain_name(domain),
            "domainpath": self.model.domain_path(domain),
        })
    }

    /// Fields that name the zone.
    pub(crate) fn zone(&self) -> Value {
        json!({ "zoneid": self.settings.catalogue.zone_id, "zonename": self.settings.catalogue.zone_name })
    }

    /// Renders the tags of a resource.
    pub(crate) fn tags(&self, resource: Uuid) -> Value {
        let Some(set) = self.model.tags.get(resource) else { return json!([]) };
        set.tags.iter().map(|(key, value)| super::tag::view(*self, set, key, value)).collect()
    }
}

/// Merges several objects into one, and removes fields without a value.
pub(crate) fn merge_objects<const N: usize>(parts: [Value; N]) -> Value {
    let mut merged = serde_json::Map::new();
    for part in parts {
        if let Value::Object(part) = part {
            merged.extend(part.into_iter().filter(|(_, value)| !value.is_null()));
        }
    }
    Value::Object(merged)
}

/// Removes fields from an object, or from each object of an array.
pub(crate) fn without_fields(mut object: Value, names: &[&str]) -> Value {
    match &mut object {
        Value::Object(fields) => fields.retain(|name, _| !names.contains(&name.as_str())),
        Value::Array(several) => {
            for one in several {
                *one = without_fields(one.take(), names);
            }
        }
        _ => {}
    }
    object
}

/// Formats a time like the CloudStack API.
pub(crate) fn format_time(time: Timestamp) -> String {
    time.strftime("%Y-%m-%dT%H:%M:%S+0000").to_string()
}
