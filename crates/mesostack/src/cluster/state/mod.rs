//! Plain data about a cluster and its cloud. These modules import nothing else of `cluster`.

mod allowance;
pub(crate) mod build_id;
pub(crate) mod data_disks;
mod first_few;
mod given_address;
pub(in crate::cluster) mod identity;
pub(in crate::cluster) mod move_tags;
pub(in crate::cluster) mod name_index;
pub(in crate::cluster) mod observed;
mod obstacle;
mod offered_sizes;
pub(in crate::cluster) mod open_ports;
pub(crate) mod removed;
pub(crate) mod templates;
pub(in crate::cluster) mod upgrade_tags;
mod volumes;

pub(in crate::cluster) use self::first_few::join_first_few;
pub(crate) use self::observed::PendingRemoval;
pub use self::{
    allowance::{Allowance, LimitedResource, Quota, Size},
    data_disks::{DataDisk, DataDisks, DiskOfferingChoice},
    given_address::GivenAddress,
    name_index::{HasName, NameIndex},
    observed::{
        AffinityGroup, Catalogue, EgressRule, FirewallRule, LoadBalancerRule, MachineState, Network,
        NetworkState, Observed, PortForwardingRule, PublicAddress, ResourceRef, RulesBeingRemoved,
        VirtualMachine,
    },
    obstacle::{Obstacle, obstacles_error},
    offered_sizes::OfferedSizes,
    open_ports::OpenPortRange,
    removed::Removed,
    volumes::{PersistentVolume, VolumeLoss, VolumesAtRisk},
};
