//! Keeps the agent registered with the leading master.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use rand::RngExt as _;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

use super::{Agent, Leader};
use crate::exit::Exit;
use crate::http::{self, Failure};
use crate::protocol::{AGENTS, Authenticated, REFUSED, Registered, Registration, UNREGISTER, Unregistration};

/// The time limit for a registration.
const TIMEOUT: Duration = Duration::from_secs(25);

/// Registers the agent, and repeats that when needed. Returns only when the agent must end.
pub(super) async fn stay_registered(agent: &Arc<Agent>, mut leader: watch::Receiver<Option<Leader>>) -> Exit {
    loop {
        let Some(master) = leader.borrow_and_update().clone() else {
            drop(leader.changed().await);
            continue;
        };
        let registered = tokio::select! {
            outcome = register(agent, &master) => match outcome {
                Ok(registered) => registered,
                Err(exit) => return exit,
            },
            changed = leader.changed() => {
                drop(changed);
                continue;
            }
        };
        agent.registered.send_replace(Some(master));
        agent.report.notify_one();
        let silence = Duration::from_millis(registered.ping_timeout_ms);
        tokio::select! {
            changed = leader.changed() => drop(changed),
            () = agent.disconnected.notified() => tracing::warn!("The master counts this agent as disconnected"),
            () = no_ping_for(agent, silence) => tracing::warn!("No pings from the master for {silence:?}"),
        }
        agent.registered.send_replace(None);
    }
}

/// Repeats the registration until it succeeds, with growing pauses.
async fn register(agent: &Agent, master: &Leader) -> Result<Registered, Exit> {
    if agent.credential.is_none() {
        tracing::info!("No credentials provided. Attempting to register without authentication");
    }
    let factor = agent.flags.duration("registration_backoff_factor").unwrap_or(Duration::from_secs(1));
    let mut longest = factor;
    loop {
        let id = agent.identity().id().map(str::to_owned);
        let message = Registration { id, info: agent.info.clone(), statuses: agent.tasks().statuses() };
        let registration = Authenticated { credential: agent.credential.clone(), message };
        match http::post::<Registered>(master.socket, AGENTS, &registration, TIMEOUT).await {
            Ok(registered) => {
                if let Err(error) = agent.identity().keep(&registered.id, &agent.info) {
                    return Err(Exit::failed(1, format!("Failed to checkpoint agent info: {error}")));
                }
                *agent.pinged() = Instant::now();
                tracing::info!("Registered with master@{}; given agent ID {}", master.socket, registered.id);
                return Ok(registered);
            }
            Err(Failure::Status(_, StatusCode::GONE, reason)) => {
                tracing::info!(
                    "Agent asked to shut down by master@{} because '{reason}'; after it was marked gone, remove \
                     meta/slaves/latest in its work directory to start it as a new agent",
                    master.socket
                );
                return Err(Exit::Success { text: String::new() });
            }
            Err(failure) if failure.status() == Some(REFUSED) => {
                return Err(Exit::failed(
                    1,
                    format!("Master master@{} refused authentication", master.socket),
                ));
            }
            Err(failure) => log_refusal(&failure),
        }
        // The pause is random, so that not all agents register with a new leader at the same time.
        sleep(longest.mul_f64(rand::rng().random_range(0.5..1.0))).await;
        longest = (longest * 2).min(Duration::from_secs(60)).min(factor * 8);
    }
}

fn log_refusal(failure: &Failure) {
    tracing::warn!("Not registered yet: {failure}; trying again");
}

async fn no_ping_for(agent: &Agent, silence: Duration) {
    loop {
        let end = *agent.pinged() + silence;
        if Instant::now() >= end {
            return;
        }
        sleep_until(end).await;
    }
}

/// Unregisters the agent.
pub(super) async fn leave(agent: &Agent) {
    let master = agent.registered.borrow().clone();
    let id = agent.identity().id().map(str::to_owned);
    let (Some(master), Some(id)) = (master, id) else { return };
    tracing::info!("Unregistering from master@{}", master.socket);
    let message = Authenticated { credential: agent.credential.clone(), message: Unregistration { id } };
    let left = http::post::<serde_json::Value>(master.socket, UNREGISTER, &message, TIMEOUT).await;
    if let Err(failure) = left {
        tracing::warn!("Failed to unregister from the master: {failure}");
    }
}
