//! Steps for firewall rules and the egress rule.
//!
//! Firewall rules open ranges of ports, since the router applies all rules again at each change.

use std::collections::BTreeSet;

use cloudstack::Id;
use mesostack_config::Ingress;

use super::{Prerequisites, obsolete_agent_rules::ObsoleteAgentRules, unmanaged::PruneSteps};
use crate::{
    desired::{Desired, WantedMachine},
    networks::Firewall,
    plan::{Plan, Remark},
    state::{FirewallRule, Observed, OpenPortRange, open_ports},
    steps::{Action, ClosePorts, OpenEgress, OpenPorts},
};

/// Steps that close and open ports.
#[derive(Clone, Debug, Default)]
pub(super) struct FirewallSteps {
    pub(super) closed: Vec<usize>,
    /// Nodes can be reached after these steps.
    pub(super) opened: Vec<usize>,
    /// The removed rules whose steps say themselves that new connections are refused for some seconds.
    pub(super) announced: Vec<Id>,
}

/// Reason for closing ports that others have opened in an adopted cluster, where their replacement cannot be
/// created first.
const CLOSED_FOR_A_MOMENT: &str = "not in access.allow; the new rule overlaps this rule and is created afterwards, so new connections are refused for \
     some seconds";

/// Adds steps that close and open ports, and one that allows outgoing traffic. If `--prune` removes an
/// unmanaged rule that kept a needed port open, the cluster gets a rule of its own.
///
/// The rules that others made for an adopted cluster are removed after their replacement is in force.
pub(super) fn steps(
    desired: &Desired,
    observed: &Observed,
    leftovers: &ObsoleteAgentRules<'_>,
    before: &Prerequisites,
    pruned: &PruneSteps<'_>,
    plan: &mut Plan,
) -> FirewallSteps {
    let rules = observed.firewall_rules.iter().filter_map(|rule| Some((rule, rule.open_ports.clone()?)));
    let rules = rules.collect::<Vec<_>>();
    let present = rules.iter().map(|(_, opening)| opening.clone()).collect::<Vec<_>>();
    let kind = observed.network_kind();
    let Firewall { ports: wanted, repair_ports, opens_before_closing, label, .. } = kind.firewall(desired);
    if desired.changes.only.is_some() {
        let missing = open_ports::missing(&repair_ports, &present).into_iter();
        let opened =
            missing.map(|opening| plan.add(OpenPorts::new(opening, label), before.address.clone(), []));
        return FirewallSteps { opened: opened.collect(), ..FirewallSteps::default() };
    }
    let closing = rules_to_close(desired, observed, &wanted, leftovers);
    let gone = pruned.firewall.keys().copied().chain(closing.iter().map(|(rule, _)| &rule.id));
    let gone = gone.collect::<BTreeSet<_>>();
    let kept = rules.iter().filter(|(rule, _)| !gone.contains(&rule.id));
    let kept = kept.map(|(_, opening)| opening.clone()).collect::<Vec<_>>();
    let openings = open_ports::missing(&wanted, &kept);
    // CloudStack refuses a rule that shares a port and a source with an existing one.
    let conflicts = |rule: &FirewallRule| openings.iter().any(|opening| rule.conflicts_with(opening));
    let may_close_last = observed.replaces_adopted_rules || opens_before_closing;
    let (first, last): (Vec<_>, Vec<_>) =
        closing.into_iter().partition(|(rule, _)| !may_close_last || conflicts(rule));
    // A later plan knows the ports of new nodes as the cluster's own only if the record names these nodes.
    let is_new = |wanted: &WantedMachine| {
        wanted.node.ssh_port.is_some() && observed.record().node(&wanted.host_name).host_key.is_none()
    };
    let adds_nodes = !observed.machines.is_empty() && desired.machines.iter().any(is_new);
    let recorded = if adds_nodes { before.tags } else { None };
    let mut closed = Vec::new();
    let mut announced = Vec::new();
    for (rule, mut why) in first {
        if observed.replaces_adopted_rules {
            why = CLOSED_FOR_A_MOMENT;
            announced.push(rule.id.clone());
        }
        closed.push(plan.add(ClosePorts::new(rule, why, label), before.network.clone(), recorded));
    }
    let after = before.address.iter().chain(&closed).chain(pruned.firewall.values());
    let after = after.copied().collect::<Vec<_>>();
    let opened = openings
        .iter()
        .map(|opening| plan.add(OpenPorts::new(opening.clone(), label), after.clone(), recorded))
        .collect::<Vec<_>>();
    let after = before.network.iter().chain(&opened).copied().collect::<Vec<_>>();
    for (rule, why) in last {
        closed.push(plan.add(ClosePorts::new(rule, why, label), after.clone(), []));
    }

    if kind.needs_egress_rule(observed) {
        plan.add(OpenEgress { range: desired.range() }, before.network.clone(), []);
    }
    FirewallSteps { closed, opened, announced }
}

/// Lists the rules that admit too many sources, and then the unused rules, each with the reason that the plan shows.
fn rules_to_close<'a>(
    desired: &Desired,
    observed: &'a Observed,
    wanted: &[OpenPortRange],
    leftovers: &ObsoleteAgentRules<'a>,
) -> Vec<(&'a FirewallRule, &'static str)> {
    let mut closing = Vec::new();
    if !observed.keeps_adopted_rules() {
        let (rules, present): (Vec<_>, Vec<_>) =
            observed.firewall_rules.iter().filter_map(|rule| Some((rule, rule.open_ports.clone()?))).unzip();
        for at in open_ports::disallowed(wanted, &present) {
            let mut ports = desired.spec.ingress.iter().flat_map(Ingress::public_ports);
            let is_of_ingress = ports.any(|port| port == present[at].first);
            closing.push((
                rules[at],
                if is_of_ingress { "not in ingress.allow" } else { "not in access.allow" },
            ));
        }
    }
    let disallowed = closing.iter().map(|&(rule, _)| &rule.id).collect::<BTreeSet<_>>();
    for rule in &leftovers.firewall_rules {
        if !disallowed.contains(&rule.id) {
            closing.push((*rule, leftovers.reason));
        }
    }
    closing
}

/// Warns of ports that are open before and after a plan, but not while their rule is replaced.
pub(super) fn add_remark_on_reopened_ports(observed: &Observed, announced: &[Id], plan: &mut Plan) {
    let closed = |at: &usize| match &plan.steps[*at].action {
        Action::ClosePorts(step) if !announced.contains(&step.rule) => {
            observed.firewall_rules.iter().find(|rule| rule.id == step.rule)
        }
        _ => None,
    };
    let mut ranges = Vec::new();
    for step in &plan.steps {
        if let Action::OpenPorts(OpenPorts { opening, .. }) = &step.action
            && step.after.iter().filter_map(closed).any(|rule| rule.conflicts_with(opening))
        {
            ranges.push(opening.clone());
        }
    }
    if !ranges.is_empty() {
        plan.add_remark(Remark::PortsClosedBriefly { ranges });
    }
}
