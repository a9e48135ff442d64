//! Agents that are away while an upgrade replaces them, and whether the cluster can do without another one.

use std::{
    collections::BTreeSet,
    net::Ipv4Addr,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use mesos::AgentResources;
use tokio::{
    sync::{Mutex as AsyncMutex, Notify},
    time::{Instant, sleep},
};

use super::RunContext;
use crate::{
    cluster::{engine::StepError, service::resources_of_other_frameworks},
    config::{Node, Role},
    events::Work,
    node::{TaskUse, agent_address},
};

/// The time for which an answer of the masters counts.
const MAX_AGE: Duration = Duration::from_secs(5);
/// The pause before the masters are asked again, if no agent may leave.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);
/// The time in which the masters have to answer.
const STATUS_TIMEOUT: Duration = Duration::from_secs(30);

/// The agents that are away.
#[derive(Debug, Default)]
pub(crate) struct AgentsAway {
    agents: Mutex<BTreeSet<Ipv4Addr>>,
    /// Notified when one of them is back.
    returned: Notify,
    /// The masters' last answer. Locked by the agent that is next to leave.
    last: AsyncMutex<Option<Answer>>,
}

/// The masters' answer about the cluster.
#[derive(Debug)]
struct Answer {
    at: Instant,
    agents: Vec<AgentResources>,
    task_use: TaskUse,
    /// The reason why no agent may leave.
    problem: Option<String>,
    /// True if no agent was away then.
    all_there: bool,
}

impl AgentsAway {
    fn lock(&self) -> MutexGuard<'_, BTreeSet<Ipv4Addr>> {
        self.agents.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts the agent as away if the others have room for its tasks.
    fn try_leave(&self, agent: Ipv4Addr, answer: &Answer) -> bool {
        let mut away = self.lock().clone();
        away.insert(agent);
        let has_room = answer.task_use.fits_without(&answer.agents, &away);
        if has_room {
            self.lock().insert(agent);
        }
        has_room
    }

    /// Counts the agent as being back.
    pub(super) fn come_back(&self, agent: Ipv4Addr) {
        self.lock().remove(&agent);
        self.returned.notify_waiters();
    }
}

/// Returns the first expected agent that is not registered or not active.
fn missing_agent<'a>(
    known: &[AgentResources],
    expected: impl Iterator<Item = &'a Node>,
    away: &BTreeSet<Ipv4Addr>,
) -> Option<String> {
    let active = known.iter().filter(|agent| agent.agent.takes_tasks());
    let active = active.filter_map(agent_address).collect::<BTreeSet<_>>();
    let mut expected = expected.filter(|node| !away.contains(&node.address));
    expected.find(|node| !active.contains(&node.address)).map(Node::name)
}

impl RunContext<'_> {
    /// Waits until the cluster is healthy and the other agents have room for other frameworks' tasks of this one, and counts it as away.
    /// `agent` has the address that the masters know.
    pub(super) async fn wait_for_departure(&self, work: &Work, agent: &Node) -> Result<(), StepError> {
        let mut last = self.agents_away.last.lock().await;
        let (mut reported, mut may_reuse, mut unhealthy_since) = (String::new(), true, None);
        loop {
            if self.engine.departures.is_closed() || self.engine.stop_token.is_cancelled() {
                return Err(StepError::NothingToDo { why: "the upgrade was stopped before it" });
            }
            let answer = match last.take() {
                Some(answer) if may_reuse && answer.at.elapsed() < MAX_AGE => answer,
                before => self.ask_for_agents(before).await?,
            };
            let answer = last.insert(answer);
            let waits_for = match answer.problem.clone() {
                None if self.agents_away.try_leave(agent.address, answer) => return Ok(()),
                None if answer.all_there && self.agents_away.lock().is_empty() => {
                    if self.desired.moves.allows_outage {
                        self.agents_away.lock().insert(agent.address);
                        return Ok(());
                    }
                    return Err(StepError::NoRoomForTasks { node: agent.name() });
                }
                None => {
                    unhealthy_since = None;
                    "other agents to return, so that they can take its tasks".to_owned()
                }
                Some(why) => {
                    let since = unhealthy_since.get_or_insert_with(Instant::now);
                    if since.elapsed() + CHECK_INTERVAL >= self.engine.limits.health {
                        return Err(StepError::ClusterUnhealthy { node: agent.name(), why });
                    }
                    format!("the cluster to be healthy: {why}")
                }
            };
            if reported != waits_for {
                self.engine.emit_waiting_for_node(work, agent, &waits_for);
                reported = waits_for;
            }
            may_reuse = false;
            tokio::select! {
                () = self.agents_away.returned.notified() => {}
                () = self.engine.stop_token.cancelled() => {}
                () = sleep(CHECK_INTERVAL) => {}
            }
        }
    }

    /// Asks the masters for the agents and their tasks.
    async fn ask_for_agents(&self, before: Option<Answer>) -> Result<Answer, StepError> {
        let (nodes, masters) = (self.nodes()?, self.reachable_masters());
        let away = self.agents_away.lock().clone();
        let (agents, status) = tokio::join!(
            resources_of_other_frameworks(nodes, &masters),
            nodes.status(&masters, &[], Instant::now() + STATUS_TIMEOUT)
        );
        // Agents at another address than the file says are not expected to stay as they are.
        let expected = self.desired.machines.iter().map(|wanted| (&wanted.node, &wanted.host_name));
        let expected = expected.filter(|(node, host_name)| {
            let machine = self.observed.machine(host_name);
            node.role == Role::Agent && machine.is_some_and(|machine| machine.address == Some(node.address))
        });
        let problem = match &agents {
            None => Some("no master is leading".to_owned()),
            Some(_) if !status.marathon.is_empty() && status.leading_marathon.is_none() => {
                Some("no Marathon is leading".to_owned())
            }
            Some(agents) => missing_agent(agents, expected.map(|(node, _)| node), &away)
                .map(|agent| format!("{agent} is not registered")),
        };
        let agents = agents.unwrap_or_default();
        let task_use = TaskUse::of(&agents);
        // Tasks on their way from one agent to another are on none.
        let task_use = match before.filter(|_| !away.is_empty()) {
            Some(before) => task_use.max(before.task_use),
            None => task_use,
        };
        Ok(Answer { at: Instant::now(), agents, task_use, problem, all_there: away.is_empty() })
    }
}
