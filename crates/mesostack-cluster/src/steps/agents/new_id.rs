//! Agents that cannot keep their id with a new configuration: their tasks move to other agents, and they register with
//! a new id.
//!
//! Only as many agents do this at the same time as the others have capacity for.

use std::time::Duration;

use mesos::AgentResources;
use mesostack_config::{Node, Role};
use mesostack_messages::events::Work;
use mesostack_node::{
    self as node, AgentInfo, Configuration, DrainOutcome, NodeEndpoint, RestartEffect, agent_address,
    keeps_id, restart_effect,
};
use tokio::time::Instant;

use super::{Check, Deadline, RunContext, departure::CHECK_INTERVAL};
use crate::{engine::StepError, moves::Way};

/// The time that an agent has to register with a new leader.
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(60);

impl RunContext<'_> {
    /// Drains an agent and removes its id, if it would refuse to start with its new configuration. Returns false if it
    /// keeps its id.
    pub(crate) async fn drain_if_id_changes(
        &self,
        work: &Work,
        at: &NodeEndpoint,
        configuration: &Configuration,
    ) -> Result<bool, StepError> {
        if at.node.role != Role::Agent {
            return Ok(false);
        }
        let nodes = self.nodes()?;
        let deadline = || Instant::now() + self.engine.limits.set_up;
        let known = nodes.agent_info(at, deadline()).await?;
        let after = AgentInfo::from_configuration(configuration);
        let node = &at.node;
        let why = match restart_effect(&AgentInfo::from_environment_file(&known), &after) {
            _ if known.lines().any(|line| line == node::NEW_ID_PENDING) => {
                "an interrupted run has started it".to_owned()
            }
            // The agent has no configuration yet.
            _ if known.trim().is_empty() => return Ok(false),
            RestartEffect::Continues => return Ok(false),
            RestartEffect::NeedsNewId(why) => why,
            RestartEffect::MayNeedNewId(why) => {
                if self.registered_resources(work, node).await?.is_some_and(|own| keeps_id(&own, &after)) {
                    return Ok(false);
                }
                why
            }
        };
        let waits_for = format!("its tasks to move, since it needs a new id: {why}");
        self.engine.emit_waiting_for_node(work, node, &waits_for);
        self.let_leave(work, node, Way::NewId).await?;
        // Each later run continues from the note on the node, so an agent that has to stay must not get one.
        self.check_volumes_or_keep(work, node).await?;
        nodes.note_new_id(at, deadline()).await?;
        let drained = self.drain(work, node).await?;
        if matches!(drained, DrainOutcome::NoLeader | DrainOutcome::Refused(_)) {
            // The note on the node stays, and the next run continues from there.
            return Err(StepError::TasksNotMoved { node: node.name(), why: drained.to_string() });
        }
        nodes.end_old_id(at, after.work_dir(), deadline()).await?;
        Ok(true)
    }

    /// Reads an agent's resources from the leading master. After a change of leader the agent first has to register
    /// again, which this waits for.
    async fn registered_resources(
        &self,
        work: &Work,
        node: &Node,
    ) -> Result<Option<AgentResources>, StepError> {
        let until = Instant::now() + REGISTRATION_TIMEOUT;
        let check = async || {
            let agents = self.nodes()?.agent_resources(&self.reachable_masters()).await;
            let waits_for = "its registration with the leading master".to_owned();
            Ok(match agents.into_iter().flatten().find(|agent| agent_address(agent) == Some(node.address)) {
                None => Check::Again(CHECK_INTERVAL, waits_for, Deadline::At(until, Ok(None))),
                own => Check::Done(own),
            })
        };
        self.wait(work, Some(node)).until(check).await
    }
}
