//! Public addresses. Every address of the zone's range has a row, used or free.

use std::net::Ipv4Addr;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Key, entity};

/// Address of the public range.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PublicIpAddress {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) address: Ipv4Addr,
    pub(crate) state: AddressState,
    pub(crate) account: Option<Uuid>,
    pub(crate) network: Option<Uuid>,
    /// Id of the VPC that has the address. `network` is then the tier that the rules of the address lead to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) vpc: Option<Uuid>,
    pub(crate) source_nat: bool,
    pub(crate) static_nat: Option<StaticNat>,
    pub(crate) allocated: Option<Timestamp>,
}

/// Static NAT: all traffic to an address goes to one guest.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StaticNat {
    pub(crate) virtual_machine: Uuid,
    pub(crate) guest: Ipv4Addr,
}

/// State of an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum AddressState {
    Free,
    Allocating,
    Allocated,
    /// The address belongs to an account and to no network.
    Reserved,
}

impl AddressState {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Free => "Free",
            Self::Allocating => "Allocating",
            Self::Allocated => "Allocated",
            Self::Reserved => "Reserved",
        }
    }
}

impl PublicIpAddress {
    /// Returns true if a router connects to the outside from this address. No router uses a VPC's address for that.
    pub(super) fn is_router_source(&self) -> bool {
        self.source_nat && self.vpc.is_none()
    }

    /// Returns true for the own address of a tier's router, which the API does not show.
    pub(crate) fn is_hidden(&self) -> bool {
        self.account.is_none() && self.network.is_some()
    }

    pub(super) fn make_free(&mut self) {
        self.state = AddressState::Free;
        self.account = None;
        self.network = None;
        self.vpc = None;
        self.source_nat = false;
        self.static_nat = None;
        self.allocated = None;
    }
}

// Addresses are looked up by their network and by the machine with static NAT.
entity!(PublicIpAddress, "public ip address", keys: |address| {
    let machine = address.static_nat.as_ref().map(|nat| nat.virtual_machine);
    address.network.into_iter().chain(machine).map(Key::of).collect()
});
