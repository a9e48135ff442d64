//! Data disks of agents. `record` finds them among the volumes.

use std::collections::BTreeMap;

use cloudstack::Id;

use super::{Obstacle, ResourceRef};

/// The cluster's data disks. Empty if the cluster and its file have none, because they are not requested then.
#[derive(Clone, Debug, Default)]
pub struct DataDisks {
    /// Disks by the host names of their agents, also those of agents that no longer exist.
    pub by_agent: BTreeMap<String, DataDisk>,
    /// Empty disks that a repeated API call has created.
    pub duplicates: Vec<DataDisk>,
    /// Data disks of the zone that are no agent's. They are listed only for an adoption.
    pub of_others: Vec<DataDisk>,
    /// Reports of agents that several volumes name.
    pub conflicts: Vec<Obstacle>,
    /// The tags of mesostack on these disks that this version does not know, each with the name of its disk.
    pub unreadable_tags: Vec<String>,
    /// Disks that CloudStack refuses to delete, since they have delete protection.
    pub protected: Vec<Id>,
    /// The disk offering for each size in GiB that an agent lacks, or the reason why there is none.
    pub offerings: BTreeMap<u64, Result<DiskOfferingChoice, Obstacle>>,
}

/// A data disk of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataDisk {
    pub reference: ResourceRef,
    pub size_gib: u64,
    /// The machine that the disk is attached to.
    pub machine: Option<ResourceRef>,
    /// True if that machine is destroyed, and the cloud has not detached the disk.
    pub is_machine_destroyed: bool,
    /// False if a run was interrupted between its creation and its tag.
    pub is_tagged: bool,
    /// True if no machine has used the disk: the cloud has not created it on a storage yet.
    pub is_new: bool,
}

/// The disk offering of new data disks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskOfferingChoice {
    pub reference: ResourceRef,
    /// True if the creation of a volume sets its size.
    pub is_custom: bool,
}

impl DataDisk {
    pub fn is_attached_to(&self, machine: &Id) -> bool {
        self.machine.as_ref().is_some_and(|attached| attached.id == *machine)
    }
}
