//! Definitions of groups, applications and pods, as Marathon's API returns and accepts them.

use std::collections::BTreeSet;

use hyper::StatusCode;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::Instant;

use super::Marathon;
use crate::Error;
use crate::http::{Answer, from_json};

/// Kind of a definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum DefinitionKind {
    /// Group of applications, pods and other groups.
    Group,
    /// Application.
    App,
    /// Pod: containers that share an agent.
    Pod,
}

impl DefinitionKind {
    /// Returns the word for it in a sentence.
    pub fn name(self) -> &'static str {
        match self {
            Self::Group => "group",
            Self::App => "application",
            Self::Pod => "pod",
        }
    }

    fn path(self) -> &'static str {
        match self {
            Self::Group => "/v2/groups",
            Self::App => "/v2/apps",
            Self::Pod => "/v2/pods",
        }
    }

    pub(super) fn path_of(self, id: &str) -> String {
        format!("{}/{}", self.path(), id.trim_start_matches('/'))
    }
}

/// Reply to a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChangeReply {
    /// Marathon accepted the change, and deploys it.
    Accepted,
    /// A new definition has the id of an existing one.
    Exists,
    /// Marathon is busy with other deployments. The same change is accepted later.
    Busy {
        /// Marathon's reason.
        reason: String,
    },
}

impl Marathon {
    /// Returns all applications, with their counts of tasks.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] when there is no leader (502), or for another unexpected status
    /// - [`Error::Unreadable`] when the reply cannot be decoded
    pub async fn apps(&self, deadline: Instant) -> Result<Vec<Value>, Error> {
        let reply: AppsReply = self.daemon.get("/v2/apps", deadline).await?.json()?;
        Ok(reply.apps)
    }

    /// Returns all pods. Releases before 1.4 have none.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn pods(&self, deadline: Instant) -> Result<Vec<Value>, Error> {
        let answer = self.daemon.get("/v2/pods", deadline).await?;
        if is_unknown_path(&answer) { Ok(Vec::new()) } else { answer.json() }
    }

    /// Returns the group `/` with all groups below it, without their applications.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn groups(&self, deadline: Instant) -> Result<Value, Error> {
        let answer = self.daemon.get("/v2/groups?embed=group.groups", deadline).await?;
        if is_unknown_path(&answer) { Ok(Value::Null) } else { answer.json() }
    }

    /// Creates a group, an application or a pod.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] when Marathon refuses the definition
    pub async fn create(
        &self,
        kind: DefinitionKind,
        definition: &Value,
        deadline: Instant,
    ) -> Result<ChangeReply, Error> {
        change_reply(self.daemon.post(kind.path(), definition, "", deadline).await?)
    }

    /// Replaces the definition of an application or a pod. Fields that it does not have get their defaults.
    ///
    /// # Errors
    /// See [`Marathon::create`].
    pub async fn replace(
        &self,
        kind: DefinitionKind,
        id: &str,
        definition: &Value,
        deadline: Instant,
    ) -> Result<ChangeReply, Error> {
        self.put((kind, id), definition, false, deadline).await
    }

    /// Removes a definition if it exists, and cancels its deployments. Its tasks end soon afterwards.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn remove(&self, kind: DefinitionKind, id: &str, deadline: Instant) -> Result<(), Error> {
        let answer = self.daemon.delete(&(kind.path_of(id) + "?force=true"), deadline).await?;
        let is_removed = answer.status.is_success() || answer.status == StatusCode::NOT_FOUND;
        if is_removed { Ok(()) } else { Err(answer.refused()) }
    }

    /// Changes fields of several applications in one deployment, which replaces their running deployments.
    ///
    /// Each update has an `id`, and the fields that change. The other fields stay.
    ///
    /// # Errors
    /// See [`Marathon::create`].
    pub async fn update_apps(&self, updates: &[Value], deadline: Instant) -> Result<ChangeReply, Error> {
        let path = "/v2/apps?partialUpdate=true&force=true";
        let apps = self.apps(deadline).await?;
        let updates = updates.iter().map(|update| {
            let present = apps.iter().find(|app| app["id"] == update["id"]);
            with_erased_fields(update.clone(), present.unwrap_or(&Value::Null))
        });
        change_reply(self.daemon.put(path, &updates.collect(), deadline).await?)
    }

    /// Returns the leader's `--mesos_role`. Releases before 1.9 have none by default.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn role(&self, deadline: Instant) -> Result<Option<String>, Error> {
        let info: Value = self.daemon.get("/v2/info", deadline).await?.json()?;
        Ok(info["marathon_config"]["mesos_role"].as_str().map(str::to_owned))
    }
}

#[derive(Deserialize)]
struct AppsReply {
    apps: Vec<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct RefusalReply {
    message: String,
    /// Deployments that lock the application.
    deployments: Vec<Value>,
}

/// Adds the two fields of an application that Marathon erases if a partial update omits them.
pub(super) fn with_erased_fields(mut update: Value, present: &Value) -> Value {
    for name in ["resourceLimits", "executorResources"] {
        if let (Some(fields), Some(value)) = (update.as_object_mut(), present.get(name)) {
            fields.entry(name).or_insert_with(|| value.clone());
        }
    }
    update
}

/// Returns true if this release does not have the path. Marathon answers 500 for most of them.
pub(super) fn is_unknown_path(answer: &Answer) -> bool {
    let text = || String::from_utf8_lossy(&answer.body);
    answer.status == StatusCode::NOT_FOUND
        || answer.status == StatusCode::INTERNAL_SERVER_ERROR && text().contains("URI not found")
}

pub(super) fn change_reply(answer: Answer) -> Result<ChangeReply, Error> {
    if answer.status.is_success() {
        return Ok(ChangeReply::Accepted);
    }
    match refusal(answer.status, &answer.body) {
        Some(reply) => Ok(reply),
        None => Err(match (details(&answer.body), answer.refused()) {
            (Some(text), Error::Status { peer, question, status, .. }) => {
                Error::Status { peer, question, status, text }
            }
            (_, error) => error,
        }),
    }
}

/// Lists the fields that Marathon has refused in a definition, each with its reasons.
fn details(body: &[u8]) -> Option<String> {
    let reply: Value = from_json(body).ok()?;
    let details = reply["details"].as_array().filter(|details| !details.is_empty())?.iter().map(|detail| {
        let errors = detail["errors"].as_array().into_iter().flatten().filter_map(Value::as_str);
        format!("{}: {}", detail["path"].as_str().unwrap_or("/"), errors.collect::<Vec<_>>().join(", "))
    });
    // Marathon's order can differ between two replies with the same reasons.
    let details = details.collect::<BTreeSet<_>>().into_iter().take(10).collect::<Vec<_>>();
    let text = format!("{}: {}", reply["message"].as_str()?, details.join("; "));
    Some(text.chars().filter(|c| !c.is_control()).take(2000).collect())
}

/// Returns the reply for a refusal that says nothing against the definition.
fn refusal(status: StatusCode, body: &[u8]) -> Option<ChangeReply> {
    let RefusalReply { message, deployments } = from_json(body).unwrap_or_default();
    match status {
        StatusCode::CONFLICT if deployments.is_empty() => Some(ChangeReply::Exists),
        StatusCode::CONFLICT => Some(ChangeReply::Busy { reason: message }),
        // The number of deployments is limited (`--max_running_deployments`).
        StatusCode::FORBIDDEN if message.contains("running deployments") => {
            Some(ChangeReply::Busy { reason: message })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_each_field_with_its_reasons() {
        let body = br#"{"message":"Object is not valid","details":[{"path":"/mem","errors":["a","b"]},{"path":"/","errors":["c"]}]}"#;
        assert_eq!(details(body).unwrap(), "Object is not valid: /: c; /mem: a, b");
        assert_eq!(details(br#"{"message":"Invalid JSON","details":"text"}"#), None);
    }

    #[test]
    fn a_lock_ends_by_itself_and_an_existing_id_does_not() {
        let locked =
            br#"{"message":"App is locked by one or more deployments.","deployments":[{"id":"66b7"}]}"#;
        assert!(matches!(refusal(StatusCode::CONFLICT, locked), Some(ChangeReply::Busy { .. })));
        let exists = br#"{"message":"An app with id [/sleep] already exists."}"#;
        assert_eq!(refusal(StatusCode::CONFLICT, exists), Some(ChangeReply::Exists));
        let full = br#"{"message":"Max number (100) of running deployments is achieved."}"#;
        assert!(matches!(refusal(StatusCode::FORBIDDEN, full), Some(ChangeReply::Busy { .. })));
        assert_eq!(refusal(StatusCode::FORBIDDEN, b"Not Authorized"), None);
        assert_eq!(refusal(StatusCode::UNPROCESSABLE_ENTITY, exists), None);
    }
}
