//! Agents whose machines no longer run. The leading master notices that only after 75 s, and never if a new machine takes the
//! address before: it then counts the old tasks as running.

use std::time::Duration;

use mesos::{Master, RegisteredAgent, Reply};
use mesostack_config::{Node, lengthened};
use tokio::time::{Instant, sleep};

use crate::ssh::{
    endpoint::NodeEndpoint,
    leading_master::{DrainState, MasterConnector},
    time_limits::ANSWER_TIMEOUT,
};

/// Number of attempts. Together they outlast a change of leader.
const ATTEMPTS: u32 = 10;
/// Pause between two attempts.
const RETRY_PAUSE: Duration = Duration::from_secs(3);

/// An agent whose machine no longer runs.
#[derive(Clone, Debug)]
pub struct LostAgent {
    /// The host name. The masters may know it by that alone, if the next machine gets another address.
    pub host_name: String,
    /// The agent with the address that the masters know.
    pub node: Node,
    /// True if its work directory is on a data disk. The next machine may then register with its id.
    pub has_data_disk: bool,
}

/// Removes the agent from the leading master, so that frameworks start its tasks elsewhere. Returns what was done, if anything.
///
/// # Errors
/// The reason why a request failed. The masters may then refuse the node's next agent, until a call succeeds.
pub(crate) async fn remove(
    connector: &impl MasterConnector,
    state: &DrainState,
    masters: &[NodeEndpoint],
    agent: &LostAgent,
) -> Result<Option<String>, String> {
    let mut failure = None;
    for _ in 0..ATTEMPTS {
        match state.poll_leader(connector, masters).await {
            None if failure.is_none() => return Ok(Some("not removed: no master is leading".to_owned())),
            None => {}
            Some(leader) => {
                match remove_through(&leader.master, state, &leader.agents.registered, agent).await {
                    Ok(is_removed) => return Ok(is_removed.then(|| "removed from Mesos".to_owned())),
                    Err(error) if error.refusal().is_some() => {
                        return Ok(Some(format!("not removed: {error}")));
                    }
                    Err(error) => failure = Some(error.to_string()),
                }
            }
        }
        sleep(RETRY_PAUSE).await;
    }
    Err(failure.unwrap_or_default())
}

/// Marks the agent as gone, unless frameworks would then give up persistent volumes or it may return.
async fn remove_through(
    leader: &Master,
    state: &DrainState,
    registered: &[RegisteredAgent],
    agent: &LostAgent,
) -> Result<bool, mesos::Error> {
    let soon = || Instant::now() + 2 * lengthened(ANSWER_TIMEOUT);
    let ip = agent.node.address.to_string();
    let ip_of = |known: &RegisteredAgent| known.address.as_ref().map(|address| address.host.clone());
    let known = registered
        .iter()
        .find(|known| known.hostname == agent.host_name || ip_of(known).as_ref() == Some(&ip));
    let mut is_gone = false;
    if !agent.has_data_disk
        && let Some(known) = known
    {
        let listed = leader.agent_volumes(soon()).await?.leading().unwrap_or_default();
        if listed.iter().any(|one| one.agent.id == known.id && one.volumes.is_empty()) {
            is_gone = leader.mark_gone(&known.id, soon()).await? == Reply::Leading(());
        }
    }
    let hostname = known.map_or(&agent.host_name, |known| &known.hostname);
    let ip = known.and_then(ip_of).unwrap_or(ip);
    let _schedule = state.maintenance_schedule.lock().await;
    Ok(leader.remove_agent_on((hostname, &ip), known.is_some() && !is_gone, soon()).await? || is_gone)
}
