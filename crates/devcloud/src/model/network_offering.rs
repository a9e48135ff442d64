//! Network offerings: types of networks, with the services of their virtual routers. Some exist in
//! every zone; root admins can create more.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{AddressState, Model, PublicIpAddress, entity};

/// Type of a network.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct NetworkOffering {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) name: String,
    pub(crate) display_text: String,
    #[serde(default, skip_serializing_if = "GuestType::is_isolated")]
    pub(crate) guest_type: GuestType,
    /// True if the router passes the guests' own addresses on, and does not translate them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) routed: bool,
    /// True if traffic to the outside is allowed by default.
    pub(crate) egress_allowed: bool,
    /// True for the default offering of new networks. There is at most one.
    pub(crate) required: bool,
    /// True if a public address can have several purposes at once.
    pub(crate) conserve_mode: bool,
    /// True if the offering is for networks of a VPC.
    #[serde(default)]
    pub(crate) for_vpc: bool,
    /// True if a network has two routers, which take two of its addresses.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) redundant_router: bool,
    /// Services, in the order of the answer.
    pub(crate) services: Vec<Service>,
    /// True if new networks can use the offering.
    pub(crate) enabled: bool,
    /// True for the offering that every CloudStack has and that can't be deleted.
    pub(crate) default: bool,
    pub(crate) created: Timestamp,
}

/// Type of a network, with CloudStack's names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum GuestType {
    #[default]
    Isolated,
    Shared,
    /// A network without addresses and services.
    L2,
}

impl GuestType {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Isolated => "Isolated",
            Self::Shared => "Shared",
            Self::L2 => "L2",
        }
    }

    fn is_isolated(&self) -> bool {
        *self == Self::Isolated
    }
}

/// Service of a network. The virtual router provides all except `SecurityGroup`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Service {
    SourceNat,
    Dns,
    Firewall,
    Lb,
    Dhcp,
    Vpn,
    UserData,
    PortForwarding,
    StaticNat,
    NetworkAcl,
    SecurityGroup,
    /// Not in answers, since every router is a gateway.
    Gateway,
}

impl Service {
    /// All services, in the order of the answer.
    pub(crate) const ALL: [Self; 12] = [
        Self::SourceNat,
        Self::Dns,
        Self::Firewall,
        Self::Lb,
        Self::Dhcp,
        Self::Vpn,
        Self::UserData,
        Self::PortForwarding,
        Self::StaticNat,
        Self::NetworkAcl,
        Self::SecurityGroup,
        Self::Gateway,
    ];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::SourceNat => "SourceNat",
            Self::Dns => "Dns",
            Self::Firewall => "Firewall",
            Self::Lb => "Lb",
            Self::Dhcp => "Dhcp",
            Self::Vpn => "Vpn",
            Self::UserData => "UserData",
            Self::PortForwarding => "PortForwarding",
            Self::StaticNat => "StaticNat",
            Self::NetworkAcl => "NetworkACL",
            Self::SecurityGroup => "SecurityGroup",
            Self::Gateway => "Gateway",
        }
    }

    /// Finds a service by name; case is ignored.
    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|service| service.name().eq_ignore_ascii_case(name))
    }
}

impl NetworkOffering {
    pub(crate) fn state_name(&self) -> &'static str {
        if self.enabled { "Enabled" } else { "Disabled" }
    }

    pub(crate) fn availability(&self) -> &'static str {
        if self.required { "Required" } else { "Optional" }
    }
}

entity!(NetworkOffering, "network offering");

impl Model {
    /// Returns the offering of a network.
    pub(crate) fn offering_of(&self, network: Uuid) -> Option<&NetworkOffering> {
        self.network_offerings.get(self.networks.get(network)?.offering)
    }

    /// Returns the type of a network.
    pub(crate) fn type_of(&self, network: Uuid) -> GuestType {
        self.offering_of(network).map(|offering| offering.guest_type).unwrap_or_default()
    }

    /// Returns the purpose of a public address.
    pub(crate) fn purpose_of(&self, address: &PublicIpAddress) -> Option<Service> {
        if address.state == AddressState::Free {
            return None;
        }
        if address.source_nat {
            return Some(Service::SourceNat);
        }
        if address.static_nat.is_some() {
            return Some(Service::StaticNat);
        }
        let forwards = self.port_forwarding_rules.iter().any(|rule| rule.address == address.id);
        let balances = self.load_balancer_rules.iter().any(|rule| rule.address == address.id);
        match (forwards, balances) {
            (true, _) => Some(Service::PortForwarding),
            (false, true) => Some(Service::Lb),
            (false, false) => None,
        }
    }
}
