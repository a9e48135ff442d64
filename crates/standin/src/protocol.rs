//! The protocol between the stand-ins: JSON under `/standin/`, instead of the protocol of Mesos.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use axum::http::StatusCode;
use serde::{Deserialize, Serialize};

use crate::credentials::Credential;
use crate::resources::Resources;
use crate::task::{Statuses, Task};

/// Agent → master: registers, or registers again with the known id.
pub(crate) const AGENTS: &str = "/standin/agents";
/// Agent → master: unregisters.
pub(crate) const UNREGISTER: &str = "/standin/agents/unregister";
/// Agent → master: reports the tasks' statuses. The reply lists the tasks that should run, or is `null` until a framework
/// has subscribed.
pub(crate) const TASKS: &str = "/standin/agents/tasks";
/// Framework → master: subscribes and lists the tasks that should run. The reply has the agents and the tasks' statuses.
/// Repeated every few seconds.
pub(crate) const FRAMEWORKS: &str = "/standin/frameworks";
/// Master → agent or framework: checks that it runs. An agent then reports its tasks, and a framework subscribes.
pub(crate) const PING: &str = "/standin/ping";

/// Master → master: requests the status of the log's replica.
pub(crate) const LOG: &str = "/standin/log";

/// The status of a master's reply to an agent or framework that must end. After other statuses it tries again.
pub(crate) const REFUSED: StatusCode = StatusCode::UNAUTHORIZED;

/// A message to the master, with the sender's credential.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Authenticated<T> {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) credential: Option<Credential>,
    #[serde(flatten)]
    pub(crate) message: T,
}

/// The description of an agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct AgentInfo {
    pub(crate) hostname: String,
    pub(crate) ip: String,
    pub(crate) port: u16,
    pub(crate) version: String,
    pub(crate) resources: Resources,
    pub(crate) attributes: BTreeMap<String, String>,
}

impl AgentInfo {
    pub(crate) fn pid(&self) -> String {
        format!("slave(1)@{}:{}", self.ip, self.port)
    }

    /// The address for the master; none if `ip` is invalid.
    pub(crate) fn socket(&self) -> Option<SocketAddr> {
        Some(SocketAddr::new(self.ip.parse().ok()?, self.port))
    }
}

/// An agent's registration.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Registration {
    /// The id of an earlier registration.
    pub(crate) id: Option<String>,
    pub(crate) info: AgentInfo,
    #[serde(default)]
    pub(crate) statuses: Statuses,
}

/// An agent's report about its tasks.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) id: String,
    pub(crate) statuses: Statuses,
}

/// The master's answer to a registration.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Registered {
    pub(crate) id: String,
    /// The time without a ping after which the agent must register again.
    pub(crate) ping_timeout_ms: u64,
}

/// A request to unregister an agent.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Unregistration {
    pub(crate) id: String,
}

/// A framework's subscription.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Subscription {
    pub(crate) id: Option<String>,
    pub(crate) name: String,
    pub(crate) user: String,
    #[serde(default)]
    pub(crate) role: Option<String>,
    pub(crate) hostname: String,
    /// The address for the master's pings.
    pub(crate) ip: String,
    pub(crate) port: u16,
    pub(crate) webui_url: String,
    pub(crate) failover_timeout: f64,
    pub(crate) tasks: Vec<Task>,
}

/// A task with its framework, in the format for the agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Assignment {
    pub(crate) framework_id: String,
    pub(crate) framework: String,
    pub(crate) user: String,
    pub(crate) task: Task,
}

/// The master's answer to a subscription.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Subscribed {
    pub(crate) id: String,
    /// The agents that are not lost. Tasks on other agents are lost.
    pub(crate) agents: Vec<KnownAgent>,
    /// The statuses that agents have reported to this master.
    #[serde(default)]
    pub(crate) statuses: Statuses,
}

/// The description of an agent for frameworks.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct KnownAgent {
    pub(crate) id: String,
    pub(crate) hostname: String,
    pub(crate) cpus: f64,
    pub(crate) mem: f64,
    #[serde(rename = "standing")]
    pub(crate) availability: AgentAvailability,
    /// Masters of earlier images do not send them.
    #[serde(default)]
    pub(crate) attributes: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) ip: String,
    /// The first and the last port of each range.
    #[serde(default)]
    pub(crate) ports: Vec<(u16, u16)>,
}

/// The availability of an agent for tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum AgentAvailability {
    /// The agent accepts new tasks.
    Open,
    /// The agent keeps its tasks and accepts no new ones: it is deactivated, disconnected or not registered again yet.
    Closed,
    /// The agent's tasks are being killed.
    Draining,
}

/// A ping of the master.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Ping {
    /// The peer's id. Another peer at this address replies with 409.
    pub(crate) id: String,
    /// Set if the master counts the peer as connected. Otherwise the peer registers again.
    pub(crate) connected: bool,
}
