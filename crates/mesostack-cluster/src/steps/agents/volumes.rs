//! The check for persistent volumes right before an agent is drained or destroyed. A volume can appear after the plan.

use mesostack_config::Node;
use mesostack_messages::events::Work;

use super::RunContext;
use crate::engine::StepError;

impl RunContext<'_> {
    /// Checks that these machines have no persistent volumes but those that the user has given up.
    pub(crate) async fn check_volumes(&self, mut host_names: Vec<&str>) -> Result<(), StepError> {
        host_names.retain(|name| !self.keeps_volumes(name));
        let found = self.volume_search.on(host_names).await;
        self.volume_loss.check_covers(found.loss).map_err(StepError::Volumes)
    }

    /// Checks the same before the moves, so the volumes that the plan moves do not count.
    pub(super) async fn check_unmoved_volumes(&self, mut host_names: Vec<&str>) -> Result<(), StepError> {
        host_names.retain(|name| !self.keeps_volumes(name));
        let found = self.volume_search.on(host_names).await;
        self.volume_loss.check_covers_before_moves(found.loss).map_err(StepError::Volumes)
    }

    /// Checks the volumes of an agent that is not drained yet. If the check fails, the agent takes tasks again.
    pub(super) async fn check_volumes_or_keep(&self, work: &Work, agent: &Node) -> Result<(), StepError> {
        let checked = self.check_volumes(vec![&self.host_name(agent)]).await;
        if checked.is_err() {
            self.keep_agent(work, agent).await?;
        }
        checked
    }
}
