//! The remains of removed machines where the account may not expunge, and the names by which later runs recognise them.
//!
//! There a destroyed machine keeps its name, its address and its rules for a day or two, and users do not see it.
//!
//! - A machine is *retired* before it is reinstalled or destroyed: it is stopped, and its display name says so. From then on
//!   it is no node, and its data does not count.
//! - A *substitute* is a node's machine with another name, since a destroyed machine has the node's. An agent's substitute
//!   has another address too.
//! - A network is *left* when its cluster is destroyed, since destroyed machines prevent its deletion.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use super::{MachineState, Observed, ResourceRef, VirtualMachine, identity};

/// End of a retired machine's display name.
const RETIRED: &str = " (retired by mesostack)";
/// Number of a host key's last characters that tell it from another one.
const KEY_END_LENGTH: usize = 12;

/// Explanation for messages about something that a destroyed machine keeps.
pub(in crate::cluster) const KEPT_UNTIL: &str =
    "until the cloud expunges it, by default one or two days after its destruction";

/// The remains of removed machines and clusters.
#[derive(Clone, Debug, Default)]
pub struct Removed {
    /// Retired machines by the host names of their former nodes.
    pub retired: BTreeMap<String, VirtualMachine>,
    /// Addresses that destroyed machines are known to keep.
    pub kept_addresses: BTreeSet<Ipv4Addr>,
    /// Networks that destroyed clusters of this name have left.
    pub networks: Vec<ResourceRef>,
}

/// Returns the display name of a retired machine.
pub(in crate::cluster) fn retired_display_name(host_name: &str) -> String {
    format!("{host_name}{RETIRED}")
}

/// Returns the former host name if the display name is that of a retired machine.
pub(in crate::cluster) fn retired_host_name(display_name: &str) -> Option<&str> {
    display_name.strip_suffix(RETIRED)
}

/// Returns the start of the names of a node's substitutes; a number follows. Their display name is the node's host name.
pub(in crate::cluster) fn substitute_prefix(host_name: &str) -> String {
    format!("{host_name}-r")
}

/// Returns the host name that a machine stands for: its node's for a substitute or a retired machine, otherwise its own.
pub(crate) fn host_name_of(machine: &cloudstack::resource::VirtualMachine) -> &str {
    let (name, shown) = (&machine.name, machine.display_name.as_str());
    let number = name.strip_prefix(&substitute_prefix(shown));
    let substituted = number.is_some_and(|number| number.parse::<u32>().is_ok()).then_some(shown);
    retired_host_name(shown).or(substituted).unwrap_or(name)
}

/// Returns the display text of a network that a destroyed cluster has left.
pub(in crate::cluster) fn left_network_description(cluster: &str) -> String {
    format!("Left by the destroyed Mesos cluster {cluster}, made by mesostack")
}

impl Observed {
    /// Returns the value of the tag that says that this machine is being replaced.
    ///
    /// It ends with a part of the host key. A reinstalled machine has the same id and another key, so the mark does not apply to it.
    pub(crate) fn replacement_mark(&self, machine: &VirtualMachine) -> String {
        let mark = identity::pending_removal_mark(machine.reference.id.as_str(), true);
        let key = self.tag(&identity::host_key_tag(&machine.reference.name));
        let key = key.and_then(|key| key.split(' ').nth(1)).unwrap_or("-");
        format!("{mark} {}", key.get(key.len().saturating_sub(KEY_END_LENGTH)..).unwrap_or(key))
    }

    /// Returns the address of a node's machine, if that is a substitute.
    pub(crate) fn substitute_address(&self, host_name: &str) -> Option<Ipv4Addr> {
        let machine = self.machine(host_name)?;
        machine.address.filter(|_| machine.name_in_cloud.is_some() && !self.is_adopted(machine))
    }

    /// Returns the addresses of the substitutes by their nodes' host names.
    pub(crate) fn substitutes(&self) -> BTreeMap<String, Ipv4Addr> {
        let usable = self.machines.iter().filter(|machine| machine.state != MachineState::Failed);
        let names = usable.map(|machine| &machine.reference.name);
        names.filter_map(|name| Some((name.clone(), self.substitute_address(name)?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_substitutes_and_retired_machines_stand_for_another_name() {
        for (name, shown, host_name) in [
            ("mesos-agent-1", "mesos-agent-1", "mesos-agent-1"),
            ("mesos-agent-1", "database", "mesos-agent-1"),
            ("mesos-agent-1-r2", "mesos-agent-1", "mesos-agent-1"),
            ("mesos-agent-1-r2", "mesos-agent-1-r2", "mesos-agent-1-r2"),
            ("mesos-agent-1-router", "mesos-agent-1", "mesos-agent-1-router"),
            ("removed-7", "mesos-agent-1 (retired by mesostack)", "mesos-agent-1"),
        ] {
            let machine = serde_json::json!({ "id": "7", "name": name, "displayname": shown });
            assert_eq!(host_name_of(&serde_json::from_value(machine).expect("a machine")), host_name);
        }
    }
}
