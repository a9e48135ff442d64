//! Commands and resources of CloudStack, with one file for each resource.
//!
//! Create a command with `new` and its required parameters, and set the optional ones with the methods of the same name.
//! Resources contain the fields that callers need. A reply may omit any field.

mod address;
mod affinity_group;
mod async_job;
mod capability;
mod egress_firewall_rule;
mod event;
mod firewall_rule;
mod hypervisor;
mod load_balancer_rule;
mod network;
mod network_acl;
mod network_offering;
mod os_type;
mod port_forwarding_rule;
mod project;
mod resource_limit;
mod security_group;
mod service_offering;
mod snapshot;
mod snapshot_policy;
mod ssh_key_pair;
mod success;
mod tag;
mod template;
mod user;
mod virtual_machine;
mod virtual_machine_lifecycle;
mod virtual_machine_settings;
mod volume;
mod vpc;
mod zone;

pub use address::*;
pub use affinity_group::*;
pub use async_job::*;
pub use capability::*;
pub use egress_firewall_rule::*;
pub use event::*;
pub use firewall_rule::*;
pub use hypervisor::*;
pub use load_balancer_rule::*;
pub use network::*;
pub use network_acl::*;
pub use network_offering::*;
pub use os_type::*;
pub use port_forwarding_rule::*;
pub use project::*;
pub use resource_limit::*;
pub use security_group::*;
pub use service_offering::*;
pub use snapshot::*;
pub use snapshot_policy::*;
pub use ssh_key_pair::*;
pub use success::*;
pub use tag::*;
pub use template::*;
pub use user::*;
pub use virtual_machine::*;
pub use virtual_machine_lifecycle::*;
pub use virtual_machine_settings::*;
pub use volume::*;
pub use vpc::*;
pub use zone::*;
