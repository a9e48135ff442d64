//! The change of `ingress.client_addresses` in an existing cluster.
//!
//! Rules with the protocol `tcp-proxy` have their own private ports. Masters listen on the private ports of both forms
//! of rules, whatever the key says. So the masters are set up first, and then the rules are replaced.

use std::collections::BTreeMap;

use mesostack_config::Role;

use super::{Comparison, blocked_nodes::BlockedNodes, rules};
use crate::{
    desired::{Desired, WantedLoadBalancerRule},
    plan::Plan,
    state::{Observed, Obstacle},
    steps::Action,
};

/// Refuses the key in a network whose load balancer lacks the protocol.
pub(super) fn check(desired: &Desired, observed: &Observed, obstacles: &mut Vec<Obstacle>) {
    let is_on = desired.spec.ingress.as_ref().is_some_and(|ingress| ingress.client_addresses == Some(true));
    if is_on && observed.surroundings.lacks_tcp_proxy {
        obstacles.push(ClientAddressObstacle::NoTcpProxy.into());
    }
}

/// Splits the wanted rules into those that the plan replaces by their other form, and the rest.
///
/// A limited plan replaces none. Neither does a plan that cannot set every master up. A limited plan also creates no
/// rule that opens its port to the sources that the file has now.
pub(super) fn split_rules(
    desired: &Desired,
    observed: &Observed,
    blocked: &BlockedNodes<'_>,
) -> (Vec<WantedLoadBalancerRule>, Vec<WantedLoadBalancerRule>) {
    let can_replace =
        desired.changes.only.is_none() && blocked.usable_masters(desired) == desired.spec.cluster.masters;
    let can_create =
        desired.changes.only.is_none() || observed.network_kind().firewall(desired).guards_load_balancer;
    let rule_at = |port| rules::load_balancer_rule_at(observed, port);
    let all = desired.load_balancer_rules.iter().copied();
    all.filter(|wanted| can_create || rule_at(wanted.public_port).is_some()).partition(|wanted| {
        can_replace
            && rule_at(wanted.public_port).is_some_and(|rule| rule.private_port != wanted.private_port)
    })
}

/// Adds steps that replace rules after all steps so far. A rule is deleted only when the one before has its members.
pub(super) fn replace_rules(
    comparison: Comparison<'_>,
    changing: &[WantedLoadBalancerRule],
    deployed: &BTreeMap<String, usize>,
    plan: &mut Plan,
) {
    let Comparison { desired, observed, .. } = comparison;
    let sets_master_up = |at: &usize| match &plan.steps[*at].action {
        Action::SetUp(step) => step.node.role == Role::Master,
        other => matches!(other, Action::RollOut(_) | Action::RemoveMaster(_)),
    };
    let mut once_over = (0..plan.steps.len()).collect::<Vec<_>>();
    let mut after = (0..plan.steps.len()).filter(sets_master_up).collect::<Vec<_>>();
    once_over.retain(|at| !after.contains(at));
    for wanted in changing {
        let action = rules::load_balancer_creation(desired, observed, *wanted);
        let created = plan.add(action, after, std::mem::take(&mut once_over));
        let made = BTreeMap::from([(wanted.public_port, created)]);
        rules::member_steps(comparison, &[*wanted], &made, deployed, plan);
        after = vec![plan.steps.len() - 1];
    }
}

/// The reason why the ingress cannot learn clients' addresses.
#[derive(Debug, thiserror::Error)]
enum ClientAddressObstacle {
    #[error(
        "the network's load balancer cannot pass clients' addresses on: it is no virtual router, and \
         lacks the protocol tcp-proxy"
    )]
    NoTcpProxy,
}

impl From<ClientAddressObstacle> for Obstacle {
    fn from(obstacle: ClientAddressObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            ClientAddressObstacle::NoTcpProxy => Self::new("ingress.client_addresses", message).with_help(
                "set `ingress.client_addresses = false`, or choose a network offering with the virtual \
                 router",
            ),
        }
    }
}
