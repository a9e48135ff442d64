//! The persistent volumes that no repair brings back.

use std::time::Duration;

use mesostack_cluster::{JudgedVolume, Observed, Saving};
use mesostack_node::{Cause, Problem, Status};

use super::{Healer, events::HealEvent};
use crate::{Inventory, cancellable};

/// Time after which a repair goes on without the list.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns false if the question for the volumes would only delay the repair of the masters.
pub(super) fn can_list_volumes(status: &Status) -> bool {
    status.leading_master.is_some()
        && status.problems.iter().all(|problem| problem.cause != Cause::NoLeadingMarathon)
}

impl Healer<'_> {
    /// Lists the lost volumes, by the last reading of the cloud. The list is empty if Mesos or Marathon does not answer.
    pub async fn lost_volumes(&self) -> Vec<Problem> {
        let deadline = self.operation.time_budget.reading_deadline(TIMEOUT);
        let reading = Box::pin(async { Ok(self.read_lost_volumes().await) });
        let lost = cancellable(&self.operation.stop, deadline, reading).await.ok().flatten();
        lost.iter().flatten().filter_map(JudgedVolume::problem).collect()
    }

    pub(super) async fn show_lost_volumes(&self) -> miette::Result<()> {
        let volumes = &self.lost_volumes().await;
        if volumes.is_empty() { Ok(()) } else { HealEvent::LostVolumes { volumes }.show(&self.operation) }
    }

    async fn read_lost_volumes(&self) -> Option<Vec<JudgedVolume>> {
        let mut observed = self.cloud.observed()?.clone();
        let desired = &self.operation.desired.existing(&observed);
        let read = async |observed: &Observed| {
            let mut volumes = Inventory { desired, observed }.saved_volumes(&*self.nodes).await?;
            volumes.retain(|one| one.state == Saving::Lost);
            Some(volumes)
        };
        let lost = read(&observed).await?;
        if lost.is_empty() || observed.data_disks.by_agent.is_empty() {
            return Some(lost);
        }
        observed.read_snapshots(&self.operation.client).await.ok();
        read(&observed).await
    }
}
