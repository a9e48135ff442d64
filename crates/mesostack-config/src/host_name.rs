//! The host names of nodes, such as `shop-agent-2`: the name of the cluster, a hyphen, and the name of the node.
//!
//! No other module builds or cuts such a name.

use std::fmt;

use crate::{NodeName, Role};

/// The name of a node's machine, in the cloud and in Mesos.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HostName<'a> {
    pub cluster: &'a str,
    pub node: NodeName,
}

impl<'a> HostName<'a> {
    /// Parses the host name of a node of any cluster.
    pub fn parse(text: &'a str) -> Option<Self> {
        let (without_number, _) = text.rsplit_once('-')?;
        let (cluster, _) = without_number.rsplit_once('-')?;
        Some(Self { cluster, node: NodeName::of_host(cluster, text)? })
    }

    /// Returns the part of a machine's name after the name of the cluster, also if that part names no node.
    pub fn without_cluster(cluster: &str, machine: &'a str) -> Option<&'a str> {
        machine.strip_prefix(cluster)?.strip_prefix('-')
    }

    /// Returns the cluster in an agent's host name. The name can end with any text, since users name volumes too.
    pub fn cluster_of_agent(host_name: &'a str) -> Option<&'a str> {
        let separator = Self::prefix("", Role::Agent);
        let (cluster, _) = host_name.rsplit_once(&separator)?;
        Some(cluster)
    }

    /// Returns the text before the number in the host names of a role.
    pub fn prefix(cluster: &str, role: Role) -> String {
        format!("{cluster}-{}-", role.name())
    }
}

impl fmt::Display for HostName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.cluster, self.node)
    }
}

impl NodeName {
    /// Parses the host name of a node of this cluster.
    pub fn of_host(cluster: &str, host_name: &str) -> Option<Self> {
        HostName::without_cluster(cluster, host_name)?.parse().ok()
    }

    /// Returns the node's host name in this cluster.
    pub fn host_name(self, cluster: &str) -> String {
        HostName { cluster, node: self }.to_string()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_host_name_is_parsed_back_even_if_the_cluster_is_named_like_a_node(
            cluster in "[a-z]{1,4}(-agent|-master|-1){0,3}",
            number in 1u16..,
        ) {
            for node in [NodeName::master(number), NodeName::agent(number)] {
                let text = node.host_name(&cluster);
                prop_assert_eq!(HostName::parse(&text), Some(HostName { cluster: &cluster, node }));
                prop_assert_eq!(HostName::prefix(&cluster, node.role) + &number.to_string(), text.as_str());
                prop_assert_eq!(NodeName::of_host(&cluster[..cluster.len() - 1], &text), None);
            }
        }
    }
}
