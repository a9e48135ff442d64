//! The error of the work on nodes.

use std::time::Duration;

use super::endpoint::NodeEndpoint;
use crate::data::roles::RoleConflict;

/// Error of connecting to, configuring or checking a node.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The connection failed, or an operation over it.
    #[error("{node}: {source}")]
    Remote {
        /// Short name of the node.
        node: String,
        source: remote::Error,
    },
    /// The node is reached through the masters, and there is none.
    #[error(
        "{node} is reached through a master, and there is none; `mesostack apply` creates missing machines"
    )]
    NoMaster {
        /// Short name of the node.
        node: String,
    },
    /// A node in a shared network has no virtual machine, and so no address.
    #[error("{node} has no virtual machine; `mesostack apply` creates missing machines")]
    NoMachine {
        /// Short name of the node.
        node: String,
    },
    /// The node's virtual machine is simulated.
    #[error("the virtual machine of {node} is simulated: there is nothing to connect to")]
    Simulated {
        /// Short name of the node.
        node: String,
    },
    /// The node was reached, but did not become healthy in time.
    #[error(
        "{node} did not become healthy within {} s; still waiting for {lacks}; see `mesostack ssh {node} -- \
         journalctl -b`", .waited.as_secs()
    )]
    Unhealthy {
        /// Short name of the node.
        node: String,
        /// Waiting time.
        waited: Duration,
        /// Missing condition.
        lacks: String,
    },
    /// A master's answer about the secrets of teams cannot be read.
    #[error(
        "{node}: the answer of the service team-secrets cannot be read; `mesostack apply` gives the node this version's programs"
    )]
    TeamSecrets {
        /// Short name of the node.
        node: String,
    },
    /// Marathon does not answer, or refuses a request.
    #[error(
        "the roles of Marathon's applications could not be checked or changed: {why}; run the command again when `mesostack status` is healthy"
    )]
    Marathon {
        /// The reason.
        why: String,
    },
    /// The leading master could not be told that an agent's machine has ended.
    #[error("{node} could not be removed from Mesos: {why}; run the command again when a master leads")]
    NotRemoved {
        /// Short name of the node.
        node: String,
        /// The reason.
        why: String,
    },
    /// ZooKeeper refuses a request, or does not serve.
    #[error(
        "{node}: the data in ZooKeeper could not be changed: {why}; run the command again when `mesostack status` is healthy"
    )]
    ZooKeeper {
        /// Short name of the master.
        node: String,
        /// The reason.
        why: String,
    },
    /// WireGuard's program on the node has printed something else than keys.
    #[error(
        "{node} has printed no public key for WireGuard; `mesostack replace {node}` gives the node a new machine"
    )]
    NoPublicKey {
        /// Short name of the node.
        node: String,
    },
    /// A node's sshd runs with another host key than its settings name.
    #[error(
        "{node} got no new host key, since its sshd runs with another key than its settings name; undo the last change to sshd's \
         settings and keys on the node, or run `mesostack replace {node}`"
    )]
    OtherHostKeyInSettings {
        /// Short name of the node.
        node: String,
    },
    /// Marathon has definitions that its role does not allow.
    #[error("{0}; {help}", help = RoleConflict::HELP)]
    Role(RoleConflict),
    /// A fake of `Nodes` in a test lacks the method with this name.
    #[error("a request was not sent to the nodes, since their connection lacks `Nodes::{0}`")]
    NotImplemented(&'static str),
}

impl Error {
    pub(crate) fn marathon(why: impl ToString) -> Self {
        Self::Marathon { why: why.to_string() }
    }

    pub fn zookeeper(at: &NodeEndpoint, why: impl std::fmt::Display) -> Self {
        Self::ZooKeeper { node: at.node.name(), why: why.to_string() }
    }

    /// Returns true if nothing answered, as behind a firewall.
    pub fn may_be_blocked(&self) -> bool {
        let Self::Remote { source, .. } = self else { return false };
        source.may_be_blocked()
    }

    /// Returns true if the node has accepted a connection, and the time ran out afterwards.
    pub fn is_slow(&self) -> bool {
        matches!(self, Self::Remote { source, .. } if source.is_slow())
    }

    /// Returns true if the node refused our SSH key.
    pub fn is_key_refused(&self) -> bool {
        matches!(self, Self::Remote { source, .. } if source.is_key_refused())
    }
}

impl NodeEndpoint {
    /// Returns a function that names this node in an error of its connection.
    pub(crate) fn error(&self) -> impl Fn(remote::Error) -> Error {
        |source| Error::Remote { node: self.node.name(), source }
    }
}
