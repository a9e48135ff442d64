//! A task: what Marathon asks an agent to run, and what the agent reports about it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::resources;

/// A task of a framework on an agent.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Task {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) agent_id: String,
    pub(crate) cpus: f64,
    pub(crate) mem: f64,
    /// The command for the shell.
    pub(crate) command: String,
    /// The program and its arguments. If there are any, they replace the command.
    pub(crate) arguments: Vec<String>,
    /// The Unix time of the placement.
    pub(crate) since: f64,
    /// The user, if it is not the framework's.
    pub(crate) user: Option<String>,
    /// The role, if it is not `*`.
    pub(crate) role: Option<String>,
    pub(crate) environment: BTreeMap<String, String>,
    pub(crate) ports: Vec<u16>,
    pub(crate) checks: Vec<Check>,
    /// The seconds from SIGTERM to SIGKILL.
    pub(crate) kill_grace: u32,
    /// The URLs of the files that are fetched into the sandbox before the command starts.
    pub(crate) downloads: Vec<String>,
}

/// A health check. Times are in seconds.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Check {
    pub(crate) probe: Probe,
    /// Set for the checks that the real Mesos runs. The real Marathon runs the others.
    pub(crate) of_mesos: bool,
    pub(crate) delay: u32,
    pub(crate) interval: u32,
    pub(crate) timeout: u32,
    /// The time after the start in which failures do not count. The first success ends it.
    pub(crate) grace: u32,
    /// The number of consecutive failures after which the task is killed. With 0 it is never killed.
    pub(crate) max_failures: u32,
}

/// The action of a health check.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum Probe {
    Command(String),
    Http { port: u16, path: String },
    Tcp { port: u16 },
}

/// The state of a task.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum State {
    #[default]
    Staging,
    Running,
    Finished,
    Failed,
    Killed,
    /// Killed because of a health check of Marathon, which counts that as a failure.
    KilledByMarathon,
}

impl State {
    pub(crate) fn is_terminal(self) -> bool {
        !matches!(self, Self::Staging | Self::Running)
    }

    /// The name in Mesos.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Staging => "TASK_STAGING",
            Self::Running => "TASK_RUNNING",
            Self::Finished => "TASK_FINISHED",
            Self::Failed => "TASK_FAILED",
            Self::Killed | Self::KilledByMarathon => "TASK_KILLED",
        }
    }
}

/// The status of a task. Times are Unix times.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Status {
    pub(crate) state: State,
    /// The cause of the end.
    pub(crate) message: String,
    /// The time of the last change of the state.
    pub(crate) since: f64,
    /// The results of the task's checks, in their order.
    pub(crate) health: Vec<Health>,
}

/// The statuses of tasks, by id.
pub(crate) type Statuses = BTreeMap<String, Status>;

/// The results of a health check. Times are Unix times.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Health {
    pub(crate) first_success: Option<f64>,
    pub(crate) last_success: Option<f64>,
    /// The time and the cause.
    pub(crate) last_failure: Option<(f64, String)>,
    pub(crate) consecutive_failures: u32,
}

impl Health {
    /// The last result that counts; none before the first one.
    pub(crate) fn alive(&self) -> Option<bool> {
        (self.first_success.is_some() || self.consecutive_failures > 0)
            .then_some(self.consecutive_failures == 0)
    }
}

impl Status {
    /// The result of all checks; none without checks, and until one has failed or all have succeeded.
    pub(crate) fn healthy(&self) -> Option<bool> {
        if self.health.iter().any(|health| health.alive() == Some(false)) {
            return Some(false);
        }
        (!self.health.is_empty() && self.health.iter().all(|health| health.alive().is_some())).then_some(true)
    }

    /// Returns true if the task runs and passes all checks that it has.
    pub(crate) fn is_ready(&self) -> bool {
        self.state == State::Running && (self.health.is_empty() || self.healthy() == Some(true))
    }
}

impl Task {
    /// The id of the task's container: the UUID in the task's id.
    pub(crate) fn container(&self) -> &str {
        let last = self.id.trim_end_matches("._app.1").rsplit('.').next().unwrap_or_default();
        last.trim_start_matches("instance-")
    }

    pub(crate) fn role(&self) -> &str {
        self.role.as_deref().unwrap_or("*")
    }

    /// The task in the format of the endpoints of master and agent.
    pub(crate) fn shown(&self, framework_id: &str, status: &Status) -> Value {
        let mut resources = resources::scalars(self.cpus, self.mem);
        if !self.ports.is_empty() {
            let ranges: Vec<_> = self.ports.iter().map(|port| format!("{port}-{port}")).collect();
            resources["ports"] = format!("[{}]", ranges.join(", ")).into();
        }
        let mut last = json!({
            "state": status.state.name(), "timestamp": status.since,
            "container_status": { "container_id": { "value": self.container() } },
        });
        let of_mesos = self.checks.iter().zip(&status.health).find(|(check, _)| check.of_mesos);
        if let Some(healthy) = of_mesos.and_then(|(_, health)| health.alive()) {
            last["healthy"] = healthy.into();
        }
        let statuses = if status.state == State::Staging { Vec::new() } else { vec![last] };
        json!({
            "id": self.id, "name": self.name, "framework_id": framework_id, "executor_id": "",
            "slave_id": self.agent_id, "state": status.state.name(), "resources": resources,
            "role": self.role(), "statuses": statuses,
        })
    }
}
