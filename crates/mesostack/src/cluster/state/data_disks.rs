//! Data disks of agents, and how they are recognized.
//!
//! A volume is an agent's if its tag names the agent. It outlasts the agent and the cluster. A tag of the network says that the
//! agent's present machine mounts it.

use std::collections::BTreeMap;

use cloudstack::{Id, resource::Volume};

use super::{MachineState, Observed, Obstacle, ResourceRef, identity};

/// Volume tag with the host name of the agent as its value.
pub(crate) const AGENT_TAG: &str = "mesostack.agent";
/// End of a new volume's name, after the agent's host name.
const NAME_SUFFIX: &str = "-data";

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
}

/// The disk offering of new data disks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskOfferingChoice {
    pub reference: ResourceRef,
    /// True if the creation of a volume sets its size.
    pub is_custom: bool,
}

/// Returns the name of a new data disk.
pub(crate) fn name_of(host_name: &str) -> String {
    format!("{host_name}{NAME_SUFFIX}")
}

/// Returns the host name of the agent that a volume's tag names. A deleted volume belongs to none.
pub(crate) fn tagged_agent(volume: &Volume) -> Option<&str> {
    volume.tags.iter().find(|tag| tag.key == AGENT_TAG && !is_deleted(volume)).map(|tag| tag.value.as_str())
}

pub(crate) fn is_deleted(volume: &Volume) -> bool {
    matches!(volume.state.as_str(), "Destroy" | "Destroying" | "Expunging" | "Expunged")
}

/// Returns the host name of the agent for which a volume without tags was created. Such a volume has never had storage.
fn intended_agent(volume: &Volume) -> Option<&str> {
    let is_unused =
        volume.tags.is_empty() && volume.state == "Allocated" && volume.virtual_machine_id.is_none();
    volume.name.strip_suffix(NAME_SUFFIX).filter(|_| is_unused)
}

impl DataDisks {
    /// Finds the disks of a cluster among the volumes of its zone.
    pub(crate) fn among(cluster: &str, volumes: &[Volume]) -> Self {
        let mut volumes = Vec::from_iter(volumes);
        // All runs choose the same volume.
        volumes.sort_by_key(|volume| (tagged_agent(volume).is_none(), &volume.id));
        let mut found = Self::default();
        for volume in volumes {
            let agent = tagged_agent(volume).or_else(|| intended_agent(volume));
            let Some(agent) = agent.filter(|name| identity::is_node_name(cluster, name)) else { continue };
            let disk = DataDisk::of(volume);
            match found.by_agent.get(agent) {
                None => drop(found.by_agent.insert(agent.to_owned(), disk)),
                Some(_) if !disk.is_tagged => found.duplicates.push(disk),
                Some(first) => {
                    let message = format!(
                        "the volumes {} and {} are both data disks of {agent}",
                        first.reference.id, volume.id
                    );
                    let help =
                        format!("remove the tag {AGENT_TAG} from the one that the agent is not to use");
                    found.conflicts.push(Obstacle::new("cluster", message).with_help(help));
                }
            }
        }
        found
    }
}

impl DataDisk {
    pub(crate) fn of(volume: &Volume) -> Self {
        let machine =
            |id: &Id| ResourceRef { id: id.clone(), name: volume.vm_name.clone().unwrap_or_default() };
        Self {
            reference: ResourceRef { id: volume.id.clone(), name: volume.name.clone() },
            size_gib: volume.size.div_ceil(1 << 30),
            machine: volume.virtual_machine_id.as_ref().map(machine),
            is_machine_destroyed: volume.vm_state.as_deref().map(MachineState::of)
                == Some(MachineState::BeingDestroyed),
            is_tagged: tagged_agent(volume).is_some(),
        }
    }

    pub(crate) fn is_attached_to(&self, machine: &Id) -> bool {
        self.machine.as_ref().is_some_and(|attached| attached.id == *machine)
    }
}

impl Observed {
    /// Returns the disk that the agent's machine mounts as its work directory, or did before it was lost.
    pub fn mounted_data_disk(&self, host_name: &str) -> Option<&DataDisk> {
        let id = self.tag(&identity::data_disk_tag(host_name))?;
        self.data_disks.by_agent.get(host_name).filter(|disk| disk.reference.id == *id)
    }
}
