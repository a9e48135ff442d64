//! VPCs, and the public addresses that their tiers share.
//!
//! Each tier has a router of its own, like an isolated network. An address of the VPC is on the router of the tier that
//! its rules lead to. Two routers cannot share the VPC's source NAT address, so each router gets a further address for
//! connections to the outside. That address belongs to no account, and the API does not show it.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{AddressState, Entity, Model, Network, PublicIpAddress, entity};
use crate::driver::NetworkDomain;

/// A VPC.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Vpc {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) account: Uuid,
    pub(crate) name: String,
    pub(crate) display_text: String,
    /// Range that contains the ranges of all tiers.
    pub(crate) range: Ipv4Net,
    /// Network domain of all tiers.
    pub(crate) domain: NetworkDomain,
    pub(crate) created: Timestamp,
}

entity!(Vpc, "vpc");

impl Model {
    /// Returns the VPC of a tier.
    pub(crate) fn vpc_of(&self, network: Uuid) -> Option<&Vpc> {
        self.vpcs.get(self.networks.get(network)?.vpc?)
    }

    /// Returns the tiers of a VPC, in the order of their creation.
    pub(crate) fn tiers_of(&self, vpc: Uuid) -> impl Iterator<Item = &Network> {
        self.networks.iter().filter(move |network| network.vpc == Some(vpc))
    }

    fn addresses_of_vpc(&self, vpc: Uuid) -> impl Iterator<Item = &PublicIpAddress> {
        self.public_ip_addresses.iter().filter(move |address| address.vpc == Some(vpc))
    }

    /// Allocates a free public address for a VPC. The first address becomes the source NAT address.
    pub(crate) fn take_vpc_address(
        &mut self,
        vpc: Uuid,
        wanted: Option<Ipv4Addr>,
        now: Timestamp,
    ) -> Option<Uuid> {
        let source_nat = !self.addresses_of_vpc(vpc).any(|address| address.source_nat);
        let id = self.take_address(self.vpcs.get(vpc)?.account, None, wanted, now)?;
        let address = self.public_ip_addresses.edit(id)?;
        address.vpc = Some(vpc);
        address.source_nat = source_nat;
        Some(id)
    }

    /// Gives a VPC its source NAT address, unless the VPC has one. Returns `None` if no address is free.
    pub(crate) fn start_vpc(&mut self, vpc: Uuid, now: Timestamp) -> Option<()> {
        if !self.addresses_of_vpc(vpc).any(|address| address.source_nat) {
            let id = self.take_vpc_address(vpc, None, now)?;
            self.public_ip_addresses.edit(id)?.state = AddressState::Allocated;
        }
        Some(())
    }

    /// Gives the router of a tier its address for connections to the outside: the last free address of the zone.
    pub(super) fn take_router_address(&mut self, tier: Uuid) -> Option<Uuid> {
        let id = self.public_ip_addresses.iter().rfind(|address| address.state == AddressState::Free)?.id;
        let address = self.public_ip_addresses.edit(id)?;
        address.network = Some(tier);
        address.source_nat = true;
        Some(id)
    }

    /// Takes from a tier the VPC's addresses that have neither a rule nor static NAT. Returns true if there were any.
    pub(crate) fn detach_unused_addresses(&mut self, tier: Uuid) -> bool {
        let unused = self.addresses_of(tier).filter(|address| {
            address.vpc.is_some() && address.static_nat.is_none() && !self.has_rules(address.id)
        });
        let unused: Vec<Uuid> = unused.map(|address| address.id).collect();
        for id in &unused {
            if let Some(address) = self.public_ip_addresses.edit(*id) {
                address.network = None;
            }
            self.router_changed(tier);
        }
        !unused.is_empty()
    }

    /// Removes a VPC without tiers, with its addresses and ACL lists.
    pub(crate) fn remove_vpc(&mut self, vpc: Uuid) {
        for address in self.addresses_of_vpc(vpc).map(|address| address.id).collect::<Vec<_>>() {
            self.release(address);
        }
        for list in self.acl_lists.ids_where(|list| list.vpc == Some(vpc)) {
            self.remove_acl_list(list);
        }
        if self.vpcs.remove(vpc).is_some() {
            self.mark_removed(vpc, Vpc::KIND);
        }
    }
}
