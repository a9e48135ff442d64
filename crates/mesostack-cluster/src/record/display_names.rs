//! The marks in names, display names and display texts, and the node that a machine with another name stands for.
//!
//! [`Removed`](crate::Removed) explains retired machines, substitutes and left networks.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::resource;

use super::Record;
use crate::state::{NameIndex, ResourceRef, VirtualMachine};

/// End of a retired machine's display name.
const RETIRED: &str = " (retired by mesostack)";
/// Text between a node's host name and the number of its substitute.
const SUBSTITUTE: &str = "-r";
/// Text before the cluster's name in the display text of a left network.
const LEFT_BY: &str = "Left by the destroyed Mesos cluster ";
/// Text after that name.
const MADE_BY: &str = ", made by mesostack";

/// Returns the display name of a retired machine.
pub(crate) fn retired_display_name(host_name: &str) -> String {
    format!("{host_name}{RETIRED}")
}

pub(crate) fn is_retired(machine: &resource::VirtualMachine) -> bool {
    machine.display_name.ends_with(RETIRED)
}

/// Returns the name of a node's substitute. Its display name is the node's host name.
pub(crate) fn substitute_name(host_name: &str, number: usize) -> String {
    format!("{host_name}{SUBSTITUTE}{number}")
}

/// Returns true if a machine has the name of a substitute for this node.
pub(crate) fn is_substitute(machine: &resource::VirtualMachine, host_name: &str) -> bool {
    let number = machine.name.strip_prefix(host_name).and_then(|rest| rest.strip_prefix(SUBSTITUTE));
    number.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Returns the host name that a machine stands for: its node's for a substitute or a retired machine, otherwise its own.
pub(crate) fn host_name_of(machine: &resource::VirtualMachine) -> &str {
    let shown = machine.display_name.as_str();
    match shown.strip_suffix(RETIRED) {
        Some(host_name) => host_name,
        None if is_substitute(machine, shown) => shown,
        None => &machine.name,
    }
}

/// Lists the host names besides that of [`host_name_of`] which a machine can have stood for before somebody has edited one of its names.
pub(crate) fn other_host_names(machine: &resource::VirtualMachine) -> BTreeSet<&str> {
    let of_name = machine.name.rsplit_once(SUBSTITUTE).map(|(host_name, _)| host_name);
    let of_name = of_name.filter(|host_name| is_substitute(machine, host_name));
    let names = of_name.into_iter().chain([machine.display_name.as_str()]);
    names.filter(|name| *name != host_name_of(machine)).collect()
}

/// Returns the display text of a network that a destroyed cluster has left.
pub(crate) fn left_network_description(cluster: &str) -> String {
    format!("{LEFT_BY}{cluster}{MADE_BY}")
}

/// Returns the name of the destroyed cluster that has left a network.
pub(crate) fn left_by(network: &resource::Network) -> Option<&str> {
    network.display_text.strip_prefix(LEFT_BY)?.strip_suffix(MADE_BY)
}

pub(crate) fn is_left_network(network: &resource::Network, cluster: &str) -> bool {
    left_by(network) == Some(cluster)
}

impl Record {
    /// Returns the host names of the nodes that were set up, by the ids of their machines. A machine can have another name: others
    /// have created it, or have renamed it. The result also has the renamed machines of nodes that are not set up.
    pub(crate) fn marked_host_names(&self) -> BTreeMap<&str, &str> {
        let marked = self.nodes.iter().filter_map(|(host_name, node)| {
            // An interrupted adoption leaves marks, which count only when the network is adopted.
            let mark = node.set_up_mark.as_ref().filter(|mark| self.is_adopted || !mark.is_adopted())?;
            Some((mark.machine()?.as_str(), host_name.as_str()))
        });
        marked
            .chain(self.renamed_machines.iter().map(|(id, host_name)| (id.as_str(), host_name.as_str())))
            .collect()
    }
}

/// Gives adopted and renamed machines the host names of their nodes.
pub(crate) fn with_node_names(
    mut machines: Vec<VirtualMachine>,
    record: &Record,
) -> NameIndex<VirtualMachine> {
    let names = record.marked_host_names();
    let taken = machines.iter().filter_map(|machine| names.get(machine.reference.id.as_str()).copied());
    let taken = taken.collect::<BTreeSet<_>>();
    for machine in &mut machines {
        let ResourceRef { id, name } = &mut machine.reference;
        match names.get(id.as_str()) {
            Some(node) if name.as_str() != *node => {
                machine.name_in_cloud = Some(std::mem::replace(name, (*node).to_owned()));
            }
            // Only one machine can be the node.
            None if taken.contains(name.as_str()) => *name = format!("{name} ({id})"),
            _ => {}
        }
    }
    machines.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_marks_of_an_interrupted_adoption_rename_no_machine() {
        let mut tags = BTreeMap::from([("mesostack.node.mesos-agent-1".to_owned(), "7 adopted".to_owned())]);
        assert_eq!(Record::of(tags.clone()).marked_host_names(), BTreeMap::new());
        tags.insert("mesostack.adopted".to_owned(), "mesos".to_owned());
        assert_eq!(Record::of(tags).marked_host_names(), [("7", "mesos-agent-1")].into());
    }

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
