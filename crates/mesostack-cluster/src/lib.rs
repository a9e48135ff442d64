//! The cluster in the cloud: what is wanted, what is there, the plan between them, and its execution.
//!
//! The module [`inventory`] lists an account's clusters, and [`export`] collects what the crate `mesostack-export` needs.
//! This crate asks the user nothing. It does not know how commands combine plans, or how an image is built.
//!
//! ```text
//! Spec, Request ──▶ Desired ──┐
//!                             ├─▶ plan_request() ──▶ Plan ──▶ Draft ──▶ apply_confirmed() ──▶ events
//! cloud ──────────▶ Observed ─┘
//! ```
//!
//! [`Desired`] has the file and the command's [`Request`]. [`planner::plan_request`] makes a [`Plan`] without any call,
//! [`inspection::Draft`] adds the answers of the nodes and the account, and [`apply::apply_confirmed`] carries the plan out.
//!
//! The cloud is the state: nothing is kept on disk. The network's tags contain what a later run needs, such as host keys and
//! the configuration that each node has. Only `record` reads and spells them. So planning needs no SSH: a node without a tag, or with the
//! tag of another virtual machine or configuration, is set up, which changes only what differs. These tags are written once
//! for all nodes of a run, after the cluster was healthy.

pub mod apply;
mod convert;
mod desired;
mod discovery;
mod engine;
pub mod inspection;
pub mod inventory;
pub mod lease;
mod moves;
pub mod networks;
pub mod output;
mod plan;
pub mod planner;
mod record;
mod saved_plan;
pub mod scaling;
mod state;
mod steps;
mod storage;
#[cfg(test)]
mod test_model;

pub(crate) use self::record::{data_disks, host_name_of, left_by};
pub use self::{
    apply::{Applied, Failure, MissingNode, Unfinished},
    desired::{
        ClusterChange, ClusterRestore, Desired, DiskSource, Entrance, MoveOptions, OperatorKey, Reads,
        Request, RequestedChanges, Restore, WantedLoadBalancerRule, WantedMachine,
        operator_key::{find_key, find_or_make_key},
    },
    discovery::{
        BuildDisk, Error, NetworkChoice, discover, discover_existing, discover_for_adoption, find_offering,
        find_zone, fitting_offerings, in_project, offering_size, read_allowance, read_snapshot_policies,
        zone_in_templates,
    },
    engine::{DetachedJob, KEYS_ADVICE, Limits, StepError, accept_not_found, refusal_advice},
    inspection::{ExistingSnapshots, PlanOptions, Volumes, validation::Validation},
    moves::{
        Capacity, InstanceLoss, LossCause, MayLeave, Way, crowded_applications, other_frameworks_resources,
    },
    networks::suitable::{
        ISOLATED_SERVICES, TIER_SERVICES, basic_zone_problem, network_offering_problem, network_problem,
        zone_problem, zone_problem_for,
    },
    output::{Endpoint, Output, export::collect_export},
    plan::{
        Drift, MachineDifference, ONLY_PRIMARY_STORAGE, OUTDATED_EXPORTS, OpenChoice, Plan, Resources,
        ServiceEffects, Step, Totals, document::VERSION as PLAN_VERSION,
    },
    planner::{
        AdoptedNode, KeptDiskSnapshot, LimitHolder, Shortage, StopMode,
        limits::{Needs, check as check_limits},
        stop_obstacle, temporary_disk_obstacles,
    },
    record::{
        AppRestore, NodeRecord, OperatorList, Record, Soak, VolumeSwitch, builds, data_disks::name_of_copy,
        host_key_tag, is_network_of, templates,
    },
    saved_plan::{
        ChangedFact, Difference, MAX_FILE_SIZE as LARGEST_SAVED_PLAN, SavedPlan, SavedPlanError, save_plan,
    },
    state::{
        AccountLimits, AffinityGroup, Allowance, Catalogue, ChangesOfOthers, ClusterState, DataDisk,
        DataDisks, DiskOfferingChoice, EgressRule, FirewallRule, GivenAddress, HasName, Hazard,
        LimitedResource, LoadBalancerRule, MachineLease, MachineState, NameIndex, Network, NetworkState,
        Observed, Obstacle, OfferedSizes, OpenPortRange, PersistentVolume, PortForwardingRule, PublicAddress,
        Quota, Reading, RecordCopy, Removed, ResourceRef, RulesBeingRemoved, Severity, Site, Size, Snapshot,
        SnapshotOrigin, Snapshots, TemporaryDisk, Tier, UserResources, VirtualMachine, VolumeLoss,
        VolumesAtRisk,
        hazards::has_local_storage,
        names::{NamedResource, find_base, find_suitable, resource_ref},
        obstacles_error,
        open_ports::missing as missing_ports,
    },
    steps::{Action, Effect, Phase, RuleKind, Sign, Stage, typical_duration},
    storage::{
        lost_disks::LostDisk,
        retention::{CleanUp, JudgedSnapshot, Reason as SnapshotReason},
        saving::{JudgedVolume, KnownVolume, Loss, Presence, Saving, has_snapshots},
        volumes::{self, FoundVolumes},
    },
};
