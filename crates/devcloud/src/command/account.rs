//! Accounts.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use uuid::Uuid;

use super::call::{View, format_time, merge_objects};
use super::response_fields::ResponseFields;
use super::{AcceptedJob, Call, Command, CommonParameters, Entity, JobKind, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{Account, AccountState, ApiKeyAccess, MachineState, RESOURCE_TYPES, Resource};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listAccounts",
        "Lists accounts with their resource usage and limits",
        &[
            Parameter::id("id", Entity::Account),
            Parameter::text("name"),
            Parameter::integer("accounttype"),
            Parameter::text("state"),
        ],
        list,
    )
    .with_response(&ACCOUNT)
    .with_common_parameters(CommonParameters::Domain),
    Command::change(
        "createAccount",
        "Creates an account with its first user",
        &[
            Parameter::text("username").required(),
            Parameter::text("password").required(),
            Parameter::text("email").required(),
            Parameter::text("firstname").required(),
            Parameter::text("lastname").required(),
            Parameter::text("account"),
            Parameter::integer("accounttype")
                .with_description("0 for a user (the default), 1 for a root admin, 2 for a domain admin"),
            Parameter::id("roleid", Entity::Role),
            Parameter::id("domainid", Entity::Domain),
            Parameter::text("networkdomain"),
            Parameter::text("timezone"),
        ],
        create,
    )
    .with_response(&ACCOUNT)
    .for_admins(),
    Command::change(
        "updateAccount",
        "Changes an account's name or role",
        &[
            Parameter::id("id", Entity::Account),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::text("newname"),
            Parameter::text("apikeyaccess")
                .with_description("Enabled, Disabled or Inherit (root admins only)"),
            Parameter::text("networkdomain"),
            Parameter::id("roleid", Entity::Role),
        ],
        update,
    )
    .with_response(&ACCOUNT)
    .for_admins(),
    Command::change(
        "enableAccount",
        "Enables a disabled or locked account",
        &[
            Parameter::id("id", Entity::Account),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
        ],
        |call| set_state(call, AccountState::Enabled),
    )
    .with_response(&ACCOUNT)
    .for_admins(),
    Command::change(
        "lockAccount",
        "Locks an account: its users cannot send calls",
        &[Parameter::text("account").required(), Parameter::id("domainid", Entity::Domain).required()],
        |call| set_state(call, AccountState::Locked),
    )
    .with_response(&ACCOUNT)
    .for_admins(),
    Command::job(
        "disableAccount",
        "Disables an account and stops its machines, or only locks it",
        JobKind::new("admin.account.DisableAccountCmd"),
        &[
            Parameter::boolean("lock").required(),
            Parameter::id("id", Entity::Account),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
        ],
        disable,
    )
    .with_response(&ACCOUNT)
    .for_admins(),
    Command::job(
        "deleteAccount",
        "Deletes an account with all its resources",
        JobKind::new("admin.account.DeleteAccountCmd"),
        &[Parameter::id("id", Entity::Account).required()],
        delete,
    )
    .for_admins(),
];

/// Fields with the limit, the usage and the available amount of each resource type.
pub(super) const COUNTS: &[&str] = &[
    "vmlimit",
    "vmtotal",
    "vmavailable",
    "iplimit",
    "iptotal",
    "ipavailable",
    "volumelimit",
    "volumetotal",
    "volumeavailable",
    "snapshotlimit",
    "snapshottotal",
    "snapshotavailable",
    "templatelimit",
    "templatetotal",
    "templateavailable",
    "networklimit",
    "networktotal",
    "networkavailable",
    "vpclimit",
    "vpctotal",
    "vpcavailable",
    "cpulimit",
    "cputotal",
    "cpuavailable",
    "memorylimit",
    "memorytotal",
    "memoryavailable",
    "primarystoragelimit",
    "primarystoragetotal",
    "primarystorageavailable",
    "secondarystoragelimit",
    "secondarystoragetotal",
    "secondarystorageavailable",
    "backuplimit",
    "backuptotal",
    "backupavailable",
    "backupstoragelimit",
    "backupstoragetotal",
    "backupstorageavailable",
    "bucketlimit",
    "buckettotal",
    "bucketavailable",
    "gpulimit",
    "gputotal",
    "gpuavailable",
    "objectstoragelimit",
    "objectstoragetotal",
    "objectstorageavailable",
];

/// The same fields for projects. Responses about projects do not have them.
pub(super) const PROJECT_COUNTS: &[&str] = &["projectlimit", "projecttotal", "projectavailable"];

/// Response fields of an account.
const ACCOUNT: ResponseFields = ResponseFields::of(&[
    &["id", "name", "accounttype", "roleid", "roletype", "rolename", "domainid", "domain", "domainpath"],
    COUNTS,
    PROJECT_COUNTS,
    &["vmstopped", "vmrunning", "state", "created", "networkdomain", "user", "isdefault", "groups"],
    &["apikeyaccess:apikeyaccess"],
])
.with_nested(&[("user", &super::user::USER)]);

/// Lists the accounts that the caller may see. Users see only their own account. Admins see all accounts they may use
/// if they pass `listall`, an id or a name.
pub(super) fn visible_accounts<'a>(call: &'a Call<'_>) -> impl Iterator<Item = &'a Account> {
    let admin = call.caller.root_admin || call.caller.domain_admin.is_some();
    let all = admin
        && (call.arguments.boolean("listall") == Some(true)
            || call.arguments.id("id").is_some()
            || call.arguments.id("domainid").is_some()
            || ["name", "username", "account"].iter().any(|name| call.arguments.text(name).is_some()));
    let root = call.catalogue().domain_id;
    let recursive = call.arguments.boolean("isrecursive") == Some(true);
    let domain = call.arguments.id("domainid").map(|domain| Some(domain).filter(|domain| *domain != root));
    call.model.accounts.iter().filter(move |account| {
        account.project.is_none()
            && (account.id == call.caller.account || (all && call.may_use(account.id)))
            && domain.is_none_or(|domain| {
                account.domain == domain || (recursive && call.model.domain_contains(domain, account.domain))
            })
    })
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let kind = call.arguments.integer("accounttype");
    let found = visible_accounts(call).filter(|account| {
        call.id_matches(account.id)
            && call.name_matches(&account.name)
            && call.keyword_matches(&[&account.name])
            && kind.is_none_or(|kind| kind == account.kind())
            && call
                .arguments
                .text("state")
                .is_none_or(|state| state.eq_ignore_ascii_case(account.state.name()))
    });
    Listing::of("account", call.arguments, found, |account| view(call.view(), account))
}

/// Returns the requested account type, and checks that the caller may assign it.
fn requested_kind(call: &Call<'_>, before: i64) -> Result<i64, ApiError> {
    let role = call.arguments.id("roleid");
    let role = role.and_then(|id| call.catalogue().roles().find(|role| role.id == id));
    let kind = match (role, call.arguments.integer("accounttype")) {
        (Some(role), _) => role.account_kind,
        (None, Some(kind)) => kind,
        (None, None) => before,
    };
    if !(0..=2).contains(&kind) {
        return Err(ApiError::invalid(format!("Invalid account type {kind}: use 0, 1 or 2")));
    }
    if kind == 1 && !call.caller.root_admin {
        return Err(ApiError::permission(format!(
            "Account {} can't create accounts with more rights than its own",
            call.caller.name
        )));
    }
    Ok(kind)
}

fn check_name_is_free(call: &Call<'_>, domain: Option<Uuid>, name: &str) -> Result<(), ApiError> {
    match call.model.account_in(domain, name) {
        Some(_) => Err(ApiError::invalid(format!("The specified account: {name} already exists"))),
        None => Ok(()),
    }
}

fn create(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let arguments = call.arguments;
    let domain = call.named_domain();
    if call.caller.domain_admin.is_some_and(|own| !call.model.domain_contains(own, domain)) {
        return Err(ApiError::not_owner());
    }
    let name = arguments.text("account").unwrap_or(arguments.required_text("username")?).to_owned();
    check_name_is_free(call, domain, &name)?;
    let kind = requested_kind(call, 0)?;
    let user = super::user::from_arguments(call, domain)?;
    let account = Account {
        api_key_access: ApiKeyAccess::Inherit,
        number: call.model.next_number(),
        id: call.model.next_id(),
        name,
        root_admin: kind == 1,
        domain_admin: kind == 2,
        domain,
        state: AccountState::Enabled,
        being_removed: false,
        project: None,
        network_domain: arguments.changed_network_domain(None)?,
        created: call.now,
        limits: BTreeMap::new(),
        users: vec![user],
    };
    let id = account.id;
    call.model.accounts.insert(account);
    call.model.default_security_group(id);
    answer(call, id)
}

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find account by id or by name in the domain")
}

fn answer(call: &Call<'_>, id: Uuid) -> Result<Value, ApiError> {
    let account = call.model.accounts.get(id).ok_or_else(not_found)?;
    Ok(json!({ "account": view(call.view(), account) }))
}

/// Finds the account by `id`, or by `account` and `domainid`, and checks that the caller may change it.
fn requested_account(call: &Call<'_>) -> Result<Uuid, ApiError> {
    let account = match (call.arguments.id("id"), call.arguments.text("account")) {
        (Some(id), _) => call.model.accounts.get(id),
        (None, Some(name)) => call.model.account_in(call.named_domain(), name),
        (None, None) => None,
    };
    let account = account.filter(|account| account.project.is_none()).ok_or_else(not_found)?;
    call.check_may_use(account.id)?;
    Ok(account.id)
}

fn update(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = requested_account(call)?;
    let account = call.model.accounts.get(id).ok_or_else(not_found)?;
    let kind = requested_kind(call, account.kind())?;
    let name = call.arguments.text("newname");
    if let Some(name) = name.filter(|name| !name.eq_ignore_ascii_case(&account.name)) {
        check_name_is_free(call, account.domain, name)?;
    }
    let access = super::user::requested_key_access(call)?;
    let domain = call.arguments.changed_network_domain(account.network_domain.as_ref())?;
    let account = call.model.accounts.edit(id).ok_or_else(not_found)?;
    if let Some(name) = name {
        name.clone_into(&mut account.name);
    }
    account.network_domain = domain;
    account.api_key_access = access.unwrap_or(account.api_key_access);
    (account.root_admin, account.domain_admin) = (kind == 1, kind == 2);
    answer(call, id)
}

fn set_state(call: &mut Call<'_>, state: AccountState) -> Result<Value, ApiError> {
    let id = requested_account(call)?;
    let name = call.model.accounts.get(id).ok_or_else(not_found)?.name.clone();
    if state != AccountState::Enabled && (name == "admin" || id == call.caller.account) {
        return Err(ApiError::permission(
            "The calling account and the zone's first account can't be disabled",
        ));
    }
    call.model.accounts.edit(id).ok_or_else(not_found)?.state = state;
    answer(call, id)
}

fn disable(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = requested_account(call)?;
    let only_lock = call.arguments.boolean("lock") == Some(true);
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("Account", Some(id))), OperationQueue::Unqueued, move |job| async move {
        let state = if only_lock { AccountState::Locked } else { AccountState::Disabled };
        job.change_as_caller(&arguments, |call| set_state(call, state)).await?;
        if !only_lock {
            job.core.stop_machines_of(id).await?;
        }
        job.change_as_caller(&arguments, |call| answer(call, id)).await
    }))
}

fn delete(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = requested_account(call)?;
    let account = call.model.accounts.get(id).ok_or_else(not_found)?;
    if account.name == "admin" || id == call.caller.account {
        return Err(ApiError::permission(
            "The calling account and the zone's first account can't be deleted",
        ));
    }
    call.model.check_leads_no_project(id)?;
    Ok(AcceptedJob::new(Some(("Account", Some(id))), OperationQueue::Unqueued, move |job| async move {
        job.core.remove_account(id).await?;
        Ok(json!({ "success": true }))
    }))
}

/// Sums up what these accounts use, and adds the limits.
pub(super) fn resource_counts(
    view: View<'_>,
    accounts: &[Uuid],
    limit: impl Fn(u8) -> i64,
) -> Map<String, Value> {
    let mut counts = Map::new();
    let mut count = |prefix: &str, used: i64, limit: i64| {
        // The server reports secondary storage as a fraction.
        let fraction = prefix == "secondarystorage";
        let total =
            if fraction { f64::from(i32::try_from(used).unwrap_or(i32::MAX)).into() } else { used.into() };
        let shown = |number: i64| if limit < 0 { "Unlimited".to_owned() } else { number.to_string() };
        let end = if fraction && limit >= 0 { ".0" } else { "" };
        counts.insert(format!("{prefix}limit"), shown(limit).into());
        counts.insert(format!("{prefix}total"), total);
        counts.insert(format!("{prefix}available"), (shown(limit - used) + end).into());
    };
    for (prefix, resource) in [
        ("vm", Resource::Machines),
        ("ip", Resource::PublicAddresses),
        ("volume", Resource::Volumes),
        ("snapshot", Resource::Snapshots),
        ("template", Resource::Templates),
        ("project", Resource::Projects),
        ("network", Resource::Networks),
        ("vpc", Resource::Vpcs),
        ("cpu", Resource::Processors),
        ("memory", Resource::Memory),
        ("primarystorage", Resource::PrimaryStorage),
        ("secondarystorage", Resource::SecondaryStorage),
    ] {
        let used = accounts.iter().map(|account| view.usage(*account, resource)).sum();
        count(prefix, used, limit(resource.number()));
    }
    for (prefix, number) in
        [("backup", 12), ("backupstorage", 13), ("bucket", 14), ("objectstorage", 15), ("gpu", 16)]
    {
        count(prefix, 0, limit(number));
    }
    counts
}

/// Limit of an account for a resource type, given by its number.
pub(super) fn limit_of(view: View<'_>, account: Uuid, number: u8) -> i64 {
    let limited = Resource::ALL.into_iter().find(|resource| resource.number() == number);
    let owner = view.model.accounts.get(account);
    match limited {
        Some(resource) => view.model.limit(account, resource, &view.settings.config.limits),
        None if owner.is_some_and(|owner| owner.root_admin) => -1,
        None => owner
            .and_then(|owner| owner.limits.get(&number).copied())
            .unwrap_or(RESOURCE_TYPES[usize::from(number)].2),
    }
}

/// Counts the running and the stopped machines of an account.
pub(super) fn machine_counts(view: View<'_>, account: Uuid) -> Value {
    let in_state = |state: MachineState| {
        let machines = view.model.virtual_machines.iter();
        machines.filter(|machine| machine.account == account && machine.state == state).count()
    };
    json!({ "vmstopped": in_state(MachineState::Stopped), "vmrunning": in_state(MachineState::Running) })
}

fn view(view: View<'_>, account: &Account) -> Value {
    merge_objects([
        json!({
            "id": account.id,
            "name": account.name,
            "accounttype": account.kind(),
            "state": account.state.name(),
            "created": format_time(account.created),
            "networkdomain": account.network_domain,
            "user": account.users.iter().map(|user| super::user::view(view, account, user)).collect::<Vec<_>>(),
            "isdefault": false,
            "groups": [],
            "apikeyaccess": view.root_admin.then_some(account.api_key_access),
        }),
        role(view, account),
        machine_counts(view, account.id),
        Value::Object(resource_counts(view, &[account.id], |number| limit_of(view, account.id, number))),
        view.domain(account.domain),
    ])
}

pub(super) fn role(view: View<'_>, account: &Account) -> Value {
    let role = view.settings.catalogue.role_of(account.kind());
    json!({ "roleid": role.id, "roletype": role.kind, "rolename": role.name })
}
