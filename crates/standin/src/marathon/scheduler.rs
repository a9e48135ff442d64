//! The leading Marathon as a framework of Mesos. It subscribes with the leading master, and sends its tasks every few
//! seconds. The reply has the tasks' statuses and the agents, on which missing tasks are placed. The master pings the
//! framework at a separate port (`LIBPROCESS_IP`, `LIBPROCESS_PORT`).

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::sleep;

use super::{Marathon, code, store};
use crate::agent::Leader;
use crate::exit::Exit;
use crate::http;
use crate::protocol::{Authenticated, FRAMEWORKS, PING, Ping, REFUSED, Subscribed, Subscription};
use crate::zookeeper::{Session, SessionLost};

/// The time between two reports of the tasks to the master.
const INTERVAL: Duration = Duration::from_secs(3);
/// The pause after a refused subscription, and while an application waits for the end of its delay.
const RETRY: Duration = Duration::from_secs(1);
/// The time limit for a report.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Runs the framework as long as the instance leads.
pub(super) async fn run(marathon: &Arc<Marathon>, session: &Session) -> Result<Exit, SessionLost> {
    let address = marathon.configuration.scheduler;
    let bound = async {
        let listener = http::listen(address).await?;
        let bound = listener.local_addr()?;
        std::io::Result::Ok((listener, bound))
    };
    let (listener, bound): (TcpListener, SocketAddr) = match bound.await {
        Ok(bound) => bound,
        Err(error) => {
            return Ok(Exit::failed(code::BIND, format!("Failed to bind LIBPROCESS on {address}: {error}")));
        }
    };
    let router = Router::new().route(PING, post(ping)).with_state(Arc::clone(marathon));
    let master = watch::Sender::new(None);
    let master_known = master.subscribe();
    tokio::select! {
        error = http::serve(listener, router) => {
            Ok(Exit::failed(code::BIND, format!("Failed to serve: {error}")))
        }
        never = marathon.configuration.master.follow(&master) => match never {},
        outcome = subscribe(marathon, session, bound, master_known) => outcome,
    }
}

async fn subscribe(
    marathon: &Marathon,
    session: &Session,
    bound: SocketAddr,
    mut master: watch::Receiver<Option<Leader>>,
) -> Result<Exit, SessionLost> {
    let mut subscribed_with = None;
    loop {
        let leader = master.borrow_and_update().clone();
        let mut again = false;
        let mut pause = INTERVAL;
        if let Some(leader) = &leader {
            let subscription = Authenticated {
                credential: marathon.configuration.credential.clone(),
                message: subscription(marathon, bound),
            };
            let answer = tokio::select! {
                answer = http::post::<Subscribed>(leader.socket, FRAMEWORKS, &subscription, TIMEOUT) => answer,
                changed = master.changed() => {
                    drop(changed);
                    continue;
                }
            };
            match answer {
                Ok(answer) => {
                    if subscribed_with.as_ref() != Some(leader) {
                        tracing::info!("Subscribed with master@{} as framework {}", leader.socket, answer.id);
                        subscribed_with = Some(leader.clone());
                    }
                    again = apply_reply(marathon, session, answer).await?;
                    if marathon.apps().is_delayed(crate::master::now()) {
                        pause = RETRY;
                    }
                }
                Err(failure) if failure.status() == Some(REFUSED) => {
                    return Ok(Exit::failed(code::REFUSED_BY_MASTER, format!("Not subscribed: {failure}")));
                }
                Err(failure) => {
                    tracing::warn!("Not subscribed: {failure}; trying again");
                    subscribed_with = None;
                    pause = RETRY;
                }
            }
        }
        if !again {
            tokio::select! {
                () = sleep(pause) => {}
                changed = master.changed() => drop(changed),
                () = marathon.resubscribe.notified() => {}
            }
        }
    }
}

/// Applies the master's reply. Returns true if the tasks have changed and must be reported at once.
async fn apply_reply(
    marathon: &Marathon,
    session: &Session,
    answer: Subscribed,
) -> Result<bool, SessionLost> {
    if marathon.framework_id().as_ref() != Some(&answer.id) {
        store::keep_framework_id(marathon, session, &answer.id).await?;
    }
    let changed = marathon
        .apps()
        .place(&answer.agents, &answer.statuses, crate::master::now(), || uuid::Uuid::new_v4().to_string());
    if std::mem::take(&mut marathon.apps().unsaved) || changed {
        marathon.events.publish(&marathon.apps(), &answer.statuses);
        store::keep_apps(marathon, session).await?;
    }
    Ok(changed)
}

fn subscription(marathon: &Marathon, bound: SocketAddr) -> Subscription {
    let configuration = &marathon.configuration;
    Subscription {
        id: marathon.framework_id().clone(),
        name: configuration.framework_name.clone(),
        user: configuration.user.clone(),
        role: Some(configuration.role.clone()),
        hostname: configuration.hostname.clone(),
        ip: bound.ip().to_string(),
        port: bound.port(),
        webui_url: configuration.webui_url.clone().unwrap_or_else(|| format!("http://{}", configuration.own)),
        failover_timeout: configuration.failover_timeout,
        tasks: marathon.apps().tasks(),
    }
}

async fn ping(State(marathon): State<Arc<Marathon>>, Json(ping): Json<Ping>) -> (StatusCode, Json<()>) {
    // Without an id, the reply to the first subscription has not arrived yet.
    if marathon.framework_id().as_ref().is_some_and(|id| *id != ping.id) {
        return (StatusCode::CONFLICT, Json(()));
    }
    marathon.resubscribe.notify_one();
    (StatusCode::OK, Json(()))
}
