//! The wait for agents that new masters do not know yet.
//!
//! A restored Marathon asks the leading master for its tasks. The master reports those of agents outside of its registry as
//! unknown. Marathon then gives such a task up, and never starts it again if it has a persistent volume.

use std::{sync::Arc, time::Duration};

use futures::FutureExt;
use mesos::AgentVolumes;
use mesostack_cluster::Observed;
use mesostack_config::{Role, lengthened};
use mesostack_messages::{
    UserError,
    events::{Listener, Steps},
    wait::{Check, Deadline, until},
};
use mesostack_node::{AgentState, AgentStatus, NodeEndpoint};
use miette::Result;
use tokio::time::Instant;

use crate::{HEALTH_TIMEOUT, inventory::Inventory, node_requests::Services, operation::Operation};

const STEP: &str = "check that the masters know the agents";
/// Time limit for the agents. An agent pauses for up to a minute between two attempts to register.
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(150);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Waits until the leading master knows each agent whose machine runs. Broken agents are named, and do not stop a restore.
pub(super) async fn await_registration(
    operation: &Operation<'_>,
    observed: &Observed,
    nodes: &dyn Services,
    has_new_masters: bool,
    listener: Arc<dyn Listener>,
) -> Result<()> {
    let desired = &operation.desired.with_recorded_agents(observed);
    let inventory = Inventory { desired, observed };
    let steps = Steps { phase: "restore", listener };
    let absent = inventory.absent_nodes();
    // New masters list the agents soon. Others can have no leader for good.
    let mut expects_list = has_new_masters;
    let waiting = async {
        let deadline = Instant::now() + lengthened(REGISTRATION_TIMEOUT);
        let mut reported = false;
        let check = async || {
            let reading = inventory.status(nodes, Instant::now() + lengthened(HEALTH_TIMEOUT));
            let agents = operation.cancellable(2 * HEALTH_TIMEOUT, reading).await?.agents;
            expects_list |= agents.iter().any(|agent| agent.state != AgentState::Unknown);
            let is_awaited = |agent: &AgentStatus| {
                let is_unregistered = agent.state == AgentState::Missing
                    || (agent.state == AgentState::Unknown && expects_list);
                is_unregistered && !absent.contains_key(&agent.node)
            };
            let missing = agents.into_iter().filter(is_awaited).map(|agent| agent.node).collect::<Vec<_>>();
            if missing.is_empty() {
                return Ok(Check::Done(missing));
            }
            steps.waiting(STEP, "the agents to register", &mut reported);
            Ok(Check::again_until(POLL_INTERVAL, deadline, missing))
        };
        until(operation, check).await
    };
    let missing = steps.run(STEP, waiting.boxed_local(), |_| None).await?;
    if !missing.is_empty() {
        operation.command.note(&format!(
            "{} did not register, so Marathon will give up the tasks there. `mesostack status` names the cause",
            missing.join(", ")
        ));
    }
    Ok(())
}

/// Waits until the leading master lists each agent with its volumes. The disk of an absent agent can have the only data of a volume.
pub(super) async fn volumes_of_all_agents(
    operation: &Operation<'_>,
    observed: &Observed,
    nodes: &dyn Services,
    masters: &[NodeEndpoint],
) -> Result<Vec<AgentVolumes>> {
    let desired = operation.desired.with_existing_agents(observed);
    let agents = Vec::from_iter(desired.machines().iter().filter(|wanted| wanted.node.role == Role::Agent));
    let time = Instant::now() + lengthened(REGISTRATION_TIMEOUT);
    let check = async || {
        let listed = nodes.registered_volumes(masters).await.unwrap_or_default();
        let is_listed = |host: &str| listed.iter().any(|one| one.agent.active && one.agent.hostname == host);
        let Some(absent) = agents.iter().find(|agent| !is_listed(&agent.host_name)) else {
            return Ok(Check::Done(listed));
        };
        let late = UserError::new(
            format!(
                "no volume was given up, since {} has not registered, and its disk can have some",
                absent.host_name
            ),
            "`mesostack status` names the cause. Then run the same command again",
        );
        let deadline = Deadline::At { time, result: Err(late.into()) };
        Ok(Check::Again { pause: POLL_INTERVAL, waits_for: String::new(), deadline })
    };
    until(operation, check).await
}
