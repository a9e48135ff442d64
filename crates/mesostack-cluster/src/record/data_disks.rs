//! The tag and the name by which a volume is recognized as an agent's data disk.
//!
//! A volume is an agent's if its tag names the agent. It outlasts the agent and the cluster. A tag of the network says that the
//! agent's present machine mounts it.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::{
    Id, TagList,
    resource::{CreateTags, DeleteTags, Tag, Volume},
};

use super::{Record, kind::PREFIX, obstacles::RecordObstacle};
use crate::state::{DataDisk, DataDisks, MachineState, ResourceRef, identity};

/// Volume tag with the host name of the agent as its value.
pub(super) const AGENT_TAG: &str = "mesostack.agent";
/// Volume tag with the host name of the agent whose disk a restore has replaced. It counts only without the agent's tag.
const FORMER_AGENT_TAG: &str = "mesostack.former-agent";
/// Text between the agent's host name and the snapshot's id, in the name of a volume that is made from a snapshot.
const COPY_INFIX: &str = "-data-from-";
/// End of a new volume's name, after the agent's host name.
const NAME_SUFFIX: &str = "-data";

/// Returns the call that records a volume as this agent's data disk.
pub(crate) fn tag_command(volume: &Id, host_name: &str) -> CreateTags {
    CreateTags::new(vec![volume.clone()], "Volume", TagList::from_iter([(AGENT_TAG, host_name)]))
}

/// Returns the call that marks a volume as an agent's former disk. The call precedes [`untag_command`].
pub(crate) fn mark_as_former_command(volume: &Id, host_name: &str) -> CreateTags {
    CreateTags::new(vec![volume.clone()], "Volume", TagList::from_iter([(FORMER_AGENT_TAG, host_name)]))
}

/// Returns the call after which a volume is no longer this agent's data disk.
pub(crate) fn untag_command(volume: &Id, host_name: &str) -> DeleteTags {
    DeleteTags::new(vec![volume.clone()], "Volume").tags(TagList::from_iter([(AGENT_TAG, host_name)]))
}

/// Returns the name of a data disk that is made from a snapshot.
pub fn name_of_copy(host_name: &str, snapshot: &Id) -> String {
    format!("{host_name}{COPY_INFIX}{snapshot}")
}

/// Returns the id of the snapshot in the name of a data disk that was made from a snapshot.
pub(crate) fn source_in_name(name: &str) -> Option<&str> {
    Some(name.rsplit_once(COPY_INFIX)?.1)
}

/// Returns the host name in the name of a data disk.
pub(super) fn agent_in_name(name: &str) -> Option<&str> {
    name.strip_suffix(NAME_SUFFIX).or_else(|| Some(name.rsplit_once(COPY_INFIX)?.0))
}

/// Returns the host name of the agent for which a volume was made from a snapshot, if no agent has got the volume yet.
pub(crate) fn agent_of_unused_copy(volume: &Volume) -> Option<&str> {
    let is_unused = volume.tags.is_empty() && volume.virtual_machine_id.is_none() && !is_deleted(volume);
    let (agent, _) = volume.name.rsplit_once(COPY_INFIX)?;
    is_unused.then_some(agent)
}

/// Returns the host name of the agent from which a restore has taken a volume. The agent can have got the volume back.
pub(crate) fn former_agent(volume: &Volume) -> Option<&str> {
    if is_deleted(volume) { None } else { value_of(&volume.tags, FORMER_AGENT_TAG) }
}

pub(super) fn value_of<'a>(tags: &'a [Tag], key: &str) -> Option<&'a str> {
    tags.iter().find(|tag| tag.key == key).map(|tag| tag.value.as_str())
}

/// Returns the name of a new data disk.
pub(crate) fn name_of(host_name: &str) -> String {
    format!("{host_name}{NAME_SUFFIX}")
}

/// Returns the host name of the agent that a volume's tag names. A deleted volume belongs to none.
pub(crate) fn tagged_agent(volume: &Volume) -> Option<&str> {
    if is_deleted(volume) { None } else { value_of(&volume.tags, AGENT_TAG) }
}

pub(crate) fn is_deleted(volume: &Volume) -> bool {
    matches!(volume.state.as_str(), "Destroy" | "Destroying" | "Expunging" | "Expunged")
}

/// Returns the host name of the agent for which a volume without tags was created. Such a volume has never had storage.
fn intended_agent(volume: &Volume) -> Option<&str> {
    let is_unused =
        volume.tags.is_empty() && volume.state == "Allocated" && volume.virtual_machine_id.is_none();
    if is_unused { volume.name.strip_suffix(NAME_SUFFIX) } else { None }
}

impl Record {
    /// Gives a listed volume its tag again if an agent's machine mounts the volume, and no volume has that agent's tag. Returns
    /// the host names of these agents.
    pub(crate) fn add_deleted_disk_tags(&self, volumes: &mut [Volume]) -> Vec<String> {
        let tagged = volumes.iter().filter_map(tagged_agent).collect::<BTreeSet<_>>();
        let lacking = self.nodes.iter().filter(|(agent, _)| !tagged.contains(agent.as_str()));
        let agents = lacking.filter_map(|(agent, node)| Some((node.data_disk.as_ref()?, agent)));
        let agents = agents.collect::<BTreeMap<_, _>>();
        let untagged =
            volumes.iter_mut().filter(|volume| tagged_agent(volume).is_none() && !is_deleted(volume));
        let mut restored = Vec::new();
        for volume in untagged {
            let Some(&agent) = agents.get(&volume.id) else { continue };
            volume.tags.push(Tag { key: AGENT_TAG.to_owned(), value: agent.to_owned(), ..Tag::default() });
            restored.push(agent.to_owned());
        }
        restored
    }
}

impl DataDisks {
    /// Finds the disks of a cluster among the volumes of its zone.
    pub(crate) fn among(cluster: &str, volumes: &[Volume]) -> Self {
        let mut volumes = Vec::from_iter(volumes);
        // All runs choose the same volume.
        volumes.sort_by_key(|volume| (tagged_agent(volume).is_none(), &volume.id));
        let mut disks = Self::default();
        for volume in volumes {
            let agent = tagged_agent(volume).or_else(|| intended_agent(volume));
            let Some(agent) = agent.filter(|name| identity::is_node_name(cluster, name)) else { continue };
            let unknown = volume.tags.iter().filter(|tag| {
                tag.key.starts_with(PREFIX) && ![AGENT_TAG, FORMER_AGENT_TAG].contains(&tag.key.as_str())
            });
            disks
                .unreadable_tags
                .extend(unknown.map(|tag| format!("{} of the data disk {}", tag.key, volume.name)));
            let disk = DataDisk::of(volume);
            match disks.by_agent.get(agent) {
                None => drop(disks.by_agent.insert(agent.to_owned(), disk)),
                Some(_) if !disk.is_tagged => disks.duplicates.push(disk),
                Some(first) => {
                    let obstacle = RecordObstacle::TwoDataDisks {
                        agent,
                        first: &first.reference.id,
                        second: &volume.id,
                    };
                    disks.conflicts.push(obstacle.into());
                }
            }
        }
        disks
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
            is_new: volume.state == "Allocated",
        }
    }
}
