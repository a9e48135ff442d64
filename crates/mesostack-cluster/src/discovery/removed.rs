//! Separates retired and destroyed machines, and their rules, from those of the cluster.

use std::collections::BTreeSet;

use cloudstack::resource::{PortForwardingRule, VirtualMachine, VirtualMachineState};

use crate::{
    convert,
    record::is_retired,
    state::{MachineState, Network, Removed},
};

/// Takes the retired and the destroyed machines out of a network's machines, and the rules of retired ones out of `forwards`.
/// Adds them to `removed`.
///
/// Users do not see a destroyed machine. A rule that still leads to it shows the address that it keeps.
pub(super) fn take(
    machines: &mut Vec<VirtualMachine>,
    forwards: &mut Vec<PortForwardingRule>,
    network: &Network,
    removed: &mut Removed,
) {
    let is_destroyed = |machine: &VirtualMachine| machine.state == VirtualMachineState::Destroyed;
    let (gone, others): (Vec<_>, Vec<_>) = std::mem::take(machines)
        .into_iter()
        .partition(|machine| is_retired(machine) || is_destroyed(machine));
    *machines = others;
    for machine in gone {
        let machine = convert::virtual_machine(machine, &network.reference.id);
        if machine.state == MachineState::BeingDestroyed {
            removed.kept_addresses.extend(machine.address);
        } else {
            forwards.retain(|rule| rule.virtual_machine_id != machine.reference.id);
            removed.retired.insert(machine.reference.name.clone(), machine);
        }
    }
    let listed = machines.iter().map(|machine| &machine.id).collect::<BTreeSet<_>>();
    let stale = forwards.iter().filter(|rule| !listed.contains(&rule.virtual_machine_id));
    removed.kept_addresses.extend(stale.filter_map(|rule| rule.vm_guest_ip));
}
