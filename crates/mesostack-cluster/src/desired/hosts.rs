//! The substitute agents in the nodes' `/etc/hosts`. The virtual router knows a substitute only by its name in the cloud.

use std::{collections::BTreeMap, net::Ipv4Addr};

use mesostack_config::{NodeName, Role};
use mesostack_node as node;
use sha2::{Digest, Sha256};

use super::Desired;
use crate::state::Observed;

impl Desired {
    /// Returns the addresses of the substitutes, and of the agents that keep theirs after a change of `cluster.first_agent`.
    pub(crate) fn other_addresses(&self, observed: &Observed) -> BTreeMap<String, Ipv4Addr> {
        let kept = self.machines.iter().filter_map(|wanted| {
            let machine = observed
                .machine(&wanted.host_name)
                .filter(|machine| machine.state.is_usable() && !observed.is_adopted(machine))?;
            let address = machine.address.filter(|address| *address != wanted.node.address)?;
            Some((wanted.host_name.clone(), address))
        });
        kept.chain(observed.substitutes()).collect()
    }

    /// Returns the lines of `/etc/hosts` for the agents among these substitutes. A master's substitute keeps its address.
    pub(crate) fn substitute_lines(&self, substitutes: &BTreeMap<String, Ipv4Addr>) -> String {
        let is_agent =
            |name: &str| NodeName::of_host(self.cluster(), name).is_some_and(|node| node.role == Role::Agent);
        let agents = substitutes.iter().filter(|(name, _)| is_agent(name));
        agents.map(|(name, address)| node::substitute_line(name, *address)).collect()
    }
}

/// Returns the digest that is recorded for a node once it has these lines. Without lines none is recorded.
///
/// The digest depends on the host key, so it does not apply to the node's next machine.
pub(crate) fn hosts_mark(lines: &str, host_key: Option<&str>) -> Option<String> {
    if lines.is_empty() {
        return None;
    }
    let digest = Sha256::digest(format!("{lines}{}", host_key.unwrap_or_default()));
    Some(hex::encode(&digest[..8]))
}
