//! The one decision whether a persistent volume is saved, and when last. Pure functions.

use cloudstack::Id;
use mesostack_config::{NodeName, Risk};
use mesostack_node::{Cause, Problem};
use serde::Serialize;

use crate::{
    desired::Desired,
    state::{Observed, PersistentVolume, Snapshot, SnapshotOrigin},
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
    /// The volume is on a root disk, and needs a copy.
    LeftOut,
    /// The volume's data disk gets no snapshots, or the file accepts a root disk in a cluster without snapshots.
    NoSnapshots,
    /// The volume is gone, and its instance waits for it.
    Lost,
    /// The cloud lacks the volume's data disk. `LostDisk` has the next step.
    DiskLost,
    /// The cloud has not listed the volume's agent or the snapshots.
    Unknown,
}

/// The way in which a volume was lost, which tells where its data can still be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Loss {
    /// Users do not see whether the cloud has expunged the destroyed machine.
    WithRootDisk,
    /// The agent was removed. The cloud's disks are listed only while the cluster has some.
    WithRemovedAgent,
    /// A restore has given the agent another disk.
    WithKeptDisk {
        agent: NodeName,
        disk: Id,
    },
    FromDataDisk,
}

/// A volume with the protection of its data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct JudgedVolume {
    #[serde(flatten)]
    pub volume: PersistentVolume,
    pub state: Saving,
    /// The newest snapshot that is expected to have the volume.
    pub snapshot: Option<Snapshot>,
    /// True unless the volume is a cache, or the file accepts that the volume has no copy.
    #[serde(skip)]
    pub needs_copy: bool,
    #[serde(skip)]
    pub loss: Option<Loss>,
    #[serde(skip)]
    pub wipe_path: Option<String>,
}

impl KnownVolume {
    /// Decides whether the volume is saved, and when last.
    pub fn judge(self, desired: &Desired, observed: &Observed) -> JudgedVolume {
        let agent = &self.volume.agent;
        let is_on_data_disk = is_on_data_disk(observed, agent);
        let loss = self.loss(desired, observed);
        let snapshot = match &loss {
            // A later snapshot of the present disk lacks the volume too.
            Some(_) => {
                let present = observed.data_disks.by_agent.get(agent).map(|disk| &disk.reference.id);
                observed.snapshots_since(&self.volume).find(|one| Some(&one.volume) != present)
            }
            None => {
                let latest = observed.snapshot_of_own_disk(agent).filter(|_| is_on_data_disk);
                observed.snapshots_since(&self.volume).find(|one| Some(*one) == latest)
            }
        };
        let is_newer_than_reading = !is_on_data_disk
            && observed.machine(agent).is_none()
            && NodeName::of_host(desired.cluster(), agent).is_some();
        let has_backups = observed.snapshots.of(agent).iter().any(|one| one.origin == SnapshotOrigin::Backup);
        let is_unasked = !is_on_data_disk && !desired.spec.accepts(Risk::VolumesOnRootDisks);
        let needs_copy = !self.is_cache && (is_unasked || has_snapshots(desired, observed));
        let state = if loss.is_some() {
            Saving::Lost
        } else if observed.lost_data_disk(agent).is_some() {
            Saving::DiskLost
        } else if self.is_cache {
            Saving::Cache
        } else if is_newer_than_reading {
            Saving::Unknown
        } else if !is_on_data_disk && needs_copy {
            Saving::LeftOut
        } else if !is_on_data_disk {
            Saving::NoSnapshots
        } else if !observed.snapshots.are_known() {
            Saving::Unknown
        } else if snapshot.is_some() {
            Saving::Saved
        } else if has_backups || has_policy(desired, observed, agent) {
            Saving::Pending
        } else {
            Saving::NoSnapshots
        };
        JudgedVolume {
            snapshot: snapshot.cloned(),
            volume: self.volume,
            state,
            needs_copy,
            loss,
            wipe_path: self.wipe_path,
        }
    }

    fn loss(&self, desired: &Desired, observed: &Observed) -> Option<Loss> {
        let host = &self.volume.agent;
        let agent = NodeName::of_host(desired.cluster(), host)?;
        let is_missing = self.presence == Presence::Missing;
        if is_on_data_disk(observed, host) {
            let kept = observed.snapshots.former_disks.iter().rfind(|(owner, _)| owner == host);
            let loss = kept.map_or(Loss::FromDataDisk, |(_, disk)| Loss::WithKeptDisk {
                agent,
                disk: disk.reference.id.clone(),
            });
            return is_missing.then_some(loss);
        }
        let has_kept_disk = observed.data_disks.by_agent.contains_key(host);
        match observed.machine(host).map(|machine| machine.state) {
            Some(state) if state.is_usable() && !is_missing => None,
            // Mesos notices a lost machine late, so it can still list the volume.
            _ if is_recorded(observed, host) && !has_kept_disk => Some(Loss::WithRootDisk),
            _ if !is_recorded(observed, host) && self.presence == Presence::Present => None,
            _ => Some(Loss::WithRemovedAgent),
        }
    }
}

fn is_recorded(observed: &Observed, agent: &str) -> bool {
    observed.record().node(agent).set_up_mark.is_some()
}

/// Returns true if the agent mounts a data disk, or was removed and has left its disk. A later agent of that name need not get the disk.
fn is_on_data_disk(observed: &Observed, agent: &str) -> bool {
    let has_left_disk = !is_recorded(observed, agent) && observed.data_disks.by_agent.contains_key(agent);
    has_left_disk || observed.record().node(agent).data_disk.is_some()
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

/// Returns true if any data disk of the cluster has a policy or a snapshot.
pub fn has_snapshots(desired: &Desired, observed: &Observed) -> bool {
    let mut agents = observed.data_disks.by_agent.keys();
    agents.any(|agent| has_policy(desired, observed, agent) || !observed.snapshots.of(agent).is_empty())
}

/// Returns true if the agent's disk has a policy in the cloud or in the file. `status` reports a policy that only the file has.
fn has_policy(desired: &Desired, observed: &Observed, agent: &str) -> bool {
    let disk = observed.mounted_data_disk(agent);
    let is_in_file = !desired.spec.has_default_snapshots && !desired.spec.snapshots.is_empty();
    disk.is_some_and(|disk| is_in_file || observed.snapshots.shortest_interval(disk).is_some())
}

impl JudgedVolume {
    /// Describes the volume and its protection.
    pub fn text(&self) -> String {
        let state = match self.state {
            Saving::Saved => "is saved",
            Saving::Pending => "is on a data disk, and waits for its first snapshot",
            Saving::Cache => "is a cache, and needs no copy",
            Saving::LeftOut => "is not saved, since that agent has no data disk",
            Saving::NoSnapshots => "is not saved, since nothing takes snapshots of its disk",
            Saving::Lost => "is lost",
            Saving::DiskLost => "is on a lost data disk; `mesostack status` says what to do",
            Saving::Unknown => "may not be saved, since the cloud has not listed its agent or the snapshots",
        };
        let place = match &self.loss {
            None | Some(Loss::FromDataDisk) => "",
            Some(Loss::WithRootDisk) => {
                " with that agent's machine, unless CloudStack can still recover the machine"
            }
            Some(Loss::WithRemovedAgent) => ", unless it is on a kept data disk that `mesostack list` shows",
            Some(Loss::WithKeptDisk { agent, disk }) => &format!(
                ", unless it is on the disk that `mesostack restore --disk {agent} --kept-disk {disk}` brings back, or on another kept disk"
            ),
        };
        let time = self.snapshot.as_ref().map(|one| format!(". Its newest snapshot is from {}", one.time()));
        format!("the {} {state}{place}{}", self.volume, time.unwrap_or_default())
    }

    /// Returns the finding about a volume that is left out or lost.
    pub fn problem(&self) -> Option<Problem> {
        let cause = match self.state {
            Saving::LeftOut => Cause::VolumeLeftOut {
                description: self.text(),
                is_of_marathon: self.volume.application.is_some(),
            },
            Saving::Lost => Cause::VolumeLost {
                description: self.text(),
                application: self.volume.application.clone()?,
                wipe_path: self.wipe_path.clone()?,
                needs_copy: self.needs_copy,
                snapshot: self.snapshot.as_ref().map(|snapshot| snapshot.id.to_string()),
            },
            _ => return None,
        };
        Some(Problem { node: None, cause })
    }
}
