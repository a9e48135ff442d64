//! Rules of firewalls, ACL lists and security groups: who could use SSH on the cluster's machines.

use std::{collections::HashSet, ops::RangeInclusive};

use super::{
    addresses::Addresses,
    machines::Machines,
    module::Evaluated,
    rules::{INTERFACES, remark_closed},
};
use crate::{
    evaluation::{Record, Setting},
    proposal::Proposal,
    ranges::propose_ranges,
};

/// Proposes `access.allow` from the rules that open the ports `ssh`. Says why others do not count.
pub(super) fn propose(
    evaluated: &Evaluated,
    machines: &Machines<'_>,
    addresses: &Addresses,
    ssh: &[i64],
    proposal: &mut Proposal,
) {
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
    let groups = security_groups(evaluated, machines);
    for rules in evaluated.records_of("cloudstack_security_group_rule") {
        let is_of_cluster = rules.reference(&["security_group_id"]).is_some_and(|id| groups.contains(&id));
        for rule in rules.all_blocks("rule") {
            if !is_of_cluster {
                let text = "rule: no master or agent is known to be in its security group, so its networks are not used";
                proposal.remark(Some(&rule.place), text);
            } else if !has_default(rule, "traffic_type", "ingress") {
                proposal.remark(
                    Some(&rule.place),
                    "rule: the cluster's security group lets all traffic out without it",
                );
            } else if networks(rule).is_none_or(Setting::is_off) {
                let text = "rule: it names no network, and the nodes reach each other without it; \
                            --set access.allow=… admits the addresses of other groups' machines";
                proposal.remark(Some(&rule.place), text);
            } else if is_for_all_protocols(rule) || opens(rule, &[22]) {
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
        let lets_in = has_default(rule, "action", "allow") && has_default(rule, "traffic_type", "ingress");
        if lets_in && (is_for_all_protocols(rule) || opens(rule, &[22])) {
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

/// Lists the ids of the security groups of the masters and agents. A machine can name a group by its name too.
fn security_groups(evaluated: &Evaluated, machines: &Machines<'_>) -> HashSet<String> {
    let mut ids = HashSet::from_iter(machines.settings(&["security_group_ids"]).flat_map(Setting::texts));
    let names = machines.settings(&["security_group_names"]).flat_map(Setting::texts).collect::<HashSet<_>>();
    let groups = evaluated.records_of("cloudstack_security_group");
    let named = groups.filter(|group| group.reference(&["name"]).is_some_and(|name| names.contains(&name)));
    ids.extend(named.filter_map(|group| group.reference(&["id"])));
    ids
}

fn has_default(rule: &Record, name: &str, default: &str) -> bool {
    rule.text(&[name]).is_none_or(|text| text.eq_ignore_ascii_case(default))
}

fn is_for_all_protocols(rule: &Record) -> bool {
    rule.text(&["protocol"]).is_some_and(|protocol| protocol.eq_ignore_ascii_case("all"))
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
