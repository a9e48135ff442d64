//! Secret parts of a node's files. They are added when the files are sent, so that plans and digests never contain them.

use std::{fmt, net::Ipv4Addr};

use mesostack_config::Role;

use crate::{data::zookeeper_servers::required_servers, protection::Protection};

/// Generation of the passwords that masters and Marathon have among themselves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MastersPasswords {
    pub(crate) generation: u32,
    /// Generation that made the newest ones. Those of later generations are the same.
    made_in: u32,
}

impl MastersPasswords {
    /// Returns the ones that clients use.
    pub(crate) fn used(protection: Protection) -> Self {
        Self { generation: protection.generation, made_in: protection.masters_generation }
    }
}

impl fmt::Display for MastersPasswords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.made_in {
            // Nodes of earlier releases have digests without them.
            1 => Ok(()),
            made_in if self.generation >= made_in => write!(f, " made in {made_in}"),
            made_in => write!(f, " made before {made_in}"),
        }
    }
}

/// Secret part of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecretPart {
    /// All secrets of the cluster.
    Everything { generations: Vec<u32> },
    /// Name and password of mesostack on this node.
    Operator { role: Role, generation: u32 },
    /// Principals that a master knows. `frameworks` is the number of changes to the logins of frameworks.
    Principals { generations: Vec<u32>, marathon: MastersPasswords, frameworks: u32 },
    /// Principal of an agent.
    Agent { generation: u32 },
    /// Operators that an agent accepts.
    AgentOperators { generations: Vec<u32> },
    /// Address of the masters' data in ZooKeeper.
    ZooKeeperUrl { servers: String, passwords: MastersPasswords },
    /// Owner of all data in ZooKeeper, as a line of a server's settings.
    ZooKeeperOwner(MastersPasswords),
    /// Lines of Marathon's environment.
    Marathon { servers: String, authenticates: bool, passwords: MastersPasswords },
    /// Passwords that the gateway accepts, and those that it uses.
    Gateway { generations: Vec<u32>, generation: u32 },
    /// Group of each login that the group filter serves, after this number of changes to the logins.
    LoginGroups { changes: u32 },
    /// The secrets of applications, after the change with this number.
    TaskSecrets { changes: u32 },
    /// Certificate of the gateway.
    Certificate { addresses: Vec<Ipv4Addr>, generation: u32 },
    /// Certificate of the gateway, which also has the user's names for the cluster.
    CertificateWithNames { addresses: Vec<Ipv4Addr>, names: Vec<String>, generation: u32 },
    /// Certificate of the ingress.
    IngressCertificate { address: Ipv4Addr, names: Vec<String>, generation: u32 },
}

impl SecretPart {
    /// Describes the secret for the node's digest: equal texts mean equal secrets.
    pub(crate) fn identity(&self) -> String {
        match self {
            Self::Principals { generations, marathon, frameworks: 0 } => {
                format!("Principals {{ generations: {generations:?} }}{marathon}")
            }
            Self::Principals { generations, marathon, frameworks } => {
                format!("Principals {{ generations: {generations:?}, frameworks: {frameworks} }}{marathon}")
            }
            Self::ZooKeeperUrl { servers, passwords } => {
                format!("ZooKeeperUrl {{ servers: {servers:?} }}{passwords}")
            }
            Self::ZooKeeperOwner(passwords) => format!("ZooKeeperOwner{passwords}"),
            Self::Marathon { servers, authenticates, passwords } => {
                format!("Marathon {{ servers: {servers:?}, authenticates: {authenticates} }}{passwords}")
            }
            other => format!("{other:?}"),
        }
    }

    /// Describes the secret as far as a change of it requires a restart.
    pub(super) fn restart_identity(&self) -> String {
        match self {
            Self::ZooKeeperUrl { servers, passwords } => {
                Self::ZooKeeperUrl { servers: required_servers(servers), passwords: *passwords }.identity()
            }
            other => other.identity(),
        }
    }
}
