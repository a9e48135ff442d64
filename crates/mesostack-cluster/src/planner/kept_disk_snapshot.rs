//! The snapshot that is taken before a kept disk returns. Marathon destroys the volumes on that disk that Marathon no longer knows.

use super::{empty_plan, insertions::Insertions, snapshots::shortages};
use crate::state::Reading;
use crate::{
    desired::{Desired, Restore},
    plan::Plan,
    record::snapshots::name_for_kept_disk,
    state::{DataDisk, Observed, Obstacle, ResourceRef, Snapshot, SnapshotOrigin},
    steps::{DeleteSnapshot, TakeSnapshot},
};

/// The snapshot of a kept disk, which may not exist yet.
#[derive(Clone, Debug)]
pub struct KeptDiskSnapshot {
    agent: String,
    disk: DataDisk,
    name: String,
}

impl KeptDiskSnapshot {
    /// Returns the snapshot that a disk needs. A disk needs no snapshot if the disk is unused, or has returned already.
    pub fn needed_for(observed: &Observed, agent: &str, kept: &ResourceRef) -> Option<Self> {
        let (_, disk) = observed.all_data_disks().find(|(_, disk)| disk.reference == *kept)?;
        let has_returned = match &observed.record().node(agent).data_disk {
            Some(recorded) => *recorded == kept.id,
            // A run was interrupted between the tags of the old machine and the tags of the new machine.
            None => observed.data_disks.by_agent.get(agent) == Some(disk),
        };
        if disk.is_new || has_returned {
            return None;
        }
        Some(Self { agent: agent.to_owned(), disk: disk.clone(), name: name_for_kept_disk(agent, observed) })
    }

    /// Returns the snapshot, if the cloud has finished the snapshot.
    pub fn find<'a>(&self, observed: &'a Observed) -> Option<&'a Snapshot> {
        self.all_of_disk(observed).into_iter().find(|snapshot| snapshot.name == self.name)
    }

    /// Returns true if the snapshot exists, and the disk has no other snapshot.
    pub fn is_only_snapshot(&self, observed: &Observed) -> bool {
        matches!(self.all_of_disk(observed)[..], [only] if only.name == self.name)
    }

    fn all_of_disk<'a>(&self, observed: &'a Observed) -> Vec<&'a Snapshot> {
        let of_agent = observed.snapshots.of(&self.agent).iter();
        of_agent.filter(|snapshot| snapshot.volume == self.disk.reference.id).collect()
    }

    /// Makes all steps of a plan wait for the snapshot, or adds the obstacle to the snapshot.
    pub(crate) fn insert_step(&self, plan: &mut Plan, observed: &Observed) {
        if let Some(obstacle) = self.obstacle(observed) {
            plan.add_obstacle(obstacle);
            return;
        }
        let step = TakeSnapshot {
            agent: self.agent.clone(),
            disk: self.disk.reference.clone(),
            snapshot: self.name.clone(),
            origin: SnapshotOrigin::Restore,
        };
        Insertions::prepend(plan, [step]);
    }

    /// Reports why the cloud cannot take the snapshot. `kvm.snapshot.enabled` does not matter, since the disk is detached.
    fn obstacle(&self, observed: &Observed) -> Option<Obstacle> {
        if self.find(observed).is_some() {
            return None;
        }
        if observed.snapshots.listed_at == Reading::Forbidden {
            return Some(refusal(
                "the account's role may not list snapshots",
                "ask the cloud's administrator to allow listSnapshots",
            ));
        }
        if observed.snapshots.encrypted.contains(&self.disk.reference.id) {
            return Some(refusal(
                "CloudStack cannot restore an encrypted disk from a snapshot",
                "attach the disk to another machine, and copy the data that you need",
            ));
        }
        // Unknown limits are no obstacle, since the cloud itself refuses a snapshot that exceeds them.
        let limits = observed.snapshots.limits.known()?;
        let shortage = shortages(observed, limits, 1, self.disk.size_gib).into_iter().next()?;
        Some(refusal(&shortage.to_string(), &shortage.help()))
    }

    /// Plans the deletion of the snapshot.
    pub fn deletion_plan(&self, desired: &Desired, observed: &Observed) -> Plan {
        let mut plan = empty_plan(desired, observed);
        if let Some(snapshot) = self.find(observed) {
            plan.add(DeleteSnapshot { agent: self.agent.clone(), snapshot: snapshot.clone() }, [], []);
        }
        plan
    }
}

/// Makes all steps of a plan wait for the snapshots of the kept disks that return.
pub(super) fn insert_steps(restore: &Restore, observed: &Observed, plan: &mut Plan) {
    for (agent, source) in &restore.disks {
        if let Some(kept) = source.existing_disk()
            && let Some(snapshot) = KeptDiskSnapshot::needed_for(observed, agent, kept)
        {
            snapshot.insert_step(plan, observed);
        }
    }
}

fn refusal(cause: &str, advice: &str) -> Obstacle {
    let message = format!("the kept disk cannot get a snapshot before its return: {cause}");
    let help = format!(
        "{advice}. Or add --destroy-volumes, which gives up the disk's volumes that Marathon no longer knows"
    );
    Obstacle::new("cluster", message).with_help(help)
}
