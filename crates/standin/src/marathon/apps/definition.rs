//! An application's definition: its defaults, its validation, and the refusal of what a stand-in cannot run.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::Refused;
use crate::task::{Check, Probe};

/// The fields that a stand-in cannot run, each with its name in the message.
const UNSUPPORTED: [(&str, &str); 8] = [
    ("container", "containers, images or volumes"),
    ("uris", "tasks that fetch files"),
    ("ipAddress", "networks other than the host's"),
    ("executor", "custom executors"),
    ("gpus", "tasks with GPUs"),
    ("secrets", "tasks with secrets"),
    ("readinessChecks", "readiness checks"),
    ("check", "checks other than health checks"),
];

/// The fields of a definition that affect its tasks.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Definition {
    pub(super) instances: usize,
    pub(super) cpus: f64,
    pub(super) mem: f64,
    pub(super) command: String,
    pub(super) arguments: Vec<String>,
    pub(super) user: Option<String>,
    pub(super) role: String,
    pub(super) environment: BTreeMap<String, String>,
    pub(super) ports: Vec<Port>,
    /// Set if the host ports must have the numbers in `ports`.
    pub(super) require_ports: bool,
    checks: Vec<HealthCheck>,
    pub(super) kill_grace: u32,
    pub(super) downloads: Vec<String>,
    /// The first delay after a task's end in seconds, its factor, and the longest delay.
    pub(super) backoff: (f64, f64, f64),
    /// The share of the instances that stay ready while tasks are replaced.
    pub(super) minimum_capacity: f64,
}

#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub(super) struct Port {
    pub(super) port: u16,
    pub(super) name: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct HealthCheck {
    protocol: String,
    command: Option<Command>,
    path: String,
    port: Option<u16>,
    port_index: usize,
    delay_seconds: u32,
    interval_seconds: u32,
    timeout_seconds: u32,
    grace_period_seconds: u32,
    max_consecutive_failures: u32,
}

#[derive(Debug, Clone, PartialEq, Deserialize)]
struct Command {
    value: String,
}

impl Default for HealthCheck {
    fn default() -> Self {
        Self {
            protocol: "HTTP".to_owned(),
            command: None,
            path: "/".to_owned(),
            port: None,
            port_index: 0,
            delay_seconds: 15,
            interval_seconds: 60,
            timeout_seconds: 20,
            grace_period_seconds: 300,
            max_consecutive_failures: 3,
        }
    }
}

/// Adds Marathon's defaults, and removes the fields that Marathon sets itself.
pub(super) fn with_defaults(given: &Map<String, Value>) -> Map<String, Value> {
    let Value::Object(mut fields) = json!({
        "backoffFactor": 1.15, "backoffSeconds": 1, "cpus": 1, "disk": 0, "executor": "", "instances": 1,
        "labels": {}, "maxLaunchDelaySeconds": 300, "mem": 128, "gpus": 0, "networks": [{ "mode": "host" }],
        "portDefinitions": [{ "port": 0, "name": "default", "protocol": "tcp" }], "requirePorts": false,
        "upgradeStrategy": { "maximumOverCapacity": 1, "minimumHealthCapacity": 1 },
        "killSelection": "YOUNGEST_FIRST", "role": "*",
        "unreachableStrategy": { "inactiveAfterSeconds": 0, "expungeAfterSeconds": 0 },
    }) else {
        return given.clone();
    };
    let is_set_by_marathon = |name: &str| {
        ["version", "tasks", "deployments", "lastTaskFailure"].iter().any(|start| name.starts_with(start))
    };
    fields.extend(
        given.clone().into_iter().filter(|(name, value)| !value.is_null() && !is_set_by_marathon(name)),
    );
    if let Some(Value::Array(ports)) = fields.remove("ports") {
        let ports = ports.iter().map(|port| json!({ "port": port, "protocol": "tcp" }));
        fields.insert("portDefinitions".to_owned(), ports.collect());
    }
    fields
}

impl Definition {
    pub(super) fn read(given: &Map<String, Value>) -> Result<Self, Refused> {
        let fields = &with_defaults(given);
        check_unreachable_strategy(fields)?;
        refuse_unsupported(fields)?;
        let number = |name: &str| match fields.get(name).and_then(Value::as_f64) {
            Some(number) if number >= 0.0 => Ok(number),
            Some(_) => Err(Refused::json(&format!("/{name}"), "error.min")),
            None => Err(Refused::json(&format!("/{name}"), "error.expected.jsnumber")),
        };
        let instances = number("instances")?;
        if instances.fract() != 0.0 || instances > 100_000.0 {
            return Err(Refused::json("/instances", "error.expected.int"));
        }
        let capacity =
            fields.get("upgradeStrategy").and_then(|given| given["minimumHealthCapacity"].as_f64());
        let definition = Self {
            instances: instances as usize,
            cpus: number("cpus")?,
            mem: number("mem")?,
            command: field(fields, "cmd")?,
            arguments: field(fields, "args")?,
            user: field(fields, "user")?,
            downloads: downloads(fields)?,
            role: field(fields, "role")?,
            environment: field(fields, "env")?,
            ports: field(fields, "portDefinitions")?,
            require_ports: field(fields, "requirePorts")?,
            checks: field(fields, "healthChecks")?,
            kill_grace: field::<Option<u32>>(fields, "taskKillGracePeriodSeconds")?.unwrap_or(3),
            backoff: (number("backoffSeconds")?, number("backoffFactor")?, number("maxLaunchDelaySeconds")?),
            minimum_capacity: capacity.unwrap_or(1.0).clamp(0.0, 1.0),
        };
        if definition.command.is_empty() == definition.arguments.is_empty() {
            let error = "AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.";
            return Err(Refused::invalid("/", error));
        }
        definition.checks(&vec![0; definition.ports.len()])?;
        Ok(definition)
    }

    /// The health checks of a task with these host ports.
    pub(super) fn checks(&self, ports: &[u16]) -> Result<Vec<Check>, Refused> {
        self.checks.iter().enumerate().map(|(index, check)| check.of_task(index, ports)).collect()
    }
}

impl HealthCheck {
    fn of_task(&self, index: usize, ports: &[u16]) -> Result<Check, Refused> {
        let path = format!("/healthChecks({index})");
        let port = self.port.or(ports.get(self.port_index).copied()).ok_or_else(|| {
            Refused::invalid(&path, "Health check port indices must address an element of the ports array")
        });
        let probe = match (self.protocol.as_str(), &self.command) {
            ("COMMAND", Some(command)) => Probe::Command(command.value.clone()),
            ("COMMAND", None) => {
                return Err(Refused::invalid(&path, "A COMMAND health check needs a command"));
            }
            ("HTTP" | "MESOS_HTTP", _) => {
                Probe::Http { port: port?, path: format!("/{}", self.path.trim_start_matches('/')) }
            }
            ("TCP" | "MESOS_TCP", _) => Probe::Tcp { port: port? },
            (other, _) => return Err(Refused::unsupported(&path, &format!("{other} health checks"))),
        };
        let of_mesos = !matches!(self.protocol.as_str(), "HTTP" | "TCP");
        Ok(Check {
            probe,
            of_mesos,
            delay: if of_mesos { self.delay_seconds } else { self.interval_seconds.min(5) },
            interval: self.interval_seconds,
            timeout: self.timeout_seconds,
            grace: self.grace_period_seconds,
            max_failures: self.max_consecutive_failures,
        })
    }
}

fn field<T: DeserializeOwned + Default>(fields: &Map<String, Value>, name: &str) -> Result<T, Refused> {
    let read = fields.get(name).map_or_else(|| Ok(T::default()), T::deserialize);
    read.map_err(|error| Refused::json(&format!("/{name}"), &error.to_string()))
}

/// Gives the first port to each health check that names no port. For a member of a group, Marathon does so only with `portDefinitions`.
pub(super) fn add_port_indices(definition: &mut Map<String, Value>) {
    let checks = definition.get_mut("healthChecks").and_then(Value::as_array_mut).into_iter().flatten();
    for check in checks.filter_map(Value::as_object_mut) {
        if !check.contains_key("command") && !check.contains_key("port") {
            check.entry("portIndex").or_insert(0.into());
        }
    }
}

fn check_unreachable_strategy(fields: &Map<String, Value>) -> Result<(), Refused> {
    let seconds =
        |name| fields.get("unreachableStrategy").and_then(|given| given[name].as_u64()).unwrap_or(0);
    let (inactive, expunge) = (seconds("inactiveAfterSeconds"), seconds("expungeAfterSeconds"));
    let error = format!(
        "inactiveAfterSeconds ({inactive}) must be less or equal to expungeAfterSeconds, which is {expunge}"
    );
    if inactive > expunge {
        Err(Refused::invalid("/unreachableStrategy/inactiveAfterSeconds", &error))
    } else {
        Ok(())
    }
}

fn refuse_unsupported(fields: &Map<String, Value>) -> Result<(), Refused> {
    let empty = [json!(""), json!(0), json!([]), json!({})];
    for (name, what) in UNSUPPORTED {
        if fields.get(name).is_some_and(|value| !empty.contains(value)) {
            return Err(Refused::unsupported(&format!("/{name}"), what));
        }
    }
    if field::<Vec<Value>>(fields, "networks")?.iter().any(|network| network["mode"] != "host") {
        return Err(Refused::unsupported("/networks", "networks other than the host's"));
    }
    Ok(())
}

/// Lists the URLs of `fetch`. A stand-in fetches only plain files from the task's own agent, such as the ticket of a job.
fn downloads(fields: &Map<String, Value>) -> Result<Vec<String>, Refused> {
    let url = |entry: &Value| match entry["uri"].as_str() {
        Some(url) if url.starts_with("http://127.0.0.1:") && entry["extract"] == false => Ok(url.to_owned()),
        _ => Err(Refused::unsupported("/fetch", "tasks that fetch files")),
    };
    field::<Vec<Value>>(fields, "fetch")?.iter().map(url).collect()
}
