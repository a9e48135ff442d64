//! Marathon's own judgement of definitions, from requests that change nothing.
//!
//! Only groups have a dry run, and that dry run omits the second half of an application's checks, and all pods. So applications
//! and pods are sent in requests that Marathon has to refuse after those checks. Any other refusal is one of the definition.

use hyper::StatusCode;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::definitions::change_reply;
use super::{DefinitionKind, Marathon};
use crate::Error;
use crate::http::Answer;

/// Path of the request that changes all applications of a list, or none.
const REPLACE_APPS: &str = "/v2/apps?partialUpdate=false&force=true";

/// Returns an application that every release refuses, because it has neither a command nor an image.
///
/// The empty container delays the refusal until the applications before it have passed all checks. The two times make the
/// refusal differ from that of any real application. The id is in `group`, since a login can be limited to that group.
fn invalid_app(group: &str) -> Value {
    json!({
        "id": format!("{group}/mesostack-validation"), "instances": 0, "container": { "type": "MESOS" },
        "unreachableStrategy": { "inactiveAfterSeconds": 7654321, "expungeAfterSeconds": 1234567 },
    })
}

impl Marathon {
    /// Returns the position of the first definition that Marathon refuses, with Marathon's reason. Nothing is stored.
    ///
    /// The definitions have one kind, and absolute ids. The applications of a group should be validated as applications too.
    /// [`StoredDefinitions::put`](crate::StoredDefinitions::put) finds conflicts with other definitions.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn validate(
        &self,
        kind: DefinitionKind,
        definitions: &[Value],
        deadline: Instant,
    ) -> Result<Option<(usize, String)>, Error> {
        let first = definitions.first().and_then(|first| first["id"].as_str()?.rsplit_once('/'));
        let (invalid, mut of_invalid_app) = (&invalid_app(first.unwrap_or_default().0), None);
        if kind == DefinitionKind::App && !definitions.is_empty() {
            of_invalid_app = self.refusal_of_apps(&[], invalid, deadline).await?;
            // Without that refusal, the next request could be a deployment.
            if of_invalid_app.is_none()
                || self.refusal_of_apps(definitions, invalid, deadline).await? == of_invalid_app
            {
                return Ok(None);
            }
        }
        for (at, definition) in definitions.iter().enumerate() {
            let reason = match kind {
                DefinitionKind::App => {
                    let reason = self.refusal_of_apps(&definitions[at..=at], invalid, deadline).await?;
                    let reason = reason.filter(|reason| Some(reason) != of_invalid_app.as_ref());
                    // The paths of JSON errors begin with the position in the list.
                    reason.map(|reason| reason.replace(" (0)/", " /"))
                }
                // Marathon compares the id with the path after its checks of the pod.
                DefinitionKind::Pod => {
                    let path = kind.path_of(definition["id"].as_str().unwrap_or_default()) + "-validation";
                    let reason = refusal(self.daemon.put(&path, definition, deadline).await?)?;
                    reason.filter(|reason| !reason.contains("does not match definition's id"))
                }
                // The path has no id, because the stand-ins of earlier releases would ignore `dryRun`. They answer 405 here.
                DefinitionKind::Group => {
                    refusal(self.daemon.put("/v2/groups?dryRun=true", definition, deadline).await?)?
                }
            };
            if let Some(reason) = reason {
                return Ok(Some((at, reason)));
            }
        }
        Ok(None)
    }

    async fn refusal_of_apps(
        &self,
        apps: &[Value],
        invalid: &Value,
        deadline: Instant,
    ) -> Result<Option<String>, Error> {
        let list = apps.iter().chain([invalid]).cloned().collect();
        refusal(self.daemon.put(REPLACE_APPS, &list, deadline).await?)
    }
}

/// Returns the reason of a reply that refuses a definition. Marathon answers 500 for some invalid combinations of fields.
fn refusal(answer: Answer) -> Result<Option<String>, Error> {
    if answer.status == StatusCode::METHOD_NOT_ALLOWED {
        return Ok(None);
    }
    match change_reply(answer) {
        Err(Error::Status { status: 400 | 422 | 500, text, .. }) => Ok(Some(text)),
        other => other.map(|_| None),
    }
}
