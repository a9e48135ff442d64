//! Firewall rules and ACL rules: who could use SSH on the cluster's machines.

use std::ops::RangeInclusive;

use super::{
    addresses::Addresses,
    module::Evaluated,
    rules::{INTERFACES, remark_closed},
};
use crate::{
    evaluation::{Record, Setting},
    proposal::Proposal,
    ranges::propose_ranges,
};

/// Proposes `access.allow` from the rules that open the ports `ssh`. Says why others do not count.
pub(super) fn propose(evaluated: &Evaluated, addresses: &Addresses, ssh: &[i64], proposal: &mut Proposal) {
    let mut allowed = Vec::new();
    let mut others = Vec::new();
    for firewall in evaluated.records_of("cloudstack_firewall") {
        for rule in firewall.all_blocks("rule") {
            if !addresses.can_have(firewall) {
                let text =
                    "rule: it is for another public address than the cluster's, so its networks are not used";
                proposal.remark(Some(&rule.place), text);
            } else if opens(rule, ssh) {
                allowed.extend(networks(rule));
            } else {
                others.push(rule);
            }
        }
    }
    propose_ranges(&allowed, proposal);
    let allowed = allowed.into_iter().flat_map(Setting::texts).collect::<Vec<_>>();
    for rule in others {
        let is_allowed =
            || networks(rule).is_some_and(|one| one.texts().iter().all(|text| allowed.contains(text)));
        explain(rule, is_allowed, proposal);
    }
}

/// Proposes `access.allow` from the rules of the ACL list `list` that let SSH in. Such a rule has the machine's port.
pub(super) fn propose_of_acl(evaluated: &Evaluated, list: &Setting, proposal: &mut Proposal) {
    let of_list = evaluated.records().filter(|record| {
        ["cloudstack_network_acl_rule", "cloudstack_network_acl_ruleset"].contains(&record.kind.as_str())
            && record.reference(&["acl_id", "aclid"]).is_some_and(|own| Some(own) == list.reference())
    });
    let mut allowed = Vec::new();
    for rule in of_list.flat_map(|record| record.all_blocks("rule")) {
        let is = |name: &str, default: &str| {
            rule.text(&[name]).is_none_or(|text| text.eq_ignore_ascii_case(default))
        };
        let is_for_all =
            rule.text(&["protocol"]).is_some_and(|protocol| protocol.eq_ignore_ascii_case("all"));
        if is("action", "allow") && is("traffic_type", "ingress") && (is_for_all || opens(rule, &[22])) {
            allowed.extend(networks(rule))
        } else {
            proposal.remark(
                Some(&rule.place),
                "rule: the cluster's ACL list lets only SSH in, so this rule is not carried over",
            )
        }
    }
    propose_ranges(&allowed, proposal);
}

fn networks(rule: &Record) -> Option<&Setting> {
    rule.setting(&["cidr_list", "source_cidr"])
}

/// Says why the networks of a rule are not used. They can be allowed by another rule.
fn explain(rule: &Record, is_allowed: impl Fn() -> bool, proposal: &mut Proposal) {
    let Some(ports) = rule.setting(&["ports"]) else { return };
    let shown = ports.texts().join(", ");
    match &ports.value {
        Err(reason) => {
            let text = format!("ports: {reason}, so the networks of this rule are not used");
            proposal.remark(Some(&ports.place), text);
        }
        Ok(_) if ports.is_off() => {}
        Ok(_) if !opens(rule, &INTERFACES) => remark_closed(&shown, &rule.place, proposal),
        Ok(_) if is_allowed() => {}
        Ok(_) => {
            let text = format!(
                "port {shown}: `access.allow` opens SSH too, which these networks could not use; --set access.allow=… adds them"
            );
            proposal.remark(Some(&rule.place), text);
        }
    }
}

/// Returns whether a rule opens one of the ports for TCP. Without ports, it opens all of them.
fn opens(rule: &Record, ports: &[i64]) -> bool {
    let is_tcp = |protocol: &Setting| protocol.text().is_some_and(|text| text.eq_ignore_ascii_case("tcp"));
    if !rule.setting(&["protocol"]).is_none_or(is_tcp) {
        return false;
    }
    let Some(setting) = rule.setting(&["ports", "port"]).filter(|ports| !ports.is_off()) else { return true };
    let texts = setting.texts();
    let ranges = texts.iter().filter_map(|text| port_range(text)).collect::<Vec<_>>();
    ports.iter().any(|port| ranges.iter().any(|range| range.contains(port)))
}

/// Parses `80` or `80-90`.
fn port_range(text: &str) -> Option<RangeInclusive<i64>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some(first.trim().parse().ok()?..=last.trim().parse().ok()?)
}
