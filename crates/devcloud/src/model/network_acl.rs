//! ACL lists and their rules: the traffic that may enter and leave a tier of a VPC.

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Direction, Key, Model, PortRange, RuleState, entity};
use crate::driver;

/// An ACL list.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct AclList {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    /// Id of the VPC; `None` for `default_allow` and `default_deny`, which all VPCs can use.
    pub(crate) vpc: Option<Uuid>,
    pub(crate) name: String,
    pub(crate) description: Option<String>,
}

entity!(AclList, "network acl list");

/// A rule of an ACL list.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct AclRule {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    pub(crate) list: Uuid,
    /// Place in the list, from 1. The API calls it `number`.
    pub(crate) place: i64,
    pub(crate) allows: bool,
    pub(crate) direction: Direction,
    /// Name or number of the protocol, as the call spelled it.
    pub(crate) protocol: String,
    pub(crate) ports: Option<PortRange>,
    pub(crate) icmp_type: Option<i16>,
    pub(crate) icmp_code: Option<i16>,
    /// Ranges of IPv4 or IPv6, as the call spelled them; empty means all addresses.
    pub(crate) ranges: Vec<String>,
    pub(crate) reason: Option<String>,
    pub(crate) state: RuleState,
}

entity!(AclRule, "network acl rule", keys: |rule| vec![Key::of(rule.list)]);

impl AclRule {
    /// Number of ICMP among the IP protocols.
    pub(crate) const ICMP: u8 = 1;

    /// Returns an active rule that allows all incoming traffic.
    pub(crate) fn allowing_all(number: u64, id: Uuid, list: Uuid, place: i64) -> Self {
        Self {
            number,
            id,
            list,
            place,
            allows: true,
            direction: Direction::Ingress,
            protocol: "all".to_owned(),
            ports: None,
            icmp_type: None,
            icmp_code: None,
            ranges: Vec::new(),
            reason: None,
            state: RuleState::Active,
        }
    }

    /// Returns the number of the rule's IP protocol; `None` for `all` and for an unknown name.
    pub(crate) fn protocol_number(&self) -> Option<u8> {
        match self.protocol.to_lowercase().as_str() {
            "icmp" => Some(Self::ICMP),
            "tcp" => Some(6),
            "udp" => Some(17),
            other => other.parse().ok(),
        }
    }

    /// Returns the rule for the driver; `None` if the rule has only ranges of IPv6.
    fn for_driver(&self) -> Option<driver::AclRule> {
        let peers: Vec<Ipv4Net> = self.ranges.iter().filter_map(|range| range.parse().ok()).collect();
        (self.ranges.is_empty() || !peers.is_empty()).then(|| driver::AclRule {
            allows: self.allows,
            protocol: self.protocol_number(),
            ports: self.ports.map(Into::into),
            icmp: self.icmp_type.map(|kind| (kind, self.icmp_code.unwrap_or(-1))),
            peers,
        })
    }
}

impl Model {
    /// Returns the account that owns an ACL list; `None` for a list that all VPCs can use.
    pub(crate) fn owner_of_acl_list(&self, list: Uuid) -> Option<Uuid> {
        Some(self.vpcs.get(self.acl_lists.get(list)?.vpc?)?.account)
    }

    /// Returns the rules of an ACL list, in the order of their creation.
    pub(crate) fn acl_rules_of(&self, list: Uuid) -> impl Iterator<Item = &AclRule> {
        self.acl_rules.with_key(Key::of(list)).filter(move |rule| rule.list == list)
    }

    /// Returns the ids of the tiers that have an ACL list.
    pub(crate) fn tiers_with(&self, list: Uuid) -> Vec<Uuid> {
        self.networks.ids_where(|network| network.acl == Some(list))
    }

    /// Removes an ACL list with its rules.
    pub(crate) fn remove_acl_list(&mut self, list: Uuid) {
        let rules = self.acl_rules.remove_all(|rule| rule.list == list);
        self.untag(rules);
        self.acl_lists.remove(list);
    }

    /// Returns the rules for the router of a tier that has this list, or no list.
    pub(super) fn driver_acl(&self, list: Option<Uuid>) -> driver::Acl {
        let mut rules: Vec<&AclRule> = list.into_iter().flat_map(|list| self.acl_rules_of(list)).collect();
        rules.retain(|rule| rule.state.is_programmed());
        rules.sort_by_key(|rule| rule.place);
        let of = |direction| {
            rules
                .iter()
                .filter(|rule| rule.direction == direction)
                .filter_map(|rule| rule.for_driver())
                .collect()
        };
        driver::Acl { ingress: of(Direction::Ingress), egress: of(Direction::Egress) }
    }
}
