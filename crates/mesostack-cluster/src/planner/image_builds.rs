//! Image builds that use the cluster's network: their machines, and their ports on the cluster's public
//! address. A plan never removes them. The build does, or `mesostack image gc` if it was interrupted.

use std::collections::BTreeSet;

use cloudstack::Id;

use crate::{
    record::builds::BuildId,
    state::{FirewallRule, Observed, PortForwardingRule},
};

/// Machines and ports of image builds in the network.
#[derive(Clone, Debug, Default)]
pub(super) struct ImageBuilds<'a> {
    machines: BTreeSet<&'a Id>,
    ports: BTreeSet<u16>,
    addresses: BTreeSet<&'a Id>,
}

impl<'a> ImageBuilds<'a> {
    /// Note that a plan shows beside them.
    pub(super) const NOTE: &'static str =
        "belongs to an image build; kept (`mesostack image gc` removes what an interrupted build left)";

    pub(super) fn of(observed: &'a Observed) -> Self {
        let machines = observed.machines.iter().map(|machine| &machine.reference);
        let machines = machines.filter(|named| BuildId::from_name(&named.name).is_some());
        let mut builds = Self { machines: machines.map(|named| &named.id).collect(), ..Self::default() };
        for forward in &observed.port_forwarding_rules {
            if builds.has_port_forwarding_rule(forward) {
                builds.ports.insert(forward.public_ports.0);
                builds.addresses.insert(&forward.address);
            }
        }
        builds
    }

    pub(super) fn has_machine(&self, id: &Id) -> bool {
        self.machines.contains(id)
    }

    /// Returns true if a build uses the public address. In a tier, a build acquires an address of its own.
    pub(super) fn has_address(&self, id: &Id) -> bool {
        self.addresses.contains(id)
    }

    pub(super) fn has_port_forwarding_rule(&self, forward: &PortForwardingRule) -> bool {
        self.machines.contains(&forward.machine)
    }

    /// Returns true if the firewall rule belongs to a build. A build opens two adjacent ports and forwards
    /// one of them to each of its machines in turn.
    pub(super) fn has_firewall_rule(&self, rule: &FirewallRule) -> bool {
        rule.open_ports.as_ref().is_some_and(|opening| {
            opening.last - opening.first <= 1
                && self.ports.range(opening.first..=opening.last).next().is_some()
        })
    }
}
