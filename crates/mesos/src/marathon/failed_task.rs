//! The last failed task of an application.

use serde::Deserialize;
use tokio::time::Instant;

use super::{DefinitionKind, Marathon};
use crate::{AgentTask, Error};

/// A task that has failed, with its agent.
#[derive(Debug, Clone, PartialEq)]
pub struct FailedTask {
    /// Id of the agent.
    pub agent_id: String,
    /// The task, with the path under which an agent serves a sandbox until it deletes that sandbox.
    pub task: AgentTask,
}

#[derive(Deserialize)]
struct Reply {
    app: AppReply,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct AppReply {
    last_task_failure: Option<FailureReply>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct FailureReply {
    task_id: String,
    slave_id: Option<String>,
    state: String,
    timestamp: jiff::Timestamp,
}

impl Marathon {
    /// Returns the last failed task of an application, if Marathon knows the task's agent.
    ///
    /// # Errors
    /// See [`Marathon::apps`].
    pub async fn last_failed_task(&self, id: &str, deadline: Instant) -> Result<Option<FailedTask>, Error> {
        let path = DefinitionKind::App.path_of(id);
        let (answer, info) = tokio::try_join!(self.daemon.get(&path, deadline), self.info(deadline))?;
        let failure = answer.json::<Reply>()?.app.last_task_failure;
        Ok(failure.zip(info.framework_id).and_then(|(failure, framework)| failure.into_task(&framework)))
    }
}

impl FailureReply {
    fn into_task(self, framework: &str) -> Option<FailedTask> {
        let task = AgentTask {
            // The executor of an application's task has the task's id.
            directory: format!("/frameworks/{framework}/executors/{}/runs/latest", self.task_id),
            id: self.task_id,
            state: self.state,
            is_active: false,
            changed_at: self.timestamp.as_duration().as_secs_f64(),
            docker_container: None,
        };
        Some(FailedTask { agent_id: self.slave_id?, task })
    }
}
