//! The search for the leading Mesos master, and the list of its agents that drains and removals share.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use futures::{StreamExt, stream::FuturesUnordered};
use mesos::{Address, Connect, KnownAgents, Master, Reply};
use mesostack_config::lengthened;
use tokio::{
    sync::{Mutex, Semaphore},
    time::{Instant, timeout_at},
};

use super::{endpoint::NodeEndpoint, time_limits::ANSWER_TIMEOUT};
use crate::data::ports::MASTER_PORT;

/// Interval for polling the masters. All drains share the result of a poll for that time.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Largest number of simultaneous drain requests.
const MAX_CONCURRENT_REQUESTS: usize = 16;

/// Connects to masters, and asks an agent's node.
#[async_trait]
pub(crate) trait MasterConnector: Sync {
    /// Returns a connector that works from that master's machine. Returns `None` if the master is not reached
    /// by `deadline`.
    async fn connect(&self, master: &NodeEndpoint, deadline: Instant) -> Option<Arc<dyn Connect>>;

    /// Returns the id that the node's Mesos agent had last. Returns `None` if it has none, or if the node does not
    /// answer by `deadline`.
    async fn agent_id(&self, agent: &NodeEndpoint, deadline: Instant) -> Option<String>;
}

/// The leading master with the agents that it knows.
#[derive(Debug)]
pub(crate) struct LeadingMaster {
    pub(crate) master: Master,
    pub(crate) agents: KnownAgents,
}

/// State shared by all drains of a run. They all use the same list of agents, which is fetched at most once
/// per second.
#[derive(Debug)]
pub(crate) struct DrainState {
    last: Mutex<Option<LeaderPoll>>,
    pub(crate) requests: Semaphore,
    /// Held while the masters' maintenance schedule is read and replaced.
    pub(crate) maintenance_schedule: Mutex<()>,
}

/// Result of polling the masters.
#[derive(Debug)]
struct LeaderPoll {
    masters: Vec<NodeEndpoint>,
    /// `None` if no master was leading.
    leader: Option<Arc<LeadingMaster>>,
    polled_at: Instant,
}

impl Default for DrainState {
    fn default() -> Self {
        Self {
            last: Mutex::default(),
            requests: Semaphore::new(MAX_CONCURRENT_REQUESTS),
            maintenance_schedule: Mutex::default(),
        }
    }
}

impl DrainState {
    /// Returns the leading master and its agents. Uses the last result if it is recent enough. Concurrent
    /// callers wait for the same poll, so that nobody waits longer than two polls take.
    pub(crate) async fn poll_leader(
        &self,
        connector: &impl MasterConnector,
        masters: &[NodeEndpoint],
    ) -> Option<Arc<LeadingMaster>> {
        let mut last = self.last.lock().await;
        if let Some(poll) = last.as_ref()
            && poll.polled_at.elapsed() < POLL_INTERVAL
            && poll.masters == masters
        {
            return poll.leader.clone();
        }
        let leader = ask_masters(connector, masters, known_agents).await.map(Arc::new);
        *last =
            Some(LeaderPoll { masters: masters.to_vec(), leader: leader.clone(), polled_at: Instant::now() });
        leader
    }
}

/// Returns the first answer of the masters. All masters are asked concurrently, each with its own time limit, so that an
/// unreachable one does not block the others.
pub(super) async fn ask_masters<T, F: Future<Output = Option<T>>>(
    connector: &impl MasterConnector,
    masters: &[NodeEndpoint],
    ask: impl Fn(Master) -> F,
) -> Option<T> {
    let answers = masters.iter().map(async |at| {
        let deadline = Instant::now() + lengthened(ANSWER_TIMEOUT);
        let connect = timeout_at(deadline, connector.connect(at, deadline)).await.ok()??;
        ask(Master::new(connect, Address::new(at.node.address.to_string(), MASTER_PORT))).await
    });
    std::pin::pin!(answers.collect::<FuturesUnordered<_>>().filter_map(std::future::ready)).next().await
}

/// Returns the agents that a master knows, if it is leading. Those that are gone are left out.
async fn known_agents(master: Master) -> Option<LeadingMaster> {
    let soon = || Instant::now() + lengthened(ANSWER_TIMEOUT);
    let mut agents = master.known_agents(soon()).await.ok().and_then(Reply::leading)?;
    // Mesos goes on listing a recovered agent after it was marked as gone.
    if !agents.recovered.is_empty()
        && let Ok(registry) = master.registry(soon()).await
    {
        agents.recovered.retain(|known| !registry.gone.contains(&known.id));
    }
    Some(LeadingMaster { master, agents })
}
