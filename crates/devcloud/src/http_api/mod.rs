//! CloudStack's HTTP API without the socket: signatures, parameters, envelopes, sessions and errors.
//!
//! A request goes to its command and a reply comes back. This folder uses `command`; nothing below it knows
//! HTTP.

mod envelope;
mod form;
mod session;
mod signature;
mod xml;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};

use self::envelope::Form;
use self::session::Sessions;
pub(crate) use self::session::constant_time_eq;
use crate::command::{self, Arguments, Call, Caller, Command, EventRecorder, GeneratedKey, Handler, check};
use crate::error::{ApiError, UNVERIFIED};
use crate::zone_core::{Core, DEFAULT_HOST};

/// HTTP method of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    Get,
    Post,
    /// Any other method; answered with 405.
    Other,
}

/// Request to the API.
#[derive(Clone)]
pub struct Request {
    /// HTTP method.
    pub method: Method,
    /// Query of the URL, without `?`, still escaped.
    pub query: String,
    /// Content type of the body, if there is one.
    pub content_type: Option<String>,
    /// Body: a form, or empty.
    pub body: Vec<u8>,
    /// The `Cookie` header, if there is one.
    pub cookie: Option<String>,
    /// Address of the client.
    pub from: IpAddr,
    /// Content of the `Host` header, if there is one.
    pub host: Option<String>,
}

impl std::fmt::Debug for Request {
    // Queries and bodies hold passwords, user-data and signatures.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Request")
            .field("method", &self.method)
            .field("bytes", &self.body.len())
            .finish_non_exhaustive()
    }
}

impl Request {
    /// Returns a GET request with this query.
    pub fn get(query: impl Into<String>) -> Self {
        Self {
            method: Method::Get,
            query: query.into(),
            content_type: None,
            body: Vec::new(),
            cookie: None,
            from: IpAddr::V4(Ipv4Addr::LOCALHOST),
            host: None,
        }
    }

    /// Returns a POST request with this form.
    pub fn post(form: impl Into<String>) -> Self {
        Self {
            method: Method::Post,
            query: String::new(),
            content_type: Some("application/x-www-form-urlencoded".to_owned()),
            body: form.into().into_bytes(),
            cookie: None,
            from: IpAddr::V4(Ipv4Addr::LOCALHOST),
            host: None,
        }
    }
}

/// Reply of the API.
#[derive(Clone, Debug)]
pub struct Reply {
    pub status: u16,
    pub content_type: &'static str,
    /// Further headers.
    pub headers: Vec<(&'static str, String)>,
    pub body: Vec<u8>,
}

impl Reply {
    /// Returns an HTML page, as a server or proxy in front of the API sends it.
    pub(crate) fn html_page(status: u16, reason: &str) -> Self {
        envelope::html_page(status, reason)
    }
}

impl Request {
    /// Returns the name of the called command, as it was written.
    pub(crate) fn command(&self) -> String {
        form::decode(self).remove("command").unwrap_or_default()
    }
}

/// Maximum length of a URL's query. The real server's header buffer is 8 KiB.
const QUERY_LIMIT: usize = 8000;
/// Maximum length of a form. The real server answers a longer one with a page.
const FORM_LIMIT: usize = 1 << 20;

/// API of a zone, with its sessions.
#[derive(Debug)]
pub(crate) struct HttpApi {
    core: Arc<Core>,
    sessions: Sessions,
}

impl HttpApi {
    pub(crate) fn new(core: Arc<Core>) -> Self {
        Self { core, sessions: Sessions::default() }
    }

    /// Answers a request. With a `lag`, a list shows the zone as it was that long ago.
    pub(crate) async fn handle(&self, request: Request, lag: Option<Duration>) -> Reply {
        let Self { core, sessions } = self;
        if request.method == Method::Other {
            return envelope::html_page(405, "Method Not Allowed");
        }
        if request.query.len() > QUERY_LIMIT {
            return envelope::html_page(414, "URI Too Long");
        }
        if request.body.len() > FORM_LIMIT {
            return envelope::html_page(404, "Not Found");
        }
        let received = form::decode(&request);
        let release = core.settings().differences().release;
        let form = Form::of(received.get("response").map(String::as_str), release);
        let name = received.get("command").map(String::as_str);
        match name {
            Some("login") if request.method == Method::Get => {
                return envelope::plain_text(
                    form,
                    405,
                    "Please use HTTP POST to authenticate using this API",
                );
            }
            Some("login") => return session::login(core, sessions, form, &received, request.from).await,
            Some("logout") => return session::logout(core, sessions, form, &request).await,
            _ => {}
        }
        let command = name.and_then(command::find_command);
        let key = match (name, command) {
            (_, Some(command)) => command.response_key(),
            (Some(_), None) => "errorresponse".to_owned(),
            (None, _) => "null".to_owned(),
        };
        if core.is_closing() {
            return envelope::error(form, &key, &ApiError::closing(), true);
        }
        let is_missing = command.is_none() && name.is_some_and(command::is_missing);
        let caller = match authenticate(core, sessions, &received, &request, command.is_some() || is_missing)
        {
            Ok(caller) => caller,
            Err(error) => return envelope::error(form, &key, &error, true),
        };
        let permitted = command.filter(|command| command.allows(&caller));
        let Some(command) = permitted else {
            let name = name.unwrap_or_default();
            let error =
                if is_missing { ApiError::missing(name) } else { ApiError::unavailable(name, &caller.name) };
            return envelope::error(form, "errorresponse", &error, caller.root_admin);
        };
        let throttle = core.settings().config.throttle.filter(|_| !caller.root_admin);
        if let Err(error) = core.call_counts.count(caller.account, throttle, core.clock().instant()) {
            return envelope::error(form, &key, &error, caller.root_admin);
        }
        core.delay(command.name, core.settings().config.pace.of_call(command.name)).await;
        match run(core, command, &received, &caller, &request, lag).await {
            Ok(answer) => envelope::answer(form, &key, answer),
            Err(error) => envelope::error(form, &key, &error, caller.root_admin),
        }
    }
}

/// Returns the caller, by API key and signature or by session.
fn authenticate(
    core: &Core,
    sessions: &Sessions,
    received: &BTreeMap<String, String>,
    request: &Request,
    known_command: bool,
) -> Result<Caller, ApiError> {
    let unverified = || ApiError::unverified(UNVERIFIED);
    let field = |name: &str| form::find(received, name);
    let Some(api_key) = field("apikey") else { return session::caller(core, sessions, received, request) };
    let signature = field("signature").ok_or_else(unverified)?;
    if !known_command {
        return Err(unverified());
    }
    if field("signatureversion") == Some("3") {
        let expires = field("expires").and_then(signature::parse_expiry).ok_or_else(unverified)?;
        if expires < core.clock().signature_time() {
            return Err(unverified());
        }
    }
    let (caller, secret) = core.read(|model| {
        let found = model.users().find(|(_, user)| user.api_key.as_deref() == Some(api_key));
        let found = found.filter(|(account, user)| user.may_use_keys(account));
        let (account, user) = found.filter(|found| session::may_call(*found)).ok_or_else(unverified)?;
        Ok::<_, ApiError>((session::as_caller(account, user), user.secret_key.clone()))
    })?;
    // The signature is checked without the model's lock, so that other calls can run.
    if !signature::is_signed_by(received, &secret, signature, core.settings().config.strict_signatures) {
        return Err(unverified());
    }
    Ok(caller)
}

async fn run(
    core: &Arc<Core>,
    command: &'static Command,
    received: &BTreeMap<String, String>,
    caller: &Caller,
    request: &Request,
    lag: Option<Duration>,
) -> Result<Value, ApiError> {
    if let Some((name, _)) = received.iter().find(|(_, value)| value.chars().any(is_unprintable)) {
        let text =
            format!("Received value containing illegal ASCII non-printable characters for parameter {name}");
        return Err(ApiError::parameter(text));
    }
    let lowered = form::lower_names(received);
    let host = request.host.as_deref().unwrap_or(DEFAULT_HOST);
    if request.method == Method::Get
        && lowered.get("userdata").is_some_and(|data| data.len() > command::USER_DATA_GET_LIMIT)
    {
        return Err(ApiError::invalid("User data is too long for http GET request"));
    }
    let settings = core.settings();
    let with_call = |model: &mut crate::model::Model,
                     now,
                     arguments: &Arguments,
                     generated,
                     then: &mut dyn FnMut(&mut Call<'_>) -> Result<(), ApiError>| {
        let mut call = Call {
            model,
            settings: &settings,
            caller,
            arguments,
            now,
            routers_to_refresh: Vec::new(),
            templates_to_fetch: Vec::new(),
            server: core.server_for(host),
            generated_key: generated,
        };
        then(&mut call)?;
        Ok::<_, ApiError>((call.routers_to_refresh, call.templates_to_fetch))
    };
    let check_arguments = |model: &mut crate::model::Model| {
        // The account may have been deleted since the caller was identified.
        if model.is_being_removed(caller.account) {
            return Err(ApiError::unverified(UNVERIFIED));
        }
        check(command, &lowered, model, &settings, caller)
    };
    match &command.handler {
        Handler::List(list) => {
            let answer = core.read_only(lag, |model, now| {
                let arguments = check_arguments(model)?;
                let mut found = None;
                with_call(model, now, &arguments, None, &mut |call| {
                    found = Some(list(call)?);
                    Ok(())
                })?;
                Ok(found.map(|found| found.into_answer()).unwrap_or_default())
            })?;
            core.wait_until_durable().await?;
            Ok(answer)
        }
        Handler::Read(read) => {
            let answer = core.read_only(None, |model, now| {
                let arguments = check_arguments(model)?;
                let mut found = None;
                with_call(model, now, &arguments, None, &mut |call| {
                    found = Some(read(call)?);
                    Ok(())
                })?;
                Ok(found.unwrap_or_default())
            })?;
            core.wait_until_durable().await?;
            Ok(answer)
        }
        Handler::Change(change) | Handler::ChangeWithKey(change) => {
            let mut generated = match command.handler {
                Handler::ChangeWithKey(_) => Some(generate_key().await?),
                _ => None,
            };
            let mut tried = None;
            let changed = core
                .change(|model, now| {
                    let arguments = check_arguments(model)?;
                    let about = arguments.subject_id();
                    tried = Some(about);
                    let mut answer = Value::Null;
                    let after = with_call(model, now, &arguments, generated.take(), &mut |call| {
                        answer = change(call)?;
                        Ok(())
                    })?;
                    EventRecorder::record_synchronous(
                        model,
                        now,
                        command,
                        caller,
                        created_id(&answer).or(about),
                        true,
                    );
                    Ok((answer, after))
                })
                .await;
            let (answer, (refresh, fetch)) = match changed {
                Ok(changed) => changed,
                Err(error) => {
                    // Calls that were refused before they ran, and permission errors, leave no event.
                    if let Some(about) = tried.filter(|_| !error.is_permission_error()) {
                        let noted = core.transact(|model, now| {
                            EventRecorder::record_synchronous(model, now, command, caller, about, false);
                            Ok(())
                        });
                        if let Err(error) = noted {
                            tracing::error!(command = command.name, %error, "the event of a refused call could not be \
                                 recorded");
                        }
                    }
                    return Err(error);
                }
            };
            for template in fetch {
                let fetching = Arc::clone(core);
                drop(core.spawn(async move { fetching.fetch_template(template).await }));
            }
            for network in refresh {
                let updating = Arc::clone(core);
                let updated = core.spawn(async move { updating.refresh_router(network).await }).await;
                if !matches!(updated, Ok(Some(Ok(())))) {
                    return Err(ApiError::internal(
                        "The change is made, but the network's router could not be updated",
                    ));
                }
            }
            Ok(answer)
        }
        Handler::Job(kind, accept) => {
            let address = command.locked_address.and_then(|name| lowered.get(name)?.parse().ok());
            let lock = match address {
                Some(address) => core.lock_address(address).await?,
                None => None,
            };
            let (job, created) = core
                .start_job(caller, command, *kind, lock, |model, now| {
                    let arguments = check_arguments(model)?;
                    let mut accepted = None;
                    with_call(model, now, &arguments, None, &mut |call| {
                        accepted = Some(match call.arguments.removed() {
                            Some(removed) => removed.into_job()?,
                            None => accept(call)?,
                        });
                        Ok(())
                    })?;
                    accepted.ok_or_else(|| ApiError::internal("The job was not started"))
                })
                .await?;
            Ok(match created {
                Some(created) => json!({ "id": created, "jobid": job }),
                None => json!({ "jobid": job }),
            })
        }
    }
}

/// Returns the id of the item in an answer.
fn created_id(answer: &Value) -> Option<uuid::Uuid> {
    let inside = answer.as_object()?.values().find(|inside| inside.is_object() || inside.is_array())?;
    let item = inside.as_array().map_or(Some(inside), |several| several.first())?;
    item["id"].as_str()?.parse().ok()
}

/// Generates an RSA key on a blocking thread.
async fn generate_key() -> Result<GeneratedKey, ApiError> {
    let made = tokio::task::spawn_blocking(GeneratedKey::rsa).await;
    made.map_err(|error| ApiError::internal(format!("Could not create SSH key pair: {error}")))?
}

fn is_unprintable(character: char) -> bool {
    matches!(character, '\u{0}'..='\u{9}' | '\u{b}' | '\u{c}' | '\u{e}'..='\u{1f}' | '\u{7f}')
}
