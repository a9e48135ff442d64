//! Tags: keys and values of resources. A key occurs at most once on each resource.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::entity;

/// All tags of one resource. The id of this entity is that of the resource.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct TagSet {
    pub(crate) number: u64,
    pub(crate) resource: Uuid,
    pub(crate) kind: TaggedKind,
    pub(crate) account: Uuid,
    /// Keys and values, in the order in which they were added.
    pub(crate) tags: Vec<(String, String)>,
}

entity!(TagSet, "tags", id: resource);

/// Types of resources that can have tags.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum TaggedKind {
    UserVm,
    Template,
    Iso,
    Volume,
    Snapshot,
    SnapshotPolicy,
    Network,
    Nic,
    LoadBalancer,
    PortForwardingRule,
    FirewallRule,
    PublicIpAddress,
    Project,
    Account,
    User,
    Vpc,
    NetworkAcl,
    SecurityGroup,
    SecurityGroupRule,
}

impl TaggedKind {
    const ALL: [Self; 19] = [
        Self::UserVm,
        Self::Template,
        Self::Iso,
        Self::Volume,
        Self::Snapshot,
        Self::SnapshotPolicy,
        Self::Network,
        Self::Nic,
        Self::LoadBalancer,
        Self::PortForwardingRule,
        Self::FirewallRule,
        Self::PublicIpAddress,
        Self::Project,
        Self::Account,
        Self::User,
        Self::Vpc,
        Self::NetworkAcl,
        Self::SecurityGroup,
        Self::SecurityGroupRule,
    ];

    /// Returns the name in the API.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::UserVm => "UserVm",
            Self::Template => "Template",
            Self::Iso => "ISO",
            Self::Volume => "Volume",
            Self::Snapshot => "Snapshot",
            Self::SnapshotPolicy => "SnapshotPolicy",
            Self::Network => "Network",
            Self::Nic => "Nic",
            Self::LoadBalancer => "LoadBalancer",
            Self::PortForwardingRule => "PortForwardingRule",
            Self::FirewallRule => "FirewallRule",
            Self::PublicIpAddress => "PublicIpAddress",
            Self::Project => "Project",
            Self::Account => "Account",
            Self::User => "User",
            Self::Vpc => "Vpc",
            Self::NetworkAcl => "NetworkACL",
            Self::SecurityGroup => "SecurityGroup",
            Self::SecurityGroupRule => "SecurityGroupRule",
        }
    }

    /// Finds a type by name; case is ignored.
    pub(crate) fn of(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name().eq_ignore_ascii_case(name))
    }
}
