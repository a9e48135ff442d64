//! States of applications and pods. Marathon calls both run specs.

mod replies;
mod requests;

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::{DefinitionKind, Needs, Versions};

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
    /// The instances that lack the present version.
    pub versions: Versions,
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
    /// Number of times that Marathon has launched it. Marathon does not tell it for a pod whose tasks have ended, or before 1.8.
    pub launches: Option<u32>,
    /// Time of its last start.
    pub started_at: Option<Timestamp>,
}

impl Instance {
    /// Returns true if the instance's task has ended more than once.
    pub fn has_ended_repeatedly(&self) -> bool {
        self.launches > Some(2)
    }

    /// Returns the id without the number of the launch. It stays when Marathon launches the instance again.
    pub fn lasting_id(&self) -> &str {
        self.launches.and_then(|number| self.id.strip_suffix(&format!(".{number}"))).unwrap_or(&self.id)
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
    /// Message of Mesos without the passwords and tokens in it, or else the task's state.
    pub message: String,
}

impl TaskFailure {
    /// Returns true if the failure is less than ten minutes old. That is twice Marathon's default for the longest delay of a launch.
    pub fn is_recent(&self, now: Timestamp) -> bool {
        now.duration_since(self.at) < SignedDuration::from_mins(10)
    }
}
