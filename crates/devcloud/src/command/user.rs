//! Users and their API keys.

use secrecy::{ExposeSecret, SecretString};
use serde_json::{Value, json};
use uuid::Uuid;

use super::call::{View, format_time, merge_objects};
use super::response_fields::ResponseFields;
use super::{AcceptedJob, Call, Command, CommonParameters, Entity, JobKind, Listing, Parameter};
use crate::error::ApiError;
use crate::model::{Account, AccountState, ApiKeyAccess, User};
use crate::queues::OperationQueue;

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listUsers",
        "Lists users",
        &[
            Parameter::id("id", Entity::User),
            Parameter::text("username"),
            Parameter::integer("accounttype"),
            Parameter::text("state"),
        ],
        list,
    )
    .with_response(&USER)
    .with_common_parameters(CommonParameters::Account),
    Command::read("getUser", "Finds a user by its API key", &[Parameter::text("userapikey").required()], get)
        .with_response(&USER)
        .for_admins(),
    Command::read(
        "getUserKeys",
        "Returns a user's API key and secret key",
        &[Parameter::id("id", Entity::User).required()],
        get_keys,
    )
    .with_response(&KEYS_AND_ACCESS),
    Command::change(
        "registerUserKeys",
        "Generates a new API key and secret key for a user",
        &[Parameter::id("id", Entity::User).required()],
        register_keys,
    )
    .with_response(&KEYS),
    Command::change(
        "createUser",
        "Adds a user to an account",
        &[
            Parameter::text("account").required(),
            Parameter::text("username").required(),
            Parameter::text("password").required(),
            Parameter::text("email").required(),
            Parameter::text("firstname").required(),
            Parameter::text("lastname").required(),
            Parameter::id("domainid", Entity::Domain),
            Parameter::text("timezone"),
        ],
        create,
    )
    .with_response(&USER)
    .for_admins(),
    Command::change(
        "updateUser",
        "Changes a user's names, keys or password",
        &[
            Parameter::id("id", Entity::User).required(),
            Parameter::text("username"),
            Parameter::text("password"),
            Parameter::text("currentpassword"),
            Parameter::text("email"),
            Parameter::text("firstname"),
            Parameter::text("lastname"),
            Parameter::text("timezone"),
            Parameter::text("userapikey"),
            Parameter::text("usersecretkey"),
            Parameter::text("apikeyaccess")
                .with_description("Enabled, Disabled or Inherit (root admins only)"),
        ],
        update,
    )
    .with_response(&USER),
    Command::change("deleteUser", "Deletes a user", &[Parameter::id("id", Entity::User).required()], delete)
        .for_admins(),
    Command::change(
        "enableUser",
        "Enables a disabled or locked user",
        &[Parameter::id("id", Entity::User).required()],
        |call| set_state(call, AccountState::Enabled),
    )
    .with_response(&USER)
    .for_admins(),
    Command::job(
        "disableUser",
        "Disables a user",
        JobKind::new("admin.user.DisableUserCmd"),
        &[Parameter::id("id", Entity::User).required()],
        disable,
    )
    .with_response(&USER)
    .for_admins(),
    Command::change("lockUser", "Locks a user", &[Parameter::id("id", Entity::User).required()], |call| {
        set_state(call, AccountState::Locked)
    })
    .with_response(&USER)
    .for_admins(),
];

/// Response fields of a user.
pub(super) const USER: ResponseFields = ResponseFields::of(&[
    &[
        "id",
        "username",
        "firstname",
        "lastname",
        "email",
        "timezone",
        "created",
        "state",
        "account",
        "accountid",
    ],
    &["accounttype", "roleid", "roletype", "rolename", "usersource", "domainid", "domain", "apikey"],
    &["iscallerchilddomain", "isdefault", "is2faenabled", "is2famandated"],
    &["apikeyaccess:apikeyaccess"],
]);

const KEYS: ResponseFields = ResponseFields::of(&[&["apikey", "secretkey"]]);

const KEYS_AND_ACCESS: ResponseFields =
    ResponseFields::of(&[&["apikey", "secretkey", "apikeyaccess:boolean"]]);

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let arguments = call.arguments;
    let found = super::account::visible_accounts(call)
        .flat_map(|account| account.users.iter().map(move |user| (account, user)))
        .filter(|(account, user)| {
            call.id_matches(user.id)
                && call.text_matches("username", &user.name)
                && call.text_matches("state", user.state.name())
                && call.text_matches("account", &account.name)
                && call.keyword_matches(&[&user.name, &user.email])
                && arguments.integer("accounttype").is_none_or(|kind| kind == account.kind())
        });
    Listing::of("user", arguments, found, |(account, user)| {
        let access = json!({ "apikeyaccess": call.caller.root_admin.then_some(user.api_key_access) });
        merge_objects([view(call.view(), account, user), access])
    })
}

fn get(call: &Call<'_>) -> Result<Value, ApiError> {
    let key = call.arguments.required_text("userapikey")?;
    let found = call.model.users().find(|(_, user)| user.api_key.as_deref() == Some(key));
    let (account, user) =
        found.ok_or_else(|| ApiError::invalid("User with provided API key does not exist"))?;
    call.check_may_use(account.id)?;
    Ok(json!({ "user": view(call.view(), account, user) }))
}

fn not_found() -> ApiError {
    ApiError::invalid("Unable to find user by id")
}

/// Finds the user that `id` names, and checks that the caller may change it.
fn requested_user(call: &Call<'_>) -> Result<Uuid, ApiError> {
    let id = call.arguments.required_id("id")?;
    let (account, user) = call.model.user(id).ok_or_else(not_found)?;
    call.check_may_use(account.id)?;
    Ok(user.id)
}

fn get_keys(call: &Call<'_>) -> Result<Value, ApiError> {
    let (account, user) = call.model.user(requested_user(call)?).ok_or_else(not_found)?;
    let mut response = keys(user)?;
    response["userkeys"]["apikeyaccess"] = json!(user.may_use_keys(account));
    Ok(response)
}

fn register_keys(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = requested_user(call)?;
    let (api_key, secret_key) = (call.model.next_secret(64), call.model.next_secret(64));
    let user = call.model.edit_user(id).ok_or_else(not_found)?;
    user.api_key = Some(api_key);
    user.secret_key = SecretString::from(secret_key);
    keys(user)
}

fn keys(user: &User) -> Result<Value, ApiError> {
    Ok(json!({ "userkeys": {
        "apikey": user.api_key,
        "secretkey": user.secret_key.expose_secret(),
    }}))
}

/// Creates a user record from the arguments, and checks that the name is free in the domain.
pub(super) fn from_arguments(call: &mut Call<'_>, domain: Option<Uuid>) -> Result<User, ApiError> {
    let arguments = call.arguments;
    let name = arguments.required_text("username")?.to_owned();
    check_name_is_free(call, domain, &name)?;
    let text = |name: &'static str| arguments.required_text(name).map(str::to_owned);
    Ok(User {
        api_key_access: ApiKeyAccess::Inherit,
        id: call.model.next_id(),
        name,
        first_name: text("firstname")?,
        last_name: text("lastname")?,
        email: text("email")?,
        timezone: arguments.text("timezone").map(str::to_owned),
        state: AccountState::Enabled,
        created: Some(call.now),
        api_key: None,
        secret_key: SecretString::default(),
        password: SecretString::from(text("password")?),
    })
}

fn check_name_is_free(call: &Call<'_>, domain: Option<Uuid>, name: &str) -> Result<(), ApiError> {
    let taken =
        |(account, user): (&Account, &User)| account.domain == domain && user.name.eq_ignore_ascii_case(name);
    if call.model.users().any(taken) {
        let domain = call.model.domain_name(domain);
        return Err(ApiError::invalid(format!("The user {name} already exists in domain {domain}")));
    }
    Ok(())
}

fn create(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let domain = call.named_domain();
    let name = call.arguments.required_text("account")?;
    let account = call.model.account_in(domain, name).map(|account| account.id);
    let account = account.ok_or_else(|| {
        let domain = call.model.domain_name(domain);
        ApiError::invalid(format!("Unable to find account {name} in domain {domain} to create user"))
    })?;
    call.check_may_use(account)?;
    let user = from_arguments(call, domain)?;
    let id = user.id;
    if let Some(account) = call.model.accounts.edit(account) {
        account.users.push(user);
    }
    answer(call, id)
}

fn answer(call: &Call<'_>, id: Uuid) -> Result<Value, ApiError> {
    let (account, user) = call.model.user(id).ok_or_else(not_found)?;
    Ok(json!({ "user": view(call.view(), account, user) }))
}

/// Parses `apikeyaccess`, which only root admins may set.
pub(super) fn requested_key_access(call: &Call<'_>) -> Result<Option<ApiKeyAccess>, ApiError> {
    let word = call.arguments.text("apikeyaccess").filter(|_| call.caller.root_admin);
    let access = word.map(|word| serde_json::from_value(json!(word.to_uppercase()))).transpose();
    access.map_err(|_| ApiError::invalid("apikeyaccess has to be Enabled, Disabled or Inherit"))
}

fn update(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = requested_user(call)?;
    let arguments = call.arguments;
    let (account, user) = call.model.user(id).ok_or_else(not_found)?;
    if let Some(name) = arguments.text("username").filter(|name| !name.eq_ignore_ascii_case(&user.name)) {
        check_name_is_free(call, account.domain, name)?;
    }
    if arguments.text("password").is_some() && !call.caller.root_admin && call.caller.domain_admin.is_none() {
        let current = arguments.text("currentpassword");
        let current = current.ok_or_else(|| {
            ApiError::invalid("To set a new password the current password must be provided.")
        })?;
        if current != user.password.expose_secret() {
            return Err(ApiError::invalid("Current password is incorrect."));
        }
    }
    match (arguments.text("userapikey"), arguments.text("usersecretkey")) {
        (Some(_), None) | (None, Some(_)) => {
            return Err(ApiError::invalid(
                "Please provide an userApiKey/userSecretKey pair: one of them is missing",
            ));
        }
        _ => {}
    }
    let access = requested_key_access(call)?;
    let user = call.model.edit_user(id).ok_or_else(not_found)?;
    for (field, name) in [
        (&mut user.name, "username"),
        (&mut user.first_name, "firstname"),
        (&mut user.last_name, "lastname"),
        (&mut user.email, "email"),
    ] {
        if let Some(text) = arguments.text(name) {
            text.clone_into(field);
        }
    }
    let text = |name: &str| arguments.text(name).map(str::to_owned);
    user.api_key_access = access.unwrap_or(user.api_key_access);
    user.timezone = text("timezone").or(user.timezone.take());
    user.api_key = text("userapikey").or(user.api_key.take());
    if let Some(secret) = text("usersecretkey") {
        user.secret_key = SecretString::from(secret);
    }
    if let Some(password) = text("password") {
        user.password = SecretString::from(password);
    }
    answer(call, id)
}

fn delete(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let id = requested_user(call)?;
    if id == call.caller.user {
        return Err(ApiError::invalid("The calling user can't delete itself"));
    }
    let account = call.model.user(id).ok_or_else(not_found)?.0.id;
    let account = call.model.accounts.edit(account).ok_or_else(not_found)?;
    account.users.retain(|user| user.id != id);
    Ok(json!({ "success": true }))
}

fn set_state(call: &mut Call<'_>, state: AccountState) -> Result<Value, ApiError> {
    let id = requested_user(call)?;
    call.model.edit_user(id).ok_or_else(not_found)?.state = state;
    answer(call, id)
}

fn disable(call: &mut Call<'_>) -> Result<AcceptedJob, ApiError> {
    let id = requested_user(call)?;
    let arguments = call.arguments.clone();
    Ok(AcceptedJob::new(Some(("User", Some(id))), OperationQueue::Unqueued, move |job| async move {
        job.change_as_caller(&arguments, |call| set_state(call, AccountState::Disabled)).await
    }))
}

pub(super) fn view(view: View<'_>, account: &Account, user: &User) -> Value {
    merge_objects([
        json!({
            "id": user.id,
            "username": user.name,
            "firstname": user.first_name,
            "lastname": user.last_name,
            "email": user.email,
            "timezone": user.timezone,
            "created": format_time(user.created.unwrap_or(account.created)),
            "state": user.state.name(),
            "account": account.name,
            "accountid": account.id,
            "accounttype": account.kind(),
            "usersource": "native",
            "domainid": account.domain.unwrap_or(view.settings.catalogue.domain_id),
            "domain": view.model.domain_name(account.domain),
            "apikey": user.api_key,
            "iscallerchilddomain": false,
            "isdefault": false,
            "is2faenabled": false,
            "is2famandated": false,
        }),
        super::account::role(view, account),
    ])
}
