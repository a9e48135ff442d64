//! The names of rules in a plan's steps and drift.

use std::fmt;

/// The kind of a rule, with which the rule's description begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RuleLabel {
    Firewall,
    Acl,
    Egress,
    PortForwarding,
    LoadBalancer,
}

impl RuleLabel {
    pub(crate) const ALL: [Self; 5] =
        [Self::Firewall, Self::Acl, Self::Egress, Self::PortForwarding, Self::LoadBalancer];

    /// Returns the label of the rules that open ports.
    pub(crate) fn of_firewall(is_acl: bool) -> Self {
        if is_acl { Self::Acl } else { Self::Firewall }
    }

    /// Describes a rule of this kind.
    pub(crate) fn describe(self, details: impl fmt::Display) -> String {
        let name = match self {
            Self::Firewall => "firewall rule",
            Self::Acl => "ACL rule",
            Self::Egress => "egress rule",
            Self::PortForwarding => "port forwarding rule",
            Self::LoadBalancer => "load balancer rule",
        };
        format!("{name} {details}")
    }
}
