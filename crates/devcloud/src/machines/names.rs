//! Names of the zone's resources on the host.
//!
//! Every name contains the zone's name, so that a removal finds exactly the zone's resources, even after a
//! crash. Interface names are limited to 15 characters and contain a hash of the zone's name.

use std::net::Ipv4Addr;

use sha2::{Digest, Sha256};
use uuid::Uuid;

use crate::zone_name::ZoneName;

impl ZoneName {
    /// Returns the name of a router's namespace.
    pub(crate) fn router_namespace(&self, network: Uuid) -> String {
        format!("{self}-r-{}", network.simple())
    }

    /// Returns the name of a machine's namespace.
    pub(crate) fn machine_namespace(&self, machine: Uuid) -> String {
        format!("{self}-m-{}", machine.simple())
    }

    /// Returns the owner of a namespace; `None` if it does not belong to this zone.
    pub(crate) fn owner(&self, namespace: &str) -> Option<Owner> {
        let rest = namespace.strip_prefix(self.as_str())?;
        let (owner, id): (fn(Uuid) -> Owner, &str) = match rest.split_at_checked(3)? {
            ("-r-", id) => (Owner::Router, id),
            ("-m-", id) => (Owner::Machine, id),
            _ => return None,
        };
        simple_id(id).map(owner)
    }

    /// Returns systemd-nspawn's name of a machine, which is not its host name.
    pub(crate) fn nspawn_machine(&self, machine: Uuid) -> String {
        format!("{self}-{}", machine.simple())
    }

    /// Returns true if systemd-nspawn uses this name for a machine of the zone.
    pub(crate) fn owns_nspawn_machine(&self, name: &str) -> bool {
        name.strip_prefix(self.as_str())
            .and_then(|rest| rest.strip_prefix('-'))
            .is_some_and(|id| simple_id(id).is_some())
    }

    /// Returns the prefix of the zone's interfaces in the host's namespace, 8 characters.
    fn link_prefix(&self) -> String {
        format!("ms{}", short(self.as_str().as_bytes(), 6))
    }

    /// Returns the name of the host's bridge for the public range.
    pub(crate) fn public_bridge(&self) -> String {
        self.link_prefix()
    }

    /// Returns the name of the host's end of a router's public link, or of the link of a shared network's gateway.
    pub(crate) fn public_link(&self, network: Uuid) -> String {
        format!("{}{}", self.link_prefix(), short(network.as_bytes(), 7))
    }

    /// Returns true if an interface in the host's namespace belongs to this zone.
    pub(crate) fn owns_link(&self, link: &str) -> bool {
        matches!(link.len(), 8 | 15) && link.starts_with(&self.link_prefix())
    }

    /// Returns the name of the host's nftables table for the zone.
    pub(crate) fn table(&self) -> String {
        format!("mesostack-{self}")
    }

    /// Returns the name of the host's nftables table for the gateway of a shared network, which has this link.
    pub(crate) fn gateway_table(&self, link: &str) -> String {
        format!("{}-{link}", self.table())
    }

    /// Returns the link of a gateway's table; `None` if the table is not that of a gateway of this zone.
    pub(crate) fn link_of_gateway_table<'t>(&self, table: &'t str) -> Option<&'t str> {
        table.strip_prefix(&self.gateway_table("")).filter(|link| self.owns_link(link))
    }
}

/// Owner of a namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    Router(Uuid),
    Machine(Uuid),
}

/// Prefix of the names of [`guest_link`].
pub(crate) const GUEST_LINK_PREFIX: &str = "g-";

/// Returns the name of the router's end of a guest's link. It is unique within the router and contains the
/// guest's address.
pub(crate) fn guest_link(address: Ipv4Addr) -> String {
    format!("{GUEST_LINK_PREFIX}{:08x}", u32::from(address))
}

/// Parses an id in a name: exactly 32 lower-case hexadecimal digits. Otherwise the name of one zone could
/// match a resource of another.
fn simple_id(text: &str) -> Option<Uuid> {
    let id = Uuid::try_parse(text).ok()?;
    (id.simple().to_string() == text).then_some(id)
}

/// Returns the first characters of a hash in base 32.
fn short(of: &[u8], characters: usize) -> String {
    const DIGITS: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";
    Sha256::digest(of)
        .iter()
        .take(characters)
        .map(|byte| char::from(DIGITS[usize::from(byte % 32)]))
        .collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn zone(name: &str) -> ZoneName {
        name.parse().expect("a legal name")
    }

    #[test]
    fn zones_with_a_common_name_prefix_do_not_own_each_other_s_resources() {
        let id = Uuid::from_u128(7);
        let (short, long) = (zone("a"), zone("a-r"));
        assert_eq!(short.owner(&short.router_namespace(id)), Some(Owner::Router(id)));
        assert_eq!(short.owner(&long.router_namespace(id)), None);
        assert_eq!(short.owner(&long.machine_namespace(id)), None);
        assert!(short.owns_nspawn_machine(&short.nspawn_machine(id)));
        assert!(!short.owns_nspawn_machine(&long.nspawn_machine(id)));
        let link = long.public_link(id);
        assert_eq!(long.link_of_gateway_table(&long.gateway_table(&link)), Some(link.as_str()));
        assert_eq!(short.link_of_gateway_table(&long.gateway_table(&link)), None);
        assert_eq!(short.link_of_gateway_table(&long.table()), None);
    }

    proptest! {
        #[test]
        fn interface_names_fit_and_are_recognised(name in "[a-z][a-z0-9]{0,23}", other in "[a-z][a-z0-9]{0,23}", id: u128) {
            let (zone, other) = (zone(&name), zone(&other));
            for link in [zone.public_bridge(), zone.public_link(Uuid::from_u128(id))] {
                prop_assert!(link.len() <= 15);
                prop_assert!(zone.owns_link(&link));
                prop_assert!(zone == other || !other.owns_link(&link));
            }
        }
    }
}
