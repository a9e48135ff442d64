//! Nodes of a cluster and their names: `master-1`, `agent-12`.

use std::{fmt, net::Ipv4Addr, str::FromStr};

use serde::{Serialize, Serializer};

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Runs ZooKeeper, a Mesos master, Marathon and the HAProxy gateway.
    Master,
    /// Runs a Mesos agent.
    Agent,
}

impl Role {
    pub const ALL: [Self; 2] = [Self::Master, Self::Agent];

    pub fn name(self) -> &'static str {
        match self {
            Self::Master => "master",
            Self::Agent => "agent",
        }
    }
}

/// A node of the cluster. Nodes are numbered from 1 within each role.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize)]
pub struct Node {
    /// Role.
    pub role: Role,
    /// Number within the role, from 1.
    pub number: u16,
    /// Address in `network.range`.
    pub address: Ipv4Addr,
    /// Forwarded SSH port on the public address. `None` for an agent that is reached through the masters, and in a shared network.
    pub ssh_port: Option<u16>,
    /// Name of an agent's group in the file. `None` for masters and for agents without a group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
}

impl Node {
    /// Returns the name within the cluster: `master-1`, `agent-12`.
    pub fn name(&self) -> String {
        NodeName { role: self.role, number: self.number }.to_string()
    }

    /// Returns this node as a member of a group.
    pub fn in_group(self, group: Option<&str>) -> Self {
        Self { group: group.map(str::to_owned), ..self }
    }
}

/// The name of a node within its cluster: its role and its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct NodeName {
    /// Role.
    pub role: Role,
    /// Number within the role, from 1.
    pub number: u16,
}

impl NodeName {
    pub fn master(number: u16) -> Self {
        Self { role: Role::Master, number }
    }

    pub fn agent(number: u16) -> Self {
        Self { role: Role::Agent, number }
    }
}

impl From<&Node> for NodeName {
    fn from(node: &Node) -> Self {
        Self { role: node.role, number: node.number }
    }
}

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.role.name(), self.number)
    }
}

impl Serialize for NodeName {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A text that is not the name of a node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a node name; node names are master-1, agent-1 and so on")]
pub struct InvalidNodeName(String);

impl FromStr for NodeName {
    type Err = InvalidNodeName;

    /// Accepts only the form that [`Display`](fmt::Display) writes: no leading zeros, no number 0.
    fn from_str(text: &str) -> Result<Self, InvalidNodeName> {
        let invalid = || InvalidNodeName(text.to_owned());
        let (role_name, number) = text.split_once('-').ok_or_else(invalid)?;
        let role = Role::ALL.into_iter().find(|role| role.name() == role_name).ok_or_else(invalid)?;
        let parsed = number.parse().ok().filter(|parsed: &u16| *parsed > 0 && parsed.to_string() == number);
        Ok(Self { role, number: parsed.ok_or_else(invalid)? })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn other_spellings_of_a_node_name_are_rejected() {
        for text in
            ["", "agent", "agent-", "agent-0", "agent-01", "agent-+1", "agent-65536", "Agent-1", "master-1 "]
        {
            assert!(text.parse::<NodeName>().is_err(), "{text}");
        }
    }

    proptest! {
        #[test]
        fn a_written_node_name_is_parsed_back(number in 1u16.., master in any::<bool>()) {
            let name = NodeName { role: if master { Role::Master } else { Role::Agent }, number };
            prop_assert_eq!(name.to_string().parse(), Ok(name));
        }
    }
}
