//! The leading master's summary: how full the agents are, and which frameworks are not connected.

use serde::Deserialize;
use tokio::time::Instant;

use super::{Master, Reply, leader_reply};
use crate::http::from_json;
use crate::{Amounts, Error};

/// The agents and the frameworks of a cluster, without their tasks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct Summary {
    /// The registered agents.
    #[serde(rename = "slaves")]
    pub agents: Vec<AgentSummary>,
    /// The frameworks that have not ended.
    #[serde(default)]
    pub frameworks: Vec<FrameworkSummary>,
}

/// The resources of an agent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct AgentSummary {
    /// Advertised host name.
    pub hostname: String,
    /// True when the agent is connected.
    pub active: bool,
    /// All resources, reserved or not.
    pub resources: Amounts,
    /// Resources that tasks and executors have asked for.
    pub used_resources: Amounts,
}

/// The connection of a framework.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct FrameworkSummary {
    /// Id from the master.
    pub id: String,
    /// Name, such as `marathon`.
    pub name: String,
    /// False if its scheduler has no connection to the leading master. Releases before 1.1 do not say.
    pub connected: Option<bool>,
}

impl Master {
    /// Returns the summary of the cluster.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn summary(&self, deadline: Instant) -> Result<Reply<Summary>, Error> {
        self.ask_leader("/state-summary", deadline, from_json).await
    }

    /// Ends a framework with all its tasks. Its id cannot register again.
    ///
    /// # Errors
    /// The same as [`Master::deactivate`].
    pub async fn teardown(&self, framework: &str, deadline: Instant) -> Result<Reply<()>, Error> {
        let body =
            serde_json::json!({ "type": "TEARDOWN", "teardown": { "framework_id": { "value": framework } } });
        leader_reply(self.daemon.post("/api/v1", &body, "TEARDOWN", deadline).await?, |answer| {
            answer.ok().map(drop)
        })
    }
}
