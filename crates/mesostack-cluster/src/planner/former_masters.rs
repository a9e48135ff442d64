//! Rules that lead, or led, to masters which are not in the file any more.
//!
//! CloudStack removes a port forwarding rule with its machine. The ports of all masters are one range, and a firewall
//! rule cannot be changed. So it is removed and created again, when the masters have left: until then, they are reached
//! through it.

use std::collections::BTreeSet;

use mesostack_config::Role;

use super::{firewall::FirewallSteps, obsolete_agent_rules::ObsoleteAgentRules};
use crate::{
    desired::Desired,
    plan::Plan,
    state::{FirewallRule, Observed, OpenPortRange, RuleLabel, open_ports},
    steps::{Action, ClosePorts, OpenPorts},
};

/// Returns the number of the last master that the cluster has or had, if it is not in the file any more.
fn last(desired: &Desired, observed: &Observed) -> Option<u16> {
    let last = observed.roster(desired.cluster(), Role::Master).last()?.name.number;
    (last > desired.spec.cluster.masters).then_some(last)
}

/// Returns the firewall rules that start among the masters' ports, open some of former masters, and no port that
/// something else uses.
pub(super) fn firewall_rules<'a>(
    desired: &Desired,
    observed: &'a Observed,
    leftovers: &ObsoleteAgentRules<'_>,
) -> Vec<&'a FirewallRule> {
    let Some(last) = last(desired, observed) else { return Vec::new() };
    let first = desired.spec.access.first_master_port;
    let wanted = wanted_range(desired);
    let end = first.saturating_add(last - 1);
    let forwards = observed.port_forwarding_rules.iter().filter(|forward| {
        !leftovers.has_port_forwarding_rule(&forward.id)
            && !(wanted.first..=wanted.last).contains(&forward.public_ports.0)
    });
    let others = forwards
        .map(|forward| forward.public_ports)
        .chain(observed.load_balancer_rules.iter().map(|rule| (rule.public_port, rule.public_port)))
        .chain(
            desired.open_ports.iter().map(|range| (range.first, range.last)).filter(|ports| ports.0 != first),
        )
        .collect::<Vec<_>>();
    let is_left_over = |range: &OpenPortRange| {
        (first..=end).contains(&range.first)
            && (wanted.last + 1..=end).contains(&range.last)
            && others.iter().all(|(first, last)| range.last < *first || *last < range.first)
    };
    let rules = observed.firewall_rules.iter();
    rules.filter(|rule| rule.open_ports.as_ref().is_some_and(is_left_over)).collect()
}

/// Returns the range of the masters' ports without former ones.
fn wanted_range(desired: &Desired) -> OpenPortRange {
    let access = &desired.spec.access;
    let last = access.first_master_port + (desired.spec.cluster.masters - 1);
    OpenPortRange::new(access.first_master_port, last, access.allow.iter().copied())
}

/// Adds steps that close the ports of former masters, when these are gone and all other steps so far have ended.
pub(super) fn close_ports(
    desired: &Desired,
    observed: &Observed,
    leftovers: &ObsoleteAgentRules<'_>,
    gone: &[usize],
    plan: &mut Plan,
) -> FirewallSteps {
    // A step of this plan may already close it, because of its sources.
    let is_closed = |rule: &FirewallRule| {
        let mut steps = plan.steps.iter();
        steps.any(
            |step| matches!(&step.action, Action::ClosePorts(ClosePorts { rule: id, .. }) if *id == rule.id),
        )
    };
    let left = leftovers.master_ports.iter().filter(|rule| !is_closed(rule)).collect::<Vec<_>>();
    if left.is_empty() {
        return FirewallSteps::default();
    }
    let ids = left.iter().map(|rule| &rule.id).collect::<BTreeSet<_>>();
    let before = (0..plan.steps.len()).collect::<Vec<_>>();
    let closed = left.iter().map(|rule| {
        let action = ClosePorts::new(rule, "no master uses it any more", RuleLabel::Firewall);
        plan.add(action, gone.to_vec(), before.clone())
    });
    let closed = closed.collect::<Vec<_>>();
    let kept = observed.firewall_rules.iter().filter(|rule| !ids.contains(&rule.id));
    let kept = kept.filter_map(|rule| rule.open_ports.clone()).collect::<Vec<_>>();
    let missing = open_ports::missing(&[wanted_range(desired)], &kept);
    let opened = missing
        .into_iter()
        .map(|opening| plan.add(OpenPorts::new(opening, RuleLabel::Firewall), closed.clone(), []));
    let opened = opened.collect();
    FirewallSteps { closed, opened, announced: Vec::new() }
}
