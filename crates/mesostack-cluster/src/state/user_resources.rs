//! The resources of the user around a cluster that is in a VPC or in an existing network. No plan changes them.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use cloudstack::Id;

use super::{Network, Obstacle, ResourceRef};

/// The user's VPC, network and machines. A cluster in an isolated network of its own has only the facts about its router, and remarks.
#[derive(Clone, Debug, Default)]
pub struct UserResources {
    /// The existing network that the file names, while the cluster is not in it.
    pub network: Option<Network>,
    /// The VPC that the file names.
    pub vpc: Option<ResourceRef>,
    /// True if the network or its VPC has no source NAT address. The next address would become that address.
    pub lacks_source_nat: bool,
    /// True if the load balancer of the network, or of its offering, is known to lack the protocol `tcp-proxy`.
    pub lacks_tcp_proxy: bool,
    /// True if the network has two routers. Their addresses are not among `taken_addresses`, since users may not list them.
    pub has_redundant_routers: bool,
    /// The addresses that others have in the network, each with the name of its holder.
    pub taken_addresses: BTreeMap<Ipv4Addr, String>,
    /// The names of the machines of others in the network, in lower case.
    pub machine_names: BTreeSet<String>,
    /// The public ports of the cluster's address on which others have rules, each with the rule's machine or name.
    pub taken_ports: BTreeMap<u16, String>,
    /// The reasons why the cluster cannot be there.
    pub problems: Vec<Obstacle>,
    /// The rules of others that restrict the cluster.
    pub remarks: Vec<String>,
}

/// The place of a network that is a tier of a VPC.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tier {
    pub vpc: ResourceRef,
    /// The ACL list; none if the tier has no list, and so accepts nothing from outside.
    pub acl_list: Option<Id>,
}
