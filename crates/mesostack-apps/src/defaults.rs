//! The fields that `apps` adds to a definition, because Marathon's own defaults lose data or give a task root.
//!
//! No default changes the user of a stored application, and none is the only reason for a restart.

use std::collections::BTreeMap;

use mesos::{DefinitionKind, StoredDefinitions};
use mesostack_messages::ErrorContext;
use mesostack_node::{
    VersionPage, read_version_page,
    volume_placement::{CACHE, VOLUMES_LABEL},
};
use miette::Result;
use serde_json::{Value, json};

use super::{
    Action, Change, Client, Definition, PlannedCalls, Refusal, client::soon, definition::MEMBER_LISTS,
    requests::MarathonCall,
};

/// Seconds between SIGTERM and SIGKILL for a task with a persistent volume. Mesos gives 3 seconds.
const GRACE_SECONDS: u32 = 30;
const GRACE_OF_APP: &str = "taskKillGracePeriodSeconds";
const GRACE_OF_CONTAINER: &str = "killGracePeriodSeconds";

/// The stored applications that decide which defaults the definitions get.
#[derive(Clone, Copy)]
pub(super) enum Predecessor<'a> {
    /// The application with the definition's own id.
    SameId,
    /// The application with this id, whose user a job has to have.
    OfJob(&'a str),
}

impl Client {
    /// Adds the defaults. Returns a remark for each Docker container that keeps ignoring its `user`, by id.
    ///
    /// # Errors
    /// A new volume has no place, the id of a container's user is not known, or the gateway does not answer.
    pub(super) async fn add_defaults(
        &self,
        definitions: &mut [Definition],
        stored: &StoredDefinitions,
        predecessor: Predecessor<'_>,
    ) -> Result<BTreeMap<String, String>> {
        let page = read_version_page(&self.gateway.marathon, soon()).await;
        let page = page.context("could not ask the gateway for the cluster's defaults")?;
        let mut remarks = BTreeMap::new();
        let mut ids = BTreeMap::new();
        for Member { kind, id, json } in members(definitions) {
            let earlier = match predecessor {
                Predecessor::SameId => stored.get(kind, &id),
                Predecessor::OfJob(application) => stored.get(kind, application),
            };
            match DockerUser::of(json, earlier) {
                DockerUser::AsWritten => {}
                DockerUser::StillIgnored => {
                    let remark = "Docker keeps the image's user, since the stored application lacks the parameter `user`";
                    remarks.insert(id, remark.to_owned());
                }
                DockerUser::Needed { user, stored_ids } => {
                    let found = match ids.get(&user) {
                        Some(known) => String::clone(known),
                        // An unchanged application is deployed also while no agent answers.
                        None => self.docker_ids(&id, &user).await.or_else(|error| stored_ids.ok_or(error))?,
                    };
                    add_user_parameter(json, &found);
                    ids.insert(user, found);
                }
            }
            add_user(json, earlier, &page);
        }
        if members(definitions).iter().any(|member| has_volumes(member.json)) {
            let requests = definitions.iter().cloned().map(MarathonCall::Put).collect();
            complete_volumes(definitions, &PlannedCalls::of(stored, requests).changes, &page)?;
        }
        Ok(remarks)
    }
}

/// An application or a pod, which can be a part of a group's definition.
struct Member<'a> {
    kind: DefinitionKind,
    id: String,
    json: &'a mut Value,
}

fn members(definitions: &mut [Definition]) -> Vec<Member<'_>> {
    let mut found = Vec::new();
    for Definition { kind, json, .. } in definitions {
        add_members(*kind, json, &mut found);
    }
    found
}

fn add_members<'a>(kind: DefinitionKind, json: &'a mut Value, found: &mut Vec<Member<'a>>) {
    if kind != DefinitionKind::Group {
        found.push(Member { kind, id: json["id"].as_str().unwrap_or_default().to_owned(), json });
        return;
    }
    for (key, list) in json.as_object_mut().into_iter().flatten() {
        let Some((_, kind)) = MEMBER_LISTS.into_iter().find(|(name, _)| name == key) else { continue };
        for member in list.as_array_mut().into_iter().flatten() {
            add_members(kind, member, found);
        }
    }
}

/// The change that a definition needs so that Docker uses its field `user`.
#[derive(Debug, PartialEq)]
enum DockerUser {
    AsWritten,
    /// The stored application names the same user, and has always run as the image's user.
    StillIgnored,
    /// The parameter with the ids of this user. `stored_ids` is the parameter that the stored application has for the same user.
    Needed {
        user: String,
        stored_ids: Option<String>,
    },
}

impl DockerUser {
    fn of(json: &Value, earlier: Option<&Value>) -> Self {
        let named = json["user"].as_str().filter(|user| !user.is_empty());
        let Some(user) = named.filter(|_| is_docker(json) && user_parameter(json).is_none()) else {
            return Self::AsWritten;
        };
        let earlier = earlier.filter(|earlier| is_docker(earlier) && earlier["user"] == user);
        let stored_ids = earlier.and_then(user_parameter).and_then(|parameter| parameter["value"].as_str());
        if earlier.is_some() && stored_ids.is_none() {
            return Self::StillIgnored;
        }
        Self::Needed { user: user.to_owned(), stored_ids: stored_ids.map(str::to_owned) }
    }
}

fn is_docker(json: &Value) -> bool {
    let container = &json["container"];
    container["docker"].is_object() && (container["type"].is_null() || container["type"] == "DOCKER")
}

fn user_parameter(json: &Value) -> Option<&Value> {
    entries(&json["container"]["docker"]["parameters"]).find(|parameter| parameter["key"] == "user")
}

fn add_user_parameter(json: &mut Value, ids: &str) {
    let parameters = &mut json["container"]["docker"]["parameters"];
    if parameters.is_null() {
        *parameters = json!([]);
    }
    // Marathon refuses a value of another type.
    if let Value::Array(list) = parameters {
        list.push(json!({ "key": "user", "value": ids }));
    }
}

/// Names the cluster's user for new applications, unless the stored application runs as root. Docker keeps the image's user.
fn add_user(json: &mut Value, earlier: Option<&Value>, page: &VersionPage) {
    if let Some(user) = &page.user
        && json["user"].is_null()
        && !is_docker(json)
        && earlier.is_none_or(|earlier| earlier["user"].as_str().is_some_and(|user| user != "root"))
    {
        json["user"] = user.as_str().into();
    }
}

fn has_volumes(json: &Value) -> bool {
    let mut volumes = entries(&json["container"]["volumes"]).chain(entries(&json["volumes"]));
    volumes.any(|volume| volume["persistent"].is_object())
}

/// Refuses new volumes that have no place, and gives the tasks with volumes their time to stop.
///
/// `changes` are the effects of the definitions without that time. A stored time that the file lacks is among their differences.
fn complete_volumes(
    definitions: &mut [Definition],
    changes: &[Change],
    page: &VersionPage,
) -> Result<(), Refusal> {
    let changes = BTreeMap::from_iter(changes.iter().map(|change| (change.id.as_str(), change)));
    for Member { kind, id, json } in
        members(definitions).into_iter().filter(|member| has_volumes(member.json))
    {
        let Some(change) = changes.get(id.as_str()) else { continue };
        let is_new = change.action == Action::Create;
        if is_new && page.no_volumes && json["labels"][VOLUMES_LABEL] != CACHE {
            return Err(Refusal::of_volume_on_root_disk(id, kind));
        }
        if is_new || change.restarts_tasks() {
            add_grace(kind, json);
        }
    }
    Ok(())
}

fn add_grace(kind: DefinitionKind, json: &mut Value) {
    if kind == DefinitionKind::App {
        set_if_missing(json, GRACE_OF_APP, GRACE_SECONDS.into());
        return;
    }
    for container in json["containers"].as_array_mut().into_iter().flatten() {
        set_if_missing(container, "lifecycle", json!({}));
        if let Some(lifecycle) = container.get_mut("lifecycle") {
            set_if_missing(lifecycle, GRACE_OF_CONTAINER, GRACE_SECONDS.into());
        }
    }
}

/// Sets a field of an object. A value of another type stays, so that Marathon refuses it.
fn set_if_missing(object: &mut Value, field: &str, value: Value) {
    if object.is_object() && object[field].is_null() {
        object[field] = value;
    }
}

fn entries(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests;
