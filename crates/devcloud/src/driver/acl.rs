//! Rules for the traffic of a tier of a VPC.

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};

use super::Ports;

/// Rules of a tier's ACL list. In each direction, the first rule that matches a new connection decides.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acl {
    /// Rules for connections that the router forwards to guests; other such connections are dropped. The rules see the
    /// guest's port, and do not apply to load balancer rules.
    pub ingress: Vec<AclRule>,
    /// Rules for connections from guests to addresses outside of the tier; other such connections pass.
    pub egress: Vec<AclRule>,
}

/// A rule of an ACL list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AclRule {
    /// True if the rule allows the traffic, false if the rule drops it.
    pub allows: bool,
    /// Number of the IP protocol, such as 6 for TCP; `None` means all.
    pub protocol: Option<u8>,
    /// Destination ports; `None` means all.
    pub ports: Option<Ports>,
    /// ICMP type and code; `-1` or `None` means any.
    pub icmp: Option<(i16, i16)>,
    /// Sources of incoming traffic, or destinations of outgoing traffic; empty means all.
    pub peers: Vec<Ipv4Net>,
}
