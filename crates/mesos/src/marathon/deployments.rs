//! Deployments that a user starts, and the versions that they leave.

use std::collections::BTreeSet;

use hyper::StatusCode;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::definitions::change_reply;
use super::{ChangeReply, DefinitionKind, Marathon};
use crate::Error;

impl Marathon {
    /// Creates or replaces a definition. `force` cancels its running deployment.
    ///
    /// Fields that the definition does not have get their defaults. A group loses the members that its lists do not have.
    ///
    /// # Errors
    /// See [`Marathon::create`].
    pub async fn put(
        &self,
        (kind, id): (DefinitionKind, &str),
        definition: &Value,
        force: bool,
        deadline: Instant,
    ) -> Result<ChangeReply, Error> {
        let query = match (kind, force) {
            (DefinitionKind::App, true) => "?partialUpdate=false&force=true",
            (DefinitionKind::App, false) => "?partialUpdate=false",
            (_, true) => "?force=true",
            (_, false) => "",
        };
        change_reply(self.daemon.put(&(kind.path_of(id) + query), definition, deadline).await?)
    }

    /// Replaces the definitions of several applications in one deployment. Marathon takes all of them or none.
    ///
    /// # Errors
    /// See [`Marathon::create`].
    pub async fn put_apps(&self, apps: Vec<Value>, deadline: Instant) -> Result<ChangeReply, Error> {
        change_reply(self.daemon.put("/v2/apps?partialUpdate=false", &apps.into(), deadline).await?)
    }

    /// Changes the fields of an application that `update` has. `force` cancels its running deployment.
    ///
    /// Marathon erases `resourceLimits` and `executorResources` if `update` omits them, and keeps all other fields.
    ///
    /// # Errors
    /// See [`Marathon::create`].
    pub async fn patch(
        &self,
        id: &str,
        update: &Value,
        force: bool,
        deadline: Instant,
    ) -> Result<ChangeReply, Error> {
        let path = format!("{}?force={force}", DefinitionKind::App.path_of(id));
        change_reply(self.daemon.patch(&path, update, deadline).await?)
    }

    /// Replaces all tasks of an application, as its `upgradeStrategy` says. `force` cancels its running deployment.
    ///
    /// # Errors
    /// See [`Marathon::create`].
    pub async fn restart(&self, id: &str, force: bool, deadline: Instant) -> Result<ChangeReply, Error> {
        let path = format!("{}/restart?force={force}", DefinitionKind::App.path_of(id));
        change_reply(self.daemon.post(&path, &json!({}), "", deadline).await?)
    }

    /// Removes a definition that exists. `force` cancels its running deployment.
    ///
    /// # Errors
    /// See [`Marathon::create`].
    pub async fn delete(
        &self,
        (kind, id): (DefinitionKind, &str),
        force: bool,
        deadline: Instant,
    ) -> Result<ChangeReply, Error> {
        change_reply(self.daemon.delete(&format!("{}?force={force}", kind.path_of(id)), deadline).await?)
    }

    /// Returns the definition of an application or a pod: the present one, or one of its [`versions`](Self::versions).
    ///
    /// # Errors
    /// See [`Marathon::apps`]. The status is 404 if there is no such definition.
    pub async fn definition(
        &self,
        (kind, id): (DefinitionKind, &str),
        version: Option<&str>,
        deadline: Instant,
    ) -> Result<Value, Error> {
        let path =
            version.map_or_else(|| kind.path_of(id), |one| format!("{}/{one}", versions_path(kind, id)));
        let mut reply: Value = self.daemon.get(&path, deadline).await?.json()?;
        Ok(reply.get_mut("app").map(Value::take).unwrap_or(reply))
    }

    /// Returns one of the [`versions`](Self::versions), or `None` if that version has been deleted. A leader lists a deleted version
    /// from its cache.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn listed_version(
        &self,
        name: (DefinitionKind, &str),
        version: &str,
        deadline: Instant,
    ) -> Result<Option<Value>, Error> {
        match self.definition(name, Some(version), deadline).await {
            Err(Error::Status { status: 404, .. }) => Ok(None),
            found => found.map(Some),
        }
    }

    /// Returns the versions that Marathon keeps of an application or a pod, the newest first.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn versions(
        &self,
        (kind, id): (DefinitionKind, &str),
        deadline: Instant,
    ) -> Result<Vec<String>, Error> {
        let answer = self.daemon.get(&versions_path(kind, id), deadline).await?;
        if answer.status == StatusCode::NOT_FOUND {
            return Ok(Vec::new());
        }
        let (VersionsReply::OfApp { versions } | VersionsReply::OfPod(versions)) = answer.json()?;
        let mut dated = versions
            .into_iter()
            .filter_map(|one| Some((one.parse::<Timestamp>().ok()?, one)))
            .collect::<Vec<_>>();
        dated.sort();
        Ok(dated.into_iter().rev().map(|(_, version)| version).collect())
    }

    /// Returns the ids of the applications and pods that running deployments lock.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn locked(&self, deadline: Instant) -> Result<BTreeSet<String>, Error> {
        Ok(self.locked_by_deployment(deadline).await?.into_iter().flatten().collect())
    }

    /// Returns for each running deployment the ids of the applications and pods that it locks.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn locked_by_deployment(&self, deadline: Instant) -> Result<Vec<Vec<String>>, Error> {
        let deployments: Vec<AffectedReply> = self.daemon.get("/v2/deployments", deadline).await?.json()?;
        Ok(deployments.into_iter().map(|one| [one.affected_apps, one.affected_pods].concat()).collect())
    }
}

fn versions_path(kind: DefinitionKind, id: &str) -> String {
    kind.path_of(id) + if kind == DefinitionKind::Pod { "::versions" } else { "/versions" }
}

#[derive(Deserialize)]
#[serde(untagged)]
enum VersionsReply {
    OfPod(Vec<String>),
    OfApp { versions: Vec<String> },
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct AffectedReply {
    affected_apps: Vec<String>,
    affected_pods: Vec<String>,
}
