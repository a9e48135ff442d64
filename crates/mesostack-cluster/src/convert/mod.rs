//! Converts the API's resources to the cluster's own types. Different forms of the same setting become one.

mod machines;
mod networks;
mod rules;

pub use self::networks::is_shared;
pub(super) use self::{
    machines::{affinity_group, affinity_group_of, virtual_machine, virtual_machines},
    networks::{address, is_in_zone, network},
    rules::{
        EVERYWHERE, egress_rule, firewall_rule, group_rule, load_balancer_rule, parse_sources,
        port_forwarding_rule, port_range, protocol,
    },
};
pub(super) use crate::state::removed::is_being_removed;
