//! Firewall rules and a public address that others made, in an adopted cluster. A plan leaves them as they are until
//! `--replace-rules` asks for the cluster's own.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::{MARATHON_PORT, MESOS_PORT};

use super::{Prerequisites, adopted_nodes, rules};
use crate::{
    desired::Desired,
    plan::{Plan, Remark},
    state::{Observed, PublicAddress, RuleLabel, open_ports},
    steps::{CreatePortForwardingRule, OwnRules},
};

/// Returns the public address that others chose, if it is not the source NAT address.
fn extra_address(observed: &Observed) -> Option<&PublicAddress> {
    let id = observed.record().adopted_address.as_ref()?;
    observed.public_addresses.iter().find(|address| address.id == *id && !address.source_nat)
}

/// Adds a remark if there is nothing to replace.
pub(super) fn add_remark(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    if desired.changes.replace_rules && !observed.replaces_adopted_rules {
        plan.add_remark(Remark::NoRulesToReplace);
    }
}

/// Reports rules that let in more sources than the file allows, and an address beside the source NAT address.
pub(super) fn describe(desired: &Desired, observed: &Observed, plan: &mut Plan) {
    if !observed.keeps_adopted_rules() {
        return;
    }
    let open = observed.firewall_rules.iter().filter_map(|rule| rule.open_ports.clone()).collect::<Vec<_>>();
    let excessive = open_ports::disallowed(&desired.open_ports, &open);
    let rules = excessive.iter().map(|at| &open[*at]).collect::<Vec<_>>();
    let sources = rules.iter().flat_map(|rule| &rule.sources).collect::<BTreeSet<_>>();
    let sources = sources.into_iter().map(ToString::to_string).collect::<Vec<_>>();
    let what = match rules.as_slice() {
        [] => None,
        [rule] => Some(RuleLabel::Firewall.describe(rule)),
        _ => Some(format!(
            "{} firewall rules of the cluster's ports, from {}",
            rules.len(),
            sources.join(", ")
        )),
    };
    if let Some(what) = what {
        let note =
            "open to more than `access.allow`; made by others, so kept (`--replace-rules` replaces them)";
        plan.add_changed(what, note);
    }
    let source_nat = observed.public_addresses.iter().find(|address| address.source_nat);
    if let (Some(extra), Some(own)) = (extra_address(observed), source_nat) {
        let note = format!(
            "kept in addition to the network's own {} (`--replace-rules` moves the cluster there)",
            own.address
        );
        plan.add_changed(format!("public address {}", extra.address), note);
    }
}

/// Steps after which the cluster needs no rules of others.
#[derive(Clone, Copy, Debug)]
pub(super) struct OwnRulesSteps<'a> {
    pub(super) opened: &'a [usize],
    pub(super) closed: &'a [usize],
    /// Steps that forward SSH ports, by machine name.
    pub(super) forwards: &'a BTreeMap<String, usize>,
}

impl OwnRulesSteps<'_> {
    /// Adds the steps that make the cluster independent of others' rules, if the command asks for that. `deployed` are the
    /// steps that create machines.
    pub(super) fn add(
        self,
        desired: &Desired,
        observed: &Observed,
        before: &Prerequisites,
        deployed: &BTreeMap<String, usize>,
        plan: &mut Plan,
    ) {
        if !observed.replaces_adopted_rules {
            return;
        }
        let Some(address) = observed.public_address() else { return };
        let interfaces = interface_steps(desired, observed, before, plan);
        // A new machine that fails does not keep the others' rules alive.
        let (new, existing): (Vec<_>, Vec<_>) =
            self.forwards.iter().partition(|(host_name, _)| deployed.contains_key(*host_name));
        let forwarded = existing.into_iter().map(|(_, step)| *step).collect::<Vec<_>>();
        let needed = [forwarded.as_slice(), self.opened, self.closed, &interfaces].concat();
        let left = extra_address(observed).map(|address| address.address);
        let action = OwnRules { address: address.address, left };
        plan.add(action, needed, new.into_iter().map(|(_, step)| *step));
    }
}

/// Adds steps that forward the ports of user interfaces at the new address. They lead to the same masters as at the old
/// one: masters that others set up have no gateway for a load balancer rule.
fn interface_steps(
    desired: &Desired,
    observed: &Observed,
    before: &Prerequisites,
    plan: &mut Plan,
) -> Vec<usize> {
    let Some(old) = extra_address(observed) else { return Vec::new() };
    let mut steps = Vec::new();
    for public_port in [MESOS_PORT, MARATHON_PORT] {
        let is_used = rules::port_forwarding_rules_at(observed, public_port).next().is_some()
            || rules::load_balancer_rule_at(observed, public_port).is_some();
        if is_used {
            continue;
        }
        let mut old_rules = observed.port_forwarding_rules.iter().filter(|rule| {
            rule.address == old.id
                && rule.protocol == "tcp"
                && (rule.public_ports.0..=rule.public_ports.1).contains(&public_port)
        });
        let master = old_rules.find_map(|rule| {
            let mut masters =
                adopted_nodes::nodes(desired, observed).filter(|(wanted, _)| wanted.is_master());
            let (wanted, _) = masters.find(|(_, machine)| machine.reference.id == rule.machine)?;
            Some((wanted.host_name.clone(), rule.private_port + (public_port - rule.public_ports.0)))
        });
        if let Some((host_name, private_port)) = master {
            let action = CreatePortForwardingRule { host_name, public_port, private_port };
            steps.push(plan.add(action, before.address.clone(), []));
        }
    }
    steps
}
