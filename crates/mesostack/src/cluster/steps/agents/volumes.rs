//! The check for persistent volumes right before an agent is drained or destroyed. A volume can appear after the plan.

use super::RunContext;
use crate::cluster::engine::StepError;

impl RunContext<'_> {
    /// Checks that these machines have no persistent volumes but those that the user has given up.
    pub(crate) async fn check_volumes(&self, mut host_names: Vec<&str>) -> Result<(), StepError> {
        host_names.retain(|name| !self.keeps_volumes(name));
        let found = self.volume_search.on(host_names).await;
        self.volume_loss.check_covers(found.loss).map_err(StepError::Volumes)
    }
}
