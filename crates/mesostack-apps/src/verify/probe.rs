//! Probes: the applications and pods that the checks need, and their definitions.

use std::net::Ipv4Addr;

use mesos::{DefinitionKind, RunSpec};
use mesostack_config::{Spec, Tasks};
use mesostack_node::volume_placement::{CACHE, VOLUMES_LABEL};
use serde_json::{Value, json};

use super::{CheckName, placement::Place};

/// Start of every probe's id, after the slash. Ids of its tasks, executors and reservations contain it too.
pub(super) const PREFIX: &str = "mesostack-verify-";
/// Label of every probe.
const LABEL: &str = "MESOSTACK_VERIFY";
const CPUS: f64 = 0.1;
/// Memory of a probe in MB. Mesos adds 32 MB for the executor.
pub(super) const MEMORY_MB: u32 = 32;
/// Memory in MB that the probe of the memory limit takes.
pub(super) const TAKEN_MB: u32 = 160;
/// Seconds after which Marathon launches a failed probe again, and after which health checks end it. No run takes that long.
const HOUR: u32 = 3600;

/// Kind of a probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Web server with an HTTP health check.
    Web,
    Pod,
    Memory,
    Volume,
    DockerHost,
    DockerBridge,
    /// Docker image in a Mesos container.
    MesosImage,
    /// Mesos container in the network `container/bridge`.
    MesosBridge,
}

impl Kind {
    /// Lists the probes for what a file promises.
    pub(super) fn all(tasks: Option<&Tasks>) -> Vec<Self> {
        let mut all = vec![Self::Web, Self::Pod];
        if let Some(tasks) = tasks {
            if tasks.limits {
                all.push(Self::Memory);
            }
            all.push(Self::Volume);
            if tasks.docker {
                all.extend([Self::DockerHost, Self::DockerBridge, Self::MesosImage, Self::MesosBridge]);
            }
        }
        all
    }

    /// Lists the checks that are made with the probe. The others depend on the first.
    pub(super) fn checks(self, tasks: Option<&Tasks>) -> Vec<CheckName> {
        let mut checks = vec![self.first_check()];
        if self == Self::Web {
            checks.extend([CheckName::HealthCheck, CheckName::Log]);
            if let Some(tasks) = tasks {
                checks.push(CheckName::User);
                if tasks.limits {
                    checks.push(CheckName::ProcessorLimit);
                }
            }
        }
        checks
    }

    fn first_check(self) -> CheckName {
        match self {
            Self::Web => CheckName::Task,
            Self::Pod => CheckName::Pod,
            Self::Memory => CheckName::MemoryLimit,
            Self::Volume => CheckName::Volume,
            Self::DockerHost => CheckName::DockerHost,
            Self::DockerBridge => CheckName::DockerBridge,
            Self::MesosImage => CheckName::MesosImage,
            Self::MesosBridge => CheckName::MesosBridge,
        }
    }

    pub(super) fn has_image(self) -> bool {
        matches!(self, Self::DockerHost | Self::DockerBridge | Self::MesosImage)
    }

    pub(super) fn definition_kind(self) -> DefinitionKind {
        if self == Self::Pod { DefinitionKind::Pod } else { DefinitionKind::App }
    }
}

/// An application or a pod with one instance on a chosen agent.
#[derive(Clone, Debug)]
pub(super) struct Probe {
    pub(super) kind: Kind,
    /// Id without the slash. The task prints it and serves it, so that no other output passes for its own.
    pub(super) name: String,
    pub(super) place: Place,
    pub(super) checks: Vec<CheckName>,
    /// Docker image, for the kinds that have one.
    pub(super) image: String,
    /// User that the task should have.
    pub(super) user: Option<String>,
    /// False if the agent cannot run the command checks of pods.
    pub(super) checks_pod: bool,
    pub(super) route: Option<Route>,
}

/// The route of the ingress to a probe.
#[derive(Clone, Debug)]
pub(super) struct Route {
    /// Value of `HAPROXY_GROUP`.
    group: String,
    /// The masters that have to serve the route.
    pub(super) masters: Vec<Ipv4Addr>,
}

/// Returns true for a probe of any run. A user's application would need both the name and the label.
pub(super) fn is_probe(spec: &RunSpec) -> bool {
    spec.id.starts_with(&format!("/{PREFIX}")) && spec.labels.contains_key(LABEL)
}

impl Probe {
    /// Creates a probe of the run with this id.
    pub(super) fn new(run: &str, kind: Kind, place: &Place, tasks: Option<&Tasks>, image: &str) -> Self {
        let check = kind.first_check().to_string().to_lowercase().replace(' ', "-");
        Self {
            kind,
            name: format!("{PREFIX}{run}-{}-{check}", place.node.name()),
            place: place.clone(),
            checks: kind.checks(tasks),
            image: image.to_owned(),
            user: tasks.map(|tasks| tasks.user.clone()),
            checks_pod: true,
            route: None,
        }
    }

    /// Adds the checks of a route and a name, if the file has an ingress.
    pub(super) fn with_ingress(mut self, spec: &Spec) -> Self {
        if let Some(group) = spec.ingress.as_ref().and_then(|ingress| ingress.groups.first()) {
            self.checks.extend([CheckName::Route, CheckName::Name]);
            let masters = spec.masters().iter().map(|master| master.address).collect();
            self.route = Some(Route { group: group.clone(), masters });
        }
        self
    }

    /// Host name of its route. No public name server has it.
    pub(super) fn route_host(&self) -> String {
        format!("{}.invalid", self.name)
    }

    pub(super) fn id(&self) -> String {
        format!("/{}", self.name)
    }

    /// Returns the definition for Marathon. It is in no group, since a group can change the role and would stay behind.
    pub(super) fn definition(&self) -> Value {
        let web = include_str!("scripts/web.sh");
        let busybox = include_str!("scripts/busybox.sh");
        let container = |kind: &str| json!({ "type": kind, "docker": { "image": self.image } });
        let host = json!([{ "port": 0 }]);
        let bridged = |script: &str, mut container: Value| {
            // With 0, the port in the container is the one on the agent.
            container["portMappings"] = json!([{ "containerPort": 0, "hostPort": 0 }]);
            json!({ "cmd": script, "container": container, "networks": [{ "mode": "container/bridge" }] })
        };
        self.application(match self.kind {
            Kind::Pod => return self.pod(),
            Kind::Web => json!({
                "cmd": web,
                "portDefinitions": host,
                "healthChecks": [{
                    "protocol": "MESOS_HTTP", "path": "/", "portIndex": 0,
                    "delaySeconds": 0, "intervalSeconds": 1, "timeoutSeconds": 60, "gracePeriodSeconds": HOUR,
                }],
            }),
            Kind::Memory => json!({ "cmd": include_str!("scripts/memory.sh"), "portDefinitions": [] }),
            Kind::Volume => json!({
                "cmd": include_str!("scripts/volume.sh"),
                "portDefinitions": [],
                "container": {
                    "type": "MESOS",
                    "volumes": [{ "containerPath": "data", "mode": "RW", "persistent": { "size": 16 } }],
                },
                // The agent may have no data disk.
                "labels": { LABEL: "true", VOLUMES_LABEL: CACHE },
                // Its first task ends, and the second follows at once.
                "backoffSeconds": 1,
                "backoffFactor": HOUR,
            }),
            Kind::DockerHost => {
                json!({ "cmd": busybox, "container": container("DOCKER"), "portDefinitions": host })
            }
            Kind::MesosImage => {
                json!({ "cmd": busybox, "container": container("MESOS"), "portDefinitions": host })
            }
            Kind::DockerBridge => bridged(busybox, container("DOCKER")),
            Kind::MesosBridge => bridged(web, json!({ "type": "MESOS" })),
        })
    }

    /// Adds the fields that all applications have.
    fn application(&self, mut own: Value) -> Value {
        let busy_seconds = if self.checks.contains(&CheckName::ProcessorLimit) { "3" } else { "0" };
        let common = [
            ("id", json!(self.id())),
            ("labels", json!({ LABEL: "true" })),
            ("instances", json!(1)),
            ("cpus", json!(CPUS)),
            ("mem", json!(MEMORY_MB)),
            ("constraints", json!([["hostname", "CLUSTER", self.place.host]])),
            (
                "env",
                json!({ "TOKEN": self.name, "BUSY_SECONDS": busy_seconds, "TAKEN_MB": TAKEN_MB.to_string() }),
            ),
            ("backoffSeconds", json!(HOUR)),
            ("maxLaunchDelaySeconds", json!(HOUR)),
        ];
        for (field, value) in common {
            if own[field].is_null() {
                own[field] = value;
            }
        }
        if let Some(Route { group, .. }) = &self.route {
            own["labels"]["HAPROXY_GROUP"] = json!(group);
            own["labels"]["HAPROXY_0_VHOST"] = json!(self.route_host());
            own["env"]["OWN_NAME"] = json!(format!("{}.marathon.mesos", self.name));
        }
        own
    }

    /// The health check is a command, which the pod's executor runs through the agent's API.
    fn pod(&self) -> Value {
        // Pods need a timeout below the interval. The first check is made at once.
        let check = json!({
            "exec": { "command": { "shell": "true" } },
            "delaySeconds": 0, "intervalSeconds": 61, "timeoutSeconds": 60, "gracePeriodSeconds": HOUR,
        });
        let mut pod = json!({
            "id": self.id(),
            "labels": { LABEL: "true" },
            "networks": [{ "mode": "host" }],
            "scheduling": {
                "backoff": { "backoff": HOUR, "maxLaunchDelay": HOUR },
                "placement": {
                    "constraints": [{ "fieldName": "hostname", "operator": "CLUSTER", "value": self.place.host }],
                },
            },
            "containers": [{
                "name": "sleep",
                "resources": { "cpus": CPUS, "mem": MEMORY_MB },
                "exec": { "command": { "shell": "exec sleep infinity" } },
            }],
        });
        if self.checks_pod {
            pod["containers"][0]["healthCheck"] = check;
        }
        pod
    }
}
