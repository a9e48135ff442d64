//! Commands for the ingress of masters, over SSH.

use std::time::Duration;

use futures::future::join_all;
use remote::Command;
use tokio::time::Instant;

use super::IngressReport;
use crate::node::{Error, NodeEndpoint, Script, SshNodes};

/// Longest wait for the end of connections. The unit of HAProxy has the same limit for its stop.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for reaching a master, and for a short command on it.
const REACH_TIMEOUT: Duration = Duration::from_secs(10);

impl SshNodes {
    /// Reads the routes and names of a master.
    ///
    /// # Errors
    /// Fails if the master does not answer by `deadline`.
    pub async fn ingress_report(&self, at: &NodeEndpoint, deadline: Instant) -> Result<IngressReport, Error> {
        let deadline = deadline.min(Instant::now() + REACH_TIMEOUT);
        let command = Command::new(include_str!("read-report.sh"));
        let output = self.reach(at, deadline).await?.run(&command, deadline, |_, _| ()).await;
        let output = output.map_err(|source| Error::Remote { node: at.node.name(), source })?;
        Ok(IngressReport::parse(at.node.name(), &output.stdout_text()))
    }

    /// Takes tasks out of the routes and names of all masters, and waits for the end of their connections.
    pub(in crate::node) async fn drain_routes(&self, masters: &[NodeEndpoint], tasks: &[String]) {
        let script = Script::default().variable("LIMIT", DRAIN_TIMEOUT.as_secs()).array("TASKS", tasks);
        let script = script.text(include_str!("drain-tasks.sh")).into_text();
        join_all(masters.iter().map(|at| self.run_drain(at, &script))).await;
    }

    /// Stops the ingress of a master after its requests have ended.
    pub(in crate::node) async fn stop_ingress(&self, master: &NodeEndpoint) {
        self.run_drain(master, include_str!("drain-master.sh")).await;
    }

    /// Runs a script that drains. Neither a broken master nor a connection that never ends may hold up a change.
    async fn run_drain(&self, at: &NodeEndpoint, script: &str) {
        let drained = async {
            self.reach(at, Instant::now() + REACH_TIMEOUT).await?;
            let deadline = Instant::now() + DRAIN_TIMEOUT + REACH_TIMEOUT;
            self.run_as_root(at, "draining connections", script.to_owned(), deadline).await
        };
        if let Err(error) = drained.await {
            tracing::debug!("connections were not drained: {error}");
        }
    }
}
