//! The requests for the states of applications and pods.

use std::collections::BTreeSet;

use hyper::StatusCode;
use jiff::Timestamp;
use tokio::time::Instant;

use super::RunSpec;
use super::replies::{AppReply, AppsReply, OneAppReply, PodReply};
use crate::Error;
use crate::marathon::{DefinitionKind, Marathon, definitions::is_unknown_path};

impl Marathon {
    /// Returns the version of the oldest instance that runs, as [`Marathon::definition`] takes it.
    ///
    /// # Errors
    /// See [`Marathon::definition`].
    pub async fn oldest_running_version(
        &self,
        (kind, id): (DefinitionKind, &str),
        deadline: Instant,
    ) -> Result<Option<String>, Error> {
        let path =
            kind.path_of(id) + if kind == DefinitionKind::Pod { "::status" } else { "?embed=app.tasks" };
        let reply: serde_json::Value = self.daemon.get(&path, deadline).await?.json()?;
        let all = reply["app"]["tasks"].as_array().or(reply["instances"].as_array()).into_iter().flatten();
        let running = all.filter(|one| one["state"] == "TASK_RUNNING" || one["status"] == "STABLE");
        let versions = running
            .filter_map(|one| one["version"].as_str().or(one["specReference"].as_str())?.rsplit('/').next());
        Ok(versions.min_by_key(|version| version.parse::<Timestamp>().ok()).map(str::to_owned))
    }

    /// Returns the states of all applications and pods, with two requests.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn run_specs(&self, deadline: Instant) -> Result<Vec<RunSpec>, Error> {
        self.run_specs_while_deploying(&BTreeSet::new(), deadline).await
    }

    /// Returns the same as [`Marathon::run_specs`]. For these ids, instances of earlier versions have no [`Instance::health`].
    ///
    /// A deployment keeps such instances until the new ones are healthy, so their health says nothing about the deployment.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn run_specs_while_deploying(
        &self,
        ids: &BTreeSet<String>,
        deadline: Instant,
    ) -> Result<Vec<RunSpec>, Error> {
        let (apps, pods) = self.apps_and_pods(deadline).await?;
        let apps = apps.into_iter().map(|app| (app.earlier_instances(), RunSpec::from(app)));
        let all = apps.chain(pods.into_iter().map(|pod| (pod.earlier_instances(), RunSpec::from(pod))));
        let without_earlier_health = |(earlier, mut spec): (BTreeSet<String>, RunSpec)| {
            if ids.contains(&spec.id) {
                spec.instances
                    .iter_mut()
                    .filter(|one| earlier.contains(&one.id))
                    .for_each(|one| one.health = None);
            }
            spec
        };
        Ok(all.map(without_earlier_health).collect())
    }

    async fn apps_and_pods(&self, deadline: Instant) -> Result<(Vec<AppReply>, Vec<PodReply>), Error> {
        let (apps, pods) = tokio::try_join!(
            self.daemon.get("/v2/apps?embed=apps.tasks&embed=apps.lastTaskFailure", deadline),
            self.daemon.get("/v2/pods/::status", deadline),
        )?;
        let apps = apps.json::<AppsReply>()?.apps;
        let pods: Vec<PodReply> = if is_unknown_path(&pods) { Vec::new() } else { pods.json()? };
        Ok((apps, pods))
    }

    /// Returns the state of an application or a pod, or `None` if it does not exist.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn run_spec(
        &self,
        kind: DefinitionKind,
        id: &str,
        deadline: Instant,
    ) -> Result<Option<RunSpec>, Error> {
        let is_pod = kind == DefinitionKind::Pod;
        let path = kind.path_of(id) + if is_pod { "::status" } else { "" };
        let answer = self.daemon.get(&path, deadline).await?;
        Ok(match answer.status {
            StatusCode::NOT_FOUND => None,
            _ if is_pod => Some(answer.json::<PodReply>()?.into()),
            _ => Some(answer.json::<OneAppReply>()?.app.into()),
        })
    }
}
