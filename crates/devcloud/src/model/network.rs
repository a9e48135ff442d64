//! Guest networks.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Model, Shared, entity};
use crate::driver::NetworkDomain;
use crate::error::ApiError;

/// An isolated network, a tier of a VPC, or a shared network.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Network {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) account: Uuid,
    pub(crate) name: String,
    pub(crate) display_text: String,
    /// Id of the network offering.
    pub(crate) offering: Uuid,
    pub(crate) range: Ipv4Net,
    pub(crate) gateway: Ipv4Addr,
    /// Domain of the guests' names.
    #[serde(deserialize_with = "NetworkDomain::from_records")]
    pub(crate) domain: NetworkDomain,
    pub(crate) state: NetworkState,
    pub(crate) created: Timestamp,
    /// Number that increases with every change of the router's configuration. The router is programmed only
    /// if it has an older one.
    pub(crate) revision: u64,
    /// Id of the VPC, for a tier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) vpc: Option<Uuid>,
    /// Id of a tier's ACL list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) acl: Option<Uuid>,
    /// Addresses that redundant routers have taken besides the gateway's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) router_addresses: Vec<Ipv4Addr>,
    /// MTU that the zone had when the network was created. A network of an older release follows the zone's setting.
    #[serde(default)]
    pub(crate) mtu: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) shared: Option<Shared>,
}

/// State of a network, with CloudStack's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum NetworkState {
    /// The network has no router.
    Allocated,
    /// The router is being started.
    Implementing,
    /// The router runs.
    Implemented,
    /// The router is being stopped.
    Shutdown,
}

impl NetworkState {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Allocated => "Allocated",
            Self::Implementing => "Implementing",
            Self::Implemented => "Implemented",
            Self::Shutdown => "Shutdown",
        }
    }
}

entity!(Network, "network");

impl Model {
    /// Returns the network domain of the account or its domain, or one derived from the account's number. The system's
    /// account has the number 1.
    pub(crate) fn default_network_domain(&self, account: Uuid) -> Result<NetworkDomain, ApiError> {
        if let Some(domain) = self.network_domain_of(account) {
            return Ok(domain.clone());
        }
        let owner = self.accounts.get(account).map_or(1, |account| account.number);
        let domain = format!("cs{owner:x}cloud.internal");
        domain
            .parse()
            .map_err(|error| ApiError::internal(format!("{domain} as the domain of a network: {error}")))
    }
}
