//! The registration and monitoring of agents and frameworks on the leading master, with the stand-ins' protocol.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};

use super::cluster::{Link, Refused};
use super::security::Peer;
use super::{Master, now, registry};
use crate::credentials::Credential;
use crate::http;
use crate::peer_monitor::{self, PeerEvent};
use crate::protocol::{
    Authenticated, PING, Ping, Registered, Registration, Report, Subscribed, Subscription, Unregistration,
};
use crate::task::Task;

type Shared = State<Arc<Master>>;

fn not_leading(master: &Master) -> Option<Response> {
    let election = master.election_state.borrow();
    let reason = match (election.elected, election.serving) {
        (Some(_), true) => return None,
        (Some(_), false) => "Master has not finished recovery",
        (None, _) => "Not the leading master",
    };
    Some((StatusCode::SERVICE_UNAVAILABLE, reason).into_response())
}

/// Returns the refusal of a daemon that may not register.
fn not_admitted(
    master: &Master,
    peer: Peer,
    credential: Option<&Credential>,
    name: &str,
) -> Option<Response> {
    let (status, reason) = master.configuration.security.admit(peer, credential).err()?;
    tracing::warn!("Refusing {peer:?} {name}: {reason}");
    Some((status, reason).into_response())
}

fn unavailable(error: &registry::NotStored) -> Response {
    (StatusCode::SERVICE_UNAVAILABLE, error.to_string()).into_response()
}

pub(super) async fn register(
    State(master): Shared,
    Json(Authenticated { credential, message: registration }): Json<Authenticated<Registration>>,
) -> Response {
    let admission = || not_admitted(&master, Peer::Agent, credential.as_ref(), &registration.info.pid());
    if let Some(refused) = not_leading(&master).or_else(admission) {
        return refused;
    }
    let Some(peer) = registration.info.socket() else {
        return (StatusCode::BAD_REQUEST, "The agent's address is invalid").into_response();
    };
    let (again, pid) = (registration.id.is_some(), registration.info.pid());
    let registered = master.cluster().register(registration, now());
    let link = match registered {
        Ok(link) => link,
        Err(gone @ (Refused::Gone | Refused::MachineDown)) => {
            return (StatusCode::GONE, gone.to_string()).into_response();
        }
        Err(refused) => return (StatusCode::BAD_REQUEST, refused.to_string()).into_response(),
    };
    let id = link.id.clone();
    monitor_agent(&master, link, peer);
    if let Err(error) = registry::store(&master).await {
        return unavailable(&error);
    }
    tracing::info!("{} agent {id} at {pid}", if again { "Re-registered" } else { "Registered" });
    let ping_timeout = master.configuration.pings.total().as_millis();
    let ping_timeout_ms = u64::try_from(ping_timeout).unwrap_or(u64::MAX);
    Json(Registered { id, ping_timeout_ms }).into_response()
}

pub(super) async fn unregister(
    State(master): Shared,
    Json(Authenticated { credential, message: request }): Json<Authenticated<Unregistration>>,
) -> Response {
    let admission = || not_admitted(&master, Peer::Agent, credential.as_ref(), &request.id);
    if let Some(refused) = not_leading(&master).or_else(admission) {
        return refused;
    }
    if master.cluster().unregister(&request.id) {
        tracing::info!("Agent {} unregistered", request.id);
        if let Err(error) = registry::store(&master).await {
            return unavailable(&error);
        }
    }
    Json(serde_json::json!({})).into_response()
}

pub(super) async fn report(
    State(master): Shared,
    Json(Authenticated { credential, message: report }): Json<Authenticated<Report>>,
) -> Response {
    let admission = || not_admitted(&master, Peer::Agent, credential.as_ref(), &report.id);
    if let Some(refused) = not_leading(&master).or_else(admission) {
        return refused;
    }
    let Some(frameworks) = master.cluster().report(&report.id, report.statuses) else {
        return (StatusCode::NOT_FOUND, Refused::UnknownAgent.to_string()).into_response();
    };
    notify(frameworks);
    let assignments = master.cluster().assignments(&report.id);
    settle_drains(&master).await;
    Json(assignments).into_response()
}

/// Marks drained agents as gone if that was requested, and tells them.
async fn settle_drains(master: &Master) {
    let departed = master.cluster().settle_drains();
    if !departed.is_empty() {
        match registry::store(master).await {
            Ok(()) => notify(departed),
            Err(error) => tracing::warn!("{error}"),
        }
    }
}

pub(super) async fn subscribe(
    State(master): Shared,
    Json(Authenticated { credential, message: subscription }): Json<Authenticated<Subscription>>,
) -> Response {
    let admission = || not_admitted(&master, Peer::Framework, credential.as_ref(), &subscription.name);
    if let Some(refused) = not_leading(&master).or_else(admission) {
        return refused;
    }
    let Ok(ip) = subscription.ip.parse() else {
        return (StatusCode::BAD_REQUEST, "The framework's address is invalid").into_response();
    };
    let peer = SocketAddr::new(ip, subscription.port);
    let name = subscription.name.clone();
    let (id, link, concerned) = {
        let mut cluster = master.cluster();
        let known = subscription.id.as_ref().and_then(|id| cluster.frameworks.get(id));
        let before = known.map(|known| known.subscription.tasks.clone()).unwrap_or_default();
        let changed = changed(&before, &subscription.tasks);
        let (id, link) = cluster.subscribe(subscription, now());
        let concerned: Vec<_> = changed.iter().filter_map(|agent| cluster.ping(agent)).collect();
        (id, link, concerned)
    };
    notify(concerned);
    settle_drains(&master).await;
    if let Some(link) = link {
        tracing::info!("Subscribed framework '{name}' with id {id} at {peer}");
        monitor_framework(&master, link, peer);
    }
    let cluster = master.cluster();
    let statuses = cluster.agents.values().flat_map(|agent| agent.statuses.clone()).collect();
    Json(Subscribed { id, agents: cluster.known_agents(), statuses }).into_response()
}

/// The ids of agents whose tasks have changed.
fn changed(before: &[Task], now: &[Task]) -> BTreeSet<String> {
    let places = |tasks: &[Task]| -> BTreeSet<(String, String)> {
        tasks.iter().map(|task| (task.agent_id.clone(), task.id.clone())).collect()
    };
    places(before).symmetric_difference(&places(now)).map(|(agent, _)| agent.clone()).collect()
}

/// Pings agents or frameworks at once. One that is not reached learns of the change after the next regular ping.
pub(super) fn notify(peers: impl IntoIterator<Item = (SocketAddr, Ping)>) {
    for (peer, ping) in peers {
        tokio::spawn(async move {
            if let Err(failure) = http::post::<()>(peer, PING, &ping, Duration::from_secs(5)).await {
                tracing::warn!("Failed to ping {}: {failure}", ping.id);
            }
        });
    }
}

fn monitor_agent(master: &Arc<Master>, link: Link, peer: SocketAddr) {
    let master = Arc::clone(master);
    tokio::spawn(async move {
        let pings = master.configuration.pings;
        let ping = || {
            let cluster = master.cluster();
            let current = cluster.is_current_link(&link);
            current.then(|| cluster.ping(&link.id)).flatten().map(|(_, ping)| ping)
        };
        let on_event = |event| match event {
            PeerEvent::Answered => master.cluster().is_current_link(&link),
            PeerEvent::Silent => {
                let was = master.cluster().agent_connected(&link);
                if was {
                    tracing::warn!("Agent {} at {peer} disconnected", link.id);
                }
                master.cluster().agent_silent(&link)
            }
            PeerEvent::Lost => {
                let lost = master.cluster().agent_lost(&link, now());
                if lost {
                    tracing::warn!("Agent {} at {peer} did not answer in time: marked unreachable", link.id);
                    let master = Arc::clone(&master);
                    tokio::spawn(async move {
                        if let Err(error) = registry::store(&master).await {
                            tracing::warn!("{error}");
                        }
                    });
                }
                lost
            }
        };
        peer_monitor::monitor(peer, pings, ping, on_event).await;
    });
}

fn monitor_framework(master: &Arc<Master>, link: Link, peer: SocketAddr) {
    let master = Arc::clone(master);
    tokio::spawn(async move {
        let pings = master.configuration.pings;
        let ping = || {
            let connected = master.cluster().framework_connected(&link);
            connected.then(|| Ping { id: link.id.clone(), connected })
        };
        let on_event = |event| match event {
            PeerEvent::Answered => master.cluster().framework_connected(&link),
            PeerEvent::Silent | PeerEvent::Lost => {
                tracing::warn!("Framework {} at {peer} disconnected", link.id);
                master.cluster().framework_silent(&link);
                false // The framework subscribes again.
            }
        };
        peer_monitor::monitor(peer, pings, ping, on_event).await;
    });
}
