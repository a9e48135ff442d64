//! Client for a ZooKeeper server, with its four-letter commands and with short sessions.

mod four_letter_words;
mod node_counts;
mod session;

use std::fmt;
use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, timeout_at};
pub use zookeeper_connection::Acl;

pub use self::four_letter_words::{MntrReply, Mode, SrvrReply};
pub use self::node_counts::NodeCounts;
pub use self::session::{Session, SessionError};

use self::four_letter_words::InvalidReply;
use crate::error::excerpt;
use crate::{Address, Connect, Error, Peer, Service};

/// Maximum size of a reply. A reply to `mntr` has about 10 kB.
const LARGEST_REPLY: u64 = 1 << 20;

/// A client for one ZooKeeper server.
///
/// ```no_run
/// # async fn example() -> Result<(), mesos::Error> {
/// use mesos::zookeeper::Server;
/// use mesos::{Address, TcpConnect};
/// use std::sync::Arc;
/// use std::time::Duration;
/// use tokio::time::Instant;
///
/// let server = Server::new(Arc::new(TcpConnect), Address::new("10.0.0.11", 2181));
/// let reply = server.srvr(Instant::now() + Duration::from_secs(5)).await?;
/// println!("mode: {}", reply.mode);
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Server {
    connect: Arc<dyn Connect>,
    peer: Peer,
}

impl fmt::Debug for Server {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("Server").field(&self.peer).finish()
    }
}

impl Server {
    /// Creates a client for the server at `address` (client port, 2181 by default).
    pub fn new(connect: Arc<dyn Connect>, address: Address) -> Self {
        Self { connect, peer: Peer { service: Service::ZooKeeper, address } }
    }

    /// Sends `srvr` and returns version and mode. A server without a quorum answers too, with [`Mode::NotServing`].
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no reply arrived
    /// - [`Error::Unreadable`] when the reply cannot be decoded
    pub async fn srvr(&self, deadline: Instant) -> Result<SrvrReply, Error> {
        let reply = self.ask("srvr", deadline).await?;
        SrvrReply::parse(&reply).map_err(|problem| self.unreadable("srvr", problem, &reply))
    }

    /// Sends `mntr` and returns the mode and, from a leader, the number of synced followers.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no reply arrived
    /// - [`Error::Unreadable`] when the reply cannot be decoded, or `mntr` is not in the server's whitelist
    ///   (`4lw.commands.whitelist`; by default it contains only `srvr`)
    pub async fn mntr(&self, deadline: Instant) -> Result<MntrReply, Error> {
        let reply = self.ask("mntr", deadline).await?;
        MntrReply::parse(&reply).map_err(|problem| self.unreadable("mntr", problem, &reply))
    }

    /// Sends `mntr`, and `srvr` to a server that does not allow `mntr`. That is ZooKeeper's default since version 3.5.
    /// The reply then has no number of followers.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no reply arrived
    /// - [`Error::Unreadable`] when the reply cannot be decoded, or the server allows neither command
    pub async fn state(&self, deadline: Instant) -> Result<MntrReply, Error> {
        let reply = self.ask("mntr", deadline).await?;
        match MntrReply::parse(&reply) {
            Err(InvalidReply::NotAllowed) => Ok(self.srvr(deadline).await?.into()),
            parsed => parsed.map_err(|problem| self.unreadable("mntr", problem, &reply)),
        }
    }

    /// Sends `ruok` and checks that the server's process runs. The result shows nothing about a quorum.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no reply arrived
    /// - [`Error::Unreadable`] when the reply is not `imok`
    pub async fn ruok(&self, deadline: Instant) -> Result<(), Error> {
        let reply = self.ask("ruok", deadline).await?;
        four_letter_words::imok(&reply).map_err(|problem| self.unreadable("ruok", problem, &reply))
    }

    async fn ask(&self, word: &'static str, deadline: Instant) -> Result<Vec<u8>, Error> {
        match timeout_at(deadline, self.exchange(word)).await {
            Ok(result) => result,
            Err(_) => Err(Error::Deadline { peer: self.peer.clone(), question: word.to_owned() }),
        }
    }

    async fn exchange(&self, word: &'static str) -> Result<Vec<u8>, Error> {
        let Address { host, port } = &self.peer.address;
        let mut stream = self.connect.connect(host, *port).await.map_err(|source| Error::Connect {
            peer: self.peer.clone(),
            question: word.to_owned(),
            source,
        })?;
        let mut reply = Vec::new();
        let outcome = async {
            stream.write_all(word.as_bytes()).await?;
            stream.flush().await?;
            // The stream stays open for writing: the server closes it after the reply, and drops clients that close
            // it first.
            stream.take(LARGEST_REPLY).read_to_end(&mut reply).await
        };
        match outcome.await {
            Ok(_) => Ok(reply),
            // A server may reset the connection after its last byte. The bytes before are the reply.
            Err(_) if !reply.is_empty() => Ok(reply),
            Err(error) => Err(Error::Broken {
                peer: self.peer.clone(),
                question: word.to_owned(),
                source: Box::new(error),
            }),
        }
    }

    fn unreadable(&self, word: &str, problem: InvalidReply, reply: &[u8]) -> Error {
        Error::Unreadable {
            peer: self.peer.clone(),
            question: word.to_owned(),
            reason: problem.to_string(),
            text: excerpt(reply),
        }
    }
}
