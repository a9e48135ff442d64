//! The conditions on which Marathon places an instance.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::Constraint;
use crate::{Amounts, DiskKind};

/// The label with which Marathon refuses more than one instance.
const SINGLE_INSTANCE: &str = "MARATHON_SINGLE_INSTANCE_APP";

/// The conditions for an instance of an application or a pod.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Needs {
    /// Resources of an instance, without its [volumes](Self::volumes).
    pub amounts: Amounts,
    /// Ports of the agent that it cannot do without.
    pub host_ports: Vec<u16>,
    /// Constraints on the agents.
    pub constraints: Vec<Constraint>,
    /// Roles whose resources it accepts; `*` stands for unreserved ones.
    pub roles: Vec<String>,
    /// True if an instance is bound to its agent by a persistent volume.
    pub is_resident: bool,
    /// True if the definition forbids more instances than it asks for, even for a moment.
    pub forbids_extra_instances: bool,
    /// The role whose offers the instances use. Releases before 1.9 do not name the role.
    pub role: Option<String>,
    /// True if the definition has no `acceptedResourceRoles`, so that a flag of Marathon decides.
    pub accepts_default_roles: bool,
    /// The number of host ports that Marathon chooses for an instance.
    pub dynamic_ports: usize,
    /// The persistent volumes of an instance.
    pub volumes: Vec<VolumeNeeds>,
}

/// The conditions for a persistent volume.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct VolumeNeeds {
    /// Type of the disk.
    #[serde(rename = "type")]
    pub kind: DiskKind,
    /// Size in MiB.
    pub size: u64,
    /// Largest size of a [mounted](DiskKind::Mount) disk, in MiB.
    pub max_size: Option<u64>,
    /// Constraints on the disk's folder.
    pub constraints: Vec<Constraint>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct AppNeedsReply {
    #[serde(flatten)]
    amounts: Amounts,
    require_ports: bool,
    port_definitions: Vec<PortReply>,
    container: Option<ContainerReply>,
    constraints: Vec<Constraint>,
    role: Option<String>,
    accepted_resource_roles: Option<Vec<String>>,
    upgrade_strategy: UpgradeReply,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct PodNeedsReply {
    containers: Vec<PodContainerReply>,
    executor_resources: Amounts,
    volumes: Vec<VolumeReply>,
    role: Option<String>,
    scheduling: SchedulingReply,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct PortReply {
    name: Option<String>,
    port: u16,
    host_port: Option<u16>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct ContainerReply {
    port_mappings: Vec<PortReply>,
    volumes: Vec<VolumeReply>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct VolumeReply {
    persistent: Option<VolumeNeeds>,
    external: Option<IgnoredAny>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct UpgradeReply {
    maximum_over_capacity: Option<f64>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PodContainerReply {
    resources: Amounts,
    endpoints: Vec<PortReply>,
    artifacts: Vec<ArtifactReply>,
}

/// A file that Mesos downloads before a task starts.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ArtifactReply {
    pub(super) uri: String,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct SchedulingReply {
    kill_selection: String,
    placement: PlacementReply,
    upgrade: UpgradeReply,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct PlacementReply {
    constraints: Vec<Constraint>,
    accepted_resource_roles: Option<Vec<String>>,
}

impl PodNeedsReply {
    pub(super) fn artifacts(&self) -> impl Iterator<Item = &ArtifactReply> {
        self.containers.iter().flat_map(|container| &container.artifacts)
    }

    pub(super) fn kills_oldest_first(&self) -> bool {
        self.scheduling.kill_selection == "OLDEST_FIRST"
    }

    pub(super) fn endpoint_names(&self) -> impl Iterator<Item = &str> {
        self.containers
            .iter()
            .flat_map(|one| &one.endpoints)
            .map(|one| one.name.as_deref().unwrap_or_default())
    }
}

impl AppNeedsReply {
    /// Gives a task's ports to the ports of the definition. A mapping without `hostPort` gets none.
    pub(super) fn defined_ports(&self, allocated: &[u16]) -> Vec<Option<u16>> {
        let mut allocated = allocated.iter().copied();
        match self.container.as_ref().map(|one| &one.port_mappings).filter(|mappings| !mappings.is_empty()) {
            Some(mappings) => {
                mappings.iter().map(|one| one.host_port.and_then(|_| allocated.next())).collect()
            }
            None => allocated.map(Some).collect(),
        }
    }

    pub(super) fn needs(self, labels: &BTreeMap<String, String>) -> Needs {
        let ContainerReply { port_mappings, volumes } = self.container.unwrap_or_default();
        let required = self.port_definitions.iter().filter(|_| self.require_ports).map(|one| one.port);
        let mapped = port_mappings.iter().filter_map(|one| one.host_port);
        let unmapped = if self.require_ports { 0 } else { self.port_definitions.len() };
        Needs {
            role: self.role.clone(),
            accepts_default_roles: self.accepted_resource_roles.as_ref().is_none_or(Vec::is_empty),
            dynamic_ports: unmapped + port_mappings.iter().filter(|one| one.host_port == Some(0)).count(),
            volumes: volumes.iter().filter_map(|volume| volume.persistent.clone()).collect(),
            amounts: self.amounts,
            host_ports: required.chain(mapped).filter(|port| *port != 0).collect(),
            constraints: self.constraints,
            roles: roles(self.role, self.accepted_resource_roles),
            is_resident: volumes.iter().any(|volume| volume.persistent.is_some()),
            forbids_extra_instances: self.upgrade_strategy.maximum_over_capacity == Some(0.0)
                || labels.get(SINGLE_INSTANCE).is_some_and(|value| value == "true")
                || volumes.iter().any(|volume| volume.external.is_some()),
        }
    }
}

impl From<PodNeedsReply> for Needs {
    fn from(pod: PodNeedsReply) -> Self {
        let SchedulingReply { placement, upgrade, .. } = pod.scheduling;
        let endpoints = pod.containers.iter().flat_map(|container| &container.endpoints);
        Self {
            role: pod.role.clone(),
            accepts_default_roles: placement.accepted_resource_roles.as_ref().is_none_or(Vec::is_empty),
            dynamic_ports: endpoints.clone().filter(|one| one.host_port == Some(0)).count(),
            volumes: pod.volumes.iter().filter_map(|volume| volume.persistent.clone()).collect(),
            amounts: pod.executor_resources
                + pod.containers.iter().map(|container| container.resources).sum(),
            host_ports: endpoints.filter_map(|one| one.host_port).filter(|port| *port != 0).collect(),
            constraints: placement.constraints,
            roles: roles(pod.role, placement.accepted_resource_roles),
            is_resident: pod.volumes.iter().any(|volume| volume.persistent.is_some()),
            forbids_extra_instances: upgrade.maximum_over_capacity == Some(0.0),
        }
    }
}

/// Returns the accepted roles. Without a list, Marathon accepts unreserved resources and those of the own role.
fn roles(own: Option<String>, accepted: Option<Vec<String>>) -> Vec<String> {
    let any = || own.into_iter().filter(|own| own != "*").chain(["*".to_owned()]).collect();
    accepted.filter(|accepted| !accepted.is_empty()).unwrap_or_else(any)
}
