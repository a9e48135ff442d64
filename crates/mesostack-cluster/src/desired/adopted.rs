//! Nodes that others set up: they keep their machine, their address and their configuration until they are replaced.

use mesostack_config::{Node, Role};
use mesostack_node as node;

use crate::{
    desired::Desired,
    state::{Observed, VirtualMachine},
};

/// Returns the machine of a node that others set up, unless this command or an earlier one replaces it.
pub(crate) fn machine<'a>(
    desired: &Desired,
    observed: &'a Observed,
    node: &Node,
) -> Option<&'a VirtualMachine> {
    let machine = observed.machine(&node::host_name(&desired.spec, node))?;
    let stays = machine.state.is_usable()
        && !desired.changes.replaces(node)
        && (node.role == Role::Master || observed.pending_removal(machine).is_none());
    (stays && observed.is_adopted(machine)).then_some(machine)
}

/// Gives an agent its real address if others set it up, or if its machine is a substitute. The file cannot say that address.
pub(super) fn at_its_address(desired: &Desired, observed: &Observed, node: Node) -> Node {
    let address = match node.role {
        Role::Agent => machine(desired, observed, &node)
            .and_then(|machine| machine.address)
            .or_else(|| observed.substitute_address(&node::host_name(&desired.spec, &node))),
        Role::Master => None,
    };
    Node { address: address.unwrap_or(node.address), ..node }
}

/// Returns true if a load balancer rule can lead from this port to the masters. Masters that others set up have no
/// gateway, and a port that is forwarded to one of them stays as it is.
pub(super) fn can_balance(desired: &Desired, observed: &Observed, public_port: u16) -> bool {
    let masters = desired.spec.masters();
    let adopted = masters.iter().filter_map(|master| machine(desired, observed, master));
    let adopted = adopted.map(|machine| &machine.reference.id).collect::<Vec<_>>();
    let leads_to_one = observed.port_forwarding_rules.iter().any(|rule| {
        adopted.contains(&&rule.machine) && (rule.public_ports.0..=rule.public_ports.1).contains(&public_port)
    });
    adopted.len() < masters.len() && !leads_to_one
}
