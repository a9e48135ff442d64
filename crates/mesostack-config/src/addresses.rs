//! Addresses of nodes in the network.
//!
//! A node's address is an offset from the start of the network's range, so it is known before anything is created. Offset 0
//! is the address of the network, 1 that of the virtual router, and the last one is the broadcast address.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;

/// Consecutive addresses of the nodes of one role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AddressBlock {
    /// Offset of the first node.
    pub(super) first: u32,
    /// Number of nodes.
    pub(super) count: u32,
}

impl AddressBlock {
    fn last(self) -> u64 {
        u64::from(self.first) + u64::from(self.count.saturating_sub(1))
    }
}

/// The reason why a range cannot hold a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum InvalidAddressBlock {
    /// The first node would get the address of the network or of the virtual router.
    ReservedAddress,
    /// Only this many nodes fit between the first offset and the broadcast address.
    TooManyNodes(u32),
}

/// Checks that each node of `block` gets a usable address.
pub(super) fn check_block(range: Ipv4Net, block: AddressBlock) -> Result<(), InvalidAddressBlock> {
    if block.count == 0 {
        return Ok(());
    }
    if block.first < 2 {
        return Err(InvalidAddressBlock::ReservedAddress);
    }
    let last_usable = size(range) - 2;
    if block.last() > last_usable {
        let most = (last_usable + 1).saturating_sub(u64::from(block.first));
        return Err(InvalidAddressBlock::TooManyNodes(u32::try_from(most).unwrap_or(u32::MAX)));
    }
    Ok(())
}

/// Returns the first offset that is in both blocks.
pub(super) fn first_shared_offset(one: AddressBlock, other: AddressBlock) -> Option<u64> {
    let start = u64::from(one.first.max(other.first));
    (one.count > 0 && other.count > 0 && start <= one.last().min(other.last())).then_some(start)
}

/// Returns the address at an offset. Returns `None` if a node cannot have it.
pub(super) fn address_at(range: Ipv4Net, offset: u32) -> Option<Ipv4Addr> {
    check_block(range, AddressBlock { first: offset, count: 1 }).ok()?;
    u32::from(range.network()).checked_add(offset).map(Ipv4Addr::from)
}

fn size(range: Ipv4Net) -> u64 {
    1 << (32 - u32::from(range.prefix_len()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn nodes_do_not_get_the_router_or_broadcast_address() {
        let check = |first, count| {
            check_block("10.0.0.0/29".parse().expect("a range"), AddressBlock { first, count })
        };
        assert_eq!(check(1, 1), Err(InvalidAddressBlock::ReservedAddress));
        assert_eq!(check(2, 5), Ok(()));
        assert_eq!(check(2, 6), Err(InvalidAddressBlock::TooManyNodes(5)));
        assert_eq!(check(900, 1), Err(InvalidAddressBlock::TooManyNodes(0)));
    }

    proptest! {
        #[test]
        fn accepted_blocks_have_usable_addresses(prefix in 16u8..30, first in 0u32..1100, count in 0u32..1100) {
            let range = Ipv4Net::new(Ipv4Addr::new(10, 1, 0, 0), prefix).expect("a range");
            let accepted = check_block(range, AddressBlock { first, count }).is_ok();
            let usable = (0..count).all(|index| {
                let address = Ipv4Addr::from(u32::from(range.network()) + first + index);
                range.contains(&address)
                    && address != range.network()
                    && address != range.broadcast()
                    && u32::from(address) != u32::from(range.network()) + 1
            });
            prop_assert_eq!(accepted, usable);
        }

        #[test]
        fn a_shared_offset_is_found_exactly_when_there_is_one(a in 0u32..40, b in 0u32..40, m in 0u32..20, n in 0u32..20) {
            let one = (a..a + m).collect::<BTreeSet<_>>();
            let other = (b..b + n).collect::<BTreeSet<_>>();
            let shared = one.intersection(&other).next().copied().map(u64::from);
            let one = AddressBlock { first: a, count: m };
            let other = AddressBlock { first: b, count: n };
            prop_assert_eq!(first_shared_offset(one, other), shared);
        }
    }
}
