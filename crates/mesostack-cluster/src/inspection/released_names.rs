//! The released forms of the inspection.

use mesostack_node::Nodes;
use miette::Result;

use super::{Draft, PlanOptions, Requester, ask_nodes};
use crate::{
    desired::Desired,
    plan::{EntryIndex, MachineDifference, Plan, Subjects},
    state::Observed,
    storage::lost_disks::LostDisk,
};

/// Asks the nodes about the effects of a plan, and adds them to it. Nothing can be checked without `nodes`.
///
/// `later` has the machines that the command replaces after the plan. Nodes are asked only if the plan can have such effects.
pub async fn inspect(
    plan: &mut Plan,
    (desired, observed): (&Desired, &Observed),
    nodes: Option<&dyn Nodes>,
    later: &[String],
) {
    inspect_nodes(plan, desired, observed, nodes, later).await;
}

/// Works like [`inspect`], and returns the lost data disks for [`MachineDifference::name_lost_volumes`].
pub async fn inspect_nodes(
    plan: &mut Plan,
    desired: &Desired,
    observed: &Observed,
    nodes: Option<&dyn Nodes>,
    later: &[String],
) -> Vec<LostDisk> {
    let lost_disks = match nodes {
        Some(nodes) => LostDisk::find_all(desired, observed, nodes).await,
        None => Vec::new(),
    };
    find_entries(plan, &lost_disks).complete_lost_disks(plan, &lost_disks);
    ask_nodes(plan, desired, observed, nodes, later).await;
    lost_disks
}

/// Finds the entries on these disks by their texts, since the plan of another program comes without its subjects.
fn find_entries(plan: &Plan, lost_disks: &[LostDisk]) -> Subjects {
    let mut subjects = Subjects::default();
    for disk in lost_disks {
        let loss = disk.loss_in_cloud();
        for (index, _) in plan.obstacles.iter().enumerate().filter(|(_, obstacle)| obstacle.message == loss) {
            subjects.add_lost_disk(EntryIndex::Obstacle(index), &disk.host_name);
        }
        for (index, _) in plan.drift.iter().enumerate().filter(|(_, drift)| drift.what == loss) {
            subjects.add_lost_disk(EntryIndex::Drift(index), &disk.host_name);
        }
        let difference = MachineDifference::after_loss(disk).to_string();
        for (index, _) in plan.remarks.iter().enumerate().filter(|(_, remark)| **remark == difference) {
            subjects.add_lost_disk(EntryIndex::Remark(index), &disk.host_name);
        }
    }
    subjects
}

impl Draft<'_> {
    /// Completes the plan of the released `preview`, which names neither the snapshots that stay nor the secrets that end.
    ///
    /// # Errors
    /// The cloud cannot be read, the nodes refuse the key, or the saved plan is not current.
    pub async fn complete_preview(
        &mut self,
        requester: &impl Requester,
        options: PlanOptions<'_>,
    ) -> Result<()> {
        self.inspect_change(requester, options).await?;
        self.name_last_copies();
        Ok(())
    }
}

impl MachineDifference {
    /// Adds the applications that had volumes, if the difference is about one of these disks.
    pub fn name_lost_volumes(&mut self, lost_disks: &[LostDisk]) {
        self.add_applications(lost_disks);
    }
}
