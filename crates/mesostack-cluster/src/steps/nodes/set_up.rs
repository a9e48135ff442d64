//! Nodes that get their configuration.

use std::{pin::pin, time::Duration};

use mesostack_config::{Node, lengthened};
use mesostack_messages::events::Work;
use mesostack_node::{self as node, Ensemble};
use serde::Serialize;
use tokio::time::{Instant, timeout};

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::engine::{ConcurrencyGroup, StepError};

#[cfg(test)]
use crate::state::MachineState;
#[cfg(test)]
use crate::test_model::TestCloud;

/// The time after which a set-up is slow: usually it takes less, counted from the machine's start.
const SLOW_SET_UP: Duration = Duration::from_secs(60);

/// Time that a node has to answer after a whole deadline in which no node has answered.
const LAST_CHANCE: Duration = Duration::from_secs(10);

/// Delivers a node's configuration and starts its services.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SetUp {
    pub host_name: String,
    pub node: Node,
    /// True if the same plan creates the machine.
    pub fresh: bool,
}

impl StepKind for SetUp {
    const KIND: &'static str = "set_up";
    const EFFECT: Effect = Effect::ConfiguresNodes;
    const TYPICAL_DURATION: Duration = Duration::from_secs(20);
    const PHASE: Phase = Phase::Nodes;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        format!("set up {}", self.host_name)
    }

    fn line(&self) -> Option<Line> {
        if self.fresh {
            return None;
        }
        Some(Line::change(format!("node {}: set up", self.host_name)))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.set_up(work, &self.host_name, &self.node).await
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let machine = cloud.machine(&self.host_name);
        assert_eq!(machine.state, MachineState::Running);
        let mut rules = cloud.observed.port_forwarding_rules.iter();
        let is_forwarded = rules.any(|rule| rule.machine == machine.reference.id);
        let wanted = cloud.desired.machine(&self.host_name).expect("a wanted machine");
        assert!(is_forwarded || wanted.node.ssh_port.is_none());
    }
}

/// The result of a node's set-up.
struct Configured {
    changes: node::SetUp,
    /// True if an agent was drained, and registers with a new id.
    has_new_id: bool,
}

impl RunContext<'_> {
    /// Gives a node its configuration as soon as it answers. After a whole deadline in which no node has answered, the node has to
    /// answer at once.
    pub(crate) async fn deliver(
        &self,
        work: &Work,
        at: &node::NodeEndpoint,
        configuration: &node::Configuration,
    ) -> Result<node::SetUp, StepError> {
        if self.known().is_silent {
            self.nodes()?.wait_until_reachable(at, Instant::now() + lengthened(LAST_CHANCE)).await?;
        }
        let began = Instant::now();
        let done = async {
            self.admit_on_new_machine(at).await?;
            self.exchange_keys(work, at).await?;
            let nodes = self.nodes()?;
            let limit = self.engine.limits.set_up;
            if !self.needs_host_key(at) {
                return Ok(nodes.set_up(at, configuration, Instant::now() + limit).await?);
            }
            let deadline = Instant::now() + limit;
            nodes.wait_until_reachable(at, deadline).await?;
            // The key changes while the services start, so that the change takes no further time.
            let (set_up, replaced) = tokio::join!(
                nodes.set_up(at, configuration, deadline),
                self.replace_host_key(work, at, limit)
            );
            let set_up = set_up?;
            replaced.map(|()| set_up)
        };
        let done = done.await;
        self.note_answer(done.is_ok(), began);
        let done = done?;
        Box::pin(self.readmit_peer(work, at)).await?;
        Ok(done)
    }

    /// Notes whether nodes have answered a request that was first sent at `began`.
    pub(super) fn note_answer(&self, has_answered: bool, began: Instant) {
        let mut known = self.known();
        known.has_answered |= has_answered;
        // A wait ends before its deadline if no time is left for another attempt.
        let is_late = began.elapsed() >= self.engine.limits.set_up.mul_f32(0.8);
        known.is_silent = !known.has_answered && (known.is_silent || is_late);
    }

    /// Waits until a node is reachable, and delivers its configuration.
    pub(crate) async fn set_up(&self, work: &Work, host_name: &str, node: &Node) -> StepResult {
        let at = self.endpoint(node)?;
        let ensemble = Ensemble::of(self.desired.spec.cluster.masters);
        let configuration = self.configuration(work, host_name, node, ensemble).await?;
        let waits_for = match at.node.ssh_port {
            Some(port) => format!("{host_name} to answer on port {port} and to finish its set-up"),
            None => format!("{host_name} to answer through a master and to finish its set-up"),
        };
        self.engine.emit_waiting(work, waits_for);
        let mut set_up = pin!(async {
            // An agent on a new machine has no id yet.
            let has_new_id = self.state_before(host_name).is_some()
                && self.drain_if_id_changes(work, &at, &configuration).await?;
            let changes = self.deliver(work, &at, &configuration).await?;
            Ok::<_, StepError>(Configured { changes, has_new_id })
        });
        let configured = match timeout(SLOW_SET_UP, &mut set_up).await {
            Ok(configured) => configured?,
            Err(_) => {
                // A node that does not answer must block no other.
                let _released = self.engine.node_concurrency.release_slot();
                self.engine.slots_added.notify_one();
                set_up.await?
            }
        };
        self.known().set_up.insert(host_name.to_owned());
        if configured.has_new_id {
            self.await_return(work, &at, node).await?;
            self.await_applications(work).await?;
            return Ok(Some("started under a new id".to_owned()));
        }
        Ok(Some(match configured.changes {
            node::SetUp::Unchanged => "nothing to change".to_owned(),
            node::SetUp::Changed { restarted } if restarted.is_empty() => {
                "no daemon had to restart".to_owned()
            }
            node::SetUp::Changed { restarted } => format!("started {}", restarted.join(", ")),
        }))
    }
}
