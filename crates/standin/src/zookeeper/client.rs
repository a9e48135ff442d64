//! A session that outlives its connections, as elections need it: with pings, watches, and a state.
//!
//! A task holds the connection. After a lost connection it connects to the next server with the same session.

use std::{
    collections::{BTreeMap, VecDeque},
    io,
    time::Duration,
};

use secrecy::{ExposeSecret, SecretString};
use tokio::{
    net::TcpStream,
    sync::{mpsc, oneshot, watch},
    time::{Instant, MissedTickBehavior, interval, sleep, timeout},
};
use zookeeper_connection::{
    AUTHENTICATION, Acl, Connection, CreateMode, NO_NODE, PING, Reply, Request, SessionInfo, WATCH_EVENT,
};

type Stream = Connection<TcpStream>;
type Requests = mpsc::UnboundedReceiver<(Request, Caller)>;

/// The largest record that a server sends (`jute.maxbuffer`), with some room for its header.
const MAX_RECORD: usize = (1 << 20) + 1024;

/// The pause between two attempts to connect again.
const RECONNECT_PAUSE: Duration = Duration::from_millis(100);

/// A failed operation.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Error {
    #[error("the connection to the server was lost")]
    ConnectionLoss,
    #[error("the session has expired")]
    SessionExpired,
    #[error("the credentials are refused")]
    AuthenticationFailed,
    #[error("the session is not authorized for the node")]
    NotAuthorized,
    #[error("the node does not exist")]
    NoNode,
    #[error("the node exists")]
    NodeExists,
    #[error("the server has too many requests")]
    Throttled,
    #[error("the server refuses the request with code {0}")]
    Refused(i32),
    #[error("the server's reply is malformed")]
    InvalidReply,
}

impl Error {
    fn from_code(code: i32) -> Self {
        match code {
            -4 => Self::ConnectionLoss,
            NO_NODE => Self::NoNode,
            -102 => Self::NotAuthorized,
            -110 => Self::NodeExists,
            -112 => Self::SessionExpired,
            -115 => Self::AuthenticationFailed,
            -127 => Self::Throttled,
            other => Self::Refused(other),
        }
    }
}

/// The state of a session. The last two are final.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SessionState {
    Connected,
    Disconnected,
    Expired,
    AuthenticationFailed,
}

/// The parameters of a session.
#[derive(Debug, Clone)]
pub(super) struct Parameters {
    /// Addresses with ports.
    pub(super) servers: Vec<String>,
    pub(super) session_timeout: Duration,
    /// Time limit for a silent server.
    pub(super) idle_timeout: Duration,
    /// Credentials of the scheme `digest`, as `user:password`.
    pub(super) credentials: Option<SecretString>,
}

/// A session. It is closed after the last clone is dropped.
#[derive(Debug, Clone)]
pub(super) struct Client {
    requests: mpsc::UnboundedSender<(Request, Caller)>,
    state: watch::Receiver<SessionState>,
    pub(super) session_id: i64,
    pub(super) session_timeout: Duration,
}

/// Resolves when a watched node has changed, or the connection is lost.
#[derive(Debug)]
pub(super) struct Change(oneshot::Receiver<()>);

impl Change {
    pub(super) async fn happened(self) {
        let _ = self.0.await;
    }
}

/// The sender of a request, who waits for the reply.
struct Caller {
    /// The path to watch after a successful reply.
    watch: Option<(String, oneshot::Sender<()>)>,
    reply: oneshot::Sender<Result<Reply, Error>>,
}

impl Client {
    /// Opens a session with one of the servers.
    pub(super) async fn connect(parameters: Parameters) -> Result<Self, Error> {
        let mut task = Task::new(parameters);
        let mut failure = Error::ConnectionLoss;
        for _ in 0..task.parameters.servers.len() {
            match task.open().await {
                Ok(stream) => {
                    let (requests, received) = mpsc::unbounded_channel();
                    let (states, state) = watch::channel(SessionState::Connected);
                    let (session_id, session_timeout) = (task.session.id, task.session.timeout);
                    tokio::spawn(task.run(stream, received, states));
                    return Ok(Self { requests, state, session_id, session_timeout });
                }
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// Returns a receiver of the session's states.
    pub(super) fn states(&self) -> watch::Receiver<SessionState> {
        self.state.clone()
    }

    /// Creates a node. Returns its path.
    pub(super) async fn create(
        &self,
        path: &str,
        data: &[u8],
        mode: CreateMode,
        acls: &[Acl],
    ) -> Result<String, Error> {
        self.request(Request::create(path, data, acls, mode), None).await?.path().ok_or(Error::InvalidReply)
    }

    /// Creates a persistent node without data, and its parents, unless they exist.
    pub(super) async fn create_directory(&self, path: &str, acls: &[Acl]) -> Result<(), Error> {
        let ends = path.match_indices('/').skip(1).map(|(end, _)| end).chain([path.len()]);
        for parent in ends.map(|end| &path[..end]) {
            match self.request(Request::exists(parent), None).await {
                Err(Error::NoNode) => {}
                other => {
                    other?;
                    continue;
                }
            }
            match self.create(parent, &[], CreateMode::Persistent, acls).await {
                Ok(_) | Err(Error::NodeExists) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Reads a node's data.
    pub(super) async fn read(&self, path: &str) -> Result<Vec<u8>, Error> {
        self.request(Request::get_data(path), None).await?.data().ok_or(Error::InvalidReply)
    }

    /// Writes a node's data, whatever its version.
    pub(super) async fn write(&self, path: &str, data: &[u8]) -> Result<(), Error> {
        self.request(Request::set_data(path, data), None).await.map(drop)
    }

    /// Lists a node's children, and watches them for one change.
    pub(super) async fn children(&self, path: &str) -> Result<(Vec<String>, Change), Error> {
        let (changed, change) = oneshot::channel();
        let reply = self.request(Request::get_children(path, true), Some((path.to_owned(), changed))).await?;
        Ok((reply.children().ok_or(Error::InvalidReply)?, Change(change)))
    }

    async fn request(
        &self,
        request: Request,
        watch: Option<(String, oneshot::Sender<()>)>,
    ) -> Result<Reply, Error> {
        let (reply, answer) = oneshot::channel();
        self.requests.send((request, Caller { watch, reply })).map_err(|_| self.final_error())?;
        answer.await.unwrap_or_else(|_| Err(self.final_error()))
    }

    /// Returns why requests of an ended session fail.
    fn final_error(&self) -> Error {
        match *self.state.borrow() {
            SessionState::AuthenticationFailed => Error::AuthenticationFailed,
            _ => Error::SessionExpired,
        }
    }
}

/// The reason why a connection ended.
enum End {
    Lost,
    /// All clients are dropped.
    Unused,
    AuthenticationFailed,
}

/// The state of the task that holds the connection.
struct Task {
    parameters: Parameters,
    next_server: usize,
    session: SessionInfo,
    last_transaction: i64,
    last_number: i32,
    watches: BTreeMap<String, Vec<oneshot::Sender<()>>>,
}

impl Task {
    fn new(parameters: Parameters) -> Self {
        Self {
            next_server: 0,
            session: SessionInfo::default(),
            last_transaction: 0,
            last_number: 0,
            watches: BTreeMap::new(),
            parameters,
        }
    }

    /// Connects to the next server, and opens the session or continues it.
    async fn open(&mut self) -> Result<Stream, Error> {
        let server = &self.parameters.servers[self.next_server % self.parameters.servers.len()];
        self.next_server += 1;
        let idle_timeout = self.parameters.idle_timeout;
        let connected = timeout(idle_timeout, TcpStream::connect(server)).await;
        let Ok(Ok(socket)) = connected else { return Err(Error::ConnectionLoss) };
        let _ = socket.set_nodelay(true);
        let mut stream = Connection::new(socket, MAX_RECORD);
        let opening = stream.open(&self.session, self.parameters.session_timeout, self.last_transaction);
        let opened = timeout(idle_timeout, opening).await.map_err(|_| Error::ConnectionLoss)?;
        self.session = match opened {
            Ok(Some(session)) if session.timeout.is_zero() => return Err(Error::SessionExpired),
            Ok(Some(session)) => session,
            Err(error) if error.kind() != io::ErrorKind::InvalidData => return Err(Error::ConnectionLoss),
            Ok(None) | Err(_) => return Err(Error::InvalidReply),
        };
        if let Some(credentials) = &self.parameters.credentials {
            self.send(&mut stream, Request::auth(credentials.expose_secret())).await?;
        }
        Ok(stream)
    }

    async fn send(&self, stream: &mut Stream, request: Request) -> Result<(), Error> {
        let sent = timeout(self.parameters.idle_timeout, stream.send(&[request])).await;
        sent.ok().and_then(Result::ok).ok_or(Error::ConnectionLoss)
    }

    /// Serves requests until the session ends or all clients are dropped.
    async fn run(mut self, mut stream: Stream, mut requests: Requests, states: watch::Sender<SessionState>) {
        loop {
            match self.serve(&mut stream, &mut requests).await {
                End::Unused => return self.close(stream).await,
                End::AuthenticationFailed => {
                    states.send_replace(SessionState::AuthenticationFailed);
                    return;
                }
                End::Lost => {}
            }
            states.send_replace(SessionState::Disconnected);
            self.watches.clear();
            stream = loop {
                // Requests fail while there is no connection; their callers repeat them.
                while let Ok((_, caller)) = requests.try_recv() {
                    let _ = caller.reply.send(Err(Error::ConnectionLoss));
                }
                if requests.is_closed() {
                    return;
                }
                match self.open().await {
                    Ok(stream) => break stream,
                    Err(Error::SessionExpired) => {
                        states.send_replace(SessionState::Expired);
                        return;
                    }
                    Err(_) => sleep(RECONNECT_PAUSE).await,
                }
            };
            states.send_replace(SessionState::Connected);
        }
    }

    /// Sends requests and receives replies until the connection ends.
    async fn serve(&mut self, stream: &mut Stream, requests: &mut Requests) -> End {
        let idle_timeout = self.parameters.idle_timeout;
        let mut pending = VecDeque::new();
        let mut pings = interval(idle_timeout / 3);
        pings.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut heard = Instant::now();
        let end = loop {
            tokio::select! {
                request = requests.recv() => {
                    let Some((request, caller)) = request else { break End::Unused };
                    self.last_number = self.last_number.checked_add(1).unwrap_or(1);
                    pending.push_back(caller);
                    if self.send(stream, request.numbered(self.last_number)).await.is_err() {
                        break End::Lost;
                    }
                }
                reply = stream.receive() => {
                    let Ok(Some(reply)) = reply else { break End::Lost };
                    heard = Instant::now();
                    if let Err(end) = self.handle(reply, &mut pending) {
                        break end;
                    }
                }
                _ = pings.tick() => {
                    if heard.elapsed() > idle_timeout || self.send(stream, Request::ping()).await.is_err() {
                        break End::Lost;
                    }
                }
            }
        };
        for caller in pending {
            let _ = caller.reply.send(Err(Error::ConnectionLoss));
        }
        end
    }

    /// Hands a record to whoever waits for it: a reply to the oldest request, a change to its watches.
    fn handle(&mut self, reply: Reply, pending: &mut VecDeque<Caller>) -> Result<(), End> {
        let Reply { number, transaction, code, .. } = reply;
        self.last_transaction = self.last_transaction.max(transaction);
        match number {
            PING => {}
            AUTHENTICATION if code != 0 => return Err(End::AuthenticationFailed),
            AUTHENTICATION => {}
            // Dropping the senders tells the receivers.
            WATCH_EVENT => drop(reply.watched_path().and_then(|path| self.watches.remove(&path))),
            _ => {
                let Some(caller) = pending.pop_front() else { return Err(End::Lost) };
                let result = if code == 0 { Ok(reply) } else { Err(Error::from_code(code)) };
                if let (Ok(_), Some((path, changed))) = (&result, caller.watch) {
                    self.watches.entry(path).or_default().push(changed);
                }
                let _ = caller.reply.send(result);
            }
        }
        Ok(())
    }

    /// Ends the session, so that its ephemeral nodes are removed at once.
    async fn close(self, mut stream: Stream) {
        let idle_timeout = self.parameters.idle_timeout;
        if self.send(&mut stream, Request::close_session().numbered(0)).await.is_ok() {
            let _ = timeout(idle_timeout, async { while stream.receive().await.is_ok() {} }).await;
        }
    }
}
