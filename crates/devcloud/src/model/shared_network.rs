//! Shared networks: a VLAN of the administrator, whose gateway is not the network's router.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Model, Network};

/// Owner of the networks that a domain shares. No account has this id, so only root admins may change them.
pub(crate) const SYSTEM_ACCOUNT: Uuid = Uuid::nil();

/// Properties that only a shared network has.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Shared {
    pub(crate) vlan: u16,
    /// First address of the pool, which the router has.
    pub(crate) first: Ipv4Addr,
    /// Last address of the pool.
    pub(crate) last: Ipv4Addr,
    /// Domain whose accounts may use the network. `None` means that only the owner may.
    pub(crate) with: Option<SharingDomain>,
}

/// Domain that shares a network.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct SharingDomain {
    /// Id of the domain; `None` means ROOT.
    pub(crate) id: Option<Uuid>,
    /// True if the accounts of its subdomains may use the network too.
    pub(crate) subdomains: bool,
}

impl Network {
    /// Returns the domain that shares the network.
    pub(crate) fn sharing_domain(&self) -> Option<SharingDomain> {
        self.shared?.with
    }

    /// Returns the router's address in the guest range.
    pub(crate) fn router_address(&self) -> Ipv4Addr {
        self.shared.map_or(self.gateway, |shared| shared.first)
    }
}

impl Model {
    /// Returns true if machines of this account may be in the network.
    pub(crate) fn may_join(&self, account: Uuid, network: &Network) -> bool {
        let Some(with) = network.sharing_domain() else { return network.account == account };
        self.accounts.get(account).is_some_and(|account| {
            account.domain == with.id || (with.subdomains && self.domain_contains(with.id, account.domain))
        })
    }

    /// Returns the wanted address of a shared network's pool if it is free. If no address is wanted, returns any free one.
    /// The choice has no order that a client could rely on, and is the same in zones with the same seed and history.
    pub(crate) fn pool_address(&self, network: &Network, wanted: Option<Ipv4Addr>) -> Option<Ipv4Addr> {
        /// An odd factor that spreads consecutive numbers over the pool.
        const SPREAD: u64 = 0x9e37_79b9_7f4a_7c15;
        let shared = network.shared?;
        let (first, last) = (u32::from(shared.first), u32::from(shared.last));
        let taken: BTreeSet<Ipv4Addr> = self.taken_addresses(network).chain([shared.first]).collect();
        let is_free = |address: &Ipv4Addr| !taken.contains(address);
        if let Some(wanted) = wanted {
            return Some(wanted)
                .filter(|wanted| (shared.first..=shared.last).contains(wanted))
                .filter(is_free);
        }
        let drawn = (network.id.as_u64_pair().0 ^ self.last_number).wrapping_mul(SPREAD) >> 32;
        let start = first + u32::try_from(drawn % (u64::from(last - first) + 1)).ok()?;
        (start..=last).chain(first..start).map(Ipv4Addr::from).find(is_free)
    }
}
