//! An upgrade with extra agents: the first repair creates them, and a last one removes them.

use std::time::Duration;

use super::{Command, Rounds, Upgraded};
use crate::cluster::Plan;

impl<C: Command> Rounds<'_, C> {
    /// Runs the rounds with the extra agents of a plan that the user has confirmed.
    pub(super) async fn run_with_extra_agents(
        &self,
        observe_timeout: Duration,
        confirmed: &Plan,
    ) -> Result<Option<Upgraded>, C::Error> {
        let desired = self.desired.with_extra_agents(&confirmed.service.extra_agents);
        let volume_loss = || Some(confirmed.volume_loss.clone());
        let with_extra = Rounds { desired: &desired, ..*self };
        let upgraded = Box::pin(with_extra.run_rounds(observe_timeout, volume_loss())).await?;
        self.command.note("removing the extra agents");
        Box::pin(self.run_rounds(observe_timeout, volume_loss())).await?;
        Ok(upgraded)
    }
}
