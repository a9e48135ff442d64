//! Settings of the network `shared`.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};

/// A shared network that all accounts and projects of a zone may use.
///
/// The gateway has the first address of the range, and the router the tenth. Machines get the addresses after that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedNetwork {
    /// Address range, from /16 to /27.
    pub range: Ipv4Net,
    /// True if security groups filter the traffic of the machines.
    pub security_groups: bool,
}

impl SharedNetwork {
    /// Name of the network.
    pub const NAME: &str = "shared";

    /// Range of `mesostack zone up --shared-network`. It is not private, and no host of the internet uses it.
    pub const DEFAULT_RANGE: Ipv4Net = Ipv4Net::new_assert(Ipv4Addr::new(198, 19, 0, 0), 24);

    /// Creates the settings of a network with this range, with or without security groups.
    pub fn new(range: Ipv4Net, security_groups: bool) -> Self {
        Self { range: range.trunc(), security_groups }
    }

    /// Returns the gateway, and the first and the last address of the pool.
    pub(crate) fn addresses(self) -> Result<(Ipv4Addr, Ipv4Addr, Ipv4Addr), String> {
        let range = self.range.trunc();
        if !(16..=27).contains(&range.prefix_len()) {
            return Err(format!(
                "the shared range {range} is not usable: its prefix must be from /16 to /27"
            ));
        }
        let (start, end) = (u32::from(range.network()), u32::from(range.broadcast()));
        Ok(((start + 1).into(), (start + 10).into(), (end - 1).into()))
    }
}

impl std::fmt::Display for SharedNetwork {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}, {} security groups", self.range, if self.security_groups { "with" } else { "without" })
    }
}
