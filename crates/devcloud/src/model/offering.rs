//! Offerings: sizes of machines and data disks. Some exist in every zone; root admins can create more.

use std::ops::RangeInclusive;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{LeaseTerms, Model, VirtualMachine, entity};

/// Host tag of service offerings whose machines run under QEMU.
pub(crate) const QEMU_HOST_TAG: &str = "qemu";

/// Size of a machine.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ServiceOffering {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) disk_offering: Uuid,
    pub(crate) name: String,
    pub(crate) display_text: String,
    /// Size; `None` means that each deployment chooses it.
    pub(crate) size: Option<Size>,
    /// Bounds for the size that a deployment chooses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) bounds: Option<SizeBounds>,
    /// Size of root disks in GiB; 0 means the template's size.
    pub(crate) root_gigabytes: u64,
    /// True if the offering has the host tag [`QEMU_HOST_TAG`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) qemu: bool,
    pub(crate) dynamically_scalable: bool,
    pub(crate) offers_ha: bool,
    /// True if a reboot replaces the root disk.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) volatile: bool,
    /// True if root disks need local storage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) local: bool,
    /// True if root disks count as encrypted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) encrypt_root: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) lease: Option<LeaseTerms>,
    pub(crate) active: bool,
    pub(crate) created: Timestamp,
}

/// Processors and memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Size {
    pub(crate) processors: u32,
    pub(crate) speed_mhz: u32,
    pub(crate) memory_mib: u64,
}

/// Bounds of a constrained custom offering. It fixes the speed of the processors.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SizeBounds {
    pub(crate) processors: RangeInclusive<u64>,
    pub(crate) memory_mib: RangeInclusive<u64>,
    pub(crate) speed_mhz: u64,
}

/// Size of a data disk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct DiskOffering {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) name: String,
    pub(crate) display_text: String,
    /// Size in GiB; 0 means that each new disk chooses it.
    pub(crate) gigabytes: u64,
    /// True if new disks do not read as zeros, as encrypted ones do not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) encrypt: bool,
    /// True if new disks need local storage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) local: bool,
    pub(crate) active: bool,
    pub(crate) created: Timestamp,
}

entity!(ServiceOffering, "service offering");

entity!(DiskOffering, "disk offering");

impl Model {
    /// Returns the size of a machine's root disk if the machine runs under QEMU, because of its offering or because it
    /// `is_from_image`.
    pub(crate) fn qemu_root_bytes(&self, machine: Uuid, is_from_image: bool) -> Option<u64> {
        let machine = self.virtual_machines.get(machine)?;
        let bytes = self.volumes.get(machine.volume)?.bytes;
        (is_from_image || self.service_offerings.get(machine.offering)?.qemu).then_some(bytes)
    }

    /// Returns the size of a machine: its own one, or that of its offering.
    pub(crate) fn size_of(&self, machine: &VirtualMachine) -> Size {
        let offered = || self.service_offerings.get(machine.offering).and_then(|offering| offering.size);
        machine.size.or_else(offered).unwrap_or(Size { processors: 0, speed_mhz: 0, memory_mib: 0 })
    }
}
