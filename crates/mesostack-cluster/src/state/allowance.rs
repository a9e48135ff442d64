//! Limits of an account or a project, and of its domains.

use std::fmt;

use cloudstack::resource::LimitOwner;

/// Resources that CloudStack limits for an account or a project.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum LimitedResource {
    Machines,
    /// Volumes. Each virtual machine has one, and each data disk is one.
    Volumes,
    Processors,
    /// Memory in MiB.
    Memory,
    /// Primary storage for root and data disks in GiB.
    PrimaryStorage,
    Networks,
    Addresses,
    Templates,
}

impl LimitedResource {
    /// Returns the name in `listResourceLimits`, which an administrator needs to raise the limit.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Machines => "user_vm",
            Self::Volumes => "volume",
            Self::Processors => "cpu",
            Self::Memory => "memory",
            Self::PrimaryStorage => "primary_storage",
            Self::Networks => "network",
            Self::Addresses => "public_ip",
            Self::Templates => "template",
        }
    }

    /// Returns the configuration key that causes the need.
    pub(crate) fn path(self) -> &'static str {
        match self {
            Self::Machines | Self::Volumes | Self::Processors | Self::Memory | Self::PrimaryStorage => {
                "cluster.agents"
            }
            Self::Networks | Self::Addresses => "network.name",
            Self::Templates => "image.name",
        }
    }
}

impl fmt::Display for LimitedResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Machines => "virtual machines",
            Self::Volumes => "volumes",
            Self::Processors => "processors",
            Self::Memory => "MiB of memory",
            Self::PrimaryStorage => "GiB of primary storage",
            Self::Networks => "networks",
            Self::Addresses => "public addresses",
            Self::Templates => "templates",
        })
    }
}

/// A limit and its current use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quota {
    pub resource: LimitedResource,
    pub limit: u64,
    pub used: u64,
}

/// Limits of the account or the project, as far as the cloud reports them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Allowance {
    /// Name of the account or the project; empty if unknown.
    pub account: String,
    /// True for a project's limits.
    pub is_project: bool,
    /// Limits. A resource without an entry is unlimited. The first entry of a resource is the account's or the project's, and
    /// further entries are those of its domains.
    pub quotas: Vec<Quota>,
    /// True if the zone has a free public address; none if that is unknown or not needed.
    pub free_address: Option<bool>,
    /// Limits that could not be read, with the reason.
    pub remarks: Vec<String>,
}

impl Allowance {
    /// Returns false if the cloud has refused to show a limit.
    pub(crate) fn is_complete(&self) -> bool {
        self.remarks.is_empty()
    }
}

/// Size of a service offering or of a machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Size {
    pub processors: u32,
    pub processor_mhz: u32,
    pub memory_mib: u64,
    /// Root disk in GiB, rounded up; 0 for the template's size.
    pub root_disk_gib: u64,
}

/// The limits of the account or of the project, with the rows from which they were read.
#[derive(Clone, Debug, Default)]
pub struct AccountLimits {
    pub allowance: Allowance,
    /// The account or the project, and then its domains.
    pub owners: Vec<LimitOwner>,
}
