//! Marathon's applications with the agents' unused resources, and the requests that move their tasks.

use std::net::SocketAddrV4;

use futures::{StreamExt, stream};
use mesos::{Capacity, ChangeReply, DefinitionKind, Marathon, Reply, RoleQuotas, RunSpec};
use mesostack_config::lengthened;
use tokio::time::{Instant, timeout_at};

use crate::ssh::{
    endpoint::NodeEndpoint,
    reach::SshNodes,
    time_limits::{ANSWER_TIMEOUT, MARATHON_TIMEOUT},
};

/// Largest number of simultaneous requests that move tasks.
const MAX_CONCURRENT_REQUESTS: usize = 8;
/// Largest number of simultaneous connections that check the ports of tasks.
const MAX_CONCURRENT_CONNECTIONS: usize = 64;

/// The agents, and what Marathon runs on them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Workloads {
    pub capacity: Capacity,
    /// The applications and pods. `None` if Marathon does not answer.
    pub run_specs: Option<Vec<RunSpec>>,
    pub quotas: RoleQuotas,
}

/// A request to the leading master or to Marathon.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorkloadChange {
    /// Stops the offers of the agent with this id.
    Deactivate(String),
    /// Resumes the offers of the agent with this id.
    Reactivate(String),
    /// Sets the number of instances.
    Scale { kind: DefinitionKind, id: String, instances: u32, force: bool },
    /// Kills tasks of an application, and lowers its number of instances by as many.
    KillAndScale { id: String, tasks: Vec<String>, force: bool },
    /// Kills an instance, which Marathon launches again.
    Kill { kind: DefinitionKind, id: String, instance: String },
    /// Ends the delay before the next launch of the application or pod with this id.
    ResetDelay(String),
}

/// The answer to a [`WorkloadChange`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeOutcome {
    Accepted,
    /// The request can succeed later. It may have been carried out.
    Failed(String),
    /// The request is invalid or forbidden.
    Refused(String),
}

impl ChangeOutcome {
    fn of(reply: Result<ChangeReply, mesos::Error>) -> Self {
        match reply {
            Ok(ChangeReply::Accepted) => Self::Accepted,
            Ok(ChangeReply::Busy { reason }) => Self::Failed(reason),
            Ok(ChangeReply::Exists) => Self::Failed("Marathon reports a conflict".to_owned()),
            Err(error) if error.refusal().is_some() => Self::Refused(error.to_string()),
            Err(error) => Self::Failed(error.to_string()),
        }
    }
}

/// A change to the offers of an agent.
#[derive(Clone, Copy)]
enum Offers {
    Stop,
    Resume,
}

impl SshNodes {
    /// Tells for each address whether it accepts a connection from a master.
    pub(crate) async fn try_connections(
        &self,
        masters: &[NodeEndpoint],
        addresses: &[SocketAddrV4],
    ) -> Option<Vec<bool>> {
        // A master whose gateway finds the leader is not cut off from the other nodes.
        let master = self.gateway(masters, Instant::now() + lengthened(MARATHON_TIMEOUT)).await?;
        let tries = addresses.iter().map(async |address| {
            let host = address.ip().to_string();
            let deadline = Instant::now() + lengthened(ANSWER_TIMEOUT);
            matches!(timeout_at(deadline, master.connect(&host, address.port())).await, Ok(Ok(_)))
        });
        Some(stream::iter(tries.collect::<Vec<_>>()).buffered(MAX_CONCURRENT_CONNECTIONS).collect().await)
    }

    /// Sends the changes, and returns the answers in the same order.
    pub(crate) async fn send_changes(
        &self,
        masters: &[NodeEndpoint],
        changes: &[WorkloadChange],
    ) -> Vec<ChangeOutcome> {
        let marathon = self.leading_marathon(masters, Instant::now() + lengthened(MARATHON_TIMEOUT)).await;
        let sent = changes
            .iter()
            .map(|change| self.send_change(masters, marathon.as_ref(), change))
            .collect::<Vec<_>>();
        stream::iter(sent).buffered(MAX_CONCURRENT_REQUESTS).collect().await
    }

    async fn send_change(
        &self,
        masters: &[NodeEndpoint],
        marathon: Option<&Marathon>,
        change: &WorkloadChange,
    ) -> ChangeOutcome {
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        ChangeOutcome::of(match (change, marathon) {
            (WorkloadChange::Deactivate(agent), _) => {
                return self.switch_offers(masters, agent, Offers::Stop).await;
            }
            (WorkloadChange::Reactivate(agent), _) => {
                return self.switch_offers(masters, agent, Offers::Resume).await;
            }
            (_, None) => return ChangeOutcome::Failed("Marathon does not answer".to_owned()),
            (WorkloadChange::Scale { kind, id, instances, force }, Some(marathon)) => {
                marathon.scale((*kind, id), *instances, *force, deadline).await
            }
            (WorkloadChange::KillAndScale { tasks, force, .. }, Some(marathon)) => {
                marathon.kill_and_scale(tasks, *force, deadline).await
            }
            (WorkloadChange::Kill { kind, id, instance }, Some(marathon)) => {
                marathon.kill((*kind, id), instance, deadline).await
            }
            (WorkloadChange::ResetDelay(id), Some(marathon)) => {
                marathon.reset_delay(id, deadline).await.map(|()| ChangeReply::Accepted)
            }
        })
    }

    async fn switch_offers(&self, masters: &[NodeEndpoint], agent: &str, offers: Offers) -> ChangeOutcome {
        let answer = self.ask_leading_master(masters, |master, deadline| async move {
            let reply = match offers {
                Offers::Stop => master.deactivate(agent, deadline).await,
                Offers::Resume => master.reactivate(agent, deadline).await,
            };
            match reply {
                Ok(Reply::Leading(())) => Ok(Reply::Leading(ChangeOutcome::Accepted)),
                Ok(Reply::NotLeading(leader)) => Ok(Reply::NotLeading(leader)),
                Err(error) if error.refusal().is_some() => {
                    Ok(Reply::Leading(ChangeOutcome::Refused(error.to_string())))
                }
                Err(error) => Err(error),
            }
        });
        answer.await.unwrap_or_else(|| ChangeOutcome::Failed("no master is leading".to_owned()))
    }
}
