//! Firewall rules of the public address, the rules that an ACL list or a security group has instead, and egress rules.

use cloudstack::{Id, resource::*};
use ipnet::Ipv4Net;
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
use crate::{
    convert,
    engine::{ConcurrencyGroup, StepError, accept_not_found},
    state::{FirewallRule, OpenPortRange, RuleLabel},
};

#[cfg(test)]
use crate::state::EgressRule;
#[cfg(test)]
use crate::test_model::TestCloud;

/// Creates a firewall rule that opens ports of the public address, or an ACL rule that opens ports of the tier's machines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct OpenPorts {
    pub opening: OpenPortRange,
    /// True for a rule of the tier's ACL list.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_acl: bool,
    #[serde(skip)]
    label: RuleLabel,
}

impl OpenPorts {
    pub(crate) fn new(opening: OpenPortRange, label: RuleLabel) -> Self {
        Self { opening, is_acl: label == RuleLabel::Acl, label }
    }
}

impl StepKind for OpenPorts {
    const KIND: &'static str = "open_ports";
    const EFFECT: Effect = Effect::OpensAccess;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("open {}", self.opening)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::add(self.label.describe(&self.opening)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let opening = &self.opening;
        let guarded = match run.group_of_nodes()? {
            Some(group) => group,
            None => run.address_id()?,
        };
        let network = run.network_id()?;
        let kind = run.network_kind();
        let find = async || {
            let rules = kind.firewall_rules(&run.engine.client, &network).await?.into_iter();
            let open = rules
                .filter(|rule| !rule.is_being_removed)
                .filter_map(|rule| rule.for_address(Some(&guarded)).open_ports);
            Ok(kind.has_opened(opening, &open.collect::<Vec<_>>()).then_some(()))
        };
        let create = async || kind.open_ports(&run.engine, &guarded, opening).await;
        run.engine.create_once(work, find, create).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let rules = &mut cloud.observed.firewall_rules;
        rules.push(FirewallRule {
            id: Id::from(format!("rule-{}-{}", rules.len(), self.opening)),
            open_ports: Some(self.opening.clone()),
            listed_sources: self.opening.sources.clone(),
            text: self.opening.to_string(),
        });
    }
}

/// Deletes a firewall rule or an ACL rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ClosePorts {
    pub rule: Id,
    pub text: String,
    pub why: String,
    /// True for a rule of the tier's ACL list.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_acl: bool,
    #[serde(skip)]
    label: RuleLabel,
}

impl ClosePorts {
    pub(crate) fn new(rule: &FirewallRule, why: &str, label: RuleLabel) -> Self {
        let is_acl = label == RuleLabel::Acl;
        Self { rule: rule.id.clone(), text: rule.text.clone(), why: why.to_owned(), is_acl, label }
    }
}

impl StepKind for ClosePorts {
    const KIND: &'static str = "close_ports";
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("close {} ({})", self.text, self.rule)
    }

    fn line(&self) -> Option<Line> {
        let rule = self.label.describe(&self.text);
        Some(Line::remove(format!("{rule} ({})", self.why)))
    }

    fn reason(&self) -> Option<&str> {
        Some(&self.why)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.close_ports(work, &self.rule).await?;
        Ok(None)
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
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        "open egress".to_owned()
    }

    fn line(&self) -> Option<Line> {
        Some(Line::add(format!("egress rule: everything from {}", self.range)))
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
        run.engine.create_once(work, find, create).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let rule =
            EgressRule { id: Id::from("egress"), allows_all: true, open_protocol: None, text: String::new() };
        cloud.observed.egress_rules.push(rule);
    }
}

impl RunContext<'_> {
    /// Deletes a firewall rule or an ACL rule.
    pub(super) async fn close_ports(&self, work: &Work, rule: &Id) -> Result<(), StepError> {
        let network = self.network_id()?;
        let kind = self.network_kind();
        let find = async || {
            let mut rules = kind.firewall_rules(&self.engine.client, &network).await?.into_iter();
            Ok(rules.all(|listed| listed.for_address(None).id != *rule).then_some(()))
        };
        let delete = async || accept_not_found(kind.close_ports(&self.engine, rule).await);
        self.engine.create_once(work, find, delete).await
    }
}
