//! States of applications and pods. Marathon calls both run specs.

mod replies;

use std::collections::{BTreeMap, BTreeSet};

use hyper::StatusCode;
use jiff::{SignedDuration, Timestamp};
use tokio::time::Instant;

use self::replies::{AppReply, AppsReply, OneAppReply, PodReply};
use super::{DefinitionDetails, DefinitionKind, Marathon, Needs, definitions::is_unknown_path};
use crate::Error;

/// State of an application or a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunSpec {
    /// Application or pod.
    pub kind: DefinitionKind,
    /// Absolute id, such as `/shop/web`.
    pub id: String,
    /// Labels of the definition.
    pub labels: BTreeMap<String, String>,
    /// Number of instances that the definition asks for.
    pub wanted: u32,
    /// Instances that have an agent. Those of a pod are in the order of its `killSelection`, in which Marathon scales it down.
    pub instances: Vec<Instance>,
    /// True while a deployment changes an application. Marathon does not say this of pods.
    pub is_deploying: bool,
    /// Time of the last change, which may be one of the number of instances.
    pub changed_at: Option<Timestamp>,
    /// Last failure of a task. Failures of earlier definitions are left out.
    pub last_failure: Option<TaskFailure>,
    /// The conditions on which an instance is placed.
    pub needs: Needs,
}

/// The applications and pods with all that matters for placement.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DetailedRunSpecs {
    /// The applications and pods.
    pub run_specs: Vec<RunSpec>,
    /// The time at which each instance has started, by the instance's id.
    pub starts: BTreeMap<String, Timestamp>,
    /// The details by the definition's id.
    pub details: BTreeMap<String, DefinitionDetails>,
}

/// An application's task, or the tasks of a pod on one agent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Instance {
    /// Id of an application's task, or of a pod's instance.
    pub id: String,
    /// Id of the agent.
    pub agent_id: String,
    /// Host name of the agent.
    pub host: String,
    /// Ports of an application's task on the agent.
    pub ports: Vec<u16>,
    /// The agent's port for each port of the definition, or for each endpoint of a pod. `None` for a port inside a container's network.
    pub defined_ports: Vec<Option<u16>>,
    /// True if all its tasks run.
    pub is_running: bool,
    /// True if all its tasks start or run. Marathon also lists those that have ended, until it launches them again.
    pub is_active: bool,
    /// True if Mesos has lost the connection to its agent.
    pub is_unreachable: bool,
    /// True if it runs, and each health check has passed since its start. `health` can be that of the previous launch.
    pub is_ready: bool,
    /// Result of its health checks; `None` without a result.
    pub health: Option<Health>,
    /// Number of times that Marathon has launched it. Releases before 1.8 do not count.
    pub launches: u32,
}

impl Instance {
    /// Returns true if the instance's task has ended more than once.
    pub fn has_ended_repeatedly(&self) -> bool {
        self.launches > 2
    }
}

/// Result of health checks, from the best to the worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Health {
    /// Every check passes.
    Passing,
    /// A check has failed, and Marathon ignores that in its grace period. Mesos counts by itself, and may end the task.
    FailingInGracePeriod,
    /// A check fails.
    Failing,
}

/// Failure of a task.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TaskFailure {
    /// Time of the failure.
    pub at: Timestamp,
    /// Host name of the agent, if Marathon knows it.
    pub host: Option<String>,
    /// Message of Mesos, or else the task's state.
    pub message: String,
}

impl TaskFailure {
    /// Returns true if the failure is less than ten minutes old. That is twice Marathon's default for the longest delay of a launch.
    pub fn is_recent(&self, now: Timestamp) -> bool {
        now.duration_since(self.at) < SignedDuration::from_mins(10)
    }
}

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

    /// Returns the same as [`Marathon::run_specs`], with the time at which each instance has started, by the instance's id.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn run_specs_and_starts(
        &self,
        deadline: Instant,
    ) -> Result<(Vec<RunSpec>, BTreeMap<String, Timestamp>), Error> {
        let DetailedRunSpecs { run_specs, starts, .. } = self.detailed_run_specs(deadline).await?;
        Ok((run_specs, starts))
    }

    /// Returns the same as [`Marathon::run_specs_and_starts`], with the details of each definition.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn detailed_run_specs(&self, deadline: Instant) -> Result<DetailedRunSpecs, Error> {
        let (apps, pods) = self.apps_and_pods(deadline).await?;
        let starts =
            apps.iter().flat_map(AppReply::starts).chain(pods.iter().flat_map(PodReply::starts)).collect();
        let mut details = BTreeMap::from_iter(apps.iter().map(|app| (app.id.clone(), app.details())));
        details.extend(pods.iter().map(|pod| (pod.id.clone(), pod.details())));
        let run_specs = apps.into_iter().map(RunSpec::from).chain(pods.into_iter().map(RunSpec::from));
        Ok(DetailedRunSpecs { run_specs: run_specs.collect(), starts, details })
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
