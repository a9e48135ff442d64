//! Public addresses: those that lead to machines of the cluster, and those of others.

use std::collections::HashSet;

use super::{machines::Machines, module::Evaluated};
use crate::{
    evaluation::{Record, Setting},
    explain::propose_text,
    proposal::Proposal,
};

/// The ids of public addresses.
#[derive(Default)]
pub(super) struct Addresses {
    own: HashSet<String>,
    others: HashSet<String>,
}

impl Addresses {
    /// Finds where port forwarding rules and static NAT lead to.
    pub(super) fn of(evaluated: &Evaluated, machines: &Machines<'_>) -> Self {
        let mut found = Self::default();
        for record in evaluated.records() {
            let Some(address) = address(record).and_then(Setting::reference) else { continue };
            let targets = match record.kind.as_str() {
                "cloudstack_port_forward" => record.all_blocks("forward"),
                "cloudstack_static_nat" => vec![record],
                _ => continue,
            };
            for machine in targets.into_iter().filter_map(target) {
                let list =
                    if machines.role_of(&machine).is_some() { &mut found.own } else { &mut found.others };
                list.insert(address.clone());
            }
        }
        found
    }

    /// Returns whether an address is known to lead to the cluster.
    pub(super) fn is_own(&self, address: &str) -> bool {
        self.own.contains(address)
    }

    /// Proposes the address that the files give to a `cloudstack_ipaddress` of the cluster.
    pub(super) fn propose(&self, evaluated: &Evaluated, proposal: &mut Proposal) {
        for record in evaluated.records_of("cloudstack_ipaddress") {
            let is_own = record.reference(&["id"]).is_some_and(|id| self.is_own(&id));
            if let Some(given) =
                record.setting(&["ip_address"]).filter(|given| is_own && given.text().is_some())
            {
                propose_text(given, "network.public_address", proposal);
            }
        }
    }

    /// Returns whether a firewall can be that of the cluster.
    pub(super) fn can_have(&self, firewall: &Record) -> bool {
        let Some(setting) = address(firewall) else { return true };
        match setting.reference() {
            Some(address) if self.own.is_empty() => !self.others.contains(&address),
            Some(address) => self.is_own(&address),
            None => self.own.is_empty(),
        }
    }
}

fn address(record: &Record) -> Option<&Setting> {
    record.setting(&["ip_address_id", "ipaddress"])
}

/// Returns the name or the id of the machine to which a rule leads.
pub(super) fn target(rule: &Record) -> Option<String> {
    rule.reference(&["virtual_machine_id", "virtual_machine"])
}
