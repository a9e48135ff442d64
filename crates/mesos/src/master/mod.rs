//! Client for a Mesos master. Every master answers some requests itself (health, metrics, version, leader). Only the
//! leading master answers the others, and the followers redirect to it; see [`Reply`].

mod capacity;
mod frameworks;
mod quotas;
mod registration;
mod removal;
mod replies;
mod reservations;
mod reserved_resources;
mod resource_reply;
mod resources;
mod summary;
mod volumes;

use std::sync::Arc;
use std::time::Duration;

use hyper::StatusCode;
use tokio::time::Instant;

pub use self::capacity::{AgentCapacity, AgentOverview, Capacity};
pub use self::frameworks::FrameworkInfo;
pub use self::quotas::{Quota, RoleQuotas};
pub use self::registration::{AgentList, Drain, Registry};
pub use self::replies::{Framework, KnownAgents, LeaderInfo, MasterState, RecoveredAgent, RegisteredAgent};
pub use self::reservations::Reservation;
pub use self::reserved_resources::{DiskKind, FurtherDisk, ReservedPorts};
pub use self::resource_reply::ReservationKind;
pub use self::resources::AgentResources;
pub use self::summary::{AgentSummary, FrameworkSummary, Summary};
pub use self::volumes::AgentVolumes;

use crate::http::{Answer, Daemon};
use crate::{Address, BasicCredentials, Connect, Error, Metrics, Service};

/// A client for one Mesos master.
///
/// ```no_run
/// # async fn example() -> Result<(), mesos::Error> {
/// use mesos::{Address, Master, Reply, TcpConnect};
/// use std::sync::Arc;
/// use std::time::Duration;
/// use tokio::time::Instant;
///
/// for host in ["10.0.0.11", "10.0.0.12", "10.0.0.13"] {
///     let master = Master::new(Arc::new(TcpConnect), Address::new(host, 5050));
///     match master.state(Instant::now() + Duration::from_secs(5)).await {
///         Ok(Reply::Leading(state)) => println!("{host} leads {} agents", state.agents.len()),
///         Ok(Reply::NotLeading(leader)) => println!("{host} follows {leader:?}"),
///         Err(error) if error.is_unreachable() => println!("{host} is down: {error}"),
///         Err(error) => return Err(error),
///     }
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Master {
    daemon: Daemon,
}

/// Reply to a request that only the leading master answers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply<T> {
    /// Result from the leading master.
    Leading(T),
    /// Redirect from a follower, with the leader's *advertised* address, or `None` when no leader is known.
    NotLeading(Option<Address>),
}

impl<T> Reply<T> {
    /// Returns the result when the master leads.
    pub fn leading(self) -> Option<T> {
        match self {
            Self::Leading(answer) => Some(answer),
            Self::NotLeading(_) => None,
        }
    }
}

impl Master {
    /// Creates a client for the master at `address` (port 5050 by default).
    pub fn new(connect: Arc<dyn Connect>, address: Address) -> Self {
        Self { daemon: Daemon::new(Service::Master, connect, address) }
    }

    /// Sends `credentials` with each request.
    #[must_use]
    pub fn with_credentials(self, credentials: BasicCredentials) -> Self {
        Self { daemon: self.daemon.with_credentials(credentials) }
    }

    /// Returns the address to which requests are sent.
    pub fn address(&self) -> &Address {
        self.daemon.address()
    }

    /// Checks that the master runs and answers. The result shows nothing about its leadership.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] for a status other than 200
    pub async fn health(&self, deadline: Instant) -> Result<(), Error> {
        self.daemon.get("/health", deadline).await?.ok().map(drop)
    }

    /// Returns the master's metrics. They show whether it is elected, and whether its log has recovered.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] for a status other than 200
    /// - [`Error::Unreadable`] when the reply cannot be decoded
    pub async fn metrics(&self, deadline: Instant) -> Result<Metrics, Error> {
        let answer = self.daemon.get("/metrics/snapshot", deadline).await?.ok()?;
        Metrics::parse(&answer.body).map_err(|reason| answer.unreadable(reason))
    }

    /// Returns the master's version, such as `1.11.0`.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn version(&self, deadline: Instant) -> Result<String, Error> {
        Ok(self.daemon.get("/version", deadline).await?.json::<replies::Version>()?.version)
    }

    /// Returns the leader's advertised host name and port from this master's `/redirect`, or `None` when no leader is
    /// elected.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] when the reply is not a redirect
    pub async fn leader(&self, deadline: Instant) -> Result<Option<Address>, Error> {
        let answer = self.daemon.get("/redirect", deadline).await?;
        match redirect_target(&answer) {
            Some(leader) => Ok(leader),
            None => Err(answer.refused()),
        }
    }

    /// Returns the whole state of the cluster. It has about 2 kB for each agent.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn state(&self, deadline: Instant) -> Result<Reply<MasterState>, Error> {
        self.ask_leader("/state", deadline, MasterState::parse).await
    }

    /// Returns the registered agents.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn agents(&self, deadline: Instant) -> Result<Reply<Vec<RegisteredAgent>>, Error> {
        self.ask_leader("/slaves", deadline, replies::agents).await
    }

    /// Returns the registered agent with this id, if there is one. The master sends no other agents.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn agent(&self, id: &str, deadline: Instant) -> Result<Reply<Option<RegisteredAgent>>, Error> {
        // Old versions of Mesos ignore the parameter.
        let find = |body: &[u8]| Ok(replies::agents(body)?.into_iter().find(|agent| agent.id == id));
        self.ask_leader(&format!("/slaves?slave_id={id}"), deadline, find).await
    }

    /// Returns the registered agents with their drains, and the agents that have not returned to a new leader.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn agent_list(&self, deadline: Instant) -> Result<Reply<AgentList>, Error> {
        self.ask_leader("/slaves", deadline, AgentList::parse).await
    }

    /// Returns the agents that the registry has as unreachable or gone. Every master has the endpoint, but only the
    /// leading one knows the current registry.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn registry(&self, deadline: Instant) -> Result<Registry, Error> {
        let answer = self.daemon.get("/registrar(1)/registry", deadline).await?.ok()?;
        Registry::parse(&answer.body).map_err(|reason| answer.unreadable(reason))
    }

    /// Returns all agents that the leading master knows, registered or not. Unlike [`agents`](Self::agents), a newly
    /// elected master answers this only after it has read the registry.
    ///
    /// # Errors
    /// The same as [`Master::metrics`]. The status is 503 until the master has read the registry.
    pub async fn known_agents(&self, deadline: Instant) -> Result<Reply<KnownAgents>, Error> {
        let body = serde_json::json!({ "type": "GET_AGENTS" });
        let answer = self.daemon.post("/api/v1", &body, "GET_AGENTS", deadline).await?;
        leader_reply(answer, |answer| {
            let answer = answer.ok()?;
            KnownAgents::parse(&answer.body).map_err(|reason| answer.unreadable(reason))
        })
    }

    /// Returns the registered agents with their resources, and the part of them that is in use.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn agent_resources(&self, deadline: Instant) -> Result<Reply<Vec<AgentResources>>, Error> {
        self.ask_leader("/slaves", deadline, resources::parse).await
    }

    /// Returns the registered agents with their persistent volumes.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn agent_volumes(&self, deadline: Instant) -> Result<Reply<Vec<AgentVolumes>>, Error> {
        self.ask_leader("/slaves", deadline, volumes::parse).await
    }

    /// Returns the frameworks with their settings, also those that are not connected.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn frameworks(&self, deadline: Instant) -> Result<Reply<Vec<FrameworkInfo>>, Error> {
        self.ask_leader("/frameworks", deadline, frameworks::parse).await
    }

    /// Drains an agent and removes it permanently. The agent gets no new tasks, and its tasks are ended within
    /// `grace`. When no task is left and the frameworks know it, the master marks the agent as gone and never accepts
    /// it again. This takes time; [`agents`](Self::agents) shows when it is done. It cannot be undone.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] when the master refuses: the agent is unknown, or part of a maintenance schedule
    pub async fn drain(&self, agent: &str, grace: Duration, deadline: Instant) -> Result<Reply<()>, Error> {
        self.request_drain(agent, grace, true, deadline).await
    }

    /// Drains an agent like [`drain`](Self::drain), but leaves it registered. Frameworks keep its persistent volumes.
    /// [`KnownAgents::drained`] shows when it is done.
    ///
    /// # Errors
    /// The same as [`Master::drain`].
    pub async fn drain_keeping_volumes(
        &self,
        agent: &str,
        grace: Duration,
        deadline: Instant,
    ) -> Result<Reply<()>, Error> {
        self.request_drain(agent, grace, false, deadline).await
    }

    async fn request_drain(
        &self,
        agent: &str,
        grace: Duration,
        mark_gone: bool,
        deadline: Instant,
    ) -> Result<Reply<()>, Error> {
        let body = serde_json::json!({
            "type": "DRAIN_AGENT",
            "drain_agent": {
                "agent_id": { "value": agent },
                "max_grace_period": { "seconds": grace.as_secs() },
                "mark_gone": mark_gone,
            },
        });
        let answer = self.daemon.post("/api/v1", &body, "DRAIN_AGENT", deadline).await?;
        leader_reply(answer, |answer| answer.ok().map(drop))
    }

    async fn ask_leader<T>(
        &self,
        path: &str,
        deadline: Instant,
        parse: impl FnOnce(&[u8]) -> Result<T, String>,
    ) -> Result<Reply<T>, Error> {
        leader_reply(self.daemon.get(path, deadline).await?, |answer| {
            let answer = answer.ok()?;
            parse(&answer.body).map_err(|reason| answer.unreadable(reason))
        })
    }
}

/// Reads a reply that only the leading master gives.
fn leader_reply<T>(answer: Answer, read: impl FnOnce(Answer) -> Result<T, Error>) -> Result<Reply<T>, Error> {
    match redirect_target(&answer) {
        Some(leader) => Ok(Reply::NotLeading(leader)),
        None => read(answer).map(Reply::Leading),
    }
}

/// Returns the target of a redirect: the leader, or `Some(None)` when no leader is elected. Other 503 replies, such
/// as from a new leader that is still recovering, are no redirects.
fn redirect_target(answer: &Answer) -> Option<Option<Address>> {
    match answer.status {
        StatusCode::TEMPORARY_REDIRECT => {
            answer.header("location").and_then(replies::parse_location).map(|leader| Some(leader.0))
        }
        StatusCode::SERVICE_UNAVAILABLE if contains(&answer.body, b"No leader elected") => Some(None),
        _ => None,
    }
}

fn contains(haystack: &[u8], needle: &[u8]) -> bool {
    haystack.windows(needle.len()).any(|window| window == needle)
}
