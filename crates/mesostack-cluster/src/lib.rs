//! The cluster in the cloud: what is wanted, what is there, the plan between them, and its execution.
//!
//! ```text
//! Spec ──▶ Desired ──┐
//!                    ├─▶ plan() ──▶ Plan ──▶ apply() ──▶ events
//! cloud ─▶ Observed ─┘
//! ```
//!
//! The cloud is the state: nothing is kept on disk. The network's tags contain what a later run needs, such as host keys and
//! the configuration that each node has. Only `record` reads and spells them. So a plan's steps need no SSH: a node without a tag, or with the
//! tag of another virtual machine or configuration, is set up, which changes only what differs. These tags are written once
//! for all nodes of a run, after the cluster was healthy.

mod apply;
mod convert;
mod desired;
mod discovery;
mod document;
mod engine;
mod error;
mod graph;
mod inspection;
mod instances;
pub mod lease;
mod moves;
pub(crate) mod networks;
mod operator_key;
mod output;
mod plan;
mod planner;
mod record;
mod saved_plan;
mod state;
mod steps;
#[cfg(test)]
mod test_model;
#[cfg(test)]
mod tests;
mod validation;
mod volumes;

#[doc(hidden)]
pub use self::UserResources as Surroundings;
pub(crate) use self::discovery::{
    BuildDisk, find_offering, fitting_offerings, offering_size, read_allowance, zone_in_templates,
};
pub(crate) use self::engine::{accept_not_found, refusal_advice};
pub(crate) use self::inspection::inspect_limits;
pub(crate) use self::moves::{Capacity, MayLeave, Way, crowded, resources_of_other_frameworks};
pub(crate) use self::networks::suitable::{
    cluster_services, network_offering_problem, network_problem, zone_problem,
};
pub(crate) use self::planner::limits::{Needs, check as check_limits, shortage};
pub(crate) use self::planner::{
    encryption_obstacle, plan_spreading, plan_upgrade_tags, replacement_obstacles, spread_after_replacement,
    upgrade_target_remark,
};
pub(crate) use self::record::{
    OperatorList, Record, Soak, add_deleted_tags, builds, data_disks, host_name_of, left_by, tags_of,
    templates,
};
pub(crate) use self::state::identity::node_of;
pub(crate) use self::state::names::{find_base, find_suitable, resource_ref};
pub(crate) use self::state::open_ports::missing as missing_ports;
pub use self::{
    apply::{Applied, Context, Failure, MissingNode, Unfinished, apply},
    desired::{Desired, MoveOptions, OperatorKey, RequestedChanges, WantedLoadBalancerRule, WantedMachine},
    discovery::{NetworkChoice, find_zone, in_project},
    document::VERSION as PLAN_VERSION,
    engine::{DetachedJob, Limits, StepError},
    error::Error,
    inspection::inspect,
    moves::{InstanceLoss, LossCause},
    operator_key::{find_key, find_or_make_key},
    output::{Endpoint, Output, interface_url, output},
    plan::{Drift, Plan, Resources, ServiceEffects, Step, Totals},
    planner::{
        AdoptedNode, after_adoption, after_masters_removal, has_lost_masters, plan, plan_adoption,
        plan_agent_replacements, plan_destruction, plan_keeping_marathon, plan_marathon,
        plan_masters_removal, plan_record_repair, plan_recovery_end,
    },
    record::{host_key_tag, is_network_of},
    saved_plan::{ChangedFact, Difference, MAX_FILE_SIZE as LARGEST_SAVED_PLAN, SavedPlan, SavedPlanError},
    state::{
        AffinityGroup, Allowance, Catalogue, ChangesOfOthers, DataDisk, DataDisks, DiskOfferingChoice,
        EgressRule, FirewallRule, GivenAddress, HasName, LimitedResource, LoadBalancerRule, MachineState,
        NameIndex, Network, NetworkState, Observed, Obstacle, OfferedSizes, OpenPortRange, PersistentVolume,
        PortForwardingRule, PublicAddress, Quota, RecordCopy, Removed, ResourceRef, RulesBeingRemoved, Size,
        Tier, UserResources, VirtualMachine, VolumeLoss, VolumesAtRisk, obstacles_error,
    },
    steps::{Action, Phase, RuleKind, Sign, Stage, typical_duration},
    validation::{Validation, validate},
    volumes::{FoundVolumes, VolumeSearch},
};
