//! The names of rules in a plan's steps and drift.

use std::fmt;

/// The kind of a rule, with which the rule's description begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum RuleLabel {
    #[default]
    Firewall,
    Acl,
    SecurityGroup,
    Egress,
    PortForwarding,
    LoadBalancer,
}

impl RuleLabel {
    /// Describes a rule of this kind.
    pub(crate) fn describe(self, details: impl fmt::Display) -> String {
        let name = match self {
            Self::Firewall => "firewall rule",
            Self::Acl => "ACL rule",
            Self::SecurityGroup => "security group rule",
            Self::Egress => "egress rule",
            Self::PortForwarding => "port forwarding rule",
            Self::LoadBalancer => "load balancer rule",
        };
        format!("{name} {details}")
    }
}
