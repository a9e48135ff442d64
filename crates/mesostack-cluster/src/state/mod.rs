//! Plain data about a cluster and its cloud. These modules import nothing else of `cluster`.

mod allowance;
mod changes_of_others;
pub(crate) mod cloud_version;
mod cluster_state;
mod data_disks;
mod first_few;
mod given_address;
pub(crate) mod hazards;
pub(crate) mod identity;
pub(crate) mod name_index;
pub(crate) mod names;
mod observed;
mod obstacle;
mod offered_sizes;
pub(crate) mod open_ports;
mod reading;
pub(crate) mod record;
mod record_copy;
pub(crate) mod removed;
mod rule_label;
mod shared_network;
pub(crate) mod snapshot_progress;
mod snapshots;
mod user_resources;
mod volumes;

pub use self::{
    allowance::{AccountLimits, Allowance, LimitedResource, Quota, Size},
    changes_of_others::ChangesOfOthers,
    cluster_state::ClusterState,
    data_disks::{DataDisk, DataDisks, DiskOfferingChoice},
    given_address::GivenAddress,
    hazards::{Hazard, MachineLease, Severity, Site},
    name_index::{HasName, NameIndex},
    observed::{
        AffinityGroup, Catalogue, EgressRule, FirewallRule, LoadBalancerRule, MachineState, MachineTimes,
        Network, NetworkState, Observed, PortForwardingRule, PublicAddress, ResourceRef, RulesBeingRemoved,
        VirtualMachine,
    },
    obstacle::{Obstacle, obstacles_error},
    offered_sizes::OfferedSizes,
    open_ports::OpenPortRange,
    reading::Reading,
    record_copy::RecordCopy,
    removed::Removed,
    snapshots::{Snapshot, SnapshotOrigin, Snapshots, TemporaryDisk},
    user_resources::{Tier, UserResources},
    volumes::{PersistentVolume, VolumeLoss, VolumeMoves, VolumesAtRisk},
};
pub(crate) use self::{
    changes_of_others::{AclRule, UnresolvedChange},
    first_few::join_first_few,
    rule_label::RuleLabel,
    shared_network::{GroupUse, SharedNetwork},
    snapshots::{SnapshotLocation, SnapshotPolicy},
};
