//! The gateway as its clients see it: its URL, its user, and the paths that mesostack's own programs answer.

use std::net::Ipv4Addr;

use crate::protection::Protection;

/// Version of the pages and the programs that nodes offer to `apps`. Raise it when `apps` begins to need something new of the nodes.
///
/// It is not the version of mesostack, since a change of this number restarts the gateways.
pub(crate) const NODES_VERSION: u32 = 1;

/// Path at Marathon's port at which the gateway says its [`NODES_VERSION`].
pub(crate) const VERSION_PATH: &str = "/mesostack/version";

/// Path of the ingress' routes and names, at Marathon's port of a protected cluster.
pub const ROUTES_PATH: &str = "/mesostack/routes";

/// Public URL of a web interface.
pub fn public_url(address: Ipv4Addr, port: u16, protection: Protection) -> String {
    let scheme = if protection.required.tls { "https" } else { "http" };
    format!("{scheme}://{address}:{port}")
}

/// Path of the requests about schedules, at the gateway's port for Marathon.
pub(crate) const SCHEDULES_PATH: &str = "/mesostack/schedules";

/// Name of people at the gateway.
pub const GATEWAY_USER: &str = "mesos";

/// Path at Marathon's port at which the gateway lists the teams, and completes their definitions.
pub const TEAMS_PATH: &str = "/mesostack/teams";
