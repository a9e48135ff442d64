//! The way to nodes in a shared network whose firewalls do not admit this computer yet.

use std::{sync::Arc, time::Duration};

use cloudstack::{
    Id,
    resource::{AuthorizeSecurityGroupIngress, ListSecurityGroups, Protocol, RevokeSecurityGroupIngress},
};
use futures::future::join_all;
use mesostack_config::lengthened;
use mesostack_messages::{counted, events::Work};
use mesostack_node::{NodeEndpoint, SSH_PORT};
use serde::Serialize;
use tokio::time::Instant;

use super::{Effect, Phase, RunContext, StepKind, StepResult};
use crate::{convert, discovery::separated_machines::read_user_data, engine::StepError, state::GroupUse};

/// Time in which a node has to admit this computer. The hosts apply a new rule of a security group within seconds.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(20);

/// Lets each node that drops this computer's connections admit it, until the node's set-up has applied `access.allow`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ReachNodes {}

impl StepKind for ReachNodes {
    const KIND: &'static str = "reach_nodes";
    const EFFECT: Effect = Effect::ConfiguresNodes;
    const PHASE: Phase = Phase::Nodes;

    fn name(&self) -> String {
        "reach the nodes".to_owned()
    }

    /// A node that stays closed is no failure of this step. The node's set-up reports it.
    async fn run(&self, run: &RunContext<'_>, work: &Work) -> StepResult {
        let closed = run.closed_nodes().await?;
        let group = run.known().security_groups.get(&GroupUse::Nodes).cloned();
        if let Some(group) = &group {
            // A killed run can have left its rule.
            run.refuse_tokens(group).await?;
        }
        if closed.is_empty() {
            return Ok(None);
        }
        if let Some(group) = &group {
            run.pass_tokens(group).await?;
        }
        run.engine.emit_waiting(work, "the nodes to admit this computer");
        let admitted = join_all(closed.iter().map(|(machine, at)| run.get_admitted(machine, at))).await;
        if let Some(group) = &group {
            run.refuse_tokens(group).await?;
        }
        let admitted = admitted.into_iter().collect::<Result<Vec<_>, _>>()?;
        let count = admitted.into_iter().filter(|is_admitted| *is_admitted).count();
        Ok(Some(format!(
            "this computer is admitted by {count} of {} that did not answer",
            counted(closed.len(), "node")
        )))
    }
}

impl RunContext<'_> {
    /// Lists the machines in service that drop this computer's connections.
    async fn closed_nodes(&self) -> Result<Vec<(Id, NodeEndpoint)>, StepError> {
        let nodes = self.nodes()?;
        let in_service =
            self.observed.machines.iter().filter(|one| self.observed.is_in_service(&one.reference.name));
        let trials = in_service.map(async |machine| {
            let at = self.desired.endpoint(self.observed, machine, &Arc::default())?;
            nodes.drops_ssh(&at).await.then(|| (machine.reference.id.clone(), at))
        });
        Ok(join_all(trials).await.into_iter().flatten().collect())
    }

    /// Asks a node until it admits this computer. Returns false if it has not done so in time.
    async fn get_admitted(&self, machine: &Id, at: &NodeEndpoint) -> Result<bool, StepError> {
        let nodes = self.nodes()?;
        let user_data = read_user_data(&self.engine.client, machine).await?;
        let deadline = Instant::now() + lengthened(ADMISSION_TIMEOUT);
        while Instant::now() < deadline {
            nodes.ask_for_admission(at, &user_data).await;
            // A dropped connection takes its time, so the loop needs no pause.
            if !nodes.drops_ssh(at).await {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Lets the datagrams from `access.allow` through the security group of the nodes.
    async fn pass_tokens(&self, group: &Id) -> Result<(), StepError> {
        let command = AuthorizeSecurityGroupIngress::new(group, Protocol::Udp)
            .start_port(SSH_PORT)
            .end_port(SSH_PORT)
            .cidr_list(self.desired.spec.access.allow.iter().map(ToString::to_string));
        Ok(self.engine.run_network_job(&command).await.map(drop)?)
    }

    /// Removes the rules of [`Self::pass_tokens`].
    async fn refuse_tokens(&self, group: &Id) -> Result<(), StepError> {
        let groups = self.engine.client.list(&ListSecurityGroups::new().id(group)).await?;
        for rule in groups.iter().flat_map(|group| &group.ingress_rules) {
            let ports = convert::port_range(rule.start_port, rule.end_port);
            if convert::protocol(&rule.protocol) == Protocol::Udp && ports == (SSH_PORT..=SSH_PORT) {
                self.engine.run_network_job(&RevokeSecurityGroupIngress::new(&rule.id)).await?;
            }
        }
        Ok(())
    }
}
