//! Draining of agents: an agent's tasks end, and their frameworks start them elsewhere, before its machine is
//! removed.

use std::{fmt, time::Duration};

use mesos::{Address, KnownAgents, Master, RecoveredAgent, Reply};
use mesostack_config::{Node, lengthened};
use tokio::time::Instant;

use crate::{
    data::{host_names::is_host_of, ports::AGENT_PORT},
    ssh::{
        endpoint::NodeEndpoint,
        leading_master::{DrainState, MasterConnector, POLL_INTERVAL},
        time_limits::ANSWER_TIMEOUT,
    },
};

/// Number of agents that are drained at the same time: all that a run removes. A limit would only make the run longer,
/// because a drain does nothing but wait, and all drains share one poll of the masters per second.
pub const MAX_CONCURRENT_DRAINS: usize = usize::MAX;

/// Time to wait for a leading master. Without one, no agent can be drained.
const LEADER_TIMEOUT: Duration = Duration::from_secs(60);
/// Time for an agent to register with a new leader. It normally takes one or two seconds. A lost agent never
/// does it.
const REREGISTRATION_TIMEOUT: Duration = Duration::from_secs(60);
/// Interval for repeating a drain request. If no framework has acknowledged an agent's last updates, the
/// drain ends only after another request.
const REQUEST_INTERVAL: Duration = Duration::from_secs(30);
/// Time for executors to exit after their tasks. The next machine of a data disk takes the old id if one has not exited.
const EXECUTOR_EXIT: Duration = Duration::from_secs(3);

/// Result of draining an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DrainOutcome {
    /// No task is left. The master does not list the agent any more, unless it keeps its volumes.
    Completed,
    /// The master did not know the agent or had no connection to it, so there was nothing to drain.
    NotConnected,
    /// The time limit passed while tasks were left or frameworks had not acknowledged their end.
    TimedOut,
    /// No master was leading, so the drain could not be requested.
    NoLeader,
    /// The leading master refused the request or could not be reached in time, for this reason.
    Refused(String),
    /// The master refused because the agent's machine is part of a maintenance schedule. Contains the
    /// master's message.
    InMaintenance(String),
}

impl fmt::Display for DrainOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Completed => f.write_str("no task is left"),
            Self::NotConnected => f.write_str("nothing to drain: the masters have no connection to it"),
            Self::TimedOut => {
                f.write_str("timed out: tasks are left, or their frameworks have not acknowledged their end")
            }
            Self::NoLeader => f.write_str("not drained: no master is leading"),
            Self::Refused(why) | Self::InMaintenance(why) => write!(f, "not drained: {why}"),
        }
    }
}

/// Agent to drain.
#[derive(Clone, Debug)]
pub struct DrainedAgent {
    pub node: Node,
    /// Endpoint that is asked for the agent's id. `None` if it is not known.
    pub endpoint: Option<NodeEndpoint>,
    /// True if the agent's persistent volumes return with its data disk. It is then not marked as gone.
    pub keeps_volumes: bool,
}

/// Drains an agent through the leading master, and continues a drain that was requested earlier.
///
/// The time limit `limit` starts when a master has accepted the request. Tasks get half of it to end by
/// themselves. Before that, reaching a leading master may take up to `limit` too. Waiting for other drains'
/// requests does not count.
pub(crate) async fn drain(
    connector: &impl MasterConnector,
    state: &DrainState,
    masters: &[NodeEndpoint],
    agent: &DrainedAgent,
    limit: Duration,
    report: &ReportWait<'_>,
) -> DrainOutcome {
    let mut deadline = Instant::now() + limit;
    // Id of the agent that the node has now. Earlier agents of the node had the same host name.
    let mut id = None;
    let mut reported = "";
    let mut report_wait = |what: &'static str| {
        if reported != what {
            report(what);
            reported = what;
        }
    };
    let mut leaderless_since = None;
    let mut expected_since = None;
    let mut requested_at = None;
    let mut last_error = None;
    loop {
        let polled_at = Instant::now();
        let leader = state.poll_leader(connector, masters).await;
        let agents = leader.as_ref().map(|leader| &leader.agents);
        if let (None, Some(endpoint), Some(agents)) = (&id, &agent.endpoint, agents)
            && matches!(AgentRegistration::find(agents, &agent.node, None), AgentRegistration::Recovered)
        {
            id = connector.agent_id(endpoint, Instant::now() + lengthened(ANSWER_TIMEOUT)).await;
        }
        let registration = agents.map(|agents| AgentRegistration::find(agents, &agent.node, id.as_deref()));
        if let Some(AgentRegistration::Registered(registered)) = registration {
            id = Some(registered.to_owned());
        }
        match leader.as_ref().map(|leader| &leader.master).zip(registration) {
            None => report_wait("a master to lead"),
            // After a change of leader, the agent has not registered again yet.
            Some((_, AgentRegistration::Recovered)) => {
                if expected_since.get_or_insert(polled_at).elapsed() >= lengthened(REREGISTRATION_TIMEOUT)
                    && requested_at.is_none()
                {
                    return DrainOutcome::NotConnected;
                }
                report_wait("it to register with the new leader");
            }
            Some((_, AgentRegistration::Unknown)) if requested_at.is_some() => {
                return DrainOutcome::Completed;
            }
            Some((_, AgentRegistration::Unknown | AgentRegistration::Disconnected)) => {
                return DrainOutcome::NotConnected;
            }
            Some((_, AgentRegistration::Registered(id)))
                if agent.keeps_volumes
                    && agents.is_some_and(|agents| agents.drained.iter().any(|one| one == id)) =>
            {
                tokio::time::sleep(EXECUTOR_EXIT).await;
                return DrainOutcome::Completed;
            }
            Some((master, AgentRegistration::Registered(id)))
                if requested_at
                    .is_none_or(|requested_at: Instant| requested_at.elapsed() >= REQUEST_INTERVAL) =>
            {
                report_wait("its tasks to end");
                let queued = Instant::now();
                // The semaphore is never closed.
                let _place = state.requests.acquire().await.ok();
                deadline += queued.elapsed();
                match request_drain(master, agent, id, limit / 2).await {
                    Ok(Reply::Leading(())) => {
                        if requested_at.replace(Instant::now()).is_none() {
                            deadline = Instant::now() + limit;
                        }
                    }
                    Ok(Reply::NotLeading(_)) => {}
                    // The first request was accepted, so the drain continues.
                    Err(_) if requested_at.is_some() => {}
                    Err(error) if is_maintenance_refusal(&error) => {
                        return DrainOutcome::InMaintenance(error.to_string());
                    }
                    // A repeated request would be refused as well.
                    Err(error) if error.refusal().is_some() => {
                        return DrainOutcome::Refused(error.to_string());
                    }
                    Err(error) => last_error = Some(error.to_string()),
                }
            }
            Some((_, AgentRegistration::Registered(_))) => report_wait("its tasks to end"),
        }
        if leader.is_some() {
            leaderless_since = None;
        } else if leaderless_since.get_or_insert(polled_at).elapsed() >= lengthened(LEADER_TIMEOUT)
            && requested_at.is_none()
        {
            return DrainOutcome::NoLeader;
        }
        if Instant::now() + POLL_INTERVAL >= deadline {
            return match (requested_at, last_error) {
                (Some(_), _) => DrainOutcome::TimedOut,
                (None, Some(why)) => DrainOutcome::Refused(why),
                (None, None) => DrainOutcome::NoLeader,
            };
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Sends one request for a drain. Tasks get the time `grace` to end by themselves, unless their kill policy has a shorter time.
async fn request_drain(
    master: &Master,
    agent: &DrainedAgent,
    id: &str,
    grace: Duration,
) -> Result<Reply<()>, mesos::Error> {
    let deadline = Instant::now() + lengthened(ANSWER_TIMEOUT);
    if agent.keeps_volumes {
        master.drain_keeping_volumes(id, grace, deadline).await
    } else {
        master.drain(id, grace, deadline).await
    }
}

/// State of an agent, as the leading master reports it.
#[derive(Clone, Copy, Debug)]
enum AgentRegistration<'a> {
    /// Registered, with this id.
    Registered(&'a str),
    /// Registered, but without a connection.
    Disconnected,
    /// Recovered from the registry, and not yet registered with this leader.
    Recovered,
    Unknown,
}

impl<'a> AgentRegistration<'a> {
    /// Finds a node's agent. `id` is the agent's id, if it is known.
    fn find(agents: &'a KnownAgents, agent: &Node, id: Option<&str>) -> Self {
        let address = Address::new(agent.address.to_string(), AGENT_PORT);

        // Recovered agents are listed without an address.
        let is_recovered = |known: &RecoveredAgent| match id {
            Some(id) => known.id == id,
            None => is_host_of(&known.hostname, agent),
        };
        match agents.registered.iter().find(|known| known.address.as_ref() == Some(&address)) {
            Some(known) if !known.active && !known.deactivated => Self::Disconnected,
            Some(known) => Self::Registered(&known.id),
            None if agents.recovered.iter().any(is_recovered) => Self::Recovered,
            None => Self::Unknown,
        }
    }
}

/// Returns true if the master refused because of a maintenance schedule.
fn is_maintenance_refusal(error: &mesos::Error) -> bool {
    matches!(error, mesos::Error::Status { status: 400, text, .. } if text.contains("maintenance schedule"))
}

/// Callback for the condition that an operation is waiting for.
pub type ReportWait<'a> = dyn Fn(&str) + Send + Sync + 'a;
