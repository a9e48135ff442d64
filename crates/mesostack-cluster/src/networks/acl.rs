//! The rules of a tier's ACL list, and the traffic that they let in and out.

use cloudstack::{
    Client, Error, Id,
    resource::{ListNetworkAcls, NetworkAcl, Protocol},
};
use ipnet::Ipv4Net;
use mesostack_node::SSH_PORT;

use super::{
    ListedRule,
    obstacles::{AccessObstacle, AccessRemark},
};
use crate::{
    convert,
    state::{AclRule, FirewallRule, Obstacle, OpenPortRange},
};

/// Lists the rules of an ACL list in the order in which they apply. Makes no call without a list.
pub(super) async fn acl_rules(client: &Client, list: Option<&Id>) -> Result<Vec<NetworkAcl>, Error> {
    let Some(list) = list else { return Ok(Vec::new()) };
    let mut rules = client.list(&ListNetworkAcls::new().acl_id(list)).await?;
    rules.sort_by_key(|rule| rule.signed_number);
    Ok(rules)
}

/// Returns the incoming TCP connections that an ACL rule decides about.
fn matched(rule: &NetworkAcl) -> Option<OpenPortRange> {
    let is_tcp = matches!(convert::protocol(&rule.protocol), Protocol::Tcp | Protocol::All);
    if !is_tcp {
        return None;
    }
    let ports = convert::port_range(rule.start_port, rule.end_port);
    Some(OpenPortRange::new(*ports.start(), *ports.end(), peers(rule, "ingress")?))
}

/// Returns the IPv4 sources or destinations of a rule for this direction. Returns `None` if the rule has none.
fn peers(rule: &NetworkAcl, direction: &str) -> Option<Vec<Ipv4Net>> {
    let ranges = rule.cidr_list.iter().filter(|range| !range.contains(':')).cloned().collect::<Vec<_>>();
    let has_ranges = !ranges.is_empty() || rule.cidr_list.is_empty();
    if !has_ranges || !rule.traffic_type.eq_ignore_ascii_case(direction) {
        return None;
    }
    convert::parse_sources(&ranges)
}

/// Returns true if a rule denies outgoing traffic, and no earlier rule allows all of it. The router lets out what no rule matches.
pub(super) fn denies_egress(rules: &[NetworkAcl]) -> bool {
    for rule in rules.iter().filter(|rule| !convert::is_being_removed(&rule.state)) {
        let Some(destinations) = peers(rule, "egress") else { continue };
        if !allows(rule) {
            return true;
        }
        if convert::protocol(&rule.protocol) == Protocol::All && destinations.contains(&convert::EVERYWHERE) {
            return false;
        }
    }
    false
}

fn allows(rule: &NetworkAcl) -> bool {
    rule.action.eq_ignore_ascii_case("allow")
}

pub(super) fn listed(rule: &NetworkAcl) -> ListedRule {
    let open_ports = if allows(rule) { matched(rule) } else { None };
    let text = open_ports.as_ref().map_or_else(
        || format!("{} ({} {} {})", rule.signed_number, rule.action, rule.traffic_type, rule.protocol),
        ToString::to_string,
    );
    ListedRule {
        acl: Some(AclRule {
            id: rule.id.clone(),
            number: rule.signed_number,
            allows: allows(rule),
            ssh_sources: ssh_sources(rule),
            text: text.clone(),
        }),
        // ACL rules may overlap, so no source conflicts with a new rule.
        rule: FirewallRule { id: rule.id.clone(), open_ports, listed_sources: Vec::new(), text },
        address: None,
        is_being_removed: convert::is_being_removed(&rule.state),
    }
}

/// Checks that the rules of the user's ACL list let SSH in. Returns a remark if they do so for only a part of `allow`.
pub(super) fn check_ssh(rules: &[NetworkAcl], allow: &[Ipv4Net]) -> Result<Option<AccessRemark>, Obstacle> {
    let mut restricted = Vec::new();
    let mut is_reachable = false;
    for wanted in allow {
        let access = ssh_access(rules, wanted);
        is_reachable |= access != SshAccess::Denied;
        if access != SshAccess::Whole {
            restricted.push(*wanted);
        }
    }
    if !is_reachable {
        return Err(AccessObstacle::SshDenied { restricted }.into());
    }
    if restricted.is_empty() {
        return Ok(None);
    }
    Ok(Some(AccessRemark::SshPartlyDenied { restricted }))
}

/// The part of a range from which an ACL list lets SSH in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SshAccess {
    Whole,
    Partial,
    Denied,
}

/// Applies the rules in their order, up to the first source that contains all of `wanted`.
fn ssh_access(rules: &[NetworkAcl], wanted: &Ipv4Net) -> SshAccess {
    let mut allowed = Vec::new();
    let mut is_partly_denied = false;
    'rules: for rule in rules.iter().filter(|rule| !convert::is_being_removed(&rule.state)) {
        for source in ssh_sources(rule) {
            let has_all = source.contains(wanted);
            let has_part = wanted.contains(&source);
            if allows(rule) && (has_all || has_part) {
                allowed.push(source);
            }
            is_partly_denied |=
                !allows(rule) && has_part && !allowed.iter().any(|earlier| earlier.contains(&source));
            if has_all {
                break 'rules;
            }
        }
    }
    if allowed.is_empty() {
        SshAccess::Denied
    } else if is_partly_denied || !Ipv4Net::aggregate(&allowed).iter().any(|source| source.contains(wanted)) {
        SshAccess::Partial
    } else {
        SshAccess::Whole
    }
}

/// Returns the sources whose connections to SSH a rule decides about.
fn ssh_sources(rule: &NetworkAcl) -> Vec<Ipv4Net> {
    match matched(rule) {
        Some(ports) if (ports.first..=ports.last).contains(&SSH_PORT) => ports.sources,
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn rule(action: &str, protocol: &str, ports: Option<(u16, u16)>, sources: &str) -> NetworkAcl {
        let (first, last) = ports.unzip();
        let rule = json!({ "action": action, "traffictype": "Ingress", "protocol": protocol, "startport": first,
            "endport": last, "cidrlist": sources });
        serde_json::from_value(rule).expect("a rule")
    }

    #[test]
    fn the_first_matching_rule_of_the_users_acl_list_decides_about_ssh() {
        let ssh = Some((22, 22));
        let office = "203.0.113.0/24";
        let check = |rules: &[NetworkAcl]| {
            check_ssh(rules, &[office.parse().expect("a range")]).ok().map(|it| it.is_some())
        };
        let whole = Some(false);
        let partly = Some(true);
        let allow_all = rule("Allow", "all", None, "0.0.0.0/0,::/0");
        let deny_all = rule("Deny", "all", None, "0.0.0.0/0");
        let refused = None;
        assert_eq!(check(&[]), refused);
        assert_eq!(check(&[allow_all.clone(), deny_all.clone()]), whole);
        assert_eq!(check(&[deny_all.clone(), allow_all.clone()]), refused);
        assert_eq!(check(&[rule("Allow", "6", Some((1, 1024)), office), deny_all.clone()]), whole);
        assert_eq!(check(&[rule("Allow", "tcp", ssh, "203.0.113.0/25,203.0.113.128/25")]), whole);
        assert_eq!(check(&[rule("Allow", "tcp", ssh, "203.0.113.7/32"), deny_all]), partly);
        assert_eq!(check(&[rule("Deny", "tcp", ssh, "203.0.113.7/32"), allow_all.clone()]), partly);
        assert_eq!(
            check(&[rule("Allow", "tcp", Some((80, 80)), office), rule("Allow", "udp", ssh, office)]),
            refused
        );
        assert_eq!(check(&[rule("Allow", "tcp", ssh, "::/0")]), refused);
        assert_eq!(check(&[NetworkAcl { traffic_type: "Egress".to_owned(), ..allow_all }]), refused);
    }

    #[test]
    fn outgoing_traffic_is_restricted_by_any_denial_before_a_rule_that_allows_everything() {
        let out = |action, protocol, destinations| NetworkAcl {
            traffic_type: "Egress".to_owned(),
            ..rule(action, protocol, None, destinations)
        };
        let allow_all = out("Allow", "all", "0.0.0.0/0,::/0");
        let deny_all = out("Deny", "all", "0.0.0.0/0");
        for (rules, expected) in [
            (vec![], false),
            (vec![deny_all.clone()], true),
            (vec![allow_all.clone(), deny_all.clone()], false),
            (vec![out("Deny", "udp", ""), allow_all], true),
            (vec![out("Allow", "tcp", "0.0.0.0/0"), deny_all.clone()], true),
            (vec![out("Allow", "all", "10.0.0.0/8"), deny_all.clone()], true),
            (vec![out("Allow", "all", "::/0"), deny_all.clone()], true),
            (vec![out("Allow", "tcp", "10.0.0.0/8")], false),
            (vec![out("Deny", "all", "::/0"), rule("Deny", "all", None, "0.0.0.0/0")], false),
            (vec![NetworkAcl { state: cloudstack::resource::RuleState::Deleting, ..deny_all }], false),
        ] {
            assert_eq!(denies_egress(&rules), expected, "{rules:?}");
        }
    }
}
