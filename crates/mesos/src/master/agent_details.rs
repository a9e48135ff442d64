//! The properties of an agent that matter for placement, beside those of [`AgentCapacity`](super::AgentCapacity).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use jiff::Timestamp;
use serde::Deserialize;

use super::capacity::{CapacityOfAgent, UNRESERVED};
use super::resource_reply::{ReservationKind, ResourceReply};
use crate::Amounts;

/// The reservations, the further disks and the fault domain of an agent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct AgentDetails {
    /// Time of the last registration with the leading master.
    pub registered_at: Option<Timestamp>,
    /// Region of the fault domain.
    pub region: Option<String>,
    /// Zone of the fault domain.
    pub zone: Option<String>,
    /// Unused resources with a [dynamic](ReservationKind::Dynamic) reservation, by role.
    pub dynamically_reserved: BTreeMap<String, Amounts>,
    /// Reserved resources that tasks without volumes use, by role.
    pub used_reservations: BTreeMap<String, Amounts>,
    /// The reserved ports, used or not.
    pub reserved_ports: Vec<ReservedPorts>,
    /// The disks beside the root disk. The agent's unused amounts include these disks.
    pub disks: Vec<FurtherDisk>,
}

/// A range of ports with a reservation.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReservedPorts {
    /// The ports.
    pub ports: RangeInclusive<u16>,
    /// Role of the reservation.
    pub role: String,
    /// Origin of the reservation.
    pub kind: ReservationKind,
}

/// A disk of an agent that only persistent volumes use.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct FurtherDisk {
    /// Type of the disk.
    pub kind: DiskKind,
    /// Folder of the disk on the agent.
    pub root: String,
    /// Role of a static reservation, or `*`.
    pub role: String,
    /// The whole disk.
    pub size: Amounts,
    /// The part without a dynamic reservation.
    pub unused: Amounts,
}

/// The type of a disk in Mesos.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DiskKind {
    /// The disk with the agent's work directory.
    #[default]
    Root,
    /// A disk that several volumes share.
    #[serde(alias = "PATH")]
    Path,
    /// A disk that one volume gets as a whole.
    #[serde(alias = "MOUNT")]
    Mount,
    /// A disk that Marathon does not use.
    #[serde(other)]
    Other,
}

impl AgentDetails {
    /// Returns the details as they were when the agent first registered.
    #[must_use]
    pub fn without_dynamic_reservations(mut self) -> Self {
        self.dynamically_reserved.clear();
        self.used_reservations.clear();
        self.reserved_ports.retain(|ports| ports.kind == ReservationKind::Static);
        for disk in &mut self.disks {
            disk.unused = disk.size;
        }
        self
    }

    pub(super) fn of(reply: &CapacityOfAgent) -> Self {
        let domain = |part| reply.domain["fault_domain"][part]["name"].as_str().map(str::to_owned);
        let seconds = reply.reregistered_time.or(reply.registered_time);
        let mut details = Self {
            registered_at: seconds.and_then(|seconds| Timestamp::from_second(seconds as i64).ok()),
            region: domain("region"),
            zone: domain("zone"),
            disks: further_disks(reply),
            ..Self::default()
        };
        for (role, reserved) in &reply.reserved_resources_full {
            let unused = dynamic_amounts(reserved, role) - dynamic_amounts(&reply.used_resources_full, role);
            details.dynamically_reserved.insert(role.clone(), unused);
            let kinds = [ReservationKind::Static, ReservationKind::Dynamic];
            let used = reply.used_resources_full.iter();
            let own = used.filter(|one| kinds.iter().any(|kind| one.role_by(*kind) == Some(role)));
            details.used_reservations.insert(role.clone(), own.map(ResourceReply::amounts).sum());
            for resource in reserved {
                let Some(kind) = resource.reservation() else { continue };
                let ports = resource.ports().map(|ports| ReservedPorts { ports, role: role.clone(), kind });
                details.reserved_ports.extend(ports);
            }
        }
        details
    }
}

fn dynamic_amounts(resources: &[ResourceReply], role: &String) -> Amounts {
    let own = resources.iter().filter(|one| one.role_by(ReservationKind::Dynamic) == Some(role));
    own.filter(|one| one.disk_source().is_none()).map(ResourceReply::amounts).sum()
}

fn further_disks(reply: &CapacityOfAgent) -> Vec<FurtherDisk> {
    let mut disks = BTreeMap::new();
    for part in reply.reserved_resources_full.values().flatten().chain(&reply.unreserved_resources_full) {
        let Some((kind, root)) = part.disk_source() else { continue };
        let role = part.role_by(ReservationKind::Static).map_or(UNRESERVED, String::as_str);
        let disk = disks.entry((kind, root, role)).or_insert_with(|| FurtherDisk {
            kind,
            root: root.to_owned(),
            role: role.to_owned(),
            size: Amounts::default(),
            unused: Amounts::default(),
        });
        disk.size = disk.size + part.amounts();
        if matches!(part.reservation(), None | Some(ReservationKind::Static)) {
            disk.unused = disk.unused + part.amounts();
        }
    }
    disks.into_values().collect()
}
