//! The reservations and the further disks of an agent.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::Deserialize;

use super::capacity::{AgentCapacity, CapacityOfAgent, UNRESERVED};
use super::resource_reply::{ReservationKind, ResourceReply};
use crate::Amounts;

/// A range of ports with a reservation.
#[derive(Debug, Clone, PartialEq, Eq)]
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

impl AgentCapacity {
    /// Returns the agent with only the reservations that it had when it first registered.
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

    /// Adds the reservations and the further disks of the reply.
    pub(super) fn add_reservations(&mut self, reply: &CapacityOfAgent) {
        self.disks = further_disks(reply);
        for (role, reserved) in &reply.reserved_resources_full {
            let unused = dynamic_amounts(reserved, role) - dynamic_amounts(&reply.used_resources_full, role);
            self.dynamically_reserved.insert(role.clone(), unused);
            let kinds = [ReservationKind::Static, ReservationKind::Dynamic];
            let used = reply.used_resources_full.iter();
            let own = used.filter(|one| kinds.iter().any(|kind| one.role_by(*kind) == Some(role)));
            self.used_reservations.insert(role.clone(), own.map(ResourceReply::amounts).sum());
            for resource in reserved {
                let Some(kind) = resource.reservation() else { continue };
                let ports = resource.ports().map(|ports| ReservedPorts { ports, role: role.clone(), kind });
                self.reserved_ports.extend(ports);
            }
        }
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
