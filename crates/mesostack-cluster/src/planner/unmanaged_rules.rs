//! Rules, and members of load balancer rules, that the file does not ask for.

use cloudstack::Id;

use super::{
    adopted_nodes,
    image_builds::ImageBuilds,
    obsolete_agent_rules::ObsoleteAgentRules,
    public_address_id,
    rules::load_balancer_rule_at,
    unmanaged::{Unmanaged, UnmanagedKind},
};
use crate::{
    desired::{Desired, WantedMachine},
    networks::Firewall,
    planner::machines::MachineChanges,
    state::{
        EgressRule, LoadBalancerRule, Observed, OpenPortRange, PortForwardingRule, ResourceRef, RuleLabel,
        VirtualMachine, open_ports,
    },
    steps::RuleKind,
};

/// Collects unmanaged rules.
pub(super) fn collect(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    leftovers: &ObsoleteAgentRules<'_>,
    builds: &ImageBuilds<'_>,
    unmanaged: &mut Unmanaged,
) {
    add_firewall_rules(desired, observed, leftovers, builds, unmanaged);
    add_egress_rules(observed, unmanaged);
    add_port_forwarding_rules(desired, observed, leftovers, builds, unmanaged);
    add_load_balancer_rules(desired, observed, unmanaged);
    add_members(desired, observed, machines, unmanaged);
}

fn add_firewall_rules(
    desired: &Desired,
    observed: &Observed,
    leftovers: &ObsoleteAgentRules<'_>,
    builds: &ImageBuilds<'_>,
    unmanaged: &mut Unmanaged,
) {
    let Firewall { ports: needed_ports, label, .. } = observed.network_kind().firewall(desired);

    // A disallowed range has its own step that closes it.
    let unasked = |opening: &OpenPortRange| {
        let present = std::slice::from_ref(opening);
        !open_ports::not_requested(&needed_ports, present).is_empty()
            && open_ports::disallowed(&needed_ports, present).is_empty()
    };
    let firewall = observed.firewall_rules.iter().filter(|rule| !leftovers.has_firewall_rule(&rule.id));
    for rule in firewall.filter(|rule| rule.open_ports.as_ref().is_none_or(unasked)) {
        let details = &rule.text;
        if builds.has_firewall_rule(rule) {
            unmanaged.add_protected_rule(label, details, ImageBuilds::NOTE)
        } else {
            unmanaged.add_rule(
                UnmanagedKind::Rule { kind: RuleKind::Firewall, id: rule.id.clone() },
                label,
                details,
            )
        }
    }
}

fn add_egress_rules(observed: &Observed, unmanaged: &mut Unmanaged) {
    let by_protocol =
        !observed.egress_rules.iter().any(|rule| rule.allows_all) && observed.is_egress_open_by_protocol();
    // Where outgoing traffic is allowed by default, each egress rule denies traffic.
    let denies = observed.network.as_ref().is_some_and(|network| network.egress_allowed);
    let needed =
        |rule: &EgressRule| !denies && (rule.allows_all || by_protocol && rule.open_protocol.is_some());
    for rule in observed.egress_rules.iter().filter(|rule| !needed(rule)) {
        let label = RuleLabel::Egress;
        let details = &rule.text;
        unmanaged.add_rule(
            UnmanagedKind::Rule { kind: RuleKind::Egress, id: rule.id.clone() },
            label,
            details,
        );
    }
}

fn add_port_forwarding_rules(
    desired: &Desired,
    observed: &Observed,
    leftovers: &ObsoleteAgentRules<'_>,
    builds: &ImageBuilds<'_>,
    unmanaged: &mut Unmanaged,
) {
    // The cluster's rules are all on one address. The same port of another address is unmanaged.
    let our_address = public_address_id(observed);
    let ports = desired.machines.iter().filter_map(|machine| machine.node.ssh_port).collect::<Vec<_>>();
    let wanted = |forward: &PortForwardingRule| {
        Some(&forward.address) == our_address
            && forward.protocol == "tcp"
            && ports.iter().any(|port| (forward.public_ports.0..=forward.public_ports.1).contains(port))
    };
    let forwards = observed
        .port_forwarding_rules
        .iter()
        .filter(|forward| !leftovers.has_port_forwarding_rule(&forward.id));
    for forward in forwards.filter(|forward| !wanted(forward)) {
        let protocol = &forward.protocol;
        let port = forward.public_ports.0;
        let label = RuleLabel::PortForwarding;
        let details = &format!("{protocol} {port}{}", other_address_text(observed, &forward.address));
        if builds.has_port_forwarding_rule(forward) {
            unmanaged.add_protected_rule(label, details, ImageBuilds::NOTE);
        } else if Some(&forward.address) == our_address
            && adopted_nodes::serves_interface(desired, observed, forward.public_ports.0)
        {
            unmanaged.add_protected_rule(label, details, adopted_nodes::INTERFACE_NOTE);
        } else {
            unmanaged.add_rule(
                UnmanagedKind::Rule { kind: RuleKind::PortForwarding, id: forward.id.clone() },
                label,
                details,
            );
        }
    }
}

fn add_load_balancer_rules(desired: &Desired, observed: &Observed, unmanaged: &mut Unmanaged) {
    let our_address = public_address_id(observed);
    let ours = |rule: &LoadBalancerRule| {
        Some(&rule.address) == our_address
            && desired.load_balancer_rules.iter().any(|wanted| wanted.public_port == rule.public_port)
    };
    for rule in observed.load_balancer_rules.iter().filter(|rule| !ours(rule)) {
        let label = RuleLabel::LoadBalancer;
        let details = &format!("{}{}", rule.public_port, other_address_text(observed, &rule.address));
        if Some(&rule.address) == our_address
            && adopted_nodes::serves_interface(desired, observed, rule.public_port)
        {
            unmanaged.add_protected_rule(label, details, adopted_nodes::INTERFACE_NOTE)
        } else {
            unmanaged.add_rule(
                UnmanagedKind::Rule { kind: RuleKind::LoadBalancer, id: rule.id.clone() },
                label,
                details,
            )
        }
    }
}

/// Collects members of the cluster's load balancer rules that are not masters. CloudStack removes a machine
/// that is destroyed from its rules.
fn add_members(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    unmanaged: &mut Unmanaged,
) {
    let by_id = observed.machines_by_id();
    let stays = |machine: &&VirtualMachine| {
        let name = machine.reference.name.as_str();
        machine.state.is_usable() && !machines.destroys(name)
    };
    let is_master = |machine: &VirtualMachine| {
        desired.machine(&machine.reference.name).is_some_and(WantedMachine::is_master)
    };
    for wanted in &desired.load_balancer_rules {
        let Some(rule) = load_balancer_rule_at(observed, wanted.public_port) else { continue };
        let members = rule.members.iter().filter_map(|id| by_id.get(id).copied());
        for machine in members.filter(stays).filter(|machine| !is_master(machine)) {
            let ResourceRef { id, name } = &machine.reference;
            let rule = rule.id.clone();
            let public_port = wanted.public_port;
            let label = RuleLabel::LoadBalancer;
            let details = &format!("{public_port}: member {name}");
            unmanaged.add_rule(
                UnmanagedKind::Member { machine: id.clone(), rule, public_port },
                label,
                details,
            );
        }
    }
}

/// Names the rule's public address if it is not the cluster's.
fn other_address_text(observed: &Observed, address: &Id) -> String {
    let ours = public_address_id(observed);
    let mut others = observed.public_addresses.iter().filter(|other| Some(&other.id) != ours);
    let other = others.find(|other| other.id == *address);
    other.map(|other| format!(" of {}", other.address)).unwrap_or_default()
}
