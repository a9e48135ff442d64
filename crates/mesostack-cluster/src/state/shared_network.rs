//! A shared network, and what a cluster has there instead of tags on the network and rules on a public address.

use std::{collections::BTreeMap, net::Ipv4Addr};

use cloudstack::{Id, resource::SecurityGroup};
use ipnet::Ipv4Net;

/// The shared network that the cluster is in, or that its file names.
#[derive(Clone, Debug)]
pub(crate) struct SharedNetwork {
    pub(crate) id: Id,
    pub(crate) name: String,
    /// The range of the machines' addresses.
    pub(crate) range: Ipv4Net,
    /// True if security groups filter the network's traffic. Any other network ignores the groups of its machines.
    pub(crate) has_security_groups: bool,
    /// True if a neighbour can read the user-data of a new machine, which has its first host key.
    pub(crate) lets_neighbours_pose_as_nodes: bool,
    /// True if the network has no free address, or takes no machines of this account.
    pub(crate) is_full: bool,
    /// The cluster's security groups that exist.
    pub(crate) groups: BTreeMap<GroupUse, Id>,
    /// True if the group of the nodes has the rule for WireGuard between its members.
    pub(crate) admits_members: bool,
    /// The addresses of the cluster's machines, by the machines' ids.
    pub(crate) machine_addresses: BTreeMap<Id, Ipv4Addr>,
    /// The names of the nodes' machines that have other security groups than exactly the group of the nodes.
    pub(crate) machines_in_other_groups: Vec<String>,
}

/// The purpose of one of a cluster's security groups.
///
/// No group has both tags and rules, since CloudStack needs minutes to list such a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum GroupUse {
    /// The group has the cluster's tags, since users may not tag a shared network.
    Record,
    /// The group has the copy of these tags.
    Copy,
    /// The group has the nodes' machines as members, and the rules for them.
    Nodes,
}

impl GroupUse {
    pub(crate) const ALL: [Self; 3] = [Self::Record, Self::Copy, Self::Nodes];
    /// The start of the names of all clusters' groups.
    pub(crate) const PREFIX: &str = "mesostack-";

    /// Returns the group's name. Groups have no zone, so the name has the network's id.
    pub(crate) fn name(self, cluster: &str, network: &Id) -> String {
        let word = match self {
            Self::Record => "record",
            Self::Copy => "copy",
            Self::Nodes => "nodes",
        };
        format!("{}{cluster}-{network}-{word}", Self::PREFIX)
    }

    /// Finds the cluster's group that has this purpose in this network.
    pub(crate) fn find<'a>(
        self,
        groups: &'a [SecurityGroup],
        cluster: &str,
        network: &Id,
    ) -> Option<&'a SecurityGroup> {
        let name = self.name(cluster, network);
        groups.iter().find(|group| group.name == name)
    }

    /// Returns the cluster in the name of a group that has this purpose in this network.
    pub(crate) fn cluster_in<'a>(self, name: &'a str, network: &Id) -> Option<&'a str> {
        let without_cluster = self.name("", network);
        name.strip_prefix(Self::PREFIX)?.strip_suffix(without_cluster.strip_prefix(Self::PREFIX)?)
    }
}
