//! The nodes' own firewalls, before masters are added.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use mesostack_config::lengthened;
use mesostack_messages::events::Work;
use mesostack_node as node;
use tokio::time::Instant;

use super::RunContext;
use crate::{
    desired::{WantedMachine, adopted},
    engine::StepError,
    state::MachineState,
};

/// Time limit for the firewall of one node.
const FIREWALL_TIMEOUT: Duration = Duration::from_secs(30);

impl RunContext<'_> {
    /// Lets all masters of the file through the firewalls of running nodes.
    ///
    /// A new master connects to the other masters before these are configured for it. It can lead before the agents are.
    pub(super) async fn open_firewalls_to_new_masters(&self, work: &Work) -> Result<(), StepError> {
        if !self.protection.required.firewall {
            return Ok(());
        }
        self.engine.emit_waiting(work, "the nodes' firewalls to accept the new masters".to_owned());
        let running = self.desired.machines.iter().filter(|wanted| {
            self.state_before(&wanted.host_name) == Some(&MachineState::Running)
                && adopted::machine(&self.desired, self.observed, &wanted.node).is_none()
        });
        let changes = running.map(|wanted| self.open_firewall(wanted)).collect::<Vec<_>>();
        stream::iter(changes).buffer_unordered(self.engine.limits.nodes.max(1)).try_collect().await
    }

    async fn open_firewall(&self, wanted: &WantedMachine) -> Result<(), StepError> {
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
