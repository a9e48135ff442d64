//! Marathon's replies about applications and pods, and their conversion to [`RunSpec`].

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use secret_texts::without_secrets;
use serde::{Deserialize, de::IgnoredAny};
use serde_json::Value;

use super::{Health, Instance, RunSpec, TaskFailure};
use crate::marathon::{
    DefinitionKind, Versions,
    needs::{AppNeedsReply, ArtifactReply, PodNeedsReply},
};

#[derive(Deserialize)]
pub(super) struct AppsReply {
    pub(super) apps: Vec<AppReply>,
}

#[derive(Deserialize)]
pub(super) struct OneAppReply {
    pub(super) app: AppReply,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct AppReply {
    pub(super) id: String,
    labels: BTreeMap<String, String>,
    instances: u32,
    tasks: Vec<TaskReply>,
    deployments: Vec<IgnoredAny>,
    version: Option<Timestamp>,
    version_info: VersionInfoReply,
    last_task_failure: Option<FailureReply>,
    health_checks: Vec<IgnoredAny>,
    fetch: Vec<ArtifactReply>,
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
    fn versions(&self) -> Versions {
        let mut versions = Versions::default();
        for task in self.tasks.iter().filter(|task| task.version < self.version) {
            let Some(version) = task.version else { continue };
            if task.version < self.version_info.last_config_change_at {
                versions.outdated_instances.insert(task.id.clone());
            } else {
                let path = format!("{}/versions/{version:.3}", DefinitionKind::App.path_of(&self.id));
                versions.earlier_versions.insert(task.id.clone(), path);
            }
        }
        versions
    }

    pub(super) fn earlier_instances(&self) -> BTreeSet<String> {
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

impl FailureReply {
    fn text(&self, fetch: &[ArtifactReply]) -> String {
        if self.message.is_empty() { self.state.clone() } else { failure_text(&self.message, fetch) }
    }
}

/// Returns Mesos' message. Its message for a failed download names no file, so the definition's files are added.
fn failure_text<'a>(message: &str, artifacts: impl IntoIterator<Item = &'a ArtifactReply>) -> String {
    let uris = Vec::from_iter(artifacts.into_iter().map(|one| without_secrets(&one.uri)));
    if uris.is_empty() || !message.contains("Failed to fetch all URIs") {
        return without_secrets(message);
    }
    // The agent kills the fetcher when the time for the executor's registration has passed.
    let cause = if message.contains("signal Killed") {
        "a download has not ended in time"
    } else {
        "a download has failed"
    };
    format!("{cause}: {} ({})", uris.join(" or "), without_secrets(message))
}

impl RunSpec {
    /// Returns the state that a definition has before its first instance. Returns `None` if a field has the wrong type.
    pub fn of_definition(kind: DefinitionKind, definition: &Value) -> Option<Self> {
        Some(if kind == DefinitionKind::Pod {
            let id = definition["id"].as_str().unwrap_or_default().to_owned();
            PodReply { id, spec: PodSpecReply::deserialize(definition).ok()?, ..PodReply::default() }.into()
        } else {
            AppReply::deserialize(definition).ok()?.into()
        })
    }
}

impl From<AppReply> for RunSpec {
    fn from(app: AppReply) -> Self {
        let versions = app.versions();
        let configured_at = app.version_info.last_config_change_at;
        let failure = app.last_task_failure.filter(|failure| failure.version >= configured_at);
        let instances = app.tasks.into_iter().map(|task| Instance {
            is_running: task.state == "TASK_RUNNING",
            is_active: is_active(&task.state),
            is_unreachable: task.state == "TASK_UNREACHABLE",
            is_ready: task.is_ready(app.health_checks.len()),
            health: task.health_check_results.iter().map(HealthReply::health).max(),
            launches: launches(&task.id),
            started_at: task.started_at,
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
            versions,
            last_failure: failure.map(|failure| TaskFailure {
                at: failure.timestamp,
                message: failure.text(&app.fetch),
                host: failure.host,
            }),
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct PodReply {
    pub(super) id: String,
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
    fn versions(&self) -> Versions {
        let ids = self.earlier_instances();
        let earlier = self.instances.iter().filter(|one| ids.contains(&one.id));
        let earlier_versions = earlier.map(|one| (one.id.clone(), one.spec_reference.clone())).collect();
        Versions { earlier_versions, ..Versions::default() }
    }

    pub(super) fn earlier_instances(&self) -> BTreeSet<String> {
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
        let versions = pod.versions();
        pod.instances.sort_by_key(|instance| instance.status_since);
        if !pod.spec.needs.kills_oldest_first() {
            pod.instances.reverse();
        }
        let last = pod.termination_history.into_iter().max_by_key(|ended| ended.terminated_at);
        let last_failure = last.map(|ended| {
            let instance = pod.instances.iter().find(|instance| instance.id == ended.instance_id);
            let host = instance.map(|instance| instance.agent_hostname.clone());
            let message = failure_text(&ended.message, pod.spec.needs.artifacts());
            TaskFailure { at: ended.terminated_at, host, message }
        });
        let instances = pod.instances.into_iter().map(
            |PodInstanceReply { id, status, agent_id, agent_hostname, containers, status_since, .. }| {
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
                    launches: containers.iter().filter_map(|one| launches(&one.container_id)).max(),
                    started_at: status_since,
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
            versions,
            last_failure,
        }
    }
}

/// Returns the number at the end of a task's id, such as `web.instance-9b25827b._app.3`.
fn launches(task: &str) -> Option<u32> {
    task.rsplit('.').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::Amounts;

    fn app(definition: Value) -> RunSpec {
        serde_json::from_value::<AppReply>(definition).unwrap().into()
    }

    #[test]
    fn the_message_of_a_failure_has_no_secret() {
        let (time, message) =
            ("2026-12-26T02:11:54.646Z", "Failed to fetch https://ci:sesame@files.example/a");
        let failure =
            json!({ "message": message, "state": "TASK_FAILED", "timestamp": time, "version": time });
        let of_app = app(json!({ "version": time, "lastTaskFailure": failure }));
        let history = json!([{ "instanceID": "a", "message": message, "terminatedAt": time }]);
        let pod: PodReply = serde_json::from_value(json!({ "terminationHistory": history })).unwrap();
        for spec in [of_app, pod.into()] {
            assert_eq!(
                spec.last_failure.unwrap().message,
                "Failed to fetch https://(hidden)@files.example/a"
            );
        }
    }

    #[test]
    fn a_failed_download_names_the_files_and_the_cause() {
        let time = "2026-12-26T02:11:54.646Z";
        for (status, cause) in [
            ("terminated with signal Killed", "has not ended in time"),
            ("exited with status 1", "has failed"),
        ] {
            let message =
                format!("Failed to launch container: Failed to fetch all URIs for container 'a': {status}");
            let failure = json!({ "message": message, "timestamp": time, "version": time });
            let fetch = json!([{ "uri": "https://ci:sesame@files.example/a" }, { "uri": "/srv/b" }]);
            let spec = app(json!({ "version": time, "lastTaskFailure": failure, "fetch": fetch }));
            let wanted =
                format!("a download {cause}: https://(hidden)@files.example/a or /srv/b ({message})");
            assert_eq!(spec.last_failure.unwrap().message, wanted);
            let containers = json!([{ "artifacts": [fetch[0]] }, {}, { "artifacts": [fetch[1]] }]);
            let history = json!([{ "message": message, "terminatedAt": time }]);
            let pod = json!({ "spec": { "containers": containers }, "terminationHistory": history });
            let spec = RunSpec::from(PodReply::deserialize(pod).unwrap());
            assert_eq!(spec.last_failure.unwrap().message, wanted);
        }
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
