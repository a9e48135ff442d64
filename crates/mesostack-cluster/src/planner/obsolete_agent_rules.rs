//! Rules for SSH to agents that are no longer needed: the agent is reached through the masters now, or was
//! removed.
//!
//! A port forwarding rule is the cluster's own if it leads from the port that the file gives to an agent to
//! that agent's SSH port. A firewall rule is the cluster's own if it starts among the agents' ports and opens
//! no port that something else uses. Former agents are known from their machines and from the network's tags.
//! All other rules on these ports stay.

use std::ops::RangeInclusive;

use cloudstack::Id;
use mesostack_config::{AgentAccess, NodeName, Role};
use mesostack_node::SSH_PORT;

use super::{Prerequisites, former_masters, public_address_id};
use crate::{
    desired::Desired,
    plan::Plan,
    state::{FirewallRule, Observed, OpenPortRange, PortForwardingRule, VirtualMachine},
    steps::DeletePortForwardingRule,
};

/// Reasons for the removal, as a plan shows them.
const AGENTS_BEHIND_MASTERS: &str = "agents are reached through the masters";
const NO_AGENT_LEFT: &str = "no agent uses it any more";

/// Rules that only served SSH to agents.
#[derive(Clone, Debug, Default)]
pub(super) struct ObsoleteAgentRules<'a> {
    /// Port forwarding rules to remove.
    port_forwarding_rules: Vec<AgentForward<'a>>,
    /// Port forwarding rules of machines that are being removed. CloudStack removes them with the machine.
    removed_with_machine: Vec<&'a Id>,
    /// Firewall rules for the agents' ports.
    pub(super) firewall_rules: Vec<&'a FirewallRule>,
    pub(super) reason: &'static str,
    /// Firewall rules that open ports of former masters, and of others.
    pub(super) master_ports: Vec<&'a FirewallRule>,
}

/// A port forwarding rule to an agent's SSH port.
#[derive(Clone, Debug)]
struct AgentForward<'a> {
    forward: &'a PortForwardingRule,
    host_name: String,
}

impl<'a> ObsoleteAgentRules<'a> {
    pub(super) fn of(desired: &Desired, observed: &'a Observed) -> Self {
        if desired.changes.only.is_some() {
            return Self::default();
        }
        let Some(address) = public_address_id(observed) else { return Self::default() };
        let uses_bastion = desired.spec.access.agents == AgentAccess::Bastion;
        let mut leftovers = Self {
            reason: if uses_bastion { AGENTS_BEHIND_MASTERS } else { NO_AGENT_LEFT },
            ..Self::default()
        };
        // An interrupted removal can leave a rule half removed; it is removed again.
        let all =
            observed.port_forwarding_rules.iter().chain(&observed.rules_being_removed.port_forwarding_rules);
        let machines = observed.machines_by_id();
        for forward in all.filter(|forward| forward.address == *address) {
            let machine = machines.get(&forward.machine).copied();
            let target = |role| ssh_target(desired, observed, role, forward, machine);
            if target(Role::Master).is_some_and(|master| master.number > desired.spec.cluster.masters) {
                leftovers.removed_with_machine.push(&forward.id);
            }
            let Some(agent) = target(Role::Agent) else { continue };
            let host_name = agent.host_name(desired.cluster());
            match (desired.machine(&host_name).is_some(), machine.is_some()) {
                (true, true) if !uses_bastion => {}
                (false, false) => leftovers.port_forwarding_rules.push(AgentForward { forward, host_name }),
                (_, true) if uses_bastion => {
                    leftovers.port_forwarding_rules.push(AgentForward { forward, host_name })
                }
                _ => leftovers.removed_with_machine.push(&forward.id),
            }
        }
        leftovers.firewall_rules = leftovers.unused_firewall_rules(desired, observed);
        leftovers.master_ports = former_masters::firewall_rules(desired, observed, &leftovers);
        leftovers
    }

    /// Lists the firewall rules that start among the agents' ports, and that neither an agent nor anything else needs.
    fn unused_firewall_rules(&self, desired: &Desired, observed: &'a Observed) -> Vec<&'a FirewallRule> {
        let others = observed.port_forwarding_rules.iter().filter(|forward| {
            let wanted = |port| (forward.public_ports.0..=forward.public_ports.1).contains(&port);
            !self.has_port_forwarding_rule(&forward.id)
                && !desired.machines.iter().filter_map(|machine| machine.node.ssh_port).any(wanted)
        });
        let agents = desired.agent_ports();
        let others = others
            .map(|forward| forward.public_ports)
            .chain(observed.load_balancer_rules.iter().map(|rule| (rule.public_port, rule.public_port)))
            .chain(desired.open_ports.iter().map(|opening| (opening.first, opening.last)))
            .filter(|&(first, last)| Some(first..=last) != agents)
            .collect::<Vec<_>>();
        let Some(ports) = ports(desired, observed) else { return Vec::new() };
        let left_over = |opening: &OpenPortRange| {
            // A range that is open for existing agents stays open, even if it is larger than needed.
            let beyond = |last| opening.first > last || (opening.last > last && opening.last <= *ports.end());
            ports.contains(&opening.first)
                && agents.as_ref().is_none_or(|agents| beyond(*agents.end()))
                && others.iter().all(|(first, last)| opening.last < *first || *last < opening.first)
        };
        let firewall = observed.firewall_rules.iter().chain(&observed.rules_being_removed.firewall_rules);

        firewall.filter(|rule| rule.open_ports.as_ref().is_some_and(left_over)).collect()
    }

    pub(super) fn has_port_forwarding_rule(&self, id: &Id) -> bool {
        self.port_forwarding_rules.iter().any(|AgentForward { forward, .. }| forward.id == *id)
            || self.removed_with_machine.contains(&id)
    }

    pub(super) fn has_firewall_rule(&self, id: &Id) -> bool {
        self.firewall_rules.iter().chain(&self.master_ports).any(|rule| rule.id == *id)
    }

    /// Adds steps that remove port forwarding rules, after the ports are `closed`.
    pub(super) fn remove(&self, before: &Prerequisites, closed: &[usize], plan: &mut Plan) -> Vec<usize> {
        let remove = self.port_forwarding_rules.iter().map(|AgentForward { forward, host_name }| {
            let action = DeletePortForwardingRule {
                host_name: host_name.clone(),
                public_port: forward.public_ports.0,
                rule: forward.id.clone(),
                why: self.reason.to_owned(),
            };
            plan.add(action, before.network.iter().chain(closed).copied().collect::<Vec<_>>(), [])
        });
        remove.collect()
    }
}

/// Returns the node with this role to whose SSH port the rule leads, or led.
/// `machine` is the rule's machine; none if the cloud does not show it.
fn ssh_target(
    desired: &Desired,
    observed: &Observed,
    role: Role,
    forward: &PortForwardingRule,
    machine: Option<&VirtualMachine>,
) -> Option<NodeName> {
    let access = &desired.spec.access;
    let first = if role == Role::Master { access.first_master_port } else { access.first_agent_port };
    let is_single_ssh_port = forward.protocol == "tcp"
        && forward.public_ports.0 == forward.public_ports.1
        && forward.private_port == SSH_PORT;
    if !is_single_ssh_port {
        return None;
    }
    let number = forward.public_ports.0.checked_sub(first)?.checked_add(1)?;
    let target = NodeName { role, number };
    let name = target.host_name(desired.cluster());
    let led_there = match machine {
        Some(machine) => machine.reference.name == name,
        // CloudStack does not show a machine that is being removed, but its host key tag still exists.
        None => observed.record().node(&name).host_key.is_some(),
    };
    led_there.then_some(target)
}

/// Returns the range of ports of all existing, former and wanted agents.
fn ports(desired: &Desired, observed: &Observed) -> Option<RangeInclusive<u16>> {
    let agents = desired.known_agents(observed).into_iter().map(|agent| agent.name.number);
    let agents = agents.chain(desired.most_recorded_agents(observed));
    let count = agents.chain([desired.spec.cluster.all_agents()]).max().filter(|count| *count > 0)?;
    let first = desired.spec.access.first_agent_port;
    Some(first..=first.saturating_add(count - 1))
}
