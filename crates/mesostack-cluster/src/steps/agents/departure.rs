//! The one way in which an agent leaves, whether it is removed, replaced, upgraded or given a new id.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use mesos::AgentResources;
use mesostack_config::{Node, Role, lengthened};
use mesostack_messages::events::Work;
use mesostack_node::{NodeEndpoint, agent_address};
use tokio::{
    sync::{Mutex as AsyncMutex, Notify},
    time::Instant,
};

use super::{Check, Deadline, RunContext, Wait, move_tasks::marked_departure};
use crate::{
    engine::StepError,
    moves::{Capacity, Departure, MayLeave, Way, other_frameworks_resources},
};

/// The time for which an answer of the masters counts.
const MAX_AGE: Duration = Duration::from_secs(5);
/// The pause before the masters are asked again for the agents.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(3);
/// The time in which the masters have to answer.
const STATUS_TIMEOUT: Duration = Duration::from_secs(30);

/// The agents that are away.
#[derive(Debug, Default)]
pub(crate) struct AgentsAway {
    /// The addresses that the masters know, by host name.
    agents: Mutex<BTreeMap<String, Ipv4Addr>>,
    /// Notified when one of them is back.
    returned: Notify,
    /// The masters' last answer, with its time. Locked by the agent that is next to leave.
    last: AsyncMutex<Option<Answer>>,
}

/// An answer of the masters about the agents and their tasks.
#[derive(Debug)]
struct Answer {
    received_at: Instant,
    capacity: Capacity,
}

impl AgentsAway {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Ipv4Addr>> {
        self.agents.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn addresses(&self) -> BTreeSet<Ipv4Addr> {
        self.lock().values().copied().collect()
    }

    /// Ends the wait of other agents for this one: it is back, or its step has failed.
    pub(crate) fn remove(&self, host_name: &str) {
        if self.lock().remove(host_name).is_some() {
            self.returned.notify_waiters();
        }
    }
}

/// Returns the first expected agent that is not registered or not active.
fn missing_agent<'a>(
    registered: &[AgentResources],
    expected: impl Iterator<Item = &'a Node>,
    away: &BTreeSet<Ipv4Addr>,
) -> Option<String> {
    let active = registered.iter().filter(|agent| agent.agent.takes_tasks());
    let active = active.filter_map(agent_address).collect::<BTreeSet<_>>();
    let mut expected = expected.filter(|node| !away.contains(&node.address));
    expected.find(|node| !active.contains(&node.address)).map(Node::name)
}

impl RunContext<'_> {
    /// Moves the plan's volumes, waits until the cluster can do without an agent, and moves Marathon's tasks. Then the agent may be
    /// drained. `agent` has the address that the masters know.
    pub(super) async fn let_leave(&self, work: &Work, agent: &Node, way: Way) -> Result<(), StepError> {
        self.move_volumes(work, agent).await?;
        let departure = if way == Way::Marked {
            marked_departure(&self.desired, &self.host_name(agent))
        } else {
            self.wait_for_turn(work, agent, way).await?;
            Departure { returns: true, is_marked: false, stays_for_jobs: false }
        };
        self.check_volumes_or_keep(work, agent).await?;
        self.move_tasks(work, agent, departure).await
    }

    /// Waits until an agent that has left is healthy again, and lets the next one leave. `old` has the address that it left with.
    pub(crate) async fn await_return(
        &self,
        work: &Work,
        at: &NodeEndpoint,
        old: &Node,
    ) -> Result<(), StepError> {
        self.wait_until_healthy(work, at).await?;
        self.moves.mover().keep(old.address);
        self.agents_away.remove(&self.host_name(old));
        Ok(())
    }

    /// Waits until the agent may leave, and counts it as away.
    async fn wait_for_turn(&self, work: &Work, agent: &Node, way: Way) -> Result<(), StepError> {
        let away = &self.agents_away;
        let when_stopped = match way {
            Way::Upgrade => "the upgrade was stopped before it",
            _ => "the run was stopped before its tasks were moved",
        };
        let wait = Wait { wake: Some(&away.returned), when_stopped, ..self.wait(work, Some(agent)) };
        let mut last = away.last.lock().await;
        let mut may_reuse = true;
        let mut unhealthy_since = None;
        let check = async || {
            wait.check_not_stopped()?;
            if way == Way::Upgrade && self.engine.departures.is_closed() {
                return Err(StepError::NothingToDo { why: when_stopped });
            }
            let answer = match last.take() {
                Some(answer) if may_reuse && answer.received_at.elapsed() < MAX_AGE => answer,
                before => self.ask_for_capacity(way, before.map(|answer| answer.capacity)).await?,
            };
            let capacity = &last.insert(answer).capacity;
            may_reuse = false;
            match capacity.may_leave(agent.address, way, &away.addresses()) {
                MayLeave::NoRoom if self.protects_applications() => {
                    Err(StepError::NoRoomForTasks { node: agent.name() })
                }
                MayLeave::Leaves | MayLeave::NoRoom => {
                    away.lock().insert(self.host_name(agent), agent.address);
                    Ok(Check::Done(()))
                }
                MayLeave::AwaitsOthers => {
                    unhealthy_since = None;
                    let waits_for = "other agents to return, so that they can take its tasks".to_owned();
                    Ok(Check::Again { pause: CHECK_INTERVAL, waits_for, deadline: Deadline::OfOthers })
                }
                MayLeave::Unhealthy(why) => {
                    let since = *unhealthy_since.get_or_insert_with(Instant::now);
                    let waits_for = format!("the cluster to be healthy: {why}");
                    let error = StepError::ClusterUnhealthy { node: agent.name(), why };
                    let time = since + self.engine.limits.health - CHECK_INTERVAL;
                    let deadline = Deadline::At { time, result: Err(error) };
                    Ok(Check::Again { pause: CHECK_INTERVAL, waits_for, deadline })
                }
            }
        };
        wait.until(check).await
    }

    /// Asks the masters for the agents and their tasks, and in an upgrade for the cluster's health. Returns the answer with its time.
    async fn ask_for_capacity(&self, way: Way, before: Option<Capacity>) -> Result<Answer, StepError> {
        let nodes = self.nodes()?;
        let masters = self.reachable_masters();
        let away = self.agents_away.addresses();
        if way == Way::NewId {
            let capacity = Capacity::of(nodes.agent_resources(&masters).await.unwrap_or_default());
            return Ok(Answer { received_at: Instant::now(), capacity: capacity.after(before, &away) });
        }
        let (agents, status) = tokio::join!(
            other_frameworks_resources(nodes, &masters),
            nodes.status(&masters, &[], Instant::now() + lengthened(STATUS_TIMEOUT))
        );
        // Agents at another address than the file says are not expected to stay as they are.
        let expected = self.desired.machines.iter().filter(|wanted| {
            let machine = self.observed.machine(&wanted.host_name);
            wanted.node.role == Role::Agent
                && machine.is_some_and(|machine| machine.address == Some(wanted.node.address))
        });
        let problem = match &agents {
            None => Some("no master is leading".to_owned()),
            Some(_) if !status.marathon.is_empty() && status.leading_marathon.is_none() => {
                Some("no Marathon is leading".to_owned())
            }
            Some(agents) => missing_agent(agents, expected.map(|wanted| &wanted.node), &away)
                .map(|agent| format!("{agent} is not registered")),
        };
        let mut capacity = Capacity::of(agents.unwrap_or_default()).after(before, &away);
        capacity.problem = problem;
        Ok(Answer { received_at: Instant::now(), capacity })
    }
}
