//! A short script on each of several nodes.

use std::{collections::BTreeMap, time::Duration};

use futures::{StreamExt, stream};
use mesostack_config::{Node, lengthened};
use remote::Command;
use tokio::time::{Instant, timeout_at};

use super::Problem;
use crate::{NodeEndpoint, SshNodes};

/// Number of nodes that are asked at the same time.
pub(super) const MAX_CONCURRENT: usize = 32;
/// Time limit for one node.
pub(super) const NODE_TIMEOUT: Duration = Duration::from_secs(5);

/// Time limit for the script of a node that is reached. A service that keeps exiting keeps its node busy.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(15);

/// The result of a question to several nodes.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Findings {
    pub problems: Vec<Problem>,
    /// The nodes that have not answered in time, or whose script has failed.
    pub silent: Vec<String>,
}

/// Runs a script without root, by `deadline` at most. `judge` gets the outputs by the nodes' names.
pub(super) async fn findings(
    nodes: &SshNodes,
    endpoints: &[NodeEndpoint],
    script: impl Fn(&Node) -> String,
    judge: fn(&BTreeMap<String, String>) -> Vec<Problem>,
    deadline: Instant,
) -> Findings {
    let asked = stream::iter(endpoints).map(async |at| {
        let within = |limit| deadline.min(Instant::now() + lengthened(limit));
        let output = async {
            let reached_by = within(NODE_TIMEOUT);
            let session = timeout_at(reached_by, nodes.reach(at, reached_by)).await.ok()?.ok()?;
            let command = Command::new(script(&at.node));
            let ended_by = within(SCRIPT_TIMEOUT);
            timeout_at(ended_by, session.run_checked("asking a node", &command, ended_by, |_, _| ()))
                .await
                .ok()?
                .ok()
        };
        let output = output.await;
        nodes.release(at).await;
        Some((at.node.name(), output?.stdout_text()))
    });
    let outputs =
        asked.buffered(MAX_CONCURRENT).filter_map(std::future::ready).collect::<BTreeMap<_, _>>().await;
    let silent = endpoints.iter().map(|at| at.node.name()).filter(|name| !outputs.contains_key(name));
    Findings { problems: judge(&outputs), silent: silent.collect() }
}
