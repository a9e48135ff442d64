//! Addresses of guests in a network.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use uuid::Uuid;

use super::{Model, Network, Nic};

impl Model {
    /// Returns the addresses that machines and redundant routers have in a network.
    pub(crate) fn taken_addresses<'a>(&'a self, network: &'a Network) -> impl Iterator<Item = Ipv4Addr> + 'a {
        let nics = self.machines_in(network.id).filter_map(|machine| machine.nic_in(network.id));
        nics.flat_map(Nic::addresses).chain(network.router_addresses.iter().copied())
    }

    /// Gives the new routers of a redundant network the two lowest free addresses. The routers that they replace
    /// keep their addresses until then.
    pub(crate) fn place_redundant_routers(&mut self, id: Uuid) {
        let is_redundant = self.offering_of(id).is_some_and(|offering| offering.redundant_router);
        let Some(network) = self.networks.get(id).filter(|_| is_redundant) else { return };
        let taken: BTreeSet<_> = self.taken_addresses(network).collect();
        let is_free =
            |address: &Ipv4Addr| usable(network.range, network.gateway, *address) && !taken.contains(address);
        let chosen = network.range.hosts().filter(is_free).take(2).collect();
        if let Some(network) = self.networks.edit(id) {
            network.router_addresses = chosen;
        }
    }
}

/// Returns true if a guest may have this address. The network, broadcast and gateway addresses are excluded.
pub(crate) fn usable(range: Ipv4Net, gateway: Ipv4Addr, address: Ipv4Addr) -> bool {
    range.contains(&address)
        && address != range.network()
        && address != range.broadcast()
        && address != gateway
}

/// Returns the lowest usable address that is not taken.
pub(crate) fn first_free(range: Ipv4Net, gateway: Ipv4Addr, taken: &BTreeSet<Ipv4Addr>) -> Option<Ipv4Addr> {
    range.hosts().find(|address| usable(range, gateway, *address) && !taken.contains(address))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_found_address_is_usable_and_free(prefix in 22_u8..=30, taken in proptest::collection::btree_set(0_u32..1024, 0..64)) {
            let range = Ipv4Net::new_assert(Ipv4Addr::new(172, 16, 0, 0), prefix);
            let gateway = Ipv4Addr::new(172, 16, 0, 1);
            let taken: BTreeSet<Ipv4Addr> =
                taken.into_iter().map(|offset| Ipv4Addr::from(u32::from(range.network()) + offset)).collect();
            match first_free(range, gateway, &taken) {
                Some(found) => prop_assert!(usable(range, gateway, found) && !taken.contains(&found)),
                None => prop_assert!(range.hosts().all(|host| host == gateway || taken.contains(&host))),
            }
        }
    }
}
