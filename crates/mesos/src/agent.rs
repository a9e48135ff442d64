//! Client for a Mesos agent. A healthy agent is not necessarily registered: only the leading master knows that; see
//! [`Master::agent`](crate::Master::agent).

mod sandboxes;
mod usage;

use std::collections::BTreeMap;
use std::sync::Arc;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use tokio::time::Instant;

pub use self::sandboxes::AgentTask;
use self::sandboxes::TaskReply;
pub use self::usage::ExecutorUsage;
use crate::http::{Answer, Daemon};
use crate::{Address, BasicCredentials, Connect, Error, Metrics, Service, Stream};

/// A client for one Mesos agent.
#[derive(Debug, Clone)]
pub struct Agent {
    daemon: Daemon,
    /// Start of every path; empty without a proxy.
    base_path: String,
    /// The page that reads the files of sandboxes.
    files_page: &'static str,
}

/// An executor on an agent. A task with a command has one of its own, with the task's id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Executor {
    /// Id from the framework.
    pub id: String,
    /// Path of the sandbox.
    pub directory: String,
    /// False after the executor has ended.
    pub is_running: bool,
}

impl Agent {
    /// Creates a client for the agent at `address` (port 5051 by default).
    pub fn new(connect: Arc<dyn Connect>, address: Address) -> Self {
        Self {
            daemon: Daemon::new(Service::Agent, connect, address),
            base_path: String::new(),
            files_page: "/files/read",
        }
    }

    /// Puts `path` before every path, for an agent behind a proxy.
    #[must_use]
    pub fn with_base_path(self, path: String) -> Self {
        Self { base_path: path, ..self }
    }

    /// Reads files at a page that a proxy adds, and that answers like `/files/read`.
    #[must_use]
    pub fn with_files_page(self, path: &'static str) -> Self {
        Self { files_page: path, ..self }
    }

    /// Sends `credentials` with each request.
    #[must_use]
    pub fn with_credentials(self, credentials: BasicCredentials) -> Self {
        Self { daemon: self.daemon.with_credentials(credentials), ..self }
    }

    /// Checks that the agent runs and answers.
    ///
    /// # Errors
    /// The same as [`Master::health`](crate::Master::health).
    pub async fn health(&self, deadline: Instant) -> Result<(), Error> {
        self.get("/health", deadline).await?.ok().map(drop)
    }

    /// Returns the agent's metrics.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics).
    pub async fn metrics(&self, deadline: Instant) -> Result<Metrics, Error> {
        let answer = self.get("/metrics/snapshot", deadline).await?.ok()?;
        Metrics::parse(&answer.body).map_err(|reason| answer.unreadable(reason))
    }

    /// Returns the agent's id, or `None` if no master has given it one yet. An agent keeps its id when it restarts.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics). The status is 503 while the agent recovers its tasks.
    pub async fn id(&self, deadline: Instant) -> Result<Option<String>, Error> {
        let state: StateReply = self.get("/state", deadline).await?.json()?;
        Ok(Some(state.id).filter(|id| !id.is_empty()))
    }

    /// Returns the agent's flags that have a value. Returns none if the user may not see them.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics).
    pub async fn flags(&self, deadline: Instant) -> Result<BTreeMap<String, String>, Error> {
        Ok(self.get("/state", deadline).await?.json::<FlagsReply>()?.flags)
    }

    /// Returns the JSON of a page that a proxy adds to those of the agent.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics).
    pub async fn page<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
        deadline: Instant,
    ) -> Result<T, Error> {
        self.get(path, deadline).await?.json()
    }

    /// Sends JSON to a page that a proxy adds, and returns the JSON of the reply.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics).
    pub async fn post_to_page<T: serde::de::DeserializeOwned>(
        &self,
        path: &str,
        body: &serde_json::Value,
        deadline: Instant,
    ) -> Result<T, Error> {
        let answer = self.daemon.post(&format!("{}{path}", self.base_path), body, "", deadline).await?;
        if answer.status.is_success() { answer.decode() } else { Err(answer.explained()) }
    }

    /// Returns a connection that a page of a proxy has switched to `protocol`.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics).
    pub async fn upgrade(
        &self,
        path: &str,
        protocol: &str,
        deadline: Instant,
    ) -> Result<Box<dyn Stream>, Error> {
        self.daemon.upgrade(&format!("{}{path}", self.base_path), protocol, deadline).await
    }

    /// Returns the executors of all frameworks. Those that have ended come first, the oldest first.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics).
    pub async fn executors(&self, deadline: Instant) -> Result<Vec<Executor>, Error> {
        let state: StateReply = self.get("/state", deadline).await?.json()?;
        let (mut ended, mut running) = (Vec::new(), Vec::new());
        for framework in state.completed_frameworks.into_iter().chain(state.frameworks) {
            ended.extend(framework.completed_executors.into_iter().map(|one| one.executor(false)));
            running.extend(framework.executors.into_iter().map(|one| one.executor(true)));
        }
        Ok([ended, running].concat())
    }

    /// Returns the start of a file in a sandbox, up to 64 kB.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics). The status is 404 if there is no such file.
    pub async fn read_file(&self, path: &str, deadline: Instant) -> Result<String, Error> {
        Ok(String::from_utf8_lossy(&self.read_part(path, 0, Self::MAX_READ, deadline).await?).into_owned())
    }

    fn file_query(&self, path: &str) -> String {
        format!("{}?path={}", self.files_page, utf8_percent_encode(path, NON_ALPHANUMERIC))
    }

    async fn get(&self, path: &str, deadline: Instant) -> Result<Answer, Error> {
        self.daemon.get(&format!("{}{path}", self.base_path), deadline).await
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct StateReply {
    id: String,
    frameworks: Vec<FrameworkReply>,
    completed_frameworks: Vec<FrameworkReply>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct FlagsReply {
    flags: BTreeMap<String, String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct FrameworkReply {
    executors: Vec<ExecutorReply>,
    completed_executors: Vec<ExecutorReply>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ExecutorReply {
    id: String,
    directory: String,
    container: String,
    tasks: Vec<TaskReply>,
    completed_tasks: Vec<TaskReply>,
}

impl ExecutorReply {
    fn executor(self, is_running: bool) -> Executor {
        Executor { id: self.id, directory: self.directory, is_running }
    }
}
