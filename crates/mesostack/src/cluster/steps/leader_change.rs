//! The change of leaders before their master is replaced.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{RunContext, configure_masters::STATUS_INTERVAL};
use crate::{cluster::engine::StepError, events::Work};

/// Time limit for the restart, and for the election after it.
const TIMEOUT: Duration = Duration::from_secs(60);

impl RunContext<'_> {
    /// Lets other masters lead, if this machine is a leading master that is being replaced.
    ///
    /// The others would notice a destroyed leader only after 10 s. Its services restart instead of stopping, so that an
    /// interrupted run leaves a healthy cluster.
    pub(super) async fn change_leaders(&self, work: &Work, host_name: &str) -> Result<(), StepError> {
        let is_adopted =
            self.observed.machine(host_name).is_some_and(|machine| self.observed.is_adopted(machine));
        let Some(node) = self.replaced_master(host_name).filter(|_| !is_adopted) else { return Ok(()) };
        let (name, masters) = (node.name(), self.desired.spec.cluster.masters);
        let status = self.masters_status(masters).await?;
        let leaders = status.transferable_leaders(&name);
        if leaders.is_empty() || status.survives_without(&name).is_err() {
            return Ok(());
        }
        self.engine.emit_waiting_for_node(work, node, "another master to lead");
        let at = self.endpoint(host_name, node)?;
        if let Err(error) = self.nodes()?.restart(&at, &leaders, Instant::now() + TIMEOUT).await {
            // A broken machine has to be replaceable.
            tracing::debug!("the leaders were not restarted: {error}");
        }
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline && self.masters_status(masters).await?.leading_master.is_none() {
            sleep(STATUS_INTERVAL).await;
        }
        Ok(())
    }
}
