//! The gateway as its clients see it: its URL, its user, and the paths that mesostack's own programs answer.

use std::net::Ipv4Addr;

use mesostack_config::{SafeDefault, Spec, UNPRIVILEGED_USER};
use serde::{Deserialize, Serialize};

use super::{
    roles::{has_principal, has_role, marathon_user},
    volume_placement::has_no_place_for_volumes,
};
use crate::protection::Protection;

/// Version of the pages and the programs that nodes offer to `apps`. Raise it when `apps` begins to need something new of the nodes.
///
/// It is not the version of mesostack, since a change of this number restarts the gateways.
pub(crate) const NODES_VERSION: u32 = 1;

/// Path of the [`VersionPage`] at the gateway's port for Marathon.
pub(crate) const VERSION_PATH: &str = "/mesostack/version";

/// The facts about its cluster that a gateway shows to each client. Nodes from before the first version count as the default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct VersionPage {
    pub version: u32,
    /// The user that new definitions have to name, since Marathon would run them as root.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// True if no agent may get a new persistent volume that is no cache.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub no_volumes: bool,
    /// True if the masters change persistent volumes. Without a role, Marathon has none.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub changes_volumes: bool,
}

impl VersionPage {
    pub(crate) fn of(spec: &Spec, protection: Protection) -> Self {
        let names_user = marathon_user(spec) == "root"
            && spec.safe_defaults.contains(&SafeDefault::UnprivilegedNewApplications);
        Self {
            version: NODES_VERSION,
            user: names_user.then(|| UNPRIVILEGED_USER.to_owned()),
            no_volumes: has_principal(spec, protection) && has_no_place_for_volumes(spec),
            changes_volumes: has_role(spec),
        }
    }
}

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

/// Path at Marathon's port at which a team's login lists and changes the team's secrets.
pub const SECRETS_PATH: &str = "/mesostack/secrets";
