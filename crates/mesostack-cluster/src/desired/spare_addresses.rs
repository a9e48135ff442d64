//! Addresses that no node needs, for removed machines and for substitutes.

use std::{collections::BTreeSet, net::Ipv4Addr};

use mesostack_config::{Node, Role};
use mesostack_node as node;

use super::Desired;
use crate::state::Observed;

/// The number of masters whose addresses stay free, also in a smaller cluster.
const RESERVED_MASTERS: u16 = 9;
/// The number of addresses to try below the first agent's, and then as many in the whole range.
const CANDIDATES: usize = 8;

impl Desired {
    /// Returns addresses to try one after another. Destroyed machines, which users do not see, may have some of them.
    ///
    /// `seed` spreads the choices of different machines. Addresses below the first agent's come first, since no growth needs them.
    pub(crate) fn spare_addresses(&self, seed: &str) -> Vec<Ipv4Addr> {
        let address = |role, number| self.spec.node(role, number).map(|node| node.address);
        let masters = (1..=RESERVED_MASTERS).filter_map(|number| address(Role::Master, number));
        let mut needed = masters.chain([self.gateway()]).collect::<Vec<_>>();
        needed.extend(self.machines.iter().map(|machine| machine.node.address));
        needed.sort_unstable();
        let free = self.range().hosts().filter(|address| needed.binary_search(address).is_err());
        let free = free.collect::<Vec<_>>();
        let first_agent = address(Role::Agent, 1);
        let (below, _) = free.split_at(free.partition_point(|address| Some(*address) < first_agent));
        let start = seed.bytes().fold(0_usize, |sum, byte| (sum * 31 + usize::from(byte)) % 65_521);
        let spread = |pool: &[Ipv4Addr]| {
            let step = (pool.len() / CANDIDATES).max(1);
            let places = (0..CANDIDATES.min(pool.len())).map(|turn| (start + turn * step) % pool.len());
            places.map(|place| pool[place]).collect::<Vec<_>>()
        };
        [spread(below), spread(&free)].concat()
    }

    /// Gives a new agent a spare address if a machine of others has taken the agent's own address. The cluster's nodes
    /// keep their addresses, so the file cannot avoid such a machine once the cluster has nodes.
    pub(super) fn avoid_taken_addresses(&self, observed: &Observed, mut agents: Vec<Node>) -> Vec<Node> {
        let taken = &observed.surroundings.taken_addresses;
        if taken.is_empty() || observed.machines.is_empty() {
            return agents;
        }
        let machines = observed.machines.iter().chain(observed.removed.retired.values());
        let used =
            machines.filter_map(|machine| machine.address).chain(agents.iter().map(|agent| agent.address));
        let mut used = used.chain(taken.keys().copied()).collect::<BTreeSet<_>>();
        for agent in agents.iter_mut().filter(|agent| taken.contains_key(&agent.address)) {
            let spare = self.spare_addresses(&node::host_name(&self.spec, agent));
            agent.address = spare.into_iter().find(|address| used.insert(*address)).unwrap_or(agent.address);
        }
        agents
    }
}

#[cfg(test)]
mod tests {
    use crate::test_model::desired;

    #[test]
    fn spare_addresses_are_no_nodes_and_leave_room_for_growth() {
        let small = desired(1, 2);
        let grown = desired(9, 100);
        for seed in ["", "mesos-agent-1", "mesos-agent-2", "0c8e2f4a"] {
            let spare = small.spare_addresses(seed);
            assert_eq!(spare.len(), 16);
            assert!(
                spare.iter().all(|address| small.range().contains(address) && *address != small.gateway())
            );
            assert!(small.machines.iter().all(|machine| !spare.contains(&machine.node.address)));
            assert!(grown.machines.iter().all(|machine| !spare[..8].contains(&machine.node.address)));
        }
    }
}
