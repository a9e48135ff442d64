//! Traffic that security groups let through in a shared network.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use ipnet::IpNet;
use uuid::Uuid;

use super::{MacAddress, Ports};

/// The machines of a network with security groups, and the rules of their groups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filters {
    /// Machines, running or not. Other machines can neither send nor receive.
    pub machines: Vec<FilteredMachine>,
    /// Rules by the id of their group.
    pub groups: BTreeMap<Uuid, GroupRules>,
}

/// Interface of a machine in a network with security groups. The machine may send only from its own addresses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilteredMachine {
    /// Hardware address.
    pub mac: MacAddress,
    /// Address in the guest range.
    pub address: Ipv4Addr,
    /// Further addresses.
    pub secondary: Vec<Ipv4Addr>,
    /// Ids of the machine's groups.
    pub groups: Vec<Uuid>,
}

/// Rules of one security group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupRules {
    /// Connections that members accept.
    pub ingress: Vec<GroupRule>,
    /// Connections that members may open. A machine whose groups have no such rule may open all.
    pub egress: Vec<GroupRule>,
}

/// Rule of a security group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupRule {
    /// Number of the protocol; `None` means all.
    pub protocol: Option<u8>,
    /// Destination ports; `None` means all, or that the protocol has none.
    pub ports: Option<Ports>,
    /// ICMP type and code; `-1` means any.
    pub icmp: Option<(i16, i16)>,
    /// Sources of an ingress rule, or destinations of an egress rule; empty means none.
    pub peers: Vec<IpNet>,
}
