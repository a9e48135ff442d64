//! Nodes of another image that do not work. They are replaced first, since the cluster never becomes healthy with them.
//!
//! An upgrade to a bad image leaves such nodes.

use std::time::Duration;

use mesostack_cluster::{MachineState, Observed, RequestedChanges};
use mesostack_config::{NodeName, Role, lengthened};
use mesostack_messages::wait::{Check, until};
use mesostack_node::host_name_of;
use miette::Result;
use tokio::time::Instant;

use super::{Batch, HEALTH_INTERVAL, Rounds, Upgrade, plan_round};

/// Time without an answer after which a node counts as broken. Restarts and elections take less.
const BROKEN_AFTER: Duration = Duration::from_secs(60);

impl Rounds<'_> {
    /// Returns the nodes to upgrade whose machines run, and whose services do not answer for a while. Masters are first.
    pub(super) async fn find_broken_nodes(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
    ) -> Result<Vec<NodeName>> {
        // A repair comes first.
        if self.masters(observed).is_err() {
            return Ok(Vec::new());
        }
        let mut broken = upgrade.nodes();
        broken.retain(|name| {
            let machine = observed.machine(&host_name_of(self.desired.spec(), *name));
            machine.is_some_and(|machine| {
                machine.state == MachineState::Running && observed.pending_removal(machine).is_none()
            })
        });
        if broken.is_empty() {
            return Ok(broken);
        }
        let mut end = None;
        until(self.operation, async || {
            let status = self.status(observed, upgrade).await?;
            let silent = status.silent_nodes();
            broken.retain(|name| silent.contains(name.to_string().as_str()));
            let Some(first) = broken.first() else { return Ok(Check::Done(())) };
            let end = end.get_or_insert_with(|| {
                let limit = lengthened(BROKEN_AFTER);
                self.operation
                    .command
                    .note(&format!("{first} does not work: waiting {} s for it", limit.as_secs()));
                Instant::now() + limit
            });
            Ok(Check::again_until(HEALTH_INTERVAL, *end, ()))
        })
        .await?;
        Ok(broken)
    }

    /// Replaces the next broken nodes, and changes no other node. Returns `None` if there are none that can be replaced now.
    pub(super) async fn replace_broken_nodes(
        &self,
        observed: &Observed,
        upgrade: &Upgrade,
        broken: &mut Vec<NodeName>,
    ) -> Result<Option<Batch>> {
        let Some(first) = broken.first() else { return Ok(None) };
        let most = upgrade.batch_size(&self.request.options);
        let canary = upgrade.canary_size(&self.request.options);
        let is_canary = first.role == Role::Agent && canary > 0;
        let at_a_time = match first.role {
            Role::Master => 1,
            Role::Agent if is_canary => most.min(canary),
            Role::Agent => most,
        };
        let batch =
            Batch { nodes: broken.drain(..at_a_time.min(broken.len())).collect(), at_a_time, is_canary };
        let nodes = || batch.nodes.iter().copied().collect();
        let changes =
            RequestedChanges { replace: nodes(), only: Some(nodes()), ..RequestedChanges::default() };
        let desired = self.desired.existing(observed).with_changes(changes);
        let mut observed = observed.clone();
        let plan = plan_round(&desired, &mut observed);
        if plan.has_obstacles() {
            broken.clear();
            return Ok(None);
        }
        if plan.creates_master() {
            self.leave_one_old_marathon(&observed, upgrade, &[batch.nodes.as_slice(), broken].concat())
                .await?;
        }
        self.operation.command.note(&format!("replacing {batch} first"));
        self.apply(&desired, observed, &plan).await?;
        Ok(Some(batch))
    }
}
