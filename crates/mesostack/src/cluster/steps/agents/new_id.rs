//! Agents that cannot keep their id with a new configuration: their tasks move to other agents, and they register with
//! a new id.
//!
//! Only as many agents do this at the same time as the others have capacity for.

use std::{
    collections::BTreeSet,
    net::Ipv4Addr,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use mesos::AgentResources;
use tokio::{
    sync::{Mutex as AsyncMutex, Notify},
    time::{Instant, sleep},
};

use super::{Check, Deadline, RunContext};
use crate::{
    cluster::{engine::StepError, moves::Departure},
    config::{Node, Role},
    events::Work,
    node::{
        self, AgentInfo, Configuration, DrainOutcome, NodeEndpoint, RestartEffect, agent_address, keeps_id,
        others_have_capacity, restart_effect,
    },
};

/// The pause before the capacity of the other agents is read again.
const CAPACITY_CHECK_INTERVAL: Duration = Duration::from_secs(3);

/// The time that an agent has to register with a new leader.
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(60);

/// The agents that are changing their id.
#[derive(Debug, Default)]
pub(crate) struct AgentsChangingId {
    agents: Mutex<BTreeSet<Ipv4Addr>>,
    /// Notified when one of them has registered again.
    returned: Notify,
    /// Held by the step that waits for capacity, so that one at a time asks the masters.
    queue: AsyncMutex<()>,
}

/// Counts an agent as changing its id until this is dropped.
#[derive(Debug)]
pub(crate) struct ChangingIdGuard<'a> {
    all: &'a AgentsChangingId,
    agent: Ipv4Addr,
}

impl AgentsChangingId {
    /// Lets an agent change its id if the others have capacity for its tasks, or if no other agent is changing its id.
    fn try_start(&self, agent: Ipv4Addr, known: Option<&[AgentResources]>) -> Option<ChangingIdGuard<'_>> {
        let mut agents = self.agents.lock().unwrap_or_else(PoisonError::into_inner);
        let may =
            agents.is_empty() || known.is_some_and(|known| others_have_capacity_for(known, &agents, agent));
        may.then(|| {
            agents.insert(agent);
            ChangingIdGuard { all: self, agent }
        })
    }
}

impl Drop for ChangingIdGuard<'_> {
    fn drop(&mut self) {
        self.all.agents.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.agent);
        self.all.returned.notify_waiters();
    }
}

/// Returns whether other agents stay, and have as much left as `agent` and the agents that are `away` use.
fn others_have_capacity_for(known: &[AgentResources], away: &BTreeSet<Ipv4Addr>, agent: Ipv4Addr) -> bool {
    let mut away = away.clone();
    away.insert(agent);
    let stays = |one: &AgentResources| {
        one.agent.takes_tasks() && agent_address(one).is_none_or(|address| !away.contains(&address))
    };
    known.iter().any(stays) && others_have_capacity(known, &away)
}

impl RunContext<'_> {
    /// Drains an agent and removes its id, if it would refuse to start with its new configuration. Returns `None` if it
    /// keeps its id.
    pub(crate) async fn drain_if_id_changes(
        &self,
        work: &Work,
        at: &NodeEndpoint,
        configuration: &Configuration,
    ) -> Result<Option<ChangingIdGuard<'_>>, StepError> {
        if at.node.role != Role::Agent {
            return Ok(None);
        }
        let (nodes, node) = (self.nodes()?, &at.node);
        let deadline = || Instant::now() + self.engine.limits.set_up;
        let known = nodes.agent_info(at, deadline()).await?;
        let after = AgentInfo::from_configuration(configuration);
        let why = match restart_effect(&AgentInfo::from_environment_file(&known), &after) {
            _ if known.lines().any(|line| line == node::NEW_ID_PENDING) => {
                "an interrupted run has started it".to_owned()
            }
            // The agent has no configuration yet.
            _ if known.trim().is_empty() => return Ok(None),
            RestartEffect::Continues => return Ok(None),
            RestartEffect::NeedsNewId(why) => why,
            RestartEffect::MayNeedNewId(why) => {
                if self.registered_resources(work, node).await?.is_some_and(|own| keeps_id(&own, &after)) {
                    return Ok(None);
                }
                why
            }
        };
        let guard = self.wait_for_capacity(work, at).await?;
        self.check_volumes(vec![&node::host_name(&self.desired.spec, node)]).await?;
        self.engine.emit_waiting_for_node(
            work,
            node,
            &format!("its tasks to move, since it needs a new id: {why}"),
        );
        self.move_tasks(work, node, Departure { returns: true, is_marked: false }).await?;
        // Each later run continues from the note on the node, so an agent that has to stay must not get one.
        self.check_volumes_or_keep(work, node).await?;
        nodes.note_new_id(at, deadline()).await?;
        let drained = self.drain(work, node).await?;
        if matches!(drained, DrainOutcome::NoLeader | DrainOutcome::Refused(_)) {
            // The note on the node stays, and the next run continues from there.
            return Err(StepError::TasksNotMoved { node: node.name(), why: drained.to_string() });
        }
        nodes.end_old_id(at, after.work_dir(), deadline()).await?;
        Ok(Some(guard))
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
                None => Check::Again(CAPACITY_CHECK_INTERVAL, waits_for, Deadline::At(until, Ok(None))),
                own => Check::Done(own),
            })
        };
        self.wait(work, Some(node)).until(check).await
    }

    /// Waits until the other agents have capacity for the agent's tasks.
    async fn wait_for_capacity(
        &self,
        work: &Work,
        at: &NodeEndpoint,
    ) -> Result<ChangingIdGuard<'_>, StepError> {
        let masters = self.reachable_masters();
        let mut reported = false;
        let _lock = self.agents_changing_id.queue.lock().await;
        loop {
            let known = self.nodes()?.agent_resources(&masters).await;
            if self.engine.stop_token.is_cancelled() {
                return Err(StepError::NothingToDo {
                    why: "the run was stopped before its tasks were moved",
                });
            }
            if let Some(guard) = self.agents_changing_id.try_start(at.node.address, known.as_deref()) {
                return Ok(guard);
            }
            if !std::mem::replace(&mut reported, true) {
                self.engine.emit_waiting_for_node(
                    work,
                    &at.node,
                    "other agents to return, so that they can take its tasks",
                );
            }
            tokio::select! {
                () = self.agents_changing_id.returned.notified() => {}
                () = sleep(CAPACITY_CHECK_INTERVAL) => {}
            }
        }
    }

    /// Waits until an agent is registered with its new id.
    pub(crate) async fn await_new_id(
        &self,
        work: &Work,
        at: &NodeEndpoint,
        guard: ChangingIdGuard<'_>,
    ) -> Result<(), StepError> {
        self.wait_until_healthy(work, at).await?;
        self.moves.mover().keep(at.node.address);
        drop(guard);
        self.await_applications(work).await
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use mesos::{Address, RegisteredAgent};

    use super::*;

    /// Agents 10.0.0.1 and on, each with its cpus and how many of them are used.
    fn agents(cpus: &[(u32, u32)]) -> Vec<AgentResources> {
        let agents = cpus.iter().zip(1..).map(|((total, used), number)| AgentResources {
            agent: RegisteredAgent {
                id: format!("S{number}"),
                hostname: format!("agent-{number}"),
                address: Some(Address::new(agent(number).to_string(), 5051)),
                active: true,
                deactivated: false,
                version: "1.11.0".to_owned(),
            },
            attributes: BTreeMap::new(),
            total: [("cpus".to_owned(), total.to_string())].into(),
            used: [("cpus".to_owned(), used.to_string())].into(),
        });
        agents.collect()
    }

    fn agent(number: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 0, 0, number)
    }

    #[test]
    fn agents_change_ids_only_while_others_have_capacity() {
        let between = AgentsChangingId::default();
        let known = agents(&[(4, 2), (4, 2), (4, 2), (4, 2)]);
        let first = between.try_start(agent(1), Some(&known)).expect("the first may always go");
        let second = between.try_start(agent(2), Some(&known)).expect("two others have 4 cpus left");
        assert!(
            between.try_start(agent(3), Some(&known)).is_none(),
            "one other has 2 cpus left, and 6 are used"
        );
        drop(second);
        assert!(between.try_start(agent(3), Some(&known)).is_some());
        assert!(between.try_start(agent(3), None).is_none(), "nobody knows what the others have");
        drop(first);
        assert!(between.try_start(agent(3), None).is_some(), "alone, it may always go");
    }

    #[test]
    fn idle_agents_do_not_all_change_ids_at_once() {
        let between = AgentsChangingId::default();
        let known = agents(&[(4, 0), (4, 0), (4, 0)]);
        let guards =
            (1..=3).filter_map(|number| between.try_start(agent(number), Some(&known))).collect::<Vec<_>>();
        assert_eq!(guards.len(), 2);
    }
}
