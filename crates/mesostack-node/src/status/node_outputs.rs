//! A short script on each of several nodes.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use futures::{StreamExt, stream};
use mesostack_config::{Node, lengthened};
use remote::Command;
use tokio::time::{Instant, timeout_at};

use super::problem::Problem;
use crate::ssh::{endpoint::NodeEndpoint, reach::SshNodes};

/// Number of nodes that are asked at the same time.
const MAX_CONCURRENT: usize = 32;
/// Time limit for the connection to one node.
const NODE_TIMEOUT: Duration = Duration::from_secs(5);

/// Time limit for the script of a node that is reached. A service that keeps exiting keeps its node busy.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(15);

/// The result of a question to several nodes.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    pub problems: Vec<Problem>,
    /// The nodes that have not answered in time, or whose script has failed.
    pub silent: Vec<String>,
}

/// The output of a node's script.
pub(super) struct Output {
    pub(super) node: String,
    pub(super) text: String,
    /// The moments before and after the script.
    pub(super) asked: Range<Instant>,
}

/// Runs a script without root, by `deadline` at most. `judge` gets the outputs by the nodes' names.
pub(super) async fn findings(
    nodes: &SshNodes,
    endpoints: &[NodeEndpoint],
    script: impl Fn(&Node) -> String,
    judge: fn(&BTreeMap<String, String>) -> Vec<Problem>,
    deadline: Instant,
) -> Findings {
    let outputs = outputs(nodes, endpoints, script, deadline).await;
    let texts = outputs.into_iter().map(|output| (output.node, output.text)).collect::<BTreeMap<_, _>>();
    let silent = endpoints.iter().map(|at| at.node.name()).filter(|name| !texts.contains_key(name));
    Findings { problems: judge(&texts), silent: silent.collect() }
}

/// Runs a script without root, by `deadline` at most. Omits the nodes that do not answer in time, or whose script fails.
pub(super) async fn outputs(
    nodes: &SshNodes,
    endpoints: &[NodeEndpoint],
    script: impl Fn(&Node) -> String,
    deadline: Instant,
) -> Vec<Output> {
    let asked = stream::iter(endpoints).map(async |at| {
        let within = |limit| deadline.min(Instant::now() + lengthened(limit));
        let output = async {
            let reached_by = within(NODE_TIMEOUT);
            let session = timeout_at(reached_by, nodes.reach(at, reached_by)).await.ok()?.ok()?;
            let command = Command::new(script(&at.node));
            let started = Instant::now();
            let ended_by = within(SCRIPT_TIMEOUT);
            let run = session.run_checked("asking a node", &command, ended_by, |_, _| ());
            let text = timeout_at(ended_by, run).await.ok()?.ok()?.stdout_text();
            Some(Output { node: at.node.name(), text, asked: started..Instant::now() })
        };
        let output = output.await;
        nodes.release(at).await;
        output
    });
    asked.buffered(MAX_CONCURRENT).filter_map(std::future::ready).collect().await
}
