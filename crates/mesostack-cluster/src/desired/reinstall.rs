//! The conditions under which a machine is reinstalled in place of a new one, where the account may not expunge.

use cloudstack::Id;
use mesostack_config::{CustomSize, Node};

use super::{Desired, WantedMachine};
use crate::state::{Observed, PortForwardingRule, VirtualMachine};

impl Desired {
    /// Returns true if a plan allows to keep the machine for a reinstall.
    ///
    /// Plans count on the end of the rules that others made for an adopted machine, and of those on a load balancer's port.
    pub(crate) fn may_keep(&self, observed: &Observed, machine: &VirtualMachine) -> bool {
        let is_in_the_way = |rule: &PortForwardingRule| {
            let ports = rule.public_ports.0..=rule.public_ports.1;
            let mut wanted = self.load_balancer_rules.iter();
            rule.machine == machine.reference.id && wanted.any(|wanted| ports.contains(&wanted.public_port))
        };
        !observed.is_adopted(machine) && !observed.port_forwarding_rules.iter().any(is_in_the_way)
    }

    /// Returns true if the machine has everything that a new one would get and that a restore does not change.
    pub(crate) fn can_become(
        &self,
        machine: &VirtualMachine,
        node: &Node,
        offering: &Id,
        size: CustomSize,
    ) -> bool {
        machine.offering.id == *offering
            && machine.size.differing_from(size).is_none()
            && (machine.address == Some(node.address) || self.spec.shared_network.is_some())
            && !machine.in_other_networks
            && self.spec.access.used_key_pair().and_then(|name| machine.uses_key_pair(name)) != Some(false)
            && (!self.is_in_affinity_group(node) || machine.affinity_groups.contains(&self.affinity_group))
    }

    /// Returns true if the steps will reinstall a node's machine, unless the cloud refuses the restore.
    pub(crate) fn expects_reinstall(
        &self,
        observed: &Observed,
        wanted: &WantedMachine,
        machine: &VirtualMachine,
    ) -> bool {
        let name = machine.name_in_cloud.as_deref();
        // An agent's substitute keeps its address.
        let kept = if name.is_some() && !wanted.is_master() { machine.address } else { None };
        let node = Node { address: kept.unwrap_or(wanted.node.address), ..wanted.node.clone() };
        let catalogue = &observed.catalogue;
        let made_from = catalogue.offerings.get(&wanted.offering).zip(wanted.requested_size(catalogue).ok());
        name.is_none_or(|name| name.starts_with(&wanted.host_name))
            && self.may_keep(observed, machine)
            && made_from.is_some_and(|(offering, size)| self.can_become(machine, &node, &offering.id, size))
            && !observed.record().is_leaving_or_initializer(&machine.reference.id)
    }
}
