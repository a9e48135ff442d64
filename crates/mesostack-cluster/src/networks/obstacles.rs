//! The obstacles and remarks about networks, with their texts.

use ipnet::Ipv4Net;

use crate::state::{Obstacle, open_ports::join_ranges};

const CANNOT_MOVE: &str = "a cluster cannot move to another network";
const FORWARDS_LACK_SOURCES: &str = "cannot enforce `access.allow` in this tier: port forwarding rules have \
    a list of sources only from 4.19.2 and 4.20.1";
const RESTRICT_EGRESS: &str = "do not let all traffic out, and mesostack does not change them. Nodes need a \
    time server, and tasks need the servers from which they fetch files and images";

/// Advises a free range of the VPC, if the VPC has such a range.
fn range_help(free: Option<Ipv4Net>) -> String {
    match free {
        Some(free) => format!("write `range = \"{free}\"` into [network]"),
        None => "the VPC has no free range of this size: choose a smaller range, or another VPC".to_owned(),
    }
}

/// The kind of network that a cluster is in, while the file asks for another kind.
#[derive(Debug, thiserror::Error)]
pub(super) enum MoveObstacle<'a> {
    #[error("cluster {cluster} is in network {network}, which existed before the cluster")]
    Existing { cluster: &'a str, network: &'a str },
    #[error("cluster {cluster} is in network {network}, which belongs to the cluster")]
    Own { cluster: &'a str, network: &'a str },
    #[error("cluster {cluster} is in network {network}, which is in no VPC")]
    Isolated { cluster: &'a str, network: &'a str },
    #[error("cluster {cluster} is in network {network}, which is a tier of the VPC {vpc}")]
    Tier { cluster: &'a str, network: &'a str, vpc: &'a str },
}

impl MoveObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::Existing { .. } | Self::Own { .. } => "network.existing",
            Self::Isolated { .. } | Self::Tier { .. } => "network.vpc",
        }
    }

    fn help(&self) -> String {
        match self {
            Self::Existing { .. } => format!("{CANNOT_MOVE}: write `existing = true` in [network]"),
            Self::Own { .. } => format!("{CANNOT_MOVE}: remove `existing` in [network]"),
            Self::Isolated { .. } => format!("{CANNOT_MOVE}: remove `vpc` in [network]"),
            Self::Tier { vpc, .. } => {
                format!("{CANNOT_MOVE}: write `vpc = {}` in [network]", toml::Value::from(*vpc))
            }
        }
    }
}

impl From<MoveObstacle<'_>> for Obstacle {
    fn from(obstacle: MoveObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}

/// The reason why a tier would not let in exactly the networks that the file allows.
#[derive(Debug, thiserror::Error)]
pub(super) enum AccessObstacle<'a> {
    #[error(
        "CloudStack {version} cannot enforce `{path}` in a VPC: ACL lists do not guard load balancer \
         rules, and these rules have a list of sources only from 4.18"
    )]
    BalancerWithoutSources { version: &'a str, path: &'a str },
    #[error("CloudStack {version} {FORWARDS_LACK_SOURCES}")]
    ForwardsWithoutSources { version: &'a str },
    #[error("CloudStack {version} {FORWARDS_LACK_SOURCES}")]
    BuildForwardsWithoutSources { version: &'a str },
    #[error(
        "the ACL list of the tier does not let SSH in from {}, and mesostack does not change that list",
        join_ranges(.restricted)
    )]
    SshDenied { restricted: Vec<Ipv4Net> },
}

impl AccessObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::BalancerWithoutSources { path, .. } => path,
            Self::ForwardsWithoutSources { .. }
            | Self::BuildForwardsWithoutSources { .. }
            | Self::SshDenied { .. } => "access.allow",
        }
    }

    fn help(&self) -> String {
        match self {
            Self::BalancerWithoutSources { .. } => "use an isolated network".to_owned(),
            Self::ForwardsWithoutSources { .. } => {
                "let mesostack create a tier with an ACL list of its own: set `network.vpc` without \
                 `network.existing`"
                    .to_owned()
            }
            Self::BuildForwardsWithoutSources { .. } => {
                "build with `image.access = \"none\"`, or name an isolated network in `image.network`"
                    .to_owned()
            }
            Self::SshDenied { restricted } => format!(
                "add a rule that allows incoming TCP port 22 from {}. A tier with default_deny, or \
                 without an ACL list, needs another list first",
                join_ranges(restricted)
            ),
        }
    }
}

impl From<AccessObstacle<'_>> for Obstacle {
    fn from(obstacle: AccessObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}

/// A restriction by rules of the user, which mesostack does not change.
#[derive(Debug, thiserror::Error)]
pub(super) enum AccessRemark {
    #[error("the network's egress rules {RESTRICT_EGRESS}")]
    EgressRules,
    #[error("the rules of the tier's ACL list {RESTRICT_EGRESS}")]
    EgressOfAclList,
    #[error("the ACL list of the tier does not let SSH in from all of {}", join_ranges(.restricted))]
    SshPartlyDenied { restricted: Vec<Ipv4Net> },
}

/// The reason why a VPC cannot have the file's network as a tier.
#[derive(Debug, thiserror::Error)]
pub(super) enum VpcObstacle<'a> {
    #[error("the VPC {vpc} is not enabled")]
    NotEnabled { vpc: &'a str },
    #[error("{wanted} is outside of {whole}, the range of the VPC {vpc}")]
    RangeOutside { wanted: Ipv4Net, vpc: &'a str, whole: Ipv4Net, free: Option<Ipv4Net> },
    #[error("{wanted} overlaps {range}, the range of the tier {tier}")]
    RangeOverlaps { wanted: Ipv4Net, tier: &'a str, range: Ipv4Net, free: Option<Ipv4Net> },
    #[error("the VPC {vpc} lacks {}", .lacking.join(", "))]
    LacksServices { vpc: &'a str, lacking: Vec<&'static str> },
    #[error(
        "the tier {tier} has load balancing with another offering, and CloudStack allows only one such \
         offering in a VPC"
    )]
    OtherBalancingOffering { tier: &'a str, offering: &'a str },
}

impl VpcObstacle<'_> {
    fn key(&self) -> &str {
        match self {
            Self::NotEnabled { .. } | Self::LacksServices { .. } => "network.vpc",
            Self::RangeOutside { .. } | Self::RangeOverlaps { .. } => "network.range",
            Self::OtherBalancingOffering { .. } => "network.offering",
        }
    }

    fn help(&self) -> String {
        match self {
            Self::NotEnabled { .. } => {
                "CloudStack disables a VPC while it is deleted: choose another VPC".to_owned()
            }
            Self::RangeOutside { free, .. } | Self::RangeOverlaps { free, .. } => range_help(*free),
            Self::LacksServices { .. } => "choose a VPC with another offering".to_owned(),
            Self::OtherBalancingOffering { offering, .. } => {
                format!("write `offering = {}` into [network]", toml::Value::from(*offering))
            }
        }
    }
}

impl From<VpcObstacle<'_>> for Obstacle {
    fn from(obstacle: VpcObstacle<'_>) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}
