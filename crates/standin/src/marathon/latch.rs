//! The election of a Marathon instance. Each has a node `_c_<uuid>-latch-<number>` in `…/leader-curator`, whose data is
//! its `host:port`. The instance with the lowest number leads.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::{Marathon, code, scheduler, store};
use crate::exit::Exit;
use crate::zookeeper::{Group, Member, Session, SessionLost, leader};

/// The result of the election, as this instance sees it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct LeaderState {
    /// The leader's `host:port`.
    pub(super) leader: Option<String>,
    /// Set if this instance leads and has read the state of the leader before.
    pub(super) leading: bool,
}

/// Takes part in the election for as long as the instance runs.
pub(super) async fn run(marathon: &Arc<Marathon>) -> Exit {
    let Some(session) = open(marathon).await else {
        return Exit::failed(code::NO_ZOOKEEPER, "ZooKeeper cannot be reached");
    };
    let outcome = match marathon.configuration.elects {
        true => join_election(marathon, &session).await,
        false => lead(marathon, &session).await,
    };
    match outcome {
        Ok(exit) => exit,
        Err(lost) => Exit::failed(code::ZOOKEEPER_LOST, lost.to_string()),
    }
}

/// Opens the first session. Like Marathon, the stand-in tries for all of `--zk_connection_timeout`, also if connections are refused.
async fn open(marathon: &Marathon) -> Option<Session> {
    let configuration = &marathon.configuration;
    let attempts = async {
        loop {
            match Session::try_open(&configuration.ensemble, configuration.session_timeout, false).await {
                Ok(session) => return session,
                Err(error) => tracing::warn!("No session with {}: {error}", configuration.ensemble),
            }
            sleep(Duration::from_secs(1)).await;
        }
    };
    timeout(configuration.connection_timeout, attempts).await.ok()
}

async fn join_election(marathon: &Arc<Marathon>, session: &Session) -> Result<Exit, SessionLost> {
    let group = Group::new(format!("{}/leader-curator", marathon.configuration.ensemble.path()), "-latch-");
    // The UUID identifies the own node. Its data could be the same as that of this instance's earlier run.
    let own = format!("_c_{}", uuid::Uuid::new_v4());
    group.join(session, &own, marathon.configuration.own.as_bytes()).await?;
    let members = watch::Sender::default();
    let seen = members.subscribe();
    tokio::select! {
        lost = session.disconnected() => Err(lost),
        lost = group.watch(session, &members) => Err(lost),
        outcome = follow(marathon, session, &own, seen) => outcome,
    }
}

async fn follow(
    marathon: &Arc<Marathon>,
    session: &Session,
    own: &str,
    mut members: watch::Receiver<Vec<Member>>,
) -> Result<Exit, SessionLost> {
    loop {
        let found = leader(&members.borrow_and_update()).cloned();
        if found.as_ref().is_some_and(|leader| leader.name.starts_with(own)) {
            break;
        }
        let leader = found.map(|leader| String::from_utf8_lossy(&leader.data).into_owned());
        tracing::info!("The leader is {}", leader.as_deref().unwrap_or("not known"));
        marathon.leader_state.send_replace(LeaderState { leader, leading: false });
        drop(members.changed().await);
    }
    let overthrown = async {
        loop {
            drop(members.changed().await);
            let leads =
                leader(&members.borrow_and_update()).is_some_and(|leader| leader.name.starts_with(own));
            if !leads {
                return Exit::failed(code::LEADERSHIP_LOST, "Lost leadership");
            }
        }
    };
    tokio::select! {
        outcome = lead(marathon, session) => outcome,
        exit = overthrown => Ok(exit),
    }
}

async fn lead(marathon: &Arc<Marathon>, session: &Session) -> Result<Exit, SessionLost> {
    tracing::info!("Elected as leader: {}", marathon.configuration.own);
    marathon.leader_state.send_replace(LeaderState::default());
    sleep(marathon.configuration.election).await;
    store::load(marathon, session).await?;
    let leader = Some(marathon.configuration.own.clone());
    marathon.leader_state.send_replace(LeaderState { leader, leading: true });
    let abdicated = async {
        marathon.abdicate.notified().await;
        sleep(Duration::from_millis(500)).await; // Time to send the reply to the request.
        Exit::failed(code::LEADERSHIP_LOST, "Abdicated")
    };
    tokio::select! {
        outcome = scheduler::run(marathon, session) => outcome,
        exit = abdicated => Ok(exit),
    }
}
