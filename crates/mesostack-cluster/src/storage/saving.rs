//! The one decision whether a persistent volume is saved, and when last. Pure functions.

use mesostack_config::NodeName;
use mesostack_node::{Cause, Problem};
use serde::Serialize;

use crate::{
    desired::Desired,
    state::{DataDisk, Observed, PersistentVolume, Snapshot},
};

/// A volume as Mesos and Marathon know it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownVolume {
    pub volume: PersistentVolume,
    /// True if the definition says that its volumes need no copy.
    pub is_cache: bool,
    pub presence: Presence,
    /// The path at Marathon's API whose deletion gives the volume's instance new volumes.
    pub wipe_path: Option<String>,
}

/// Mesos' answer to the question whether an agent has a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    Present,
    Missing,
    /// The agent is not connected.
    Unknown,
}

/// The protection of a volume's data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Saving {
    /// A snapshot has the volume.
    Saved,
    /// The next snapshot of the volume's disk will have the volume.
    Pending,
    /// The volume needs no copy.
    Cache,
    /// The cluster has snapshots, and the volume is on a root disk.
    LeftOut,
    /// Nothing takes snapshots of the volume's disk, and the volume is not left out.
    NoSnapshots,
    /// The volume is gone, and its instance waits for it.
    Lost,
    /// The cloud has not listed the snapshots.
    Unknown,
}

/// A volume with the protection of its data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct JudgedVolume {
    #[serde(flatten)]
    pub volume: PersistentVolume,
    pub state: Saving,
    /// The newest snapshot that is expected to have the volume.
    pub snapshot: Option<Snapshot>,
    #[serde(skip)]
    pub wipe_path: Option<String>,
}

impl KnownVolume {
    /// Decides whether the volume is saved, and when last.
    pub fn judge(self, desired: &Desired, observed: &Observed) -> JudgedVolume {
        let agent = &self.volume.agent;
        let disk = observed.mounted_data_disk(agent);
        let is_recorded = observed.record().set_up_mark(agent).is_some();
        // A later agent of the same name need not get the kept disk of a removed agent.
        let is_on_kept_disk = !is_recorded && observed.data_disks.by_agent.contains_key(agent);
        // `LostDisk` describes a recorded disk that the cloud lacks.
        let is_on_data_disk = observed.record().data_disk(agent).is_some() || is_on_kept_disk;
        let has_machine = observed.machine(agent).is_some_and(|machine| machine.state.is_usable());
        let is_disk_gone = !has_machine && !is_on_data_disk;
        let is_lost = match self.presence {
            Presence::Missing => true,
            // Mesos notices a lost machine late. But an agent can also be newer than the reading of the cloud.
            Presence::Present => is_disk_gone && is_recorded,
            Presence::Unknown => is_disk_gone && NodeName::of_host(desired.cluster(), agent).is_some(),
        };
        // The agent's present disk has the volume only if that disk is mounted, and the volume is not lost.
        let other_disk = observed.data_disks.by_agent.get(agent).filter(|_| is_lost || !is_on_data_disk);
        let mut snapshots = observed.snapshots_since(&self.volume);
        let snapshot = snapshots.find(|one| other_disk.is_none_or(|other| other.reference.id != one.volume));
        let state = if is_lost {
            Saving::Lost
        } else if self.is_cache {
            Saving::Cache
        } else if !is_on_data_disk && has_snapshots(desired, observed) {
            Saving::LeftOut
        } else if !is_on_data_disk {
            Saving::NoSnapshots
        } else if observed.snapshots.read_at.is_none() || observed.snapshots.is_forbidden {
            Saving::Unknown
        } else if snapshot.is_some() {
            Saving::Saved
        } else if disk.is_some_and(|disk| gets_snapshots(desired, observed, agent, disk)) {
            Saving::Pending
        } else {
            Saving::NoSnapshots
        };
        JudgedVolume { snapshot: snapshot.cloned(), volume: self.volume, state, wipe_path: self.wipe_path }
    }
}

impl Observed {
    /// Lists the snapshots of a volume's agent that are newer than the volume, the newest first.
    ///
    /// CloudStack does not know which volumes a snapshot has, but the id of Marathon's volume has the time of its creation.
    pub fn snapshots_since(&self, volume: &PersistentVolume) -> impl Iterator<Item = &Snapshot> + use<'_> {
        let created = volume.created();
        self.snapshots.of(&volume.agent).iter().filter(move |snapshot| Some(snapshot.created) >= created)
    }
}

/// Returns true if any data disk of the cluster gets snapshots.
pub fn has_snapshots(desired: &Desired, observed: &Observed) -> bool {
    let mut disks = observed.data_disks.by_agent.iter();
    disks.any(|(agent, disk)| gets_snapshots(desired, observed, agent, disk))
}

/// Returns true if a disk has a policy, or if its earlier snapshots show that somebody takes them.
fn gets_snapshots(desired: &Desired, observed: &Observed, agent: &str, disk: &DataDisk) -> bool {
    let has_policy =
        !desired.spec.snapshots.is_empty() || observed.snapshots.shortest_interval(disk).is_some();
    has_policy || !observed.snapshots.of(agent).is_empty()
}

impl JudgedVolume {
    /// Describes the volume and its protection.
    pub fn text(&self) -> String {
        let state = match (self.state, &self.snapshot) {
            (Saving::Saved, Some(snapshot)) => &format!("was last saved at {}", snapshot.time()),
            (Saving::Saved | Saving::Pending, _) => "is on a data disk, and waits for its first snapshot",
            (Saving::Cache, _) => "is a cache, and needs no copy",
            (Saving::LeftOut, _) => "is not saved, since that agent has no data disk",
            (Saving::NoSnapshots, _) => "is not saved, since nothing takes snapshots of its disk",
            (Saving::Lost, Some(snapshot)) => &format!("is lost, and was last saved at {}", snapshot.time()),
            (Saving::Lost, None) => "is lost, and has no snapshot",
            (Saving::Unknown, _) => "is on a data disk whose snapshots the cloud has not listed",
        };
        format!("the {} {state}", self.volume)
    }

    /// Returns the finding about a volume that is left out or lost.
    pub fn problem(&self) -> Option<Problem> {
        let cause = match self.state {
            Saving::LeftOut => Cause::VolumeLeftOut { description: self.text() },
            Saving::Lost => Cause::VolumeLost {
                description: self.text(),
                application: self.volume.application.clone()?,
                wipe_path: self.wipe_path.clone()?,
                snapshot: self.snapshot.as_ref().map(|snapshot| snapshot.id.to_string()),
            },
            _ => return None,
        };
        Some(Problem { node: None, cause })
    }
}
