//! Tags that others have deleted, and the copy of the network's tags.

use mesostack_messages::{counted, events::Work};
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::state::join_first_few;

/// Writes the tags that others have deleted, and completes the copy of the network's tags.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RepairRecord {
    /// The keys of the network's tags that are written from the copy.
    pub deleted: Vec<String>,
    /// The agents whose data disks get their tag again.
    pub data_disks: Vec<String>,
    /// True if the copy is on a security group.
    #[serde(skip)]
    pub is_on_group: bool,
}

impl StepKind for RepairRecord {
    const KIND: &'static str = "repair_record";
    const EFFECT: Effect = Effect::WritesTags;

    fn name(&self) -> String {
        "repair tags".to_owned()
    }

    fn line(&self) -> Option<Line> {
        let disks = self.data_disks.iter().map(|agent| format!("the tag of the data disk of {agent}"));
        let line = match self.deleted.len() + self.data_disks.len() {
            0 if self.is_on_group => "copy of the cluster's tags, on a second security group".to_owned(),
            0 => "copy of the network's tags, on the load balancer rule for Mesos".to_owned(),
            count => {
                let tags = join_first_few(self.deleted.iter().cloned().chain(disks));
                format!("{} that somebody has deleted: {tags}", counted(count, "tag"))
            }
        };
        Some(Line::change(line))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        for (host_name, disk) in &run.observed.data_disks.by_agent {
            if self.data_disks.contains(host_name) {
                run.tag_data_disk(work, host_name, disk.reference.id.clone()).await?;
            }
        }
        run.update_tags(work, &[], &[]).await?;
        Ok(None)
    }
}
