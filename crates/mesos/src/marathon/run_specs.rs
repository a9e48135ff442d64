//! States of applications and pods. Marathon calls both run specs.

use std::collections::{BTreeMap, BTreeSet};

use hyper::StatusCode;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, de::IgnoredAny};
use tokio::time::Instant;

use super::{
    DefinitionDetails, DefinitionKind, Marathon, Needs,
    definitions::is_unknown_path,
    needs::{AppNeedsReply, PodNeedsReply},
};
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
        let of_apps = apps.iter().flat_map(|app| &app.tasks).map(|task| (&task.id, task.started_at));
        let of_pods = pods.iter().flat_map(|pod| &pod.instances).map(|one| (&one.id, one.status_since));
        let starts = of_apps.chain(of_pods).filter_map(|(id, start)| Some((id.clone(), start?))).collect();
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

#[derive(Deserialize)]
struct AppsReply {
    apps: Vec<AppReply>,
}

#[derive(Deserialize)]
struct OneAppReply {
    app: AppReply,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct AppReply {
    id: String,
    labels: BTreeMap<String, String>,
    instances: u32,
    tasks: Vec<TaskReply>,
    deployments: Vec<IgnoredAny>,
    version: Option<Timestamp>,
    version_info: VersionInfoReply,
    last_task_failure: Option<FailureReply>,
    health_checks: Vec<IgnoredAny>,
    #[serde(flatten)]
    needs: AppNeedsReply,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct VersionInfoReply {
    last_config_change_at: Option<Timestamp>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct TaskReply {
    id: String,
    host: String,
    ports: Vec<u16>,
    state: String,
    health_check_results: Vec<HealthReply>,
    slave_id: String,
    started_at: Option<Timestamp>,
    version: Option<Timestamp>,
}

impl AppReply {
    fn details(&self) -> DefinitionDetails {
        let mut details = self.needs.details();
        for task in self.tasks.iter().filter(|task| task.version < self.version) {
            let Some(version) = task.version else { continue };
            if task.version < self.version_info.last_config_change_at {
                details.outdated_instances.insert(task.id.clone());
            } else {
                let path = format!("{}/versions/{version:.3}", DefinitionKind::App.path_of(&self.id));
                details.earlier_versions.insert(task.id.clone(), path);
            }
        }
        details
    }

    fn earlier_instances(&self) -> BTreeSet<String> {
        let earlier = self.tasks.iter().filter(|task| task.version.is_some() && task.version < self.version);
        earlier.map(|task| task.id.clone()).collect()
    }
}

impl TaskReply {
    fn is_ready(&self, checks: usize) -> bool {
        let passes = |result: &&HealthReply| result.alive && result.last_success >= self.started_at;
        self.state == "TASK_RUNNING" && self.health_check_results.iter().filter(passes).count() >= checks
    }
}

fn is_active(state: &str) -> bool {
    matches!(state, "TASK_STAGING" | "TASK_STARTING" | "TASK_RUNNING")
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct HealthReply {
    alive: bool,
    consecutive_failures: u32,
    last_success: Option<Timestamp>,
}

impl HealthReply {
    fn health(&self) -> Health {
        match (self.alive, self.consecutive_failures) {
            (true, _) => Health::Passing,
            (false, 0) => Health::FailingInGracePeriod,
            (false, _) => Health::Failing,
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct FailureReply {
    host: Option<String>,
    message: String,
    state: String,
    timestamp: Timestamp,
    version: Option<Timestamp>,
}

impl From<AppReply> for RunSpec {
    fn from(app: AppReply) -> Self {
        let configured_at = app.version_info.last_config_change_at;
        let failure = app.last_task_failure.filter(|failure| failure.version >= configured_at);
        let instances = app.tasks.into_iter().map(|task| Instance {
            is_running: task.state == "TASK_RUNNING",
            is_active: is_active(&task.state),
            is_unreachable: task.state == "TASK_UNREACHABLE",
            is_ready: task.is_ready(app.health_checks.len()),
            health: task.health_check_results.iter().map(HealthReply::health).max(),
            launches: launches(&task.id),
            defined_ports: app.needs.defined_ports(&task.ports),
            id: task.id,
            agent_id: task.slave_id,
            host: task.host,
            ports: task.ports,
        });
        let instances = instances.collect();
        Self {
            kind: DefinitionKind::App,
            id: app.id,
            needs: app.needs.needs(&app.labels),
            labels: app.labels,
            wanted: app.instances,
            instances,
            is_deploying: !app.deployments.is_empty(),
            changed_at: app.version,
            last_failure: failure.map(|failure| TaskFailure {
                at: failure.timestamp,
                host: failure.host,
                message: if failure.message.is_empty() { failure.state } else { failure.message },
            }),
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct PodReply {
    id: String,
    spec: PodSpecReply,
    instances: Vec<PodInstanceReply>,
    termination_history: Vec<TerminationReply>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PodSpecReply {
    labels: BTreeMap<String, String>,
    scaling: Option<ScalingReply>,
    version: Option<Timestamp>,
    #[serde(flatten)]
    needs: PodNeedsReply,
}

#[derive(Deserialize)]
struct ScalingReply {
    instances: u32,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct PodInstanceReply {
    id: String,
    status: String,
    status_since: Option<Timestamp>,
    agent_id: String,
    agent_hostname: String,
    containers: Vec<ContainerReply>,
    /// Path of the instance's version, such as `/v2/pods/web::versions/2026-12-26T02:12:09.161Z`.
    spec_reference: String,
}

impl PodReply {
    fn details(&self) -> DefinitionDetails {
        let ids = self.earlier_instances();
        let earlier = self.instances.iter().filter(|one| ids.contains(&one.id));
        let earlier_versions = earlier.map(|one| (one.id.clone(), one.spec_reference.clone())).collect();
        DefinitionDetails { earlier_versions, ..self.spec.needs.details() }
    }

    fn earlier_instances(&self) -> BTreeSet<String> {
        let version =
            |one: &PodInstanceReply| one.spec_reference.rsplit('/').next()?.parse::<Timestamp>().ok();
        let earlier =
            self.instances.iter().filter(|one| version(one).is_some() && version(one) < self.spec.version);
        earlier.map(|one| one.id.clone()).collect()
    }
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct ContainerReply {
    status: String,
    container_id: String,
    conditions: Vec<ConditionReply>,
    endpoints: Vec<EndpointReply>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct EndpointReply {
    name: String,
    allocated_host_port: Option<u16>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ConditionReply {
    reason: String,
    value: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct TerminationReply {
    #[serde(rename = "instanceID")]
    instance_id: String,
    terminated_at: Timestamp,
    message: String,
}

impl From<PodReply> for RunSpec {
    fn from(mut pod: PodReply) -> Self {
        pod.instances.sort_by_key(|instance| instance.status_since);
        if !pod.spec.needs.kills_oldest_first() {
            pod.instances.reverse();
        }
        let last = pod.termination_history.into_iter().max_by_key(|ended| ended.terminated_at);
        let last_failure = last.map(|ended| {
            let instance = pod.instances.iter().find(|instance| instance.id == ended.instance_id);
            let host = instance.map(|instance| instance.agent_hostname.clone());
            TaskFailure { at: ended.terminated_at, host, message: ended.message }
        });
        let instances = pod.instances.into_iter().map(
            |PodInstanceReply { id, status, agent_id, agent_hostname, containers, .. }| {
                let conditions = containers.iter().flat_map(|container| &container.conditions);
                // Without a report the value is "false" too.
                let reported = conditions.filter(|one| one.reason == "health-reported-by-mesos");
                let endpoints = || containers.iter().flat_map(|container| &container.endpoints);
                let port = |name| endpoints().find(|one| one.name == name)?.allocated_host_port;
                Instance {
                    id,
                    defined_ports: pod.spec.needs.endpoint_names().map(port).collect(),
                    agent_id,
                    host: agent_hostname,
                    is_active: !containers.is_empty() && containers.iter().all(|one| is_active(&one.status)),
                    is_unreachable: containers.iter().any(|one| one.status == "TASK_UNREACHABLE"),
                    is_ready: status == "STABLE",
                    ports: Vec::new(),
                    is_running: !containers.is_empty()
                        && containers.iter().all(|one| one.status == "TASK_RUNNING"),
                    health: reported
                        .map(|one| if one.value == "true" { Health::Passing } else { Health::Failing })
                        .max(),
                    launches: containers.iter().map(|one| launches(&one.container_id)).max().unwrap_or(1),
                }
            },
        );
        let instances = instances.collect();
        Self {
            kind: DefinitionKind::Pod,
            id: pod.id,
            needs: pod.spec.needs.into(),
            labels: pod.spec.labels,
            wanted: pod.spec.scaling.map_or(1, |scaling| scaling.instances),
            instances,
            is_deploying: false,
            changed_at: pod.spec.version,
            last_failure,
        }
    }
}

/// Returns the number at the end of a task's id, such as `web.instance-9b25827b._app.3`.
fn launches(task: &str) -> u32 {
    task.rsplit('.').next().and_then(|number| number.parse().ok()).unwrap_or(1)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::Amounts;

    fn app(definition: Value) -> RunSpec {
        serde_json::from_value::<AppReply>(definition).unwrap().into()
    }

    /// The times are those of a killed task's successor in Marathon 1.11.24.
    #[test]
    fn a_task_is_not_ready_with_the_health_of_its_predecessor() {
        let is_ready = |results: Value| {
            let task = json!({ "state": "TASK_RUNNING", "startedAt": "2026-12-26T02:12:09.161Z", "healthCheckResults": results });
            app(json!({ "healthChecks": [{}], "tasks": [task] })).instances[0].is_ready
        };
        assert!(!is_ready(json!([])));
        assert!(!is_ready(json!([{ "alive": true, "lastSuccess": "2026-12-26T02:11:54.646Z" }])));
        assert!(is_ready(json!([{ "alive": true, "lastSuccess": "2026-12-26T02:12:14.685Z" }])));
    }

    #[test]
    fn instances_of_earlier_versions_are_found() {
        let (old, new) = ("2026-12-26T02:11:54.646Z", "2026-12-26T02:12:09.161Z");
        let tasks =
            json!([{ "id": "old", "version": old }, { "id": "new", "version": new }, { "id": "unknown" }]);
        let app: AppReply = serde_json::from_value(json!({ "version": new, "tasks": tasks })).unwrap();
        let instance =
            |id, version| json!({ "id": id, "specReference": format!("/v2/pods/a/b::versions/{version}") });
        let pod =
            json!({ "spec": { "version": new }, "instances": [instance("old", old), instance("new", new)] });
        let pod: PodReply = serde_json::from_value(pod).unwrap();
        for earlier in [app.earlier_instances(), pod.earlier_instances()] {
            assert_eq!(Vec::from_iter(earlier), ["old"]);
        }
    }

    #[test]
    fn the_instances_of_a_pod_are_in_the_order_of_its_kill_selection() {
        let ids = |scheduling: Value| {
            let instance =
                |second| json!({ "id": second, "statusSince": format!("2026-12-26T02:12:0{second}Z") });
            let pod =
                json!({ "spec": { "scheduling": scheduling }, "instances": (["2", "3", "1"].map(instance)) });
            let pod = RunSpec::from(serde_json::from_value::<PodReply>(pod).unwrap());
            pod.instances.into_iter().map(|one| one.id).collect::<String>()
        };
        assert_eq!(ids(json!({})), "321");
        assert_eq!(ids(json!({ "killSelection": "OLDEST_FIRST" })), "123");
    }

    #[test]
    fn the_ports_of_an_instance_are_in_the_order_of_the_definition() {
        let mappings = json!({ "portMappings": [{ "containerPort": 80 }, { "hostPort": 0 }] });
        let ports = |container| {
            app(json!({ "container": container, "tasks": [{ "ports": [31001] }] }))
                .instances
                .remove(0)
                .defined_ports
        };
        assert_eq!((ports(mappings), ports(Value::Null)), (vec![None, Some(31001)], vec![Some(31001)]));
        let allocated = json!([{ "name": "b", "allocatedHostPort": 31002 }, { "name": "a" }]);
        let pod = json!({
            "spec": { "containers": [{ "endpoints": [{ "name": "a" }, { "name": "b", "hostPort": 0 }] }] },
            "instances": [{ "containers": [{ "endpoints": allocated }] }],
        });
        let pod = RunSpec::from(serde_json::from_value::<PodReply>(pod).unwrap());
        assert_eq!(pod.instances[0].defined_ports, [None, Some(31002)]);
    }

    #[test]
    fn needs_are_read_from_applications_and_pods() {
        let needs = app(json!({
            "cpus": 0.5, "mem": 64, "role": "web", "constraints": [["hostname", "UNIQUE"]], "portDefinitions": [{ "port": 10000 }],
            "container": { "portMappings": [{ "hostPort": 31080 }, { "hostPort": 0 }, {}], "volumes": [{ "persistent": {} }] },
            "upgradeStrategy": { "maximumOverCapacity": 0 },
        }))
        .needs;
        assert_eq!(needs.amounts, Amounts::of("cpus", 0.5) + Amounts::of("mem", 64.0));
        assert_eq!((needs.host_ports, needs.roles), (vec![31080], vec!["web".to_owned(), "*".to_owned()]));
        assert!(
            needs.is_resident && needs.forbids_extra_instances && needs.constraints[0].operator == "UNIQUE"
        );
        let container = json!({ "resources": { "cpus": 0.2 }, "endpoints": [{ "hostPort": 31090 }] });
        let pod = json!({ "spec": { "containers": [container], "executorResources": { "cpus": 0.1 } } });
        let needs = RunSpec::from(serde_json::from_value::<PodReply>(pod).unwrap()).needs;
        assert_eq!(
            (needs.amounts.get("cpus"), needs.host_ports, needs.is_resident),
            (0.3, vec![31090], false)
        );
    }
}
