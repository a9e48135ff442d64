//! The substitute agents in the nodes' `/etc/hosts`.

use std::time::Duration;

use futures::{StreamExt, stream};
use mesostack_config::lengthened;
use mesostack_messages::events::Work;
use serde::Serialize;
use tokio::time::Instant;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::{
    desired::{WantedMachine, adopted, hosts_mark},
    engine::StepError,
    record::{Entry, TagKind},
};

/// Time limit for the file of one node.
const HOSTS_TIMEOUT: Duration = Duration::from_secs(30);
/// The value of a node's tag while its file is written.
const UNKNOWN_LINES: &str = "-";

/// Writes the substitute agents' addresses to the nodes that have others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct WriteHosts {}

impl StepKind for WriteHosts {
    const KIND: &'static str = "write_hosts";
    const EFFECT: Effect = Effect::ConfiguresNodes;
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "write /etc/hosts".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change("/etc/hosts of the nodes: addresses of substitutes".to_owned()))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.write_hosts(work).await?;
        Ok(None)
    }
}

impl RunContext<'_> {
    /// Returns the lines of `/etc/hosts` for the substitute agents that exist by now.
    pub(super) fn substitute_lines(&self) -> String {
        self.desired.substitute_lines(&self.known().substitutes)
    }

    /// Writes the lines for substitutes to each running node whose tag stands for others. No service restarts.
    ///
    /// A run that is limited to some nodes does not fail because of another one. The next plan has a step for that node.
    pub(super) async fn write_hosts(&self, work: &Work) -> Result<(), StepError> {
        let lines = self.substitute_lines();
        let tag = |wanted: &WantedMachine, digest: &str| Entry::Hosts(&wanted.host_name, digest).tag();
        let mark = |wanted: &WantedMachine| {
            self.record.read(|record| hosts_mark(&lines, record.node(&wanted.host_name).host_key.as_deref()))
        };
        let outdated = self.desired.machines.iter().filter(|wanted| {
            let recorded = self.record.read(|record| record.node(&wanted.host_name).hosts_digest.clone());
            let is_set_up = self.known().set_up.contains(&wanted.host_name);
            recorded != mark(wanted)
                && (is_set_up || self.still_serves(&wanted.host_name))
                && adopted::machine(&self.desired, self.observed, &wanted.node).is_none()
        });
        let outdated = outdated.collect::<Vec<_>>();
        if outdated.is_empty() {
            return Ok(());
        }
        self.engine.emit_waiting(work, "the nodes to get the addresses of substitutes");
        if !lines.is_empty() {
            // After an interruption these tags say that the nodes may have lines, also if no substitute is left by then.
            let unknown = outdated.iter().map(|wanted| tag(wanted, UNKNOWN_LINES));
            self.update_tags(work, &unknown.collect::<Vec<_>>(), &[]).await?;
        }
        let writes = outdated.iter().map(|wanted| self.write_hosts_of(wanted, &lines)).collect::<Vec<_>>();
        let writes = stream::iter(writes).buffered(self.engine.limits.nodes.max(1));
        let results = writes.collect::<Vec<_>>().await;
        let mut marks = Vec::new();
        let mut obsolete = Vec::new();
        let mut failure = None;
        for (wanted, result) in outdated.into_iter().zip(results) {
            match (result, mark(wanted)) {
                (Ok(()), Some(mark)) => marks.push(tag(wanted, &mark)),
                (Ok(()), None) => obsolete.push(TagKind::Hosts.key_for(&wanted.host_name)),
                (Err(error), _) if self.desired.changes.include(&wanted.node) => failure = Some(error),
                (Err(_), _) => {}
            }
        }
        self.update_tags(work, &marks, &obsolete).await?;
        failure.map_or(Ok(()), Err)
    }

    async fn write_hosts_of(&self, wanted: &WantedMachine, lines: &str) -> Result<(), StepError> {
        let at = self.endpoint(&wanted.node)?;
        Ok(self.nodes()?.set_substitutes(&at, lines, Instant::now() + lengthened(HOSTS_TIMEOUT)).await?)
    }
}
