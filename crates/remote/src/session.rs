//! An authenticated connection, which carries all other operations.

use std::{borrow::Cow, fmt, sync::Arc, time::Duration};

use russh::{
    Channel, ChannelOpenFailure, Disconnect,
    client::{self, AuthResult, Msg},
    keys::{HashAlg, PrivateKeyWithHashAlg, PublicKeyOrCertificate},
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    sync::{Semaphore, oneshot},
    time::Instant,
};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::{
    Error, HostKey, Identity, agent,
    cancellable_stream::CancellableStream,
    error::{CONNECT, with_deadline},
    identity::Signer,
};

/// Interval for checking a silent connection.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(15);
/// Number of unanswered checks before the connection is closed.
const KEEPALIVE_MAX: usize = 3;
/// Number of concurrent commands on one connection. sshd allows 10 by default (MaxSessions), and frees the
/// channel of an abandoned command only after some time.
const MAX_CONCURRENT_COMMANDS: usize = 8;
/// Time for which opening a channel is retried if the server has no free one.
const CHANNEL_RETRY_TIMEOUT: Duration = Duration::from_secs(20);

/// Address, user and host key of a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// Host name or address.
    pub host: String,
    /// SSH port.
    pub port: u16,
    /// User to log in as.
    pub user: String,
    /// Expected host key.
    pub host_key: HostKey,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}:{}", self.user, self.host, self.port)
    }
}

/// An authenticated connection. Clones share it. It is closed when the last clone and the last stream through
/// it are dropped.
#[derive(Clone)]
pub struct Session {
    inner: Arc<Inner>,
}

struct Inner {
    handle: client::Handle<PinnedHostKey>,
    target: Target,
    commands: Semaphore,
    /// Session that carries this one.
    _jump: Option<Session>,
    /// Ends russh's task and closes the socket when the session is dropped.
    _cancel_stream: DropGuard,
}

impl Session {
    /// Connects and logs in.
    ///
    /// # Errors
    /// [`Error::Connect`] if the TCP connection fails. [`Error::HostKeyMismatch`] before the login if the
    /// server shows another key. [`Error::Authentication`] if it refuses `identity`. [`Error::Deadline`] if
    /// `deadline` passes. [`Error::Closed`] or [`Error::Protocol`] if the SSH connection fails.
    ///
    /// # Example
    ///
    /// ```no_run
    /// # async fn example(target: remote::Target) -> Result<(), remote::Error> {
    /// use std::time::Duration;
    ///
    /// let identity = remote::Identity::generate();
    /// let deadline = tokio::time::Instant::now() + Duration::from_secs(10);
    /// let session = remote::Session::connect(&target, &identity, deadline).await?;
    /// # Ok(())
    /// # }
    /// ```
    pub async fn connect(target: &Target, identity: &Identity, deadline: Instant) -> Result<Self, Error> {
        with_deadline(deadline, target, CONNECT, async {
            let stream = connect_tcp(target).await?;
            Self::handshake(stream, None, target, identity, 1).await
        })
        .await
    }

    /// Connects through `jump` and logs in.
    ///
    /// # Errors
    /// [`Error::StreamRefused`] if `jump` cannot reach the machine. Otherwise the errors of
    /// [`Session::connect`].
    pub async fn connect_through(
        jump: &Session,
        target: &Target,
        identity: &Identity,
        deadline: Instant,
    ) -> Result<Self, Error> {
        with_deadline(deadline, target, CONNECT, async {
            let stream = jump.open_stream(&target.host, target.port, deadline).await?;
            Self::handshake(stream, Some(jump.clone()), target, identity, 1).await
        })
        .await
    }

    /// Logs in over `stream`. `factor` multiplies the time for which the connection may be silent.
    pub(crate) async fn handshake<S>(
        stream: S,
        through: Option<Session>,
        target: &Target,
        identity: &Identity,
        factor: u32,
    ) -> Result<Self, Error>
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let sever = CancellationToken::new();
        let guard = sever.clone().drop_guard();
        let pinned = PinnedHostKey { host_key: target.host_key.clone() };
        let mut handle = client::connect_stream(
            Arc::new(config(&target.host_key, factor)),
            CancellableStream::new(stream, sever),
            pinned,
        )
        .await
        .map_err(|refusal| refusal.into_error(target))?;
        log_in(&mut handle, target, identity).await?;
        tracing::debug!(%target, "logged in");
        Ok(Self {
            inner: Arc::new(Inner {
                handle,
                target: target.clone(),
                commands: Semaphore::new(MAX_CONCURRENT_COMMANDS),
                _jump: through,
                _cancel_stream: guard,
            }),
        })
    }

    /// Returns the machine of this session.
    pub fn target(&self) -> &Target {
        &self.inner.target
    }

    /// Returns true if the connection has ended.
    pub fn is_closed(&self) -> bool {
        self.inner.handle.is_closed()
    }

    /// Disconnects with a message to the server. Dropping the session disconnects without one.
    pub async fn close(self) {
        // The connection may have ended already.
        let _ = self.inner.handle.disconnect(Disconnect::ByApplication, "", "").await;
    }

    pub(crate) fn handle(&self) -> &client::Handle<PinnedHostKey> {
        &self.inner.handle
    }

    pub(crate) fn commands(&self) -> &Semaphore {
        &self.inner.commands
    }

    /// Opens a channel for a command or a shell. The server frees the channel of an abandoned command only
    /// when the command has ended. Therefore opening is retried for a while if no channel is free.
    pub(crate) async fn open_channel(&self, doing: &'static str) -> Result<Channel<Msg>, Error> {
        let began = Instant::now();
        let mut pause = Duration::from_millis(20);
        loop {
            let session = self.clone();
            match finish_opening(async move { session.handle().channel_open_session().await }).await {
                Ok(channel) => return Ok(channel),
                Err(russh::Error::ChannelOpenFailure(
                    ChannelOpenFailure::ConnectFailed | ChannelOpenFailure::ResourceShortage,
                )) if began.elapsed() < CHANNEL_RETRY_TIMEOUT => {}
                Err(source) => return Err(Error::from_russh(self.target(), doing, source)),
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(Duration::from_millis(500));
        }
    }
}

pub(crate) async fn connect_tcp(target: &Target) -> Result<TcpStream, Error> {
    let connect_error = |source| Error::Connect { target: target.to_string(), source };
    let stream = TcpStream::connect((target.host.as_str(), target.port)).await.map_err(connect_error)?;
    stream.set_nodelay(true).map_err(connect_error)?;
    Ok(stream)
}

/// Waits for a channel to open. If the caller has stopped waiting, the channel is closed when it opens.
/// Otherwise it would stay in use until the connection ends.
pub(crate) async fn finish_opening(
    opening: impl Future<Output = Result<Channel<Msg>, russh::Error>> + Send + 'static,
) -> Result<Channel<Msg>, russh::Error> {
    let (hand_over, wait) = oneshot::channel();
    tokio::spawn(async move {
        if let Err(Ok(late)) = hand_over.send(opening.await) {
            let _ = late.close().await;
        }
    });
    wait.await.unwrap_or(Err(russh::Error::RecvError))
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session")
            .field("target", &self.inner.target)
            .field("closed", &self.is_closed())
            .finish_non_exhaustive()
    }
}

async fn log_in(
    handle: &mut client::Handle<PinnedHostKey>,
    target: &Target,
    identity: &Identity,
) -> Result<(), Error> {
    let failed = |source| Error::from_russh(target, "log in", source);
    let hash = if identity.public_key().algorithm().is_rsa() {
        // Current servers refuse RSA with SHA-1. The query may take a second, so it is only made for RSA
        // keys.
        Some(handle.best_supported_rsa_hash().await.map_err(failed)?.flatten().unwrap_or(HashAlg::Sha512))
    } else {
        None
    };
    let answer = match identity.signer() {
        Signer::Here(key) => {
            let key = PrivateKeyWithHashAlg::new(Arc::clone(key), hash);
            handle.authenticate_publickey(&target.user, key).await.map_err(failed)?
        }
        Signer::Agent(key) => agent::log_in(handle, target, key, hash).await?,
    };
    match answer {
        AuthResult::Success => Ok(()),
        // A broken connection looks like a refusal without any remaining login method.
        AuthResult::Failure { remaining_methods, .. }
            if remaining_methods.is_empty() && handle.is_closed() =>
        {
            Err(Error::Closed { target: target.to_string(), doing: "log in" })
        }
        AuthResult::Failure { .. } => {
            Err(Error::Authentication { target: target.to_string(), identity: identity.fingerprint() })
        }
    }
}

fn config(host_key: &HostKey, factor: u32) -> client::Config {
    let mut preferred = russh::Preferred::DEFAULT;
    // A server with several host keys shows the first kind that the client asks for. Asking for the pinned
    // kind first still allows a clear error if the server has another one.
    let mut kinds = preferred.key.to_vec();
    kinds.sort_by_key(|kind| !host_key.signs_with(kind));
    preferred.key = Cow::Owned(kinds);
    let mut config = client::Config::default();
    config.preferred = preferred;
    config.keepalive_interval = Some(KEEPALIVE_INTERVAL);
    config.keepalive_max = KEEPALIVE_MAX.saturating_mul(factor as usize);
    // Number of messages that a slow reader may leave unread before the whole connection has to wait.
    config.channel_buffer_size = 1024;
    config.nodelay = true;
    config
}

/// Accepts only the pinned host key.
pub(crate) struct PinnedHostKey {
    host_key: HostKey,
}

impl client::Handler for PinnedHostKey {
    type Error = HandshakeError;

    async fn check_server_key(&mut self, shown: &PublicKeyOrCertificate) -> Result<bool, HandshakeError> {
        let found = HostKey::from_public_key(shown.public_key());
        if self.host_key.accepts(&found) {
            Ok(true)
        } else {
            Err(HandshakeError::HostKey { expected: self.host_key.fingerprint(), found: found.fingerprint() })
        }
    }
}

/// Error of the SSH handshake.
#[derive(Debug)]
pub(crate) enum HandshakeError {
    HostKey { expected: String, found: String },
    Ssh(russh::Error),
}

impl From<russh::Error> for HandshakeError {
    fn from(source: russh::Error) -> Self {
        Self::Ssh(source)
    }
}

impl HandshakeError {
    fn into_error(self, target: &Target) -> Error {
        match self {
            Self::HostKey { expected, found } => {
                Error::HostKeyMismatch { target: target.to_string(), expected, found }
            }
            Self::Ssh(source) => Error::from_russh(target, "set up an encrypted connection", source),
        }
    }
}
