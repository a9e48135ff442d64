//! The operators' keys on the nodes.

use std::time::Duration;

use futures::{StreamExt, stream};
use mesostack_config::{Operator, lengthened};
use mesostack_messages::{counted, events::Work};
use mesostack_node::NodeEndpoint;
use serde::Serialize;
use tokio::time::Instant;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::{
    desired::WantedMachine,
    engine::StepError,
    record::{Entry, OperatorList, TagKind},
};

/// Time limit for one node.
const NODE_TIMEOUT: Duration = Duration::from_secs(60);

/// Records the operators, and makes their keys the only keys of the nodes' login. No service restarts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AdmitOperators {
    /// Names of the operators. An operator who gets another key is in both lists.
    pub added: Vec<String>,
    pub removed: Vec<String>,
    /// The existing machines that have other keys.
    pub host_names: Vec<String>,
}

impl StepKind for AdmitOperators {
    const KIND: &'static str = "admit_operators";
    const EFFECT: Effect = Effect::ChangesOperators;
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "admit the operators".to_owned()
    }

    fn effect(&self) -> Effect {
        if self.added.is_empty() && self.removed.is_empty() { Effect::ConfiguresNodes } else { Self::EFFECT }
    }

    fn line(&self) -> Option<Line> {
        let mut parts = Vec::new();
        if !self.added.is_empty() {
            parts.push(format!("add {}", self.added.join(", ")));
        }
        if !self.removed.is_empty() {
            parts.push(format!("remove {}", self.removed.join(", ")));
        }
        if !self.host_names.is_empty() {
            parts.push(format!("only the listed keys stay on {}", counted(self.host_names.len(), "node")));
        }
        Some(Line::change(format!("operators: {}", parts.join("; "))))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let operators = run.desired.operators(run.observed);
        let list = OperatorList::of(operators.clone());
        let lines = operators.into_iter().filter_map(Operator::line);
        let lines = lines.collect::<Vec<_>>();
        // The operators are recorded first, so that `status` names each node that an interrupted run has not reached.
        // The nodes' tags go too: they would be valid again if the file's change were undone after an interruption.
        let of_nodes = self.host_names.iter().map(|name| TagKind::AdmittedOperators.key_for(name));
        let mut tags = list.tags();
        let recorded = &run.observed.record().operators;
        let removes_creator = recorded.is_empty() && run.desired.lacks_key_in_use(run.observed);
        if (removes_creator || recorded.has_person_missing_from(&list)) && run.protection.has_secrets() {
            tags.push(Entry::RemovedOperator.tag());
        }
        run.update_tags(work, &tags, &of_nodes.collect::<Vec<_>>()).await?;
        run.update_tags(work, &tags, &run.record.keys(TagKind::Operator)).await?;
        // Agents are first, since the way to an agent can lead through a master that is about to refuse the key in use.
        let wanted = self.host_names.iter().filter_map(|name| run.desired.machine(name));
        let (masters, agents): (Vec<_>, Vec<_>) = wanted.partition(|wanted| wanted.is_master());
        let mut reached = Vec::new();
        let mut failure = None;
        for nodes in [agents, masters] {
            let writes = nodes.iter().map(|wanted| run.admit(wanted, &lines)).collect::<Vec<_>>();
            let results =
                stream::iter(writes).buffered(run.engine.limits.nodes.max(1)).collect::<Vec<_>>().await;
            for (wanted, result) in nodes.into_iter().zip(results) {
                match result {
                    Ok(()) => reached.push(list.node_tag(&wanted.host_name)),
                    Err(error) => failure = Some(error),
                }
            }
        }
        run.update_tags(work, &reached, &[]).await?;
        failure.map_or(Ok(None), Err)
    }
}

impl RunContext<'_> {
    /// Limits sshd of a new or reinstalled machine to the operators, before the machine gets any secret.
    pub(super) async fn admit_on_new_machine(&self, at: &NodeEndpoint) -> Result<(), StepError> {
        let name = self.host_name(&at.node);
        let operators = self.desired.operators(self.observed);
        let is_new = self.state_before(&name).is_none() || !self.observed.was_set_up(&name);
        let list = OperatorList::of(operators.clone());
        let is_reinstalled = self.observed.changes_of_others.reinstalled.contains(&name)
            && !list.is_empty()
            && !self.desired.lacks_key_in_use(self.observed);
        // A machine whose tag names other operators is left to the step above, which keeps the tag true.
        if is_reinstalled || is_new && self.record.read(|record| record.has_tag(&list.node_tag(&name))) {
            let lines = operators.into_iter().filter_map(Operator::line).collect::<Vec<_>>();
            self.nodes()?.wait_until_reachable(at, Instant::now() + self.engine.limits.set_up).await?;
            self.nodes()?.admit_operators(at, &lines, Instant::now() + self.engine.limits.set_up).await?;
        }
        Ok(())
    }

    async fn admit(&self, wanted: &WantedMachine, lines: &[String]) -> Result<(), StepError> {
        let at = self.endpoint(&wanted.node)?;
        Ok(self.nodes()?.admit_operators(&at, lines, Instant::now() + lengthened(NODE_TIMEOUT)).await?)
    }
}
