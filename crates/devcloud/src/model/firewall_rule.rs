//! Firewall rules: traffic that may reach a public address, and traffic that may or may not leave a network.

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Key, PortRange, entity};
use crate::driver;

/// A firewall rule of either direction.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FirewallRule {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) account: Uuid,
    pub(crate) network: Uuid,
    pub(crate) direction: Direction,
    /// Public address of an ingress rule.
    pub(crate) address: Option<Uuid>,
    pub(crate) matcher: Matcher,
    /// Source ranges of the traffic.
    pub(crate) sources: Vec<Ipv4Net>,
    /// Destinations of an egress rule; empty means all.
    pub(crate) destinations: Vec<Ipv4Net>,
    pub(crate) state: RuleState,
    /// Port forwarding rule or load balancer rule that this rule was created for.
    pub(crate) opened_for: Option<Uuid>,
}

/// Direction of the traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Direction {
    Ingress,
    Egress,
}

impl Direction {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Ingress => "Ingress",
            Self::Egress => "Egress",
        }
    }
}

/// Protocol and ports of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Matcher {
    /// TCP; `None` means all ports.
    Tcp(Option<PortRange>),
    Udp(Option<PortRange>),
    /// ICMP type and code; `-1` means any.
    Icmp {
        kind: i16,
        code: i16,
    },
    /// Every protocol; egress only.
    All,
}

/// State of a rule of any kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum RuleState {
    /// Stored; the job has not started.
    Staged,
    /// Being added to the router.
    Adding,
    /// Active, or active as soon as there is a router.
    Active,
    /// Being removed from the router.
    Revoked,
}

impl RuleState {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Staged => "Staged",
            Self::Adding => "Add",
            Self::Active => "Active",
            Self::Revoked => "Deleting",
        }
    }

    /// Returns true if the router must apply the rule.
    pub(crate) fn is_programmed(self) -> bool {
        matches!(self, Self::Adding | Self::Active)
    }
}

impl Matcher {
    pub(crate) fn protocol(self) -> &'static str {
        match self {
            Self::Tcp(_) => "tcp",
            Self::Udp(_) => "udp",
            Self::Icmp { .. } => "icmp",
            Self::All => "all",
        }
    }

    pub(crate) fn ports(self) -> Option<PortRange> {
        match self {
            Self::Tcp(ports) | Self::Udp(ports) => ports,
            Self::Icmp { .. } | Self::All => None,
        }
    }

    pub(crate) fn icmp(self) -> Option<(i16, i16)> {
        match self {
            Self::Icmp { kind, code } => Some((kind, code)),
            _ => None,
        }
    }

    pub(super) fn driver_protocol(self) -> driver::Protocol {
        match self {
            Self::Tcp(_) => driver::Protocol::Tcp,
            Self::Udp(_) => driver::Protocol::Udp,
            Self::Icmp { .. } => driver::Protocol::Icmp,
            Self::All => driver::Protocol::All,
        }
    }
}

/// Conflict of a new firewall rule with an existing one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RuleConflict {
    /// Both include these ports.
    Ports(PortRange),
    /// Both include all ports of the protocol, or all traffic.
    Everything,
    /// Both have the same ICMP type and code.
    Icmp,
}

/// Returns true if both lists contain a common range, or both are empty. Like the real server, it ignores
/// ranges that only overlap.
pub(crate) fn share_a_range(one: &[Ipv4Net], other: &[Ipv4Net]) -> bool {
    (one.is_empty() && other.is_empty()) || one.iter().any(|range| other.contains(range))
}

impl FirewallRule {
    /// Returns the conflict of the new rule `self` with `old`: the same protocol, a common source and common
    /// ports.
    ///
    /// A rule without ports doesn't conflict with one that has ports, as on the real server.
    pub(crate) fn conflict_with(&self, old: &Self) -> Option<RuleConflict> {
        let same_place = self.direction == old.direction
            && match self.direction {
                Direction::Ingress => self.address == old.address,
                Direction::Egress => self.network == old.network,
            };
        let meet = share_a_range(&self.sources, &old.sources)
            && share_a_range(&self.destinations, &old.destinations);
        if !same_place || !meet || old.state == RuleState::Revoked {
            return None;
        }
        match (self.matcher, old.matcher) {
            (Matcher::Icmp { kind, code }, Matcher::Icmp { kind: old_kind, code: old_code }) => {
                (kind == old_kind && code == old_code).then_some(RuleConflict::Icmp)
            }
            (new, old) if new.protocol() == old.protocol() => match (new.ports(), old.ports()) {
                (Some(new), Some(old)) => new.overlaps(old).then_some(RuleConflict::Ports(old)),
                (None, None) => Some(RuleConflict::Everything),
                _ => None,
            },
            _ => None,
        }
    }
}

entity!(FirewallRule, "firewall rule", keys: |rule| vec![Key::of(rule.network)]);

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn rule(first: u16, last: u16, source: &str) -> FirewallRule {
        FirewallRule {
            number: 1,
            id: Uuid::nil(),
            account: Uuid::nil(),
            network: Uuid::nil(),
            direction: Direction::Ingress,
            address: Some(Uuid::nil()),
            matcher: Matcher::Tcp(PortRange::new(first, last)),
            sources: vec![source.parse().expect("a range")],
            destinations: Vec::new(),
            state: RuleState::Active,
            opened_for: None,
        }
    }

    proptest! {
        #[test]
        fn rules_conflict_if_ports_and_sources_overlap(a in 1_u16..500, b in 0_u16..50, c in 1_u16..500, d in 0_u16..50) {
            let one = rule(a, a + b, "10.0.0.0/8");
            let other = rule(c, c + d, "10.0.0.0/8");
            let meet = a <= c + d && c <= a + b;
            prop_assert_eq!(one.conflict_with(&other).is_some(), meet);
            prop_assert_eq!(other.conflict_with(&one).is_some(), meet);
            prop_assert_eq!(one.conflict_with(&rule(c, c + d, "192.168.0.0/16")), None);
        }
    }

    #[test]
    fn egress_rules_with_and_without_destinations_do_not_conflict() {
        let anywhere = FirewallRule { direction: Direction::Egress, ..rule(443, 443, "172.16.0.0/24") };
        let somewhere =
            FirewallRule { destinations: vec!["192.0.2.0/24".parse().expect("a range")], ..anywhere.clone() };
        assert_eq!(somewhere.conflict_with(&anywhere), None);
        assert_eq!(anywhere.conflict_with(&somewhere), None);
        assert!(anywhere.conflict_with(&anywhere).is_some() && somewhere.conflict_with(&somewhere).is_some());
    }

    #[test]
    fn a_revoked_rule_does_not_conflict() {
        let mut old = rule(22, 22, "0.0.0.0/0");
        old.state = RuleState::Revoked;
        assert_eq!(rule(22, 22, "0.0.0.0/0").conflict_with(&old), None);
    }

    #[test]
    fn rules_of_different_protocols_do_not_conflict() {
        let mut udp = rule(53, 53, "0.0.0.0/0");
        udp.matcher = Matcher::Udp(PortRange::new(53, 53));
        assert_eq!(rule(53, 53, "0.0.0.0/0").conflict_with(&udp), None);
    }
}
