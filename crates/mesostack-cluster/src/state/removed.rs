//! The remains of removed machines where the account may not expunge, and rules that are being removed.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use cloudstack::resource::RuleState;

use super::{ResourceRef, VirtualMachine};

/// Explanation for messages about something that a destroyed machine keeps.
pub(crate) const KEPT_UNTIL: &str =
    "until the cloud expunges it, by default one or two days after its destruction";

pub(crate) fn is_being_removed(state: &RuleState) -> bool {
    matches!(state, RuleState::Revoke | RuleState::Deleting)
}

/// The remains of removed machines and clusters, where the account may not expunge.
///
/// There a destroyed machine keeps its name, its address and its rules for a day or two, and users do not see it.
///
/// - A machine is *retired* before it is reinstalled or destroyed: it is stopped, and its display name says so. From then on
///   it is no node, and its data does not count.
/// - A *substitute* is a node's machine with another name, since a destroyed machine has the node's. An agent's substitute
///   has another address too.
/// - A network is *left* when its cluster is destroyed, since destroyed machines prevent its deletion.
#[derive(Clone, Debug, Default)]
pub struct Removed {
    /// Retired machines by the host names of their former nodes.
    pub retired: BTreeMap<String, VirtualMachine>,
    /// Addresses that destroyed machines are known to keep.
    pub kept_addresses: BTreeSet<Ipv4Addr>,
    /// Networks that destroyed clusters of this name have left.
    pub networks: Vec<ResourceRef>,
}
