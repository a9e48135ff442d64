//! The description of data disks that the cloud no longer has, for plans, `status` and `heal`.

use std::fmt;

use mesostack_config::Node;
use mesostack_node::{Cause, Problem, nodes::Nodes};

use crate::{
    desired::{Desired, DiskSource, WantedMachine},
    state::{Observed, PersistentVolume, Reading, join_first_few},
    storage::volumes::VolumeSearch,
};

/// An agent's data disk that the cloud no longer has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostDisk {
    pub agent: Node,
    pub(crate) host_name: String,
    /// The time and the age of the newest snapshot.
    snapshot: Option<String>,
    /// True if a snapshot exists or may exist. Only `restore --disk` gives the agent a disk then.
    pub needs_decision: bool,
    /// Marathon's volumes on the disk, if Marathon has answered.
    volumes: Option<Vec<PersistentVolume>>,
}

impl LostDisk {
    /// Describes the lost disk of an agent. A disk that the running command restores is not lost.
    pub(crate) fn of(desired: &Desired, wanted: &WantedMachine, observed: &Observed) -> Option<Self> {
        let host_name = wanted.host_name.clone();
        observed.lost_data_disk(&host_name)?;
        let snapshots = &observed.snapshots;
        let may_use_snapshot = match desired.restore().disks.get(&host_name) {
            Some(DiskSource::Snapshot(_) | DiskSource::Disk(_)) => return None,
            Some(DiskSource::Empty) => false,
            None => true,
        };
        let newest = if may_use_snapshot { observed.snapshot_to_restore(&host_name) } else { None };
        let snapshot = newest.map(|newest| snapshots.time_and_age(newest));
        let may_have_snapshot = match snapshots.exist_for(&host_name) {
            Reading::Known(exist) => exist,
            Reading::Forbidden => true,
            // `Observed::read_data_disks` lists the snapshots whenever a recorded agent has lost its disk.
            Reading::NotRead => false,
        };
        Some(Self {
            agent: wanted.node.clone(),
            needs_decision: may_use_snapshot && may_have_snapshot,
            host_name,
            snapshot,
            volumes: None,
        })
    }

    /// Lists the lost disks of the cluster's agents, and asks Marathon for their volumes.
    pub async fn list(desired: &Desired, observed: &Observed, nodes: &dyn Nodes) -> Vec<Self> {
        if observed.snapshots.listed_at == Reading::NotRead {
            return Vec::new();
        }
        let desired = &desired.with_existing_agents(observed);
        let mut lost = desired
            .machines
            .iter()
            .filter_map(|wanted| Self::of(desired, wanted, observed))
            .collect::<Vec<_>>();
        if !lost.is_empty()
            && let Some(all) = VolumeSearch::new(desired, observed, Some(nodes)).of_marathon().await
        {
            for disk in &mut lost {
                disk.volumes =
                    Some(all.iter().filter(|volume| volume.agent == disk.host_name).cloned().collect());
            }
        }
        lost
    }

    /// Describes the loss as far as the cloud knows it.
    pub(crate) fn loss_in_cloud(&self) -> String {
        let snapshot = match &self.snapshot {
            Some(time) => format!("its newest snapshot is from {time}"),
            None if self.needs_decision => {
                "its snapshots are unknown, since the account's role lacks listSnapshots".to_owned()
            }
            None => "has no snapshot".to_owned(),
        };
        format!("the data disk of {} is lost, and {snapshot}", self.host_name)
    }

    /// Describes the loss with the applications that had volumes on the disk.
    pub(crate) fn loss(&self) -> String {
        let volumes = match self.volumes.as_deref() {
            None => "Marathon does not say which applications had volumes on the disk".to_owned(),
            Some([]) => "No application of Marathon had a volume on the disk".to_owned(),
            Some(volumes) => {
                let mut ids =
                    volumes.iter().filter_map(|volume| volume.application.as_ref()).collect::<Vec<_>>();
                ids.dedup();
                format!("The disk had volumes of {}", join_first_few(ids.iter().map(|id| id.escape_debug())))
            }
        };
        format!("{}. {volumes}", self.loss_in_cloud())
    }

    pub(crate) fn remedy(&self) -> String {
        self.problem().next_step()
    }

    pub fn problem(&self) -> Problem {
        let cause = Cause::DataDiskLost { loss: self.loss(), has_snapshot: self.snapshot.is_some() };
        Problem::of(&self.agent.name(), cause)
    }
}

/// The loss of a disk, as far as a plan knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DiskLoss {
    InCloud(LostDisk),
    /// Marathon was asked for the volumes on the disk.
    Inspected(LostDisk),
}

impl DiskLoss {
    /// Adds the applications that had volumes, if the disk is among these disks of [`LostDisk::list`]. A second call changes nothing.
    pub(crate) fn add_applications(&mut self, lost_disks: &[LostDisk]) {
        if let Self::InCloud(disk) = self
            && let Some(inspected) = lost_disks.iter().find(|lost| lost.host_name == disk.host_name)
        {
            *self = Self::Inspected(inspected.clone());
        }
    }
}

impl fmt::Display for DiskLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&match self {
            Self::InCloud(disk) => disk.loss_in_cloud(),
            Self::Inspected(disk) => disk.loss(),
        })
    }
}
