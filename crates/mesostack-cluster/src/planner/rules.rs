//! Steps for load balancer rules and port forwarding rules.

use std::collections::BTreeMap;

use cloudstack::Id;
use ipnet::Ipv4Net;
use mesostack_node::SSH_PORT;

use super::{
    Comparison, Prerequisites, machines::MachineChanges, obsolete_agent_rules::ObsoleteAgentRules,
    public_address_id,
};
use crate::{
    desired::{Desired, WantedLoadBalancerRule, WantedMachine, adopted},
    plan::Plan,
    state::{LoadBalancerRule, Observed, Obstacle, PortForwardingRule, RuleLabel},
    steps::{
        AssignLoadBalancerRule, CreateLoadBalancerRule, CreatePortForwardingRule, DeletePortForwardingRule,
    },
};

/// Reports other rules on ports that the cluster needs. Only removing them would free the port.
pub(super) fn check(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    leftovers: &ObsoleteAgentRules<'_>,
    obstacles: &mut Vec<Obstacle>,
) {
    for wanted in &desired.machines {
        let Some(port) = wanted.node.ssh_port else { continue };
        let machine = observed.machine(&wanted.host_name).map(|machine| &machine.reference.id);
        let forward = port_forwarding_rule_at(observed, port).filter(|forward| {
            let elsewhere = machine != Some(&forward.machine)
                || forward.public_ports.0 != port
                || forward.private_port != SSH_PORT;
            elsewhere
                && !leftovers.has_port_forwarding_rule(&forward.id)
                && !is_stale(observed, wanted, forward)
        });
        if let Some(rule) = forward {
            obstacles.push(
                RuleObstacle::TakenSshPort { wanted, port, label: RuleLabel::PortForwarding, id: &rule.id }
                    .into(),
            );
        } else if let Some(rule) = load_balancer_rule_at(observed, port) {
            obstacles.push(
                RuleObstacle::TakenSshPort { wanted, port, label: RuleLabel::LoadBalancer, id: &rule.id }
                    .into(),
            );
        }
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
            obstacles
                .push(RuleObstacle::TakenServicePort { port, private_port: wanted.private_port, id }.into());
        }
    }
}

/// Returns true if the rule led from the node's port to a machine that is destroyed. It stays until that is expunged.
fn is_stale(observed: &Observed, wanted: &WantedMachine, forward: &PortForwardingRule) -> bool {
    let own = observed.machine(&wanted.host_name).map(|machine| &machine.reference.id);
    own != Some(&forward.machine)
        && wanted.node.ssh_port.is_some_and(|port| forward.public_ports == (port, port))
        && forward.private_port == SSH_PORT
        && machine_name(observed, &forward.machine).is_none()
}

/// Returns the port forwarding rule on a TCP port of the cluster's address.
pub(super) fn port_forwarding_rule_at(observed: &Observed, port: u16) -> Option<&PortForwardingRule> {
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

/// Adds steps that create these load balancer rules; returns them by public port. A rule that exists keeps its private port.
pub(super) fn load_balancer_steps(
    desired: &Desired,
    observed: &Observed,
    rules: &[WantedLoadBalancerRule],
    before: &Prerequisites,
    plan: &mut Plan,
) -> BTreeMap<u16, usize> {
    // A port that was forwarded to one machine is free when that machine is gone.
    let frees = |port| {
        let forwards = port_forwarding_rules_at(observed, port);
        let machines = forwards.filter_map(|forward| machine_name(observed, &forward.machine));
        machines.filter_map(|name| before.discarded.get(name)).copied().collect::<Vec<_>>()
    };
    let kind = observed.network_kind();
    let mut steps = BTreeMap::new();
    for wanted in rules {
        let sources = kind.balancer_sources(desired, wanted.public_port);
        let present = load_balancer_rule_at(observed, wanted.public_port);
        if present.is_some_and(|rule| {
            !has_other_sources(desired, rule.public_port, &rule.sources, sources.as_deref())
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
fn has_other_sources(desired: &Desired, port: u16, present: &[Ipv4Net], wanted: Option<&[Ipv4Net]>) -> bool {
    let openings = desired.open_ports.iter().filter(|open| (open.first..=open.last).contains(&port));
    let is_refused =
        |allowed: &Ipv4Net| !present.is_empty() && !present.iter().any(|source| source.contains(allowed));
    let refuses_allowed = || openings.flat_map(|open| &open.sources).any(is_refused);
    desired.changes.only.is_none() && wanted.map_or_else(refuses_allowed, |wanted| wanted != present)
}

/// Adds steps that assign masters to these load balancer rules.
pub(super) fn member_steps(
    comparison: Comparison<'_>,
    rules: &[WantedLoadBalancerRule],
    created: &BTreeMap<u16, usize>,
    deployed: &BTreeMap<String, usize>,
    plan: &mut Plan,
) {
    let Comparison { desired, observed, machines: MachineChanges { blocked, .. }, .. } = comparison;
    for wanted in rules {
        let creation = created.get(&wanted.public_port).copied();
        let fresh = creation.is_some();
        let members = match load_balancer_rule_at(observed, wanted.public_port) {
            Some(rule) if !fresh => rule.members.as_slice(),
            _ => &[],
        };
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
            .filter(|host_name| {
                !(wanted.leads_to_gateway() && observed.record().node(host_name).has_outdated_logins)
            })
            .collect::<Vec<_>>();
        if machines.is_empty() {
            continue;
        }
        // A master that could not be created does not keep the others from being assigned.
        let deployed = machines.iter().filter_map(|name| deployed.get(name)).copied().collect::<Vec<_>>();
        plan.add(
            AssignLoadBalancerRule { public_port: wanted.public_port, machines, fresh },
            creation,
            deployed,
        );
    }
}

/// Adds steps that forward SSH ports; returns them by machine name.
pub(super) fn port_forwarding_steps(
    comparison: Comparison<'_>,
    before: &Prerequisites,
    deployed: &BTreeMap<String, usize>,
    plan: &mut Plan,
) -> BTreeMap<String, usize> {
    let Comparison { desired, observed, machines: MachineChanges { blocked, .. }, .. } = comparison;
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
                has_other_sources(desired, public_port, &forward.sources, sources.as_deref())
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
            CreatePortForwardingRule { host_name: host_name.clone(), public_port, private_port: SSH_PORT };
        let after = before.address.iter().copied().chain(deploy).chain(freed).collect::<Vec<_>>();
        steps.insert(host_name, plan.add(action, after, []));
    }
    steps
}

/// A rule of others on a public port that the cluster needs.
#[derive(Debug, thiserror::Error)]
enum RuleObstacle<'a> {
    #[error("public port {port} does not lead to {}: another rule uses it", .wanted.host_name)]
    TakenSshPort { wanted: &'a WantedMachine, port: u16, label: RuleLabel, id: &'a Id },
    #[error("public port {port} does not lead to the masters' port {private_port}: another rule uses it")]
    TakenServicePort { port: u16, private_port: u16, id: &'a Id },
}

impl From<RuleObstacle<'_>> for Obstacle {
    fn from(obstacle: RuleObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            RuleObstacle::TakenSshPort { wanted, label, id, .. } => Self::new(
                if wanted.is_master() { "access.first_master_port" } else { "access.first_agent_port" },
                message,
            )
            .with_help(format!("remove {rule}, or change the ports in the file", rule = label.describe(id))),
            RuleObstacle::TakenServicePort { id, .. } => {
                Self::new("network.name", message).with_help(format!("remove rule {id}"))
            }
        }
    }
}
