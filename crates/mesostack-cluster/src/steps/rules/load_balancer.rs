//! Load balancer rules to the masters' gateways.

use cloudstack::{
    Id,
    resource::{
        self, Algorithm, AssignToLoadBalancerRule, DeleteLoadBalancerRule, ListLoadBalancerRuleInstances,
        ListLoadBalancerRules, RemoveFromLoadBalancerRule,
    },
};
use ipnet::Ipv4Net;
use mesostack_config::{Ingress, MESOS_PORT};
use mesostack_messages::events::Work;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
#[cfg(test)]
use crate::state::LoadBalancerRule;
#[cfg(test)]
use crate::test_model::TestCloud;
#[cfg(test)]
use crate::test_model::named;
use crate::{
    engine::{ConcurrencyGroup, StepError, absent_as_found, accept_not_found},
    networks::cidr_list,
    state::open_ports::join_ranges,
};

/// Creates a load balancer rule. The rule for Mesos also gets the copy of the network's tags.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CreateLoadBalancerRule {
    pub name: String,
    pub public_port: u16,
    pub private_port: u16,
    /// The sources that the rule accepts; empty where a firewall rule decides.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<Ipv4Net>,
    /// A rule with other sources or another private port, which is deleted first. Only CloudStack 4.22 and later can change the
    /// sources of a rule.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaces: Option<Id>,
}

impl StepKind for CreateLoadBalancerRule {
    const KIND: &'static str = "create_balancer";
    const EFFECT: Effect = Effect::OpensAccess;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("create load balancer rule {}", self.name)
    }

    fn line(&self) -> Option<Line> {
        let Self { name, public_port, private_port, sources, replaces } = self;
        let from =
            if sources.is_empty() { String::new() } else { format!(", from {}", join_ranges(sources)) };
        let with = if Ingress::PROXY_PORTS.contains(private_port) { ", with clients' addresses" } else { "" };
        let line =
            format!("load balancer rule {name} {public_port} → {private_port} on the masters{with}{from}");
        Some(match replaces {
            None => Line::add(line),
            Some(_) => Line::change(format!("{line} (new connections are refused for some seconds)")),
        })
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let Self { name, public_port, private_port, sources, replaces } = self;
        if let Some(old) = replaces {
            if *public_port == MESOS_PORT {
                run.record.delete_copy().await;
                run.update_tags(work, &[], &[]).await?;
            }
            run.engine
                .delete_once(work, &ListLoadBalancerRules::new().id(old), &DeleteLoadBalancerRule::new(old))
                .await?;
        }
        let address = run.address_id()?;
        let network = run.network_id()?;
        // HAProxy on each master leads to the leader, so any algorithm serves. Outside of a VPC, firewall rules of their own open
        // the port, for the operator's networks only.
        let command = resource::CreateLoadBalancerRule::new(
            name,
            &address,
            *public_port,
            *private_port,
            Algorithm::RoundRobin,
        )
        .network_id(&network)
        .protocol(Ingress::protocol_for(*private_port))
        .open_firewall(false)
        .cidr_list(cidr_list(sources));
        let find = async || {
            let rules = run.engine.client.list(&ListLoadBalancerRules::new().network_id(&network)).await?;
            let mut rules = rules.into_iter().filter(|rule| Some(&rule.id) != replaces.as_ref());
            match rules.find(|rule| rule.public_ip_id == address && rule.public_port == *public_port) {
                Some(rule) if rule.private_port != *private_port => Err(StepError::Conflict {
                    what: format!("a load balancer rule on port {public_port}"),
                    problem: format!("it leads to port {}, not {private_port}", rule.private_port),
                }),
                found => Ok(found.map(|rule| rule.id)),
            }
        };
        let create = async || Ok(run.engine.run_network_job(&command).await?.id);
        let rule = run.engine.create_once(work, find, create).await?;
        run.known().load_balancer_rules.insert(*public_port, rule.clone());
        if *public_port == MESOS_PORT {
            let _released = run.engine.release_rule_slot();
            run.record.move_copy(&run.engine, rule).await;
            run.update_tags(work, &[], &[]).await?;
        }
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        cloud.observed.load_balancer_rules.retain(|rule| Some(&rule.id) != self.replaces.as_ref());
        cloud.observed.load_balancer_rules.push(LoadBalancerRule {
            id: named(&self.name).id,
            address: Id::from("address"),
            public_port: self.public_port,
            private_port: self.private_port,
            is_tcp: true,
            sources: self.sources.clone(),
            members: Vec::new(),
        });
    }
}

/// Assigns machines to a load balancer rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AssignLoadBalancerRule {
    pub public_port: u16,
    pub machines: Vec<String>,
    /// True if the same plan creates the rule.
    pub fresh: bool,
}

impl StepKind for AssignLoadBalancerRule {
    const KIND: &'static str = "assign_balancer";
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("assign masters to port {}", self.public_port)
    }

    fn line(&self) -> Option<Line> {
        if self.fresh {
            return None;
        }
        let line = format!("load balancer rule {}: members {}", self.public_port, self.machines.join(", "));
        Some(Line::change(line))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let Self { public_port, machines, .. } = self;
        // A machine that could not be deployed does not prevent the others from being assigned. The step that recreates a machine
        // also assigns it.
        let members = || {
            let known = run.known();
            let names = machines.iter().filter(|name| !known.recreating.contains(*name));
            names.filter_map(|name| Some(known.machines.get(name)?.id.clone())).collect::<Vec<_>>()
        };
        let is_recreating = || machines.iter().any(|name| run.known().recreating.contains(name));
        let existing = members();
        if existing.is_empty() {
            if is_recreating() {
                return Ok(None);
            }
            return Err(StepError::NothingToDo { why: "none of its machines is there" });
        }
        let assigned = match run.assign_members(work, *public_port, existing).await {
            // The call assigns all machines or none, and one of them was removed meanwhile to be recreated.
            Err(_) if is_recreating() && !members().is_empty() => {
                run.assign_members(work, *public_port, members()).await
            }
            other => other,
        };
        assigned?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        // Machines that could not be deployed do not prevent the others from being assigned.
        let machines = self.machines.iter().filter_map(|name| cloud.observed.machine(name));
        let ids = machines.map(|machine| machine.reference.id.clone()).collect::<Vec<_>>();
        let mut rules = cloud.observed.load_balancer_rules.iter_mut();
        rules.find(|rule| rule.public_port == self.public_port).expect("a rule").members.extend(ids);
    }
}

/// Removes a machine that is no master from one of the cluster's load balancer rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RemoveMember {
    pub public_port: u16,
    pub rule: Id,
    pub machine: Id,
    pub text: String,
}

impl StepKind for RemoveMember {
    const KIND: &'static str = "remove_member";
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("remove {} ({})", self.text, self.machine)
    }

    fn line(&self) -> Option<Line> {
        Some(Line::remove(format!("{} (no master)", self.text)))
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.remove_member(work, &self.rule, &self.machine).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let mut rules = cloud.observed.load_balancer_rules.iter_mut();
        let rule = rules.find(|rule| rule.id == self.rule).expect("a rule");
        rule.members.retain(|member| *member != self.machine);
    }
}

impl RunContext<'_> {
    /// Removes a machine from a load balancer rule.
    pub(crate) async fn remove_member(&self, work: &Work, rule: &Id, machine: &Id) -> Result<(), StepError> {
        let find = async || {
            let members = self.engine.client.list(&ListLoadBalancerRuleInstances::new(rule)).await;
            absent_as_found(members.map(|members| members.iter().all(|member| member.id != *machine)))
        };
        let command = RemoveFromLoadBalancerRule::new(rule, vec![machine.clone()]);
        let remove = async || accept_not_found(self.engine.run_network_job(&command).await);
        self.engine.create_once(work, find, remove).await
    }

    /// Assigns machines to the load balancer rule of a public port.
    pub(crate) async fn assign_members(
        &self,
        work: &Work,
        public_port: u16,
        machines: Vec<Id>,
    ) -> Result<(), StepError> {
        let rule = self.known().load_balancer_rules.get(&public_port).cloned();
        let rule =
            rule.ok_or_else(|| StepError::unknown(format!("the load balancer rule on port {public_port}")))?;
        let unassigned = async || {
            let members = self.engine.client.list(&ListLoadBalancerRuleInstances::new(&rule)).await?;
            let is_member = |id: &Id| members.iter().any(|member| member.id == *id);
            let unassigned = machines.iter().filter(|id| !is_member(id)).cloned().collect::<Vec<_>>();
            Ok::<_, cloudstack::Error>(unassigned)
        };
        let find = async || Ok(unassigned().await?.is_empty().then_some(()));
        let assign = async |machines: Vec<Id>| {
            let command = AssignToLoadBalancerRule::new(&rule, machines);
            self.engine.run_network_job(&command).await.map(drop)
        };
        let create = async || match assign(machines.clone()).await {
            // The call assigns all machines or none. CloudStack 4.22 does not say that some of them are members already.
            Err(error) if error.is_conflict() || matches!(error, cloudstack::Error::Job { .. }) => {
                match unassigned().await? {
                    rest if rest.is_empty() => Ok(()),
                    rest if rest.len() == machines.len() && !error.is_conflict() => Err(error),
                    rest => assign(rest).await,
                }
            }
            other => other,
        };
        self.engine.create_once(work, find, create).await
    }
}
