//! Converts rules, with their protocols, ports and sources.

use std::{net::Ipv4Addr, ops::RangeInclusive};

use cloudstack::{
    Id,
    resource::{self, Protocol},
};
use ipnet::Ipv4Net;
use mesostack_config::Ingress;

use crate::state::{
    EgressRule, FirewallRule, LoadBalancerRule, OpenPortRange, PortForwardingRule, removed::is_being_removed,
};

/// Parses a list of IPv4 ranges. An address is a range of one, bits beyond the prefix are ignored, and
/// adjacent ranges are joined. An empty list means every address. Returns none if an entry is something else,
/// such as an IPv6 range.
pub(crate) fn parse_sources(list: &[String]) -> Option<Vec<Ipv4Net>> {
    if list.is_empty() {
        return Some(vec![EVERYWHERE]);
    }
    let sources = list.iter().map(|text| parse_source(text)).collect::<Option<Vec<Ipv4Net>>>()?;
    Some(Ipv4Net::aggregate(&sources))
}

fn parse_source(text: &str) -> Option<Ipv4Net> {
    let text = text.trim();
    text.parse().or_else(|_| text.parse().map(|address: Ipv4Addr| address.into())).ok()
}

pub(crate) const EVERYWHERE: Ipv4Net = Ipv4Net::new_assert(Ipv4Addr::UNSPECIFIED, 0);

/// Returns the protocol by name. Rules can also be created with its number.
pub(crate) fn protocol(protocol: &Protocol) -> Protocol {
    match protocol.as_str().trim() {
        "6" => Protocol::Tcp,
        "17" => Protocol::Udp,
        "1" => Protocol::Icmp,
        name => Protocol::from(name),
    }
}

pub(crate) fn port_range(first: Option<u16>, last: Option<u16>) -> RangeInclusive<u16> {
    match first {
        Some(first) => first..=last.unwrap_or(first),
        // A TCP rule without ports applies to every port.
        None => 1..=u16::MAX,
    }
}

/// Converts a firewall rule in any state.
pub(crate) fn firewall_rule(rule: resource::FirewallRule, ours: Option<&Id>) -> FirewallRule {
    let ports = port_range(rule.start_port, rule.end_port);
    let protocol = protocol(&rule.protocol);
    let sources = if protocol == Protocol::Tcp { parse_sources(&rule.cidr_list) } else { None };
    let opening = sources.map(|sources| OpenPortRange::new(*ports.start(), *ports.end(), sources));
    let text = match &opening {
        Some(opening) => opening.to_string(),
        None => format!("{protocol} from {}", rule.cidr_list.join(", ")),
    };
    FirewallRule {
        open_ports: if Some(&rule.ip_address_id) == ours { opening } else { None },
        listed_sources: rule.cidr_list.iter().filter_map(|text| parse_source(text)).collect(),
        id: rule.id,
        text,
    }
}

/// Converts a rule of a security group for incoming traffic.
pub(crate) fn group_rule(rule: &resource::SecurityGroupRule) -> FirewallRule {
    let ports = port_range(rule.start_port, rule.end_port);
    let protocol = protocol(&rule.protocol);
    let source = rule.cidr.as_deref().and_then(parse_source).map(|source| source.trunc());
    let tcp_source = source.filter(|_| protocol == Protocol::Tcp);
    let opening = tcp_source.map(|source| OpenPortRange::new(*ports.start(), *ports.end(), [source]));
    let text = match (&opening, &rule.security_group_name) {
        (Some(opening), _) => opening.to_string(),
        (None, Some(group)) => format!("{protocol} from the security group {group}"),
        (None, None) => format!("{protocol} from {}", rule.cidr.as_deref().unwrap_or_default()),
    };
    FirewallRule { id: rule.id.clone(), open_ports: opening, listed_sources: Vec::from_iter(source), text }
}

/// Converts an egress rule; none if it is being removed. CloudStack returns the source 0.0.0.0/0 as the guest
/// range, so both mean every guest.
pub(crate) fn egress_rule(rule: resource::EgressFirewallRule, guests: Ipv4Net) -> Option<EgressRule> {
    if is_being_removed(&rule.state) {
        return None;
    }
    let covers = |list: &[String], range: Ipv4Net| {
        parse_sources(list).is_some_and(|sources| sources.iter().any(|source| source.contains(&range)))
    };
    let protocol = protocol(&rule.protocol);
    let everywhere = covers(&rule.cidr_list, guests) && covers(&rule.dest_cidr_list, EVERYWHERE);
    let everything = protocol == Protocol::All && rule.start_port.is_none() && everywhere;
    let is_any = |number: Option<i32>| number.is_none_or(|number| number == -1);
    let ports = port_range(rule.start_port, rule.end_port);
    let has_all_ports = *ports.start() <= 1 && *ports.end() == u16::MAX;
    let whole_protocol = has_all_ports && is_any(rule.icmp_type) && is_any(rule.icmp_code);
    let text = format!("{protocol} from {}", rule.cidr_list.join(", "));
    let open_protocol = (everywhere && whole_protocol).then(|| protocol.as_str().to_ascii_lowercase());
    Some(EgressRule { id: rule.id, allows_all: everything, open_protocol, text })
}

/// Converts a port forwarding rule in any state.
pub(crate) fn port_forwarding_rule(rule: resource::PortForwardingRule) -> PortForwardingRule {
    PortForwardingRule {
        public_ports: (rule.public_port, rule.public_end_port.unwrap_or(rule.public_port)),
        private_port: rule.private_port,
        protocol: protocol(&rule.protocol).as_str().to_ascii_lowercase(),
        address: rule.ip_address_id,
        machine: rule.virtual_machine_id,
        sources: parse_sources(&rule.cidr_list).unwrap_or_default(),
        id: rule.id,
    }
}

pub(crate) fn load_balancer_rule(
    rule: resource::LoadBalancerRule,
    members: Vec<resource::VirtualMachine>,
) -> LoadBalancerRule {
    let needed = Ingress::protocol_for(rule.private_port);
    LoadBalancerRule {
        id: rule.id,
        address: rule.public_ip_id,
        public_port: rule.public_port,
        private_port: rule.private_port,
        // Older servers omit the protocol of TCP rules.
        is_tcp: rule
            .protocol
            .as_deref()
            .map(str::trim)
            .filter(|name| !name.is_empty())
            .unwrap_or("tcp")
            .eq_ignore_ascii_case(needed),
        sources: parse_sources(&rule.cidr_list).unwrap_or_default(),
        members: members.into_iter().map(|machine| machine.id).collect(),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::state::open_ports;

    const GUESTS: &str = "172.16.0.0/24";

    fn net(text: &str) -> Ipv4Net {
        text.parse().expect("a range")
    }

    fn egress(value: serde_json::Value) -> EgressRule {
        let rule = serde_json::from_value(value).expect("a rule");
        egress_rule(rule, net(GUESTS)).expect("one that stays")
    }

    /// Creates a firewall rule on the cluster's address, in the API's form.
    fn firewall(protocol: &str, ports: Option<(u16, u16)>, cidrs: &str) -> FirewallRule {
        let mut rule = json!({
            "id": "r", "protocol": protocol, "ipaddressid": "ours", "state": "Active", "cidrlist": cidrs
        });
        if let Some((first, last)) = ports {
            rule["startport"] = first.into();
            rule["endport"] = last.into();
        }
        let rule = serde_json::from_value(rule).expect("a rule");
        firewall_rule(rule, Some(&Id::from("ours")))
    }

    #[test]
    fn egress_rule_for_all_traffic_is_recognised_in_every_form() {
        for (protocol, from, to, everything) in [
            ("all", "172.16.0.0/24", "", true),
            ("ALL", "0.0.0.0/0", "0.0.0.0/0", true),
            ("all", "", "", true),
            ("all", "172.16.0.7/24", "", true),
            ("all", "172.16.0.128/25,172.16.0.0/25", "128.0.0.0/1, 0.0.0.0/1", true),
            ("all", "172.16.0.0/16", "", true),
            ("all", "172.16.0.0/25", "", false),
            ("all", "172.16.0.0/24", "10.0.0.0/8", false),
            ("all", "fd00::/8", "", false),
            ("tcp", "172.16.0.0/24", "", false),
            ("6", "172.16.0.0/24", "", false),
        ] {
            let rule = egress(json!({
                "id": "e", "protocol": protocol, "state": "Active", "cidrlist": from, "destcidrlist": to
            }));
            assert_eq!(rule.allows_all, everything, "{protocol} from {from} to {to}");
        }
    }

    #[test]
    fn firewall_rules_with_unsupported_parts_open_no_ports() {
        let rule = firewall("tcp", Some((5050, 5050)), "10.0.0.0/8,fd00::/8");
        assert_eq!((rule.open_ports, rule.text.as_str()), (None, "tcp from 10.0.0.0/8, fd00::/8"));
        let rule = firewall("17", Some((53, 53)), "10.0.0.0/8");
        assert_eq!((rule.open_ports, rule.text.as_str()), (None, "udp from 10.0.0.0/8"));
    }

    /// Writes the same range in another form.
    fn written(source: Ipv4Net, form: u8, host: u32) -> String {
        let within = source.addr().to_bits() | (host & source.hostmask().to_bits());
        match form {
            // The API's own form.
            0 => source.to_string(),
            // With bits beyond the prefix.
            1 => format!("{}/{}", Ipv4Addr::from(within), source.prefix_len()),
            // As two halves.
            2 if source.prefix_len() < 32 => {
                let halves = source.subnets(source.prefix_len() + 1).expect("two halves");
                halves.map(|half| half.to_string()).collect::<Vec<_>>().join(",")
            }
            // As an address.
            _ if source.prefix_len() == 32 => source.addr().to_string(),
            _ => source.to_string(),
        }
    }

    proptest! {
        /// The cluster's own rules are recognised in every form in which the cloud can return them.
        #[test]
        fn own_firewall_rules_are_recognised_in_every_form(
            ranges in prop::collection::btree_set((any::<u32>(), 0u8..=32), 1..5),
            forms in prop::collection::vec((0u8..4, any::<u32>()), 5),
            protocol in prop::sample::select(vec!["tcp", "TCP", "Tcp", "6"]),
            separator in prop::sample::select(vec![",", ", ", " "]),
            (first, more) in (1u16..60_000, 0u16..500),
            turn in 0usize..5,
        ) {
            let allowed = ranges.iter().map(|(address, prefix)| {
                Ipv4Net::new(Ipv4Addr::from(*address), *prefix).expect("a prefix").trunc()
            }).collect::<Vec<_>>();
            let wanted = [OpenPortRange::new(first, first + more, allowed.iter().copied())];
            let mut cidrs = allowed.iter().zip(&forms)
                .map(|(source, (form, host))| written(*source, *form, *host))
                .collect::<Vec<_>>();
            let turn = turn % cidrs.len();
            cidrs.rotate_left(turn);
            cidrs.push(cidrs[0].clone());
            let rule = firewall(protocol, Some((first, first + more)), &cidrs.join(separator));
            let present = [rule.open_ports.expect("an opening")];
            prop_assert_eq!(open_ports::missing(&wanted, &present), []);
            prop_assert!(open_ports::disallowed(&wanted, &present).is_empty());
            prop_assert!(open_ports::not_requested(&wanted, &present).is_empty());
            prop_assert_eq!(&present[0], &wanted[0]);
        }

        /// A list with unexpected text never opens more than it says.
        #[test]
        fn lists_of_ranges_with_any_text_are_parsed_safely(texts in prop::collection::vec("[0-9./: a-f]{0,20}", 1..4)) {
            if let Some(sources) = parse_sources(&texts) {
                prop_assert!(!sources.is_empty());
                prop_assert!(sources.iter().all(|source| *source == source.trunc()));
            }
        }
    }
}
