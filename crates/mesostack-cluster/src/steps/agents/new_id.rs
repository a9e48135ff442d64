//! Agents that cannot keep their id with a new configuration: their tasks move to other agents, and they register with
//! a new id.
//!
//! Only as many agents do this at the same time as the others have capacity for.

use std::time::Duration;

use mesos::AgentResources;
use mesostack_config::{Node, Role, lengthened};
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
        let environment_file = nodes.agent_info(at, deadline()).await?;
        let after = AgentInfo::from_configuration(configuration);
        let node = &at.node;
        let Some(why) = self.reason_for_new_id(work, node, &environment_file, &after).await? else {
            return Ok(false);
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

    /// Returns the reason why an agent with this environment file cannot keep its id in the configuration `after`.
    async fn reason_for_new_id(
        &self,
        work: &Work,
        node: &Node,
        environment_file: &str,
        after: &AgentInfo,
    ) -> Result<Option<String>, StepError> {
        if environment_file.lines().any(|line| line == node::NEW_ID_PENDING) {
            return Ok(Some("an interrupted run has started it".to_owned()));
        }
        // The agent has no configuration yet.
        if environment_file.trim().is_empty() {
            return Ok(None);
        }
        match restart_effect(&AgentInfo::from_environment_file(environment_file), after) {
            RestartEffect::Continues => Ok(None),
            RestartEffect::NeedsNewId(why) => Ok(Some(why)),
            RestartEffect::MayNeedNewId(why) => match self.registered_resources(work, node).await? {
                Some(resources) if keeps_id(&resources, after) => Ok(None),
                _ => Ok(Some(why)),
            },
        }
    }

    /// Reads an agent's resources from the leading master. After a change of leader the agent first has to register
    /// again, which this waits for.
    async fn registered_resources(
        &self,
        work: &Work,
        node: &Node,
    ) -> Result<Option<AgentResources>, StepError> {
        let until = Instant::now() + lengthened(REGISTRATION_TIMEOUT);
        let check = async || {
            let agents = self.nodes()?.agent_resources(&self.reachable_masters()).await;
            let waits_for = "its registration with the leading master".to_owned();
            Ok(match agents.into_iter().flatten().find(|agent| agent_address(agent) == Some(node.address)) {
                None => Check::Again {
                    pause: CHECK_INTERVAL,
                    waits_for,
                    deadline: Deadline::At { time: until, result: Ok(None) },
                },
                own => Check::Done(own),
            })
        };
        self.wait(work, Some(node)).until(check).await
    }
}
