//! Sessions with the ensemble, and the detection of their loss.

use std::time::Duration;

use secrecy::SecretString;
use tokio::time::{Instant, sleep, sleep_until};
use zookeeper_connection::{Acl, CreateMode};

use super::{
    Ensemble,
    client::{Client, Error, Parameters, SessionState},
};
use crate::host;

/// The session is lost: its ephemeral nodes are deleted or will be.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the ZooKeeper session is lost: {0}")]
pub(crate) struct SessionLost(pub(crate) String);

/// A session with the ensemble.
#[derive(Debug, Clone)]
pub(crate) struct Session {
    client: Client,
    /// The access rights of the nodes that the session creates.
    acls: Vec<Acl>,
}

impl Session {
    /// Opens a session, and repeats failed attempts.
    pub(crate) async fn open(ensemble: &Ensemble, timeout: Duration, readable: bool) -> Self {
        loop {
            match Self::try_open(ensemble, timeout, readable).await {
                Ok(session) => return session,
                Err(error) => tracing::warn!("No session with {ensemble} yet: {error}; trying again"),
            }
            sleep(Duration::from_millis(500)).await;
        }
    }

    /// Tries once to open a session, for about as long as `timeout`.
    pub(crate) async fn try_open(
        ensemble: &Ensemble,
        timeout: Duration,
        readable: bool,
    ) -> Result<Self, String> {
        let mut servers = Vec::new();
        for (name, port) in ensemble.servers() {
            let address = host::resolve_socket(name, *port).map_err(|unknown| unknown.to_string())?;
            servers.push(address.to_string());
        }
        let idle = match servers.len() {
            // Without another server, the client waits as long as ZooKeeper's own clients.
            1 => timeout * 2 / 3,
            // This is short enough to try two dead servers and reach a third before the session expires.
            _ => (timeout / 5).max(Duration::from_millis(400)),
        };
        let parameters = Parameters {
            servers,
            session_timeout: timeout,
            idle_timeout: idle,
            credentials: ensemble.credentials().map(SecretString::from),
        };
        let client = Client::connect(parameters).await.map_err(|error| error.to_string())?;
        let creator = Acl { permissions: Acl::ALL, scheme: "auth".to_owned(), id: String::new() };
        // With credentials, everyone can read the nodes of Mesos, and only their creator the nodes of Marathon.
        let acls = match (ensemble.credentials(), readable) {
            (None, _) => vec![Acl::anyone(Acl::ALL)],
            (Some(_), true) => vec![Acl::anyone(Acl::READ), creator],
            (Some(_), false) => vec![creator],
        };
        tracing::info!(
            "Session {:#x} with {ensemble}, time-out {:?}",
            client.session_id,
            client.session_timeout
        );
        Ok(Self { client, acls })
    }

    pub(super) fn client(&self) -> &Client {
        &self.client
    }

    /// Returns when the session is lost. As in Mesos, that is also the case when no server was reached for the
    /// session's time-out, because another master may lead by then.
    pub(crate) async fn lost(&self) -> SessionLost {
        let mut states = self.client.states();
        let mut expires: Option<Instant> = None;
        loop {
            match *states.borrow_and_update() {
                SessionState::Expired => return SessionLost("it has expired".into()),
                SessionState::AuthenticationFailed => return SessionLost("authentication failed".into()),
                SessionState::Disconnected if expires.is_none() => {
                    tracing::warn!("Disconnected from ZooKeeper, reconnecting");
                    expires = Some(Instant::now() + self.client.session_timeout);
                }
                SessionState::Disconnected => {}
                SessionState::Connected => expires = None,
            }
            let expired = async {
                match expires {
                    Some(instant) => sleep_until(instant).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                changed = states.changed() => {
                    if changed.is_err() {
                        return SessionLost("it was closed".into());
                    }
                }
                () = expired => return SessionLost("it must have expired, ZooKeeper is not reached".into()),
            }
        }
    }

    /// Returns when the session loses the connection to its server, also if others are available. Marathon ends in this
    /// case.
    pub(crate) async fn disconnected(&self) -> SessionLost {
        let mut states = self.client.states();
        let _ = states.wait_for(|state| *state != SessionState::Connected).await;
        SessionLost("the connection to its server was lost".to_owned())
    }

    /// Creates a directory and its parents, unless they exist.
    pub(crate) async fn make_directory(&self, path: &str) -> Result<(), SessionLost> {
        self.retry(|| self.client.create_directory(path, &self.acls)).await
    }

    /// Creates an ephemeral sequential node. Returns its number.
    pub(super) async fn make_member(&self, prefix: &str, data: &[u8]) -> Result<u64, SessionLost> {
        let create = || self.client.create(prefix, data, CreateMode::EphemeralSequential, &self.acls);
        let path = self.retry(create).await?;
        let number = path.strip_prefix(prefix).and_then(|number| number.parse().ok());
        number.ok_or_else(|| SessionLost(format!("the new node has no number: {path}")))
    }

    /// Reads a node's data; none if it does not exist.
    pub(crate) async fn read(&self, path: &str) -> Result<Option<Vec<u8>>, SessionLost> {
        self.retry(|| async {
            match self.client.read(path).await {
                Ok(data) => Ok(Some(data)),
                Err(Error::NoNode) => Ok(None),
                Err(error) => Err(error),
            }
        })
        .await
    }

    /// Writes a persistent node. Creates it if needed.
    pub(crate) async fn write(&self, path: &str, data: &[u8]) -> Result<(), SessionLost> {
        self.retry(|| async {
            match self.client.write(path, data).await {
                Err(Error::NoNode) => {
                    self.client.create(path, data, CreateMode::Persistent, &self.acls).await.map(drop)
                }
                other => other,
            }
        })
        .await
    }

    /// Repeats an operation after a lost connection, as long as the session lives. The operation can be executed twice
    /// if a reply was lost, so it must be safe to repeat.
    pub(super) async fn retry<T, F>(&self, mut attempt: impl FnMut() -> F) -> Result<T, SessionLost>
    where
        F: Future<Output = Result<T, Error>>,
    {
        loop {
            match attempt().await {
                Err(Error::ConnectionLoss | Error::Throttled) => sleep(Duration::from_millis(100)).await,
                result => return result.map_err(|error| SessionLost(error.to_string())),
            }
        }
    }
}
