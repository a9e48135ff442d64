//! The host keys that are not in user-data.

use std::time::Duration;

use futures::{StreamExt, stream};
use mesostack_config::lengthened;
use mesostack_messages::{counted, events::Work};
use mesostack_node::{HostKeyChange, NodeEndpoint};
use serde::Serialize;
use tokio::time::Instant;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::{
    desired::WantedMachine,
    engine::StepError,
    record::{Entry, HostKeyTags},
};

/// Time limit for each of the two requests to a node that serves.
const NODE_TIMEOUT: Duration = Duration::from_secs(60);

/// Gives nodes that serve new host keys. Only sshd restarts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ReplaceHostKeys {
    pub host_names: Vec<String>,
}

impl StepKind for ReplaceHostKeys {
    const KIND: &'static str = "replace_host_keys";
    const EFFECT: Effect = Effect::ConfiguresNodes;
    const TYPICAL_DURATION: Duration = Duration::from_secs(3);
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "replace host keys".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change(format!("SSH host keys: new keys for {}", counted(self.host_names.len(), "node"))))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.engine.emit_waiting(work, "the nodes to make new host keys");
        let replace = async |wanted: &WantedMachine| {
            run.replace_host_key(work, &run.endpoint(&wanted.node)?, lengthened(NODE_TIMEOUT)).await
        };
        let wanted = self.host_names.iter().filter_map(|name| run.desired.machine(name));
        let changes = stream::iter(wanted.map(replace).collect::<Vec<_>>());
        // A node that does not answer keeps no other node from its new key.
        let results = changes.buffer_unordered(run.engine.limits.nodes.max(1)).collect::<Vec<_>>().await;
        // This update removes the earlier keys.
        run.update_tags(work, &[], &[]).await?;
        results.into_iter().collect::<Result<(), _>>().map(|()| None)
    }
}

impl RunContext<'_> {
    /// Returns true if a node's set-up gives it a new key: its machine is new, or it can show either of two keys.
    ///
    /// A node that an earlier release has set up keeps its key until the user asks, since exported files have that key.
    pub(super) fn needs_host_key(&self, at: &NodeEndpoint) -> bool {
        let name = self.host_name(&at.node);
        let is_new = self.state_before(&name).is_none() || !self.observed.was_set_up(&name);
        let is_due = self.record.read(|record| {
            record.is_changing_host_key(&name) || is_new && record.trusts_first_host_key(&name)
        });
        is_due && !self.known().with_new_host_key.contains(&name)
    }

    /// Gives a node a new key, which is recorded before the node uses it. `limit` is the time for each request.
    ///
    /// The run's next update of tags ends the trust in the earlier key. So that happens at the latest with the mark that says that
    /// the node is set up.
    pub(super) async fn replace_host_key(
        &self,
        work: &Work,
        at: &NodeEndpoint,
        limit: Duration,
    ) -> Result<(), StepError> {
        let name = self.host_name(&at.node);
        let nodes = self.nodes()?;
        let deadline = || Instant::now() + limit;
        // Only the run that has created a machine has the private half of its second key.
        let second = self.known().second_host_keys.remove(&name);
        if let Some(second) = second {
            if nodes.send_host_key(at, &second, deadline()).await? {
                let tag = Entry::OwnHostKey(&name, &second.public.to_string()).tag();
                let change = HostKeyChange { shown: at.host_key.clone(), next: second.public };
                nodes.use_host_key(at, &change, deadline()).await?;
                self.record.add_to_next_update(&[tag], &[]);
            }
        } else if let Some(change) = nodes.make_host_key(at, deadline()).await? {
            let HostKeyTags { both, earlier } =
                self.record.read(|record| record.host_key_tags(&name, &change));
            self.update_tags(work, &both, &[]).await?;
            nodes.use_host_key(at, &change, deadline()).await?;
            self.record.add_to_next_update(&[], &[earlier]);
        }
        self.known().with_new_host_key.insert(name);
        Ok(())
    }
}
