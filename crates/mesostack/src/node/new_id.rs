//! Agents that need a new id because they do not accept their new flags.
//!
//! The node itself records that the new id is pending: the master forgets an agent that was drained, and the
//! agent exits at each start until its old id is removed.

use futures::{StreamExt, stream::FuturesUnordered};
use mesos::{Address, AgentResources, Master, Reply};
use remote::Command;
use tokio::time::{Instant, timeout_at};

use super::{
    Error, NodeEndpoint, Script, SshNodes, Unit,
    agent_info::AgentInfo,
    drain::MasterConnector,
    health::ANSWER_TIMEOUT,
    ports::{self, MASTER_PORT},
};

/// Line that reports a pending new id.
pub(crate) const NEW_ID_PENDING: &str = "on its way to a new id";

fn pending_file() -> String {
    format!("{}/new-agent-id", ports::CONFIG_DIRECTORY)
}

/// Script that prints the agent's flags, and whether a new id is pending.
fn query_script() -> String {
    Script::default()
        .variable("PATTERN", AgentInfo::grep_pattern())
        .variable("AGENT_FLAGS", format!("{}/mesos-agent.env", ports::CONFIG_DIRECTORY))
        .variable("PENDING_FILE", pending_file())
        .variable("PENDING_LINE", NEW_ID_PENDING)
        .text(include_str!("scripts/read-agent-flags.sh"))
        .into_text()
}

/// Script that ends the agent with its remaining tasks, and removes its id.
fn removal_script(work_dir: &str) -> String {
    Script::default()
        .variable("AGENT", Unit::MesosAgent.name())
        .variable("WORK_DIR", work_dir)
        .variable("PENDING_FILE", pending_file())
        .text(include_str!("scripts/remove-agent-id.sh"))
        .into_text()
}

impl SshNodes {
    pub(super) async fn fetch_agent_info(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<String, Error> {
        let session = self.reach(at, deadline).await?;
        let output = session.run(&Command::new(query_script()).as_root(), deadline, |_, _| ()).await;
        output.map(|output| output.stdout_text().to_string()).map_err(|source| remote_error(at, source))
    }

    pub(super) async fn write_new_id_note(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        let script = Script::default()
            .variable("PENDING_FILE", pending_file())
            .text(include_str!("scripts/note-new-agent-id.sh"))
            .into_text();
        self.run_as_root(at, "noting that the agent gets a new id", script, deadline).await
    }

    pub(super) async fn remove_id(
        &self,
        at: &NodeEndpoint,
        work_dir: &str,
        deadline: Instant,
    ) -> Result<(), Error> {
        self.run_as_root(at, "removing the agent's old id", removal_script(work_dir), deadline).await
    }

    pub(super) async fn run_as_root(
        &self,
        at: &NodeEndpoint,
        what: &str,
        script: String,
        deadline: Instant,
    ) -> Result<(), Error> {
        let session = self.reach(at, deadline).await?;
        let command = Command::new(script).as_root();
        session
            .run_checked(what, &command, deadline, |_, _| ())
            .await
            .map(drop)
            .map_err(|error| remote_error(at, error))
    }

    /// Returns the agents that the leading master knows. Returns `None` if none is leading.
    pub(super) async fn fetch_agent_resources(
        &self,
        masters: &[NodeEndpoint],
    ) -> Option<Vec<AgentResources>> {
        self.ask_leading_master(
            masters,
            |master, deadline| async move { master.agent_resources(deadline).await },
        )
        .await
    }

    /// Returns the leading master's answer. All masters are asked concurrently. Returns `None` if none is leading.
    pub(super) async fn ask_leading_master<T, F: Future<Output = Result<Reply<T>, mesos::Error>>>(
        &self,
        masters: &[NodeEndpoint],
        ask: impl Fn(Master, Instant) -> F,
    ) -> Option<T> {
        let asked = masters.iter().map(async |at| {
            let deadline = Instant::now() + ANSWER_TIMEOUT;
            let connect = timeout_at(deadline, self.connect(at, deadline)).await.ok()??;
            let master = Master::new(connect, Address::new(at.node.address.to_string(), MASTER_PORT));
            ask(master, Instant::now() + ANSWER_TIMEOUT).await.ok().and_then(Reply::leading)
        });
        let asked = asked.collect::<FuturesUnordered<_>>();
        std::pin::pin!(asked.filter_map(std::future::ready)).next().await
    }
}

fn remote_error(at: &NodeEndpoint, source: remote::Error) -> Error {
    Error::Remote { node: at.node.name(), source }
}
