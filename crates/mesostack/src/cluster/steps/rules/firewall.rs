//! Firewall rules of the public address, and egress rules of the network.

use cloudstack::{Id, resource::*};
use ipnet::Ipv4Net;
use serde::Serialize;

use super::{RunContext, Sign, StepKind, StepResult};
#[cfg(test)]
use crate::cluster::{
    state::{self, EgressRule},
    test_model::TestCloud,
};
use crate::{
    cluster::{convert, engine::ConcurrencyGroup, state::OpenPortRange},
    events::Work,
};

/// Creates a firewall rule that opens ports of the public address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct OpenPorts {
    pub opening: OpenPortRange,
}

impl StepKind for OpenPorts {
    const KIND: &'static str = "open_ports";
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("open {}", self.opening)
    }

    fn line(&self) -> Option<(Sign, String)> {
        Some((Sign::Add, format!("firewall rule {}", self.opening)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let opening = &self.opening;
        let (address, network) = (run.address_id()?, run.network_id()?);
        let command = CreateFirewallRule::new(&address, Protocol::Tcp)
            .start_port(opening.first)
            .end_port(opening.last)
            .cidr_list(opening.sources.iter().map(ToString::to_string));
        let find = async || {
            let rules = run.engine.client.list(&ListFirewallRules::new().network_id(&network)).await?;
            let covers = |rule: FirewallRule| {
                let rule = convert::firewall_rule(rule, Some(&address)).open_ports?;
                let has_ports = rule.first <= opening.first && opening.last <= rule.last;
                let allows = |source: &Ipv4Net| rule.sources.iter().any(|open| open.contains(source));
                (has_ports && opening.sources.iter().all(allows)).then_some(())
            };
            Ok(rules.into_iter().filter(|rule| !convert::is_being_removed(&rule.state)).find_map(covers))
        };
        let create = async || run.engine.run_network_job(&command).await.map(drop);
        run.engine.create_once(work, find, create).await.map(|()| None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let rules = &mut cloud.observed.firewall_rules;
        rules.push(state::FirewallRule {
            id: Id::from(format!("rule-{}-{}", rules.len(), self.opening)),
            open_ports: Some(self.opening.clone()),
            listed_sources: self.opening.sources.clone(),
            text: self.opening.to_string(),
        });
    }
}

/// Deletes a firewall rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ClosePorts {
    pub rule: Id,
    pub text: String,
    pub why: String,
}

impl StepKind for ClosePorts {
    const KIND: &'static str = "close_ports";
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("close {} ({})", self.text, self.rule)
    }

    fn line(&self) -> Option<(Sign, String)> {
        Some((Sign::Remove, format!("firewall rule {} ({})", self.text, self.why)))
    }

    fn reason(&self) -> Option<&str> {
        Some(&self.why)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let listed = ListFirewallRules::new().id(&self.rule);
        run.engine.delete_once(work, &listed, &DeleteFirewallRule::new(&self.rule)).await.map(|()| None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.observed.firewall_rules.retain(|rule| rule.id != self.rule);
    }
}

/// Creates the egress rule that lets all traffic of the guests out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct OpenEgress {
    pub range: Ipv4Net,
}

impl StepKind for OpenEgress {
    const KIND: &'static str = "open_egress";
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        "open egress".to_owned()
    }

    fn line(&self) -> Option<(Sign, String)> {
        Some((Sign::Add, format!("egress rule: everything from {}", self.range)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let network = run.network_id()?;
        // Without a list of sources the rule is for the whole range. CloudStack would show 0.0.0.0/0 in the same way.
        let command = CreateEgressFirewallRule::new(&network, Protocol::All);
        let find = async || {
            let rules = run.engine.client.list(&ListEgressFirewallRules::new().network_id(&network)).await?;
            let mut rules = rules.into_iter().filter_map(|rule| convert::egress_rule(rule, self.range));
            Ok(rules.any(|rule| rule.allows_all).then_some(()))
        };
        let create = async || run.engine.run_network_job(&command).await.map(drop);
        run.engine.create_once(work, find, create).await.map(|()| None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let rule =
            EgressRule { id: Id::from("egress"), allows_all: true, open_protocol: None, text: String::new() };
        cloud.observed.egress_rules.push(rule);
    }
}
