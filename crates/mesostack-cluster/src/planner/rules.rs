//! Steps for the network's rules: firewall, egress, load balancer and port forwarding.
//!
//! Firewall rules open ranges of ports, since the router applies all rules again at each change.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::Id;
use ipnet::Ipv4Net;
use mesostack_config::Ingress;

use super::{
    Prerequisites, adopted_nodes,
    blocked_nodes::BlockedNodes,
    image_builds::ImageBuilds,
    machines::MachineChanges,
    obsolete_agent_rules::ObsoleteAgentRules,
    public_address_id,
    unmanaged::{PruneSteps, Unmanaged, UnmanagedKind},
};
use crate::{
    desired::{Desired, WantedLoadBalancerRule, WantedMachine, adopted},
    networks::Firewall,
    plan::Plan,
    state::{
        EgressRule, FirewallRule, LoadBalancerRule, Observed, Obstacle, OpenPortRange, PortForwardingRule,
        ResourceRef, VirtualMachine, open_ports,
    },
    steps::{
        Action, AssignLoadBalancerRule, ClosePorts, CreateLoadBalancerRule, CreatePortForwardingRule,
        DeletePortForwardingRule, OpenEgress, OpenPorts, RuleKind, SSH, rule_name,
    },
};

/// Reports other rules on ports that the cluster needs. Only removing them would free the port.
pub(super) fn check(
    desired: &Desired,
    observed: &Observed,
    (machines, leftovers): (&MachineChanges<'_>, &ObsoleteAgentRules<'_>),
    obstacles: &mut Vec<Obstacle>,
) {
    for wanted in &desired.machines {
        let Some(port) = wanted.node.ssh_port else { continue };
        let machine = observed.machine(&wanted.host_name).map(|machine| &machine.reference.id);
        let forward = port_forwarding_rule_at(observed, port).filter(|forward| {
            let elsewhere = machine != Some(&forward.machine)
                || forward.public_ports.0 != port
                || forward.private_port != SSH;
            elsewhere
                && !leftovers.has_port_forwarding_rule(&forward.id)
                && !is_stale(observed, wanted, forward)
        });
        let rule = match (forward, load_balancer_rule_at(observed, port)) {
            (Some(forward), _) => format!("port forwarding rule {}", forward.id),
            (None, Some(balancer)) => format!("load balancer rule {}", balancer.id),
            (None, None) => continue,
        };
        let path = if wanted.is_master() { "access.first_master_port" } else { "access.first_agent_port" };
        let message =
            format!("public port {port} does not lead to {}: another rule uses it", wanted.host_name);
        let help = format!("remove {rule}, or change the ports in the file");
        obstacles.push(Obstacle::new(path, message).with_help(help));
    }
    for wanted in &desired.load_balancer_rules {
        let port = wanted.public_port;
        let leads_elsewhere =
            |rule: &&LoadBalancerRule| !wanted.can_lead_to(rule.private_port) || !rule.is_tcp;
        let rule = load_balancer_rule_at(observed, wanted.public_port).filter(leads_elsewhere);
        // Port forwarding rules of different protocols can share a port. None can share it with a load
        // balancer rule.
        // CloudStack removes the rules of a destroyed machine.
        let stays = |forward: &&PortForwardingRule| {
            machine_name(observed, &forward.machine).is_none_or(|name| !machines.destroys(name))
        };
        let forward = || port_forwarding_rules_at(observed, port).find(stays);
        let blocking = rule.map(|rule| &rule.id).or_else(|| forward().map(|forward| &forward.id));
        if let Some(id) = blocking {
            let message = format!(
                "public port {port} does not lead to the masters' port {}: another rule uses it",
                wanted.private_port
            );
            obstacles.push(Obstacle::new("network.name", message).with_help(format!("remove rule {id}")));
        }
    }
}

/// Returns true if the rule led from the node's port to a machine that is destroyed. It stays until that is expunged.
fn is_stale(observed: &Observed, wanted: &WantedMachine, forward: &PortForwardingRule) -> bool {
    let own = observed.machine(&wanted.host_name).map(|machine| &machine.reference.id);
    own != Some(&forward.machine)
        && wanted.node.ssh_port.is_some_and(|port| forward.public_ports == (port, port))
        && forward.private_port == SSH
        && machine_name(observed, &forward.machine).is_none()
}

/// Returns the port forwarding rule on a TCP port of the cluster's address.
fn port_forwarding_rule_at(observed: &Observed, port: u16) -> Option<&PortForwardingRule> {
    port_forwarding_rules_at(observed, port).find(|forward| forward.protocol == "tcp")
}

/// Returns the port forwarding rules on a port of the cluster's address, for any protocol.
pub(super) fn port_forwarding_rules_at(
    observed: &Observed,
    port: u16,
) -> impl Iterator<Item = &PortForwardingRule> {
    let address = public_address_id(observed);
    observed.port_forwarding_rules.iter().filter(move |forward| {
        Some(&forward.address) == address && (forward.public_ports.0..=forward.public_ports.1).contains(&port)
    })
}

fn machine_name<'a>(observed: &'a Observed, id: &Id) -> Option<&'a str> {
    let mut machines = observed.machines.iter();
    machines.find(|machine| machine.reference.id == *id).map(|machine| machine.reference.name.as_str())
}

/// Returns the load balancer rule on a port of the cluster's address.
pub(super) fn load_balancer_rule_at(observed: &Observed, port: u16) -> Option<&LoadBalancerRule> {
    let address = public_address_id(observed)?;
    observed.load_balancer_rules.iter().find(|rule| rule.address == *address && rule.public_port == port)
}

/// Steps that close and open ports.
#[derive(Clone, Debug, Default)]
pub(super) struct FirewallSteps {
    pub(super) closed: Vec<usize>,
    /// Nodes can be reached after these steps.
    pub(super) opened: Vec<usize>,
}

/// Reason for closing ports that others have opened in an adopted cluster, where their replacement cannot be
/// created first.
const CLOSED_FOR_A_MOMENT: &str = "not in access.allow; the new rule overlaps this rule and is created afterwards, so new connections are refused for \
     some seconds";

/// Adds steps that close and open ports, and one that allows outgoing traffic. If `--prune` removes an
/// unmanaged rule that kept a needed port open, the cluster gets a rule of its own.
///
/// The rules that others made for an adopted cluster are removed after their replacement is in force.
pub(super) fn firewall_steps(
    desired: &Desired,
    observed: &Observed,
    leftovers: &ObsoleteAgentRules<'_>,
    (before, pruned): (&Prerequisites, &PruneSteps<'_>),
    plan: &mut Plan,
) -> FirewallSteps {
    let rules = observed.firewall_rules.iter().filter_map(|rule| Some((rule, rule.open_ports.clone()?)));
    let rules = rules.collect::<Vec<_>>();
    let present = rules.iter().map(|(_, opening)| opening.clone()).collect::<Vec<_>>();
    let kind = observed.network_kind();
    let Firewall { ports: wanted, repair_ports, opens_before_closing, is_acl, .. } = kind.firewall(desired);
    if desired.changes.only.is_some() {
        let missing = open_ports::missing(&repair_ports, &present).into_iter();
        let opened =
            missing.map(|opening| plan.add(OpenPorts { opening, is_acl }, before.address.clone(), []));
        return FirewallSteps { opened: opened.collect(), closed: Vec::new() };
    }
    let excessive = if observed.keeps_adopted_rules() {
        BTreeSet::new()
    } else {
        open_ports::disallowed(&wanted, &present)
    };
    let not_allowed = excessive.iter().map(|at| {
        let (rule, range) = &rules[*at];
        let mut ports = desired.spec.ingress.iter().flat_map(Ingress::public_ports);
        let is_of_ingress = ports.any(|port| port == range.first);
        (*rule, if is_of_ingress { "not in ingress.allow" } else { "not in access.allow" })
    });
    let left_over = leftovers.firewall_rules.iter().map(|rule| (*rule, leftovers.reason));
    let left_over = left_over.filter(|(rule, _)| excessive.iter().all(|at| rules[*at].0.id != rule.id));
    let closing = not_allowed.chain(left_over).collect::<Vec<_>>();
    let gone = pruned.firewall.keys().copied().chain(closing.iter().map(|(rule, _)| &rule.id));
    let gone = gone.collect::<BTreeSet<_>>();
    let kept = rules.iter().filter(|(rule, _)| !gone.contains(&rule.id));
    let kept = kept.map(|(_, opening)| opening.clone()).collect::<Vec<_>>();
    let openings = open_ports::missing(&wanted, &kept);
    let close = |(rule, why): (&FirewallRule, &str)| ClosePorts {
        rule: rule.id.clone(),
        text: rule.text.clone(),
        why: why.to_owned(),
        is_acl,
    };
    // CloudStack refuses a rule that shares a port and a source with an existing one.
    let conflicts = |rule: &FirewallRule| openings.iter().any(|opening| rule.conflicts_with(opening));
    let (first, last) = if observed.replaces_adopted_rules || opens_before_closing {
        closing.into_iter().partition::<Vec<_>, _>(|(rule, _)| conflicts(rule))
    } else {
        (closing, Vec::new())
    };
    // A later plan knows the ports of new nodes as the cluster's own only if the record names these nodes.
    let is_new = |wanted: &WantedMachine| {
        wanted.node.ssh_port.is_some() && observed.record().host_key(&wanted.host_name).is_none()
    };
    let recorded =
        before.tags.filter(|_| !observed.machines.is_empty() && desired.machines.iter().any(is_new));
    let mut closed = Vec::new();
    for (rule, why) in first {
        let why = if observed.replaces_adopted_rules { CLOSED_FOR_A_MOMENT } else { why };
        closed.push(plan.add(close((rule, why)), before.network.clone(), recorded));
    }
    let after = before.address.iter().chain(&closed).chain(pruned.firewall.values());
    let after = after.copied().collect::<Vec<_>>();
    let opened = openings
        .iter()
        .map(|opening| plan.add(OpenPorts { opening: opening.clone(), is_acl }, after.clone(), recorded))
        .collect::<Vec<_>>();
    let after = before.network.iter().chain(&opened).copied().collect::<Vec<_>>();
    closed.extend(last.into_iter().map(|rule| plan.add(close(rule), after.clone(), [])));

    if kind.needs_egress_rule(observed) {
        plan.add(OpenEgress { range: desired.range() }, before.network.clone(), []);
    }
    FirewallSteps { closed, opened }
}

/// Warns of ports that are open before and after a plan, but not while their rule is replaced.
pub(super) fn closed_for_a_moment(observed: &Observed, plan: &Plan) -> Option<String> {
    let closed = |at: &usize| match &plan.steps[*at].action {
        Action::ClosePorts(step) if step.why != CLOSED_FOR_A_MOMENT => {
            observed.firewall_rules.iter().find(|rule| rule.id == step.rule)
        }
        _ => None,
    };
    let reopened = plan.steps.iter().filter_map(|step| match &step.action {
        Action::OpenPorts(OpenPorts { opening, .. }) => step
            .after
            .iter()
            .filter_map(closed)
            .any(|rule| rule.conflicts_with(opening))
            .then(|| opening.to_string()),
        _ => None,
    });
    let reopened = reopened.collect::<Vec<_>>().join("; ");
    (!reopened.is_empty()).then(|| {
        format!("new connections are refused for some seconds, since CloudStack cannot change a firewall rule: {reopened}")
    })
}

/// Adds steps that create these load balancer rules; returns them by public port. A rule that exists keeps its private port.
pub(super) fn load_balancer_steps(
    (desired, observed): (&Desired, &Observed),
    rules: &[WantedLoadBalancerRule],
    (before, discarded): (&Prerequisites, &BTreeMap<String, usize>),
    plan: &mut Plan,
) -> BTreeMap<u16, usize> {
    // A port that was forwarded to one machine is free when that machine is gone.
    let frees = |port| {
        let forwards = port_forwarding_rules_at(observed, port);
        let machines = forwards.filter_map(|forward| machine_name(observed, &forward.machine));
        machines.filter_map(|name| discarded.get(name)).copied().collect::<Vec<_>>()
    };
    let kind = observed.network_kind();
    let mut steps = BTreeMap::new();
    for wanted in rules {
        let sources = kind.balancer_sources(desired, wanted.public_port);
        let present = load_balancer_rule_at(observed, wanted.public_port);
        if present.is_some_and(|rule| {
            !has_other_sources(desired, (rule.public_port, &rule.sources), sources.as_deref())
        }) {
            continue;
        }
        let private_port = present.map_or(wanted.private_port, |rule| rule.private_port);
        let action =
            load_balancer_creation(desired, observed, WantedLoadBalancerRule { private_port, ..*wanted });
        let after = before.address.iter().copied().chain(frees(wanted.public_port));
        steps.insert(wanted.public_port, plan.add(action, after.collect::<Vec<_>>(), []));
    }
    steps
}

/// Returns the action that creates a load balancer rule, in place of the present one if there is one.
pub(super) fn load_balancer_creation(
    desired: &Desired,
    observed: &Observed,
    wanted: WantedLoadBalancerRule,
) -> CreateLoadBalancerRule {
    let sources = observed.network_kind().balancer_sources(desired, wanted.public_port);
    CreateLoadBalancerRule {
        name: wanted.name_in_cloud(),
        public_port: wanted.public_port,
        private_port: wanted.private_port,
        sources: sources.unwrap_or_default(),
        replaces: load_balancer_rule_at(observed, wanted.public_port).map(|rule| rule.id.clone()),
    }
}

/// Returns true if the rule of a public port has to be replaced, since it accepts other sources than `wanted`. Where a firewall rule
/// decides instead, the rule only has to accept all sources that the file allows. A limited plan leaves the sources as they are.
fn has_other_sources(
    desired: &Desired,
    (port, present): (u16, &[Ipv4Net]),
    wanted: Option<&[Ipv4Net]>,
) -> bool {
    let openings = desired.open_ports.iter().filter(|open| (open.first..=open.last).contains(&port));
    let is_refused =
        |allowed: &Ipv4Net| !present.is_empty() && !present.iter().any(|source| source.contains(allowed));
    let refuses_allowed = || openings.flat_map(|open| &open.sources).any(is_refused);
    desired.changes.only.is_none() && wanted.map_or_else(refuses_allowed, |wanted| wanted != present)
}

/// Adds steps that assign masters to these load balancer rules.
pub(super) fn member_steps(
    (desired, observed): (&Desired, &Observed),
    rules: &[WantedLoadBalancerRule],
    blocked: &BlockedNodes<'_>,
    (made, deployed): (&BTreeMap<u16, usize>, &BTreeMap<String, usize>),
    plan: &mut Plan,
) {
    for wanted in rules {
        let members = load_balancer_rule_at(observed, wanted.public_port)
            .filter(|_| !made.contains_key(&wanted.public_port))
            .map_or(&[] as &[Id], |rule| rule.members.as_slice());
        let is_member = |host_name: &str| {
            !deployed.contains_key(host_name)
                && observed.machine(host_name).is_some_and(|machine| members.contains(&machine.reference.id))
        };
        // Masters that others set up have no gateway.
        let machines = desired
            .masters()
            .filter(|master| desired.changes.include(&master.node))
            .filter(|master| adopted::machine(desired, observed, &master.node).is_none())
            .map(|machine| machine.host_name.clone())
            .filter(|host_name| !is_member(host_name) && !blocked.contains(host_name))
            // The step that marks such a master as set up also assigns it.
            .filter(|host_name| !(wanted.leads_to_gateway() && observed.has_outdated_logins(host_name)))
            .collect::<Vec<_>>();
        if machines.is_empty() {
            continue;
        }
        // A master that could not be created does not keep the others from being assigned.
        let deployed = machines.iter().filter_map(|name| deployed.get(name)).copied().collect::<Vec<_>>();
        let (made, fresh) = (made.get(&wanted.public_port).copied(), made.contains_key(&wanted.public_port));
        plan.add(AssignLoadBalancerRule { public_port: wanted.public_port, machines, fresh }, made, deployed);
    }
}

/// Adds steps that forward SSH ports; returns them by machine name.
pub(super) fn port_forwarding_steps(
    desired: &Desired,
    observed: &Observed,
    blocked: &BlockedNodes<'_>,
    (before, deployed): (&Prerequisites, &BTreeMap<String, usize>),
    plan: &mut Plan,
) -> BTreeMap<String, usize> {
    let sources = observed.network_kind().forward_sources(desired, observed);
    let included = desired.machines.iter().filter(|wanted| desired.changes.include(&wanted.node));
    let mut steps = BTreeMap::new();
    for wanted in included {
        let Some(public_port) = wanted.node.ssh_port else { continue };
        let deploy = deployed.get(&wanted.host_name).copied();
        let existing = port_forwarding_rule_at(observed, public_port);
        let stale = existing.and_then(|forward| {
            if is_stale(observed, wanted, forward) {
                Some((forward, "its machine is destroyed"))
            } else {
                has_other_sources(desired, (public_port, &forward.sources), sources.as_deref())
                    .then_some((forward, "its sources are not those of access.allow"))
            }
        });
        // `access.allow` holds for a blocked node too.
        if blocked.contains(&wanted.host_name)
            && stale.is_none_or(|(forward, _)| is_stale(observed, wanted, forward))
        {
            continue;
        }
        // The old machine's rule is removed with it. The step finds the rule of a reinstalled machine.
        if deploy.is_none() && existing.is_some() && stale.is_none() {
            continue;
        }
        let host_name = wanted.host_name.clone();
        let freed = stale.map(|(forward, why)| {
            let rule = forward.id.clone();
            let why = why.to_owned();
            let action = DeletePortForwardingRule { host_name: host_name.clone(), public_port, rule, why };
            plan.add(action, before.network.clone(), [])
        });
        let action =
            CreatePortForwardingRule { host_name: host_name.clone(), public_port, private_port: SSH };
        let after = before.address.iter().copied().chain(deploy).chain(freed).collect::<Vec<_>>();
        steps.insert(host_name, plan.add(action, after, []));
    }
    steps
}

/// Collects unmanaged rules.
pub(super) fn add_unmanaged_rules(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    leftovers: &ObsoleteAgentRules<'_>,
    builds: &ImageBuilds<'_>,
    unmanaged: &mut Unmanaged,
) {
    let Firewall { ports: needed_ports, is_acl, .. } = observed.network_kind().firewall(desired);
    let among = |judge: fn(&[OpenPortRange], &[OpenPortRange]) -> BTreeSet<usize>,
                 opening: &OpenPortRange| {
        !judge(&needed_ports, std::slice::from_ref(opening)).is_empty()
    };
    // A disallowed range has its own step that closes it.
    let unasked = |opening: &OpenPortRange| {
        among(open_ports::not_requested, opening) && !among(open_ports::disallowed, opening)
    };
    let firewall = observed.firewall_rules.iter().filter(|rule| !leftovers.has_firewall_rule(&rule.id));
    for rule in firewall.filter(|rule| rule.open_ports.as_ref().is_none_or(unasked)) {
        let text = format!("{} {}", rule_name(is_acl), rule.text);
        if builds.has_firewall_rule(rule) {
            unmanaged.add_protected(text, ImageBuilds::NOTE)
        } else {
            unmanaged.add(UnmanagedKind::Rule(RuleKind::Firewall, rule.id.clone()), text)
        }
    }
    let by_protocol =
        !observed.egress_rules.iter().any(|rule| rule.allows_all) && observed.is_egress_open_by_protocol();
    // Where outgoing traffic is allowed by default, each egress rule denies traffic.
    let denies = observed.network.as_ref().is_some_and(|network| network.egress_allowed);
    let needed =
        |rule: &EgressRule| !denies && (rule.allows_all || by_protocol && rule.open_protocol.is_some());
    for rule in observed.egress_rules.iter().filter(|rule| !needed(rule)) {
        let text = format!("egress rule {}", rule.text);
        unmanaged.add(UnmanagedKind::Rule(RuleKind::Egress, rule.id.clone()), text);
    }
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
        let text = format!(
            "port forwarding rule {protocol} {port}{}",
            other_address_text(observed, &forward.address)
        );
        if builds.has_port_forwarding_rule(forward) {
            unmanaged.add_protected(text, ImageBuilds::NOTE);
        } else if Some(&forward.address) == our_address
            && adopted_nodes::serves_interface(desired, observed, forward.public_ports.0)
        {
            unmanaged.add_protected(text, adopted_nodes::INTERFACE_NOTE);
        } else {
            unmanaged.add(UnmanagedKind::Rule(RuleKind::PortForwarding, forward.id.clone()), text);
        }
    }
    let ours = |rule: &LoadBalancerRule| {
        Some(&rule.address) == our_address
            && desired.load_balancer_rules.iter().any(|wanted| wanted.public_port == rule.public_port)
    };
    for rule in observed.load_balancer_rules.iter().filter(|rule| !ours(rule)) {
        let text =
            format!("load balancer rule {}{}", rule.public_port, other_address_text(observed, &rule.address));
        if Some(&rule.address) == our_address
            && adopted_nodes::serves_interface(desired, observed, rule.public_port)
        {
            unmanaged.add_protected(text, adopted_nodes::INTERFACE_NOTE)
        } else {
            unmanaged.add(UnmanagedKind::Rule(RuleKind::LoadBalancer, rule.id.clone()), text)
        }
    }
    add_unmanaged_members(desired, observed, machines, unmanaged);
}

/// Collects members of the cluster's load balancer rules that are not masters. CloudStack removes a machine
/// that is destroyed from its rules.
fn add_unmanaged_members(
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
            let text = format!("load balancer rule {public_port}: member {name}");
            unmanaged.add(UnmanagedKind::Member { machine: id.clone(), rule, public_port }, text);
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
