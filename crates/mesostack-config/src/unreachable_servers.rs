//! Servers whose addresses are in `network.range`. Nodes look for such an address only in the cluster's own network.
//!
//! The file gets only a warning, since a running cluster's network can have a machine of the user at that address.

use std::net::Ipv4Addr;

use url::Url;

use super::{Spec, section::Findings};

/// A server that no node of a new network reaches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreachableServer {
    /// The key that names the server.
    pub path: &'static str,
    pub message: String,
    pub help: &'static str,
}

impl Spec {
    /// Returns the proxy if the nodes of a new network cannot reach it.
    pub fn unreachable_proxy(&self) -> Option<UnreachableServer> {
        unreachable(self, "network.proxy", &self.proxy.as_ref()?.host)
    }
}

pub(super) fn check(spec: &Spec, found: &mut Findings) {
    for UnreachableServer { path, message, help } in unreachable_servers(spec) {
        found.warn(path, format!("{message}; {help}"));
    }
}

/// Lists the servers that the nodes of a new or a shared network cannot reach.
pub fn unreachable_servers(spec: &Spec) -> Vec<UnreachableServer> {
    let syslog = spec.logs.syslog.as_ref().map(|server| server.host.as_str());
    let acme = spec.ingress.as_ref().and_then(|ingress| Url::parse(&ingress.acme.as_ref()?.directory).ok());
    // Unlike the proxy, these servers can be tasks of the cluster.
    let is_node =
        |host: &str| spec.masters().iter().chain(&spec.agents()).any(|node| host.parse() == Ok(node.address));
    let others = [
        ("logs.syslog", syslog),
        ("repository.url", spec.repository.as_ref().map(super::Repository::host)),
        ("ingress.acme_directory", acme.as_ref().and_then(Url::host_str)),
    ]
    .into_iter()
    .filter_map(|(path, host)| unreachable(spec, path, host.filter(|host| !is_node(host))?));
    others.chain(spec.unreachable_proxy()).collect()
}

fn unreachable(spec: &Spec, path: &'static str, host: &str) -> Option<UnreachableServer> {
    let range = spec.network.range;
    let address: Ipv4Addr = host.parse().ok()?;
    let has_only_nodes = !spec.network.existing || spec.shared_network.is_some();
    (has_only_nodes && range.contains(&address)).then(|| UnreachableServer {
        path,
        message: format!(
            "`{path}` has the address {address} in `network.range` ({range}), so nodes look for that server only in the cluster's own network"
        ),
        help: "for a server outside of that network, choose a `network.range` without its address",
    })
}
