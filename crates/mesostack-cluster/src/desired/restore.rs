//! The request of a restore: the agents that return from a backup, and the sources of their data disks.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::{Role, SafeDefault};
use serde::Serialize;

use super::{Desired, Needs};
use crate::{
    record::{RecordedNode, data_disks::name_of_copy},
    state::{Allowance, LimitedResource, Observed, ResourceRef, Snapshot},
};

/// The parts of a cluster that the running command restores. The default restores nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Restore {
    pub cluster: Option<ClusterRestore>,
    /// The sources of the data disks that agents get with their next machines, by the agents' host names.
    pub disks: BTreeMap<String, DiskSource>,
    /// The id that a single restored agent has to take in Mesos.
    pub agent_id: Option<String>,
}

/// The backup from which the running command creates the cluster again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterRestore {
    /// The text that identifies the backup in the cluster's record.
    pub backup: String,
    /// The groups of the backup's agents, by their host names in this cluster. These agents count as missing, and so keep their numbers.
    pub agents: BTreeMap<String, Option<String>>,
    /// The safe defaults of the backup's cluster.
    pub safe_defaults: BTreeSet<SafeDefault>,
}

/// The origin of a restored data disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskSource {
    Snapshot(Snapshot),
    /// A volume that exists.
    Disk(ResourceRef),
    /// No data: the agent gets a new disk.
    Empty,
}

impl DiskSource {
    /// Returns the volume, if the source is a volume that exists.
    pub(crate) fn existing_disk(&self) -> Option<&ResourceRef> {
        match self {
            Self::Disk(disk) => Some(disk),
            Self::Snapshot(_) | Self::Empty => None,
        }
    }

    /// Returns the size in GiB of the restored disk. An empty disk has the size that the file gives.
    pub(crate) fn size_gib(&self, observed: &Observed) -> Option<u64> {
        match self {
            Self::Snapshot(snapshot) => Some(snapshot.size_gib),
            Self::Disk(source) => {
                let mut disks = observed.all_data_disks().map(|(_, disk)| disk);
                Some(disks.find(|disk| disk.reference == *source)?.size_gib)
            }
            Self::Empty => None,
        }
    }
}

impl Restore {
    /// Returns the snapshot or the disk whose data an agent gets.
    pub(crate) fn data_for(&self, host_name: &str) -> Option<&DiskSource> {
        self.disks.get(host_name).filter(|source| **source != DiskSource::Empty)
    }

    /// Returns the agent's present disk, if another disk with data takes its place.
    pub(crate) fn replaced_disk<'a>(
        &self,
        host_name: &str,
        observed: &'a Observed,
    ) -> Option<&'a ResourceRef> {
        let source = self.data_for(host_name)?;
        let present = &observed.data_disks.by_agent.get(host_name)?.reference;
        (source.existing_disk() != Some(present)).then_some(present)
    }

    /// Adds up what the copies of snapshots need of the account's limits. A copy that an interrupted run has made needs nothing.
    pub(crate) fn needs_of_copies(&self, observed: &Observed) -> Needs {
        let mut needs = Needs::default();
        for (agent, source) in &self.disks {
            let DiskSource::Snapshot(snapshot) = source else { continue };
            let name = name_of_copy(agent, &snapshot.id);
            if observed.snapshots.unused_copies.iter().all(|(_, copy)| copy.reference.name != name) {
                needs.add_new(LimitedResource::Volumes, 1);
                needs.add_new(LimitedResource::PrimaryStorage, snapshot.size_gib);
            }
        }
        needs
    }

    /// Returns the account's limits with the copies of snapshots counted as used, since the copies come before all machines.
    pub(crate) fn allowance_after_copies(&self, observed: &Observed) -> Allowance {
        let needs = self.needs_of_copies(observed);
        let mut allowance = observed.known_allowance().clone();
        for quota in &mut allowance.quotas {
            quota.used += needs.rise(quota.resource);
        }
        allowance
    }
}

impl Desired {
    /// Returns what the running command restores.
    pub fn restore(&self) -> &Restore {
        static NOTHING: Restore = Restore { cluster: None, disks: BTreeMap::new(), agent_id: None };
        self.request.restore().unwrap_or(&NOTHING)
    }

    /// Lists the agents that the cloud or the restored backup knows, by their numbers.
    pub(crate) fn known_agents<'a>(&'a self, observed: &'a Observed) -> Vec<RecordedNode<'a>> {
        let roster = observed.roster(self.cluster(), Role::Agent);
        let Some(restore) = &self.restore().cluster else { return roster };
        let mut agents = BTreeMap::from_iter(roster.into_iter().map(|agent| (agent.name.number, agent)));
        for (host_name, saved_group) in &restore.agents {
            let Some(mut agent) = observed.node(self.cluster(), host_name) else { continue };
            agent.group = agent.group.or(saved_group.as_deref());
            agents.insert(agent.name.number, agent);
        }
        agents.into_values().collect()
    }
}
