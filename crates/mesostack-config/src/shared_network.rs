//! The facts about a shared network that the nodes' files depend on. No key sets them, since only the cloud knows a network's type.

use std::collections::BTreeMap;

use ipnet::Ipv4Net;

use super::Spec;

/// The sources that may connect, by TCP port.
pub type AdmittedSources = BTreeMap<u16, Vec<Ipv4Net>>;

/// The shared network of a cluster.
///
/// CloudStack chooses the addresses of the machines there. The nodes keep their addresses in `network.range`, which then exist
/// only inside of WireGuard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedNetwork {
    /// The range of the machines' addresses.
    pub range: Ipv4Net,
    /// The sources that the nodes' own firewalls admit. No router stands before the nodes.
    pub admitted: AdmittedSources,
}

impl SharedNetwork {
    pub fn new(range: Ipv4Net, admitted: AdmittedSources) -> Self {
        Self { range, admitted }
    }
}

impl Spec {
    /// Lists the keys of `[security]` that the file turns off, although a shared network needs all of these measures.
    pub fn measures_turned_off(&self) -> Vec<&'static str> {
        let mut off = super::Measures::ALL.without(self.security.measures).names();
        if self.written_encryption == Some(false) {
            off.push("encryption");
        }
        off
    }
}
