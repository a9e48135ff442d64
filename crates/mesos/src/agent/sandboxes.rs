//! The tasks of an agent, and the files in their sandboxes.

use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer, Visitor};
use tokio::time::Instant;

use super::{Agent, ExecutorReply, StateReply};
use crate::Error;

/// A task that runs on an agent, or whose sandbox the agent still has.
#[derive(Debug, Clone, PartialEq)]
pub struct AgentTask {
    /// Id from the framework.
    pub id: String,
    /// State, such as `TASK_RUNNING`.
    pub state: String,
    /// False after the task has ended.
    pub is_active: bool,
    /// Unix time of the last change of its state; 0 before the first.
    pub changed_at: f64,
    /// Path of the sandbox.
    pub directory: String,
    /// Name of its container in Docker, if Docker runs the task.
    pub docker_container: Option<String>,
}

impl Agent {
    /// Largest number of bytes that Mesos reads of a file at a time.
    pub const MAX_READ: u64 = 65536;

    /// Returns the tasks of all frameworks.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics).
    pub async fn tasks(&self, deadline: Instant) -> Result<Vec<AgentTask>, Error> {
        Ok(self.get("/state", deadline).await?.json::<StateReply>()?.tasks())
    }

    /// Returns the size of a file in a sandbox.
    ///
    /// # Errors
    /// The same as [`Agent::read_file`].
    pub async fn file_size(&self, path: &str, deadline: Instant) -> Result<u64, Error> {
        let answer = self.get(&format!("{}&offset=-1", self.file_query(path)), deadline).await?;
        Ok(answer.json::<PartReply>()?.offset)
    }

    /// Returns `length` bytes of a file in a sandbox, from `offset` on. The limit is [`Agent::MAX_READ`].
    ///
    /// # Errors
    /// The same as [`Agent::read_file`].
    pub async fn read_part(
        &self,
        path: &str,
        offset: u64,
        length: u64,
        deadline: Instant,
    ) -> Result<Vec<u8>, Error> {
        let answer =
            self.get(&format!("{}&offset={offset}&length={length}", self.file_query(path)), deadline).await?;
        Ok(answer.json::<PartReply>()?.data)
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct TaskReply {
    id: String,
    state: String,
    statuses: Vec<StatusReply>,
    container: ContainerReply,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct StatusReply {
    timestamp: f64,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ContainerReply {
    #[serde(rename = "type")]
    kind: String,
}

impl StateReply {
    fn tasks(self) -> Vec<AgentTask> {
        let frameworks = self.completed_frameworks.into_iter().chain(self.frameworks);
        let executors = frameworks.flat_map(|one| one.completed_executors.into_iter().chain(one.executors));
        executors.flat_map(ExecutorReply::into_tasks).collect()
    }
}

impl ExecutorReply {
    fn into_tasks(self) -> impl Iterator<Item = AgentTask> {
        let Self { id, directory, container, tasks, completed_tasks } = self;
        completed_tasks.into_iter().chain(tasks).map(move |task| AgentTask {
            is_active: matches!(
                &*task.state,
                "TASK_STAGING" | "TASK_STARTING" | "TASK_RUNNING" | "TASK_KILLING"
            ),
            changed_at: task.statuses.iter().map(|status| status.timestamp).fold(0.0, f64::max),
            // The executor of a pod links the sandbox of each task into its own.
            directory: if task.id == id {
                directory.clone()
            } else {
                format!("{directory}/tasks/{}", task.id)
            },
            docker_container: (task.container.kind == "DOCKER").then(|| format!("mesos-{container}")),
            id: task.id,
            state: task.state,
        })
    }
}

#[derive(Deserialize)]
struct PartReply {
    /// Mesos copies the file's bytes into the text, also those that are not UTF-8.
    #[serde(deserialize_with = "bytes")]
    data: Vec<u8>,
    #[serde(default)]
    offset: u64,
}

fn bytes<'de, D: Deserializer<'de>>(text: D) -> Result<Vec<u8>, D::Error> {
    struct Bytes;
    impl Visitor<'_> for Bytes {
        type Value = Vec<u8>;

        fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
            out.write_str("a text")
        }

        fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
            Ok(bytes.to_vec())
        }
    }
    text.deserialize_bytes(Bytes)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::http::from_json;

    #[test]
    fn a_part_of_a_file_may_end_within_a_character() {
        let part: PartReply = from_json(b"{\"data\":\"a\\n\xc3\",\"offset\":7}").unwrap();
        assert_eq!((part.data, part.offset), (b"a\n\xc3".to_vec(), 7));
    }

    #[test]
    fn a_task_of_a_pod_has_its_own_sandbox_and_a_docker_task_its_container() {
        let docker = json!({ "id": "a", "state": "TASK_RUNNING", "container": { "type": "DOCKER" } });
        let ended = json!({ "id": "b", "state": "TASK_FAILED", "statuses": [{ "timestamp": 2.5 }] });
        let state = json!({ "frameworks": [{
            "executors": [{ "id": "a", "directory": "/a", "container": "c1", "tasks": [docker] }],
            "completed_executors": [{ "id": "pod", "directory": "/pod", "completed_tasks": [ended] }],
        }] });
        let tasks = serde_json::from_value::<StateReply>(state).unwrap().tasks();
        let seen = tasks.iter().map(|one| (&*one.directory, one.is_active, one.docker_container.as_deref()));
        assert_eq!(seen.collect::<Vec<_>>(), [("/pod/tasks/b", false, None), ("/a", true, Some("mesos-c1"))]);
    }
}
