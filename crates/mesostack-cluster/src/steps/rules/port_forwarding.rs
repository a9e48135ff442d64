//! Port forwarding rules: to the machines' SSH port, and to the interfaces of masters without a gateway.

use cloudstack::{
    Id,
    resource::{self, ListPortForwardingRules, Protocol},
};
use mesostack_messages::events::Work;
use mesostack_node::SSH_PORT;
use serde::Serialize;

use super::{Effect, Line, RunContext, StepKind, StepResult};
#[cfg(test)]
use crate::test_model::TestCloud;
use crate::{
    convert,
    engine::{ConcurrencyGroup, StepError},
    networks::cidr_list,
    state::PortForwardingRule,
};

/// Forwards a port of the public address to a machine's port.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CreatePortForwardingRule {
    pub host_name: String,
    pub public_port: u16,
    /// The port on the machine; plans show it unless it is that of SSH.
    #[serde(skip_serializing_if = "is_ssh")]
    pub private_port: u16,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_ssh(port: &u16) -> bool {
    *port == SSH_PORT
}

impl StepKind for CreatePortForwardingRule {
    const KIND: &'static str = "forward";
    const EFFECT: Effect = Effect::OpensAccess;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("forward {}", self.public_port)
    }

    fn line(&self) -> Option<Line> {
        let Self { host_name, public_port, private_port } = self;
        Some(Line::add(format!("port forwarding rule {public_port} → {host_name}:{private_port}")))
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        match run
            .create_port_forwarding_rule(work, &self.host_name, self.public_port, self.private_port)
            .await
        {
            // The step that recreates the machine also creates its rule.
            Err(_) if run.known().recreating.contains(&self.host_name) => Ok(None),
            other => other.map(|()| None),
        }
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let machine = cloud.machine(&self.host_name).reference.id.clone();
        let sources =
            cloud.observed.network_kind().forward_sources(cloud.desired, cloud.observed).unwrap_or_default();
        let rules = &mut cloud.observed.port_forwarding_rules;
        let port = self.public_port;
        assert!(rules.iter().all(|rule| rule.public_ports.0 != port), "{port} is forwarded already");
        rules.push(PortForwardingRule {
            id: Id::from(format!("forward-{port}")),
            address: Id::from("address"),
            protocol: "tcp".to_owned(),
            public_ports: (port, port),
            private_port: self.private_port,
            machine,
            sources,
        });
    }
}

/// Deletes a port forwarding rule to a machine's SSH port.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DeletePortForwardingRule {
    pub host_name: String,
    pub public_port: u16,
    pub rule: Id,
    pub why: String,
}

impl StepKind for DeletePortForwardingRule {
    const KIND: &'static str = "remove_forward";
    const EFFECT: Effect = Effect::ChangesResources;
    const CONCURRENCY_GROUP: ConcurrencyGroup = ConcurrencyGroup::NetworkQueue;

    fn name(&self) -> String {
        format!("remove forward {}", self.public_port)
    }

    fn line(&self) -> Option<Line> {
        let Self { host_name, public_port, why, .. } = self;
        Some(Line::remove(format!("port forwarding rule {public_port} → {host_name}:22 ({why})")))
    }

    fn reason(&self) -> Option<&str> {
        Some(&self.why)
    }

    fn host_name(&self) -> Option<&str> {
        Some(&self.host_name)
    }

    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        run.delete_port_forwarding_rule(work, &self.rule).await?;
        Ok(None)
    }

    #[cfg(test)]
    fn simulate(&self, cloud: &mut TestCloud<'_>) {
        let rules = &mut cloud.observed.port_forwarding_rules;
        assert!(rules.iter().any(|rule| rule.id == self.rule), "no rule {}", self.rule);
        rules.retain(|rule| rule.id != self.rule);
    }
}

impl RunContext<'_> {
    /// Forwards a public port to a machine's port.
    pub(crate) async fn create_port_forwarding_rule(
        &self,
        work: &Work,
        host_name: &str,
        public_port: u16,
        private_port: u16,
    ) -> Result<(), StepError> {
        let address = self.address_id()?;
        let network = self.network_id()?;
        let machine = self.machine_id(host_name)?;
        let sources = self.network_kind().forward_sources(&self.desired, self.observed);
        let command = resource::CreatePortForwardingRule::new(
            &address,
            Protocol::Tcp,
            public_port,
            &machine,
            private_port,
        )
        .open_firewall(false)
        .network_id(&network)
        .cidr_list(cidr_list(sources.as_deref().unwrap_or_default()));
        let find = async || {
            let rules = self.engine.client.list(&ListPortForwardingRules::new().network_id(&network)).await?;
            let rules = rules.into_iter().filter(|rule| !convert::is_being_removed(&rule.state));
            let rule = rules.map(convert::port_forwarding_rule).find(|rule| {
                rule.address == address
                    && rule.protocol == "tcp"
                    && (rule.public_ports.0..=rule.public_ports.1).contains(&public_port)
            });
            match rule {
                Some(rule) if rule.machine != machine || rule.private_port != private_port => {
                    Err(StepError::Conflict {
                        what: format!("a port forwarding rule on port {public_port}"),
                        problem: format!("it does not lead to {host_name}"),
                    })
                }
                found => Ok(found.map(|_| ())),
            }
        };
        // A reinstalled machine has kept its rule.
        let is_kept = |rule: &PortForwardingRule| {
            rule.machine == machine
                && rule.address == address
                && rule.public_ports.0 == public_port
                && sources.as_ref().is_none_or(|wanted| *wanted == rule.sources)
        };
        if self.known().created.contains_key(host_name)
            && self.observed.port_forwarding_rules.iter().any(is_kept)
        {
            return Ok(());
        }
        let create = async || self.engine.run_network_job(&command).await.map(drop);
        self.engine.create_once(work, find, create).await
    }

    pub(crate) async fn delete_port_forwarding_rule(&self, work: &Work, rule: &Id) -> Result<(), StepError> {
        let listed = ListPortForwardingRules::new().id(rule);
        self.engine.delete_once(work, &listed, &resource::DeletePortForwardingRule::new(rule)).await
    }
}
