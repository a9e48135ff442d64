//! Rules that the file does not ask for, removed with `--prune`.

use cloudstack::{Id, resource::*};
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::engine::ConcurrencyGroup;
#[cfg(test)]
use crate::test_model::TestCloud;

/// Deletes an unmanaged rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RemoveRule {
    pub rule: RuleKind,
    pub id: Id,
    pub text: String,
}

/// The kind of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum RuleKind {
    /// A firewall rule of a public address, or a rule of the cluster's ACL list.
    Firewall,
    /// An egress rule of the network.
    Egress,
    /// A port forwarding rule.
    #[serde(rename = "forward")]
    PortForwarding,
    /// A load balancer rule.
    #[serde(rename = "balancer")]
    LoadBalancer,
}

impl StepKind for RemoveRule {
    const KIND: &'static str = "remove_rule";
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("remove {} ({})", self.text, self.id)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("{} (not in the file)", self.text)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let id = &self.id;
        let engine = &run.engine;
        let deleted = match self.rule {
            RuleKind::Firewall => run.close_ports(work, id).await,
            RuleKind::Egress => {
                let listed = ListEgressFirewallRules::new().id(id);
                engine.delete_once(work, &listed, &DeleteEgressFirewallRule::new(id)).await
            }
            RuleKind::PortForwarding => run.delete_port_forwarding_rule(work, id).await,
            RuleKind::LoadBalancer => {
                let listed = ListLoadBalancerRules::new().id(id);
                engine.delete_once(work, &listed, &DeleteLoadBalancerRule::new(id)).await
            }
        };
        deleted?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let observed = &mut *cloud.observed;
        match self.rule {
            RuleKind::Firewall => observed.firewall_rules.retain(|rule| rule.id != self.id),
            RuleKind::Egress => observed.egress_rules.retain(|rule| rule.id != self.id),
            RuleKind::PortForwarding => observed.port_forwarding_rules.retain(|rule| rule.id != self.id),
            RuleKind::LoadBalancer => observed.load_balancer_rules.retain(|rule| rule.id != self.id),
        }
    }
}
