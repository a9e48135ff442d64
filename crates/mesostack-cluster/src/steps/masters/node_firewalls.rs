//! The nodes' own firewalls, before masters are added and after masters are removed.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt, future::try_join_all, stream};
use mesostack_config::lengthened;
use mesostack_messages::events::Work;
use mesostack_node as node;
use serde::Serialize;
use tokio::time::Instant;

use super::{Effect, Line, Phase, RunContext, StepKind, StepResult};
use crate::{
    desired::{WantedMachine, adopted},
    engine::StepError,
    state::MachineState,
};

/// Time limit for the firewall of one node.
const FIREWALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Closes the remaining masters to the addresses of removed masters, whose gateways needed them until their machines were gone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CloseFirewalls {
    pub host_names: Vec<String>,
}

impl StepKind for CloseFirewalls {
    const KIND: &'static str = "close_firewalls";
    const EFFECT: Effect = Effect::ConfiguresNodes;
    const PHASE: Phase = Phase::Nodes;
    const NEEDS_KEY: bool = true;

    fn name(&self) -> String {
        "close the masters' firewalls".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::change("firewalls of the masters: closed to removed masters".to_owned()))
    }

    async fn run(&self, run: &RunContext<'_>, _work: &Work) -> StepResult {
        let masters = self.host_names.iter().filter_map(|name| run.desired.machine(name));
        try_join_all(masters.map(|wanted| run.set_firewall(wanted)).collect::<Vec<_>>()).await?;
        Ok(None)
    }
}

impl RunContext<'_> {
    /// Lets all masters of the file through the firewalls of running nodes.
    ///
    /// A new master connects to the other masters before these are configured for it. It can lead before the agents are.
    pub(super) async fn open_firewalls_to_new_masters(&self, work: &Work) -> Result<(), StepError> {
        if !self.protection.required.firewall {
            return Ok(());
        }
        self.engine.emit_waiting(work, "the nodes' firewalls to accept the new masters".to_owned());
        let running = self.desired.machines.iter().filter(|wanted| self.has_own_firewall(wanted));
        let changes = running.map(|wanted| self.set_firewall(wanted)).collect::<Vec<_>>();
        stream::iter(changes).buffer_unordered(self.engine.limits.nodes.max(1)).try_collect().await
    }

    fn has_own_firewall(&self, wanted: &WantedMachine) -> bool {
        self.state_before(&wanted.host_name) == Some(&MachineState::Running)
            && adopted::machine(&self.desired, self.observed, &wanted.node).is_none()
    }

    /// Gives a node the rules for the file's number of masters.
    async fn set_firewall(&self, wanted: &WantedMachine) -> Result<(), StepError> {
        let change = async {
            let at = self.endpoint(&wanted.node)?;
            let configuration = node::render(
                &self.desired.spec,
                node::Ensemble::of(self.desired.spec.cluster.masters),
                &wanted.node,
                &self.facts(&wanted.host_name)?,
            );
            Ok(self
                .nodes()?
                .set_firewall(&at, &configuration, Instant::now() + lengthened(FIREWALL_TIMEOUT))
                .await?)
        };
        // The set-up of an agent follows. It tries again, and reports the failure.
        change.await.or_else(|error| if wanted.is_master() { Err(error) } else { Ok(()) })
    }
}
