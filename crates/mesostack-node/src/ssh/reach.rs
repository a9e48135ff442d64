//! SSH connections to nodes: by a port of the public address, or through a master.
//!
//! There is one connection to each master, and it carries all connections to the agents behind it. sshd
//! limits new connections and the commands of one connection (MaxStartups, MaxSessions), but not the
//! forwarded streams. Their number is limited by the number of nodes in work and by [`MAX_KEPT_SESSIONS`].
//!
//! With `access.agents = "bastion"`, agents are reached through the masters. A new agent then needs one call to
//! CloudStack instead of three. The nodes are assigned to the masters in turn.

use std::{
    collections::HashMap,
    net::SocketAddrV4,
    sync::{
        Arc, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use futures::{FutureExt, future};
use mesostack_config::{Role, deadline_factor};
use remote::{Identity, Session, Target, Wait, wait_until_reachable, wait_until_reachable_through};
use tokio::{sync::Mutex, time::Instant};

use super::{
    changed_host_keys::ChangedHostKeys, endpoint::NodeEndpoint, error::Error, leading_master::DrainState,
    operator_password::OperatorPasswords, refused_logins::LoginResults,
};
use crate::data::ports::SSH_PORT;

const PREFERRED_MASTER_TIMEOUT: Duration = Duration::from_secs(2);
/// Pause after a node has repeatedly refused our key.
const PAUSE_AFTER_REFUSED_KEY: Duration = Duration::from_secs(10);
/// Number of sessions to keep. Beyond that, an agent's session is closed after its work or its health check.
const MAX_KEPT_SESSIONS: usize = 100;
/// Time after which new work gets a new session. russh 0.65 keeps some kB for each stream that the client has closed, until the
/// session ends. With one session, `heal --watch` would gain that memory at each reading.
const SESSION_LIFETIME: Duration = Duration::from_secs(3600);

/// SSH access to nodes. Connections are kept and shared.
#[derive(Debug)]
pub struct SshNodes {
    pub(crate) user: String,
    identity: Identity,
    /// Name of the operator who has the key. The gateway logs it.
    pub(crate) operator: Option<String>,
    pub(crate) logins: Arc<LoginResults>,
    /// SSH port of every node.
    pub(crate) ssh_port: u16,
    /// Waiting time for a node's preferred master before the other masters are tried too.
    pub(crate) preferred_master_timeout: Duration,
    /// Time after which new work gets a new session.
    pub(crate) session_lifetime: Duration,
    /// Slots for the nodes' sessions. Nodes are connected concurrently, but each of them only once at a time.
    slots: Mutex<HashMap<SocketAddrV4, Arc<SessionSlot>>>,
    pub(crate) changed_host_keys: ChangedHostKeys,
    /// Passwords of the operator on the nodes.
    pub(super) passwords: OperatorPasswords,
    /// State shared by all drains.
    pub(crate) drain_state: DrainState,
    /// Earlier versions of applications and pods, for the forecast of placement.
    pub(crate) known_versions: Mutex<mesos::KnownVersions>,
}

/// Session of one node. Locked while the connection is being made.
#[derive(Debug, Default)]
struct SessionSlot {
    session: Mutex<Option<KeptSession>>,
    /// True if the last connection through this node was slow.
    slow: AtomicBool,
    /// End of the pause after a refused key. sshd locks out an address that fails too often, and with it the
    /// operator's own ssh.
    refused_until: std::sync::Mutex<Option<Instant>>,
}

/// A session for new work. Commands and streams that have begun keep the session open after its time.
#[derive(Debug)]
struct KeptSession {
    session: Session,
    until: Instant,
}

impl KeptSession {
    fn if_usable(&self) -> Option<&Session> {
        (!self.session.is_closed() && Instant::now() < self.until).then_some(&self.session)
    }
}

impl SessionSlot {
    /// Earliest time for the next login after a refused key.
    fn paused_until(&self) -> Option<Instant> {
        *self.refused_until.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn pause_after_refusal(&self) {
        let until = Instant::now() + PAUSE_AFTER_REFUSED_KEY;
        *self.refused_until.lock().unwrap_or_else(PoisonError::into_inner) = Some(until);
    }

    /// Returns the session if it exists, is open, and takes new work.
    fn open_session(&self) -> Option<Session> {
        let slot = self.session.try_lock().ok()?;
        slot.as_ref()?.if_usable().cloned()
    }
}

impl SshNodes {
    /// Creates the access to nodes, with `identity` as the key of `user`.
    pub fn new(user: impl Into<String>, identity: Identity) -> Self {
        let slots = Mutex::default();
        let passwords = OperatorPasswords::default();
        let drain_state = DrainState::default();
        Self {
            user: user.into(),
            identity,
            operator: None,
            logins: Arc::default(),
            ssh_port: SSH_PORT,
            preferred_master_timeout: PREFERRED_MASTER_TIMEOUT,
            session_lifetime: SESSION_LIFETIME,
            slots,
            changed_host_keys: ChangedHostKeys::default(),
            passwords,
            drain_state,
            known_versions: Mutex::default(),
        }
    }

    /// Names the operator who has the key, and notes the results of logins where the caller can read them.
    #[must_use]
    pub fn of_operator(self, name: Option<String>, logins: Arc<LoginResults>) -> Self {
        Self { operator: name, logins, ..self }
    }

    /// Returns the node's existing session, or a new one as soon as the node answers.
    ///
    /// # Errors
    /// Fails if the node is not reached by the deadline, shows another host key, or refuses our key for longer
    /// than `wait` allows.
    pub async fn reach(&self, at: &NodeEndpoint, wait: impl Into<Wait>) -> Result<Session, Error> {
        let wait = wait.into().lengthened(deadline_factor());
        if at.node.ssh_port.is_some() {
            return self.reach_directly(at, wait).await.map_err(at.error());
        }
        if at.public_address.is_unspecified() {
            return Err(Error::NoMachine { node: at.node.name() });
        }
        if at.masters.is_empty() {
            return Err(Error::NoMaster { node: at.node.name() });
        }
        let jump = |attempts| self.jump_session(at, attempts, wait);
        let target = self.target(at);
        let reach = wait_until_reachable_through(jump, &target, &self.identity, wait);
        self.kept_or_new_session(at, &target, reach, wait.deadline()).await.map_err(at.error())
    }

    async fn reach_directly(&self, at: &NodeEndpoint, wait: Wait) -> Result<Session, remote::Error> {
        let target = self.target(at);
        let reach = wait_until_reachable(&target, &self.identity, wait);
        self.kept_or_new_session(at, &target, reach, wait.deadline()).await
    }

    /// Returns the node's existing session, or stores and returns the result of `reach`.
    async fn kept_or_new_session(
        &self,
        at: &NodeEndpoint,
        target: &Target,
        reach: impl Future<Output = Result<Session, remote::Error>>,
        deadline: Instant,
    ) -> Result<Session, remote::Error> {
        let slot = self.slot(at).await;
        let mut kept = slot.session.lock().await;
        // A session outlasts a change of the node's host key.
        let is_to_target = |session: &&Session| {
            let host_key = self.changed_host_keys.present(&at.node, &session.target().host_key);
            Target { host_key, ..session.target().clone() } == self.target(at)
        };
        if let Some(session) = kept.as_ref().and_then(KeptSession::if_usable).filter(is_to_target) {
            return Ok(session.clone());
        }
        if let Some(until) = slot.paused_until() {
            tokio::time::sleep_until(until.min(deadline)).await;
        }
        let reached = reach.await;
        self.logins.note(&at.node, target, reached.as_ref().err());
        let session = reached.inspect_err(|error| {
            if error.is_key_refused() {
                slot.pause_after_refusal();
            }
        })?;
        slot.slow.store(false, Ordering::Relaxed);
        *kept = Some(KeptSession { session: session.clone(), until: Instant::now() + self.session_lifetime });
        Ok(session)
    }

    /// Returns a session with a master through which the node can be reached. Nodes are distributed over the
    /// masters, and every attempt uses the next master. If the preferred master does not answer soon, another
    /// one is used.
    async fn jump_session(
        &self,
        at: &NodeEndpoint,
        attempts: usize,
        wait: Wait,
    ) -> Result<Session, remote::Error> {
        let first = (usize::from(at.node.number) + attempts) % at.masters.len();
        let (earlier, later) = at.masters.split_at(first);
        let mut slots = Vec::new();
        for master in later.iter().chain(earlier) {
            slots.push((master, self.slot(master).await));
        }
        let open = |slots: &[(&NodeEndpoint, Arc<SessionSlot>)]| {
            slots.iter().find_map(|(_, slot)| slot.open_session())
        };
        let (preferred_master, preferred_slot) = &slots[0];
        let slow = preferred_slot.slow.load(Ordering::Relaxed);
        let at_once = if slow { open(&slots) } else { preferred_slot.open_session() };
        if let Some(session) = at_once {
            return Ok(session);
        }
        let others = async {
            tokio::time::sleep(self.preferred_master_timeout).await;
            preferred_slot.slow.store(true, Ordering::Relaxed);
            match open(&slots) {
                Some(session) => Ok(session),
                None => {
                    let all = at.masters.iter().map(|master| self.reach_directly(master, wait).boxed());
                    future::select_ok(all).await.map(|(session, _)| session)
                }
            }
        };
        let preferred = self.reach_directly(preferred_master, wait);
        future::select_ok([preferred.boxed(), others.boxed()]).await.map(|(session, _)| session)
    }

    /// Closes the session of an agent whose work is finished, if there are many.
    pub(crate) async fn release(&self, at: &NodeEndpoint) {
        if at.node.role == Role::Agent && self.slots.lock().await.len() > MAX_KEPT_SESSIONS {
            self.forget_session(at).await;
        }
    }

    /// Removes the node's session. The next use makes a new connection.
    pub(crate) async fn forget_session(&self, at: &NodeEndpoint) {
        self.slots.lock().await.remove(&self.address(at));
    }

    /// Makes the next connection to the node's daemons read the password, since a set-up can have changed it.
    pub(crate) async fn forget_password(&self, at: &NodeEndpoint) {
        let address = self.address(at);
        self.passwords.of(&address.ip().to_string(), address.port()).forget().await;
    }

    async fn slot(&self, at: &NodeEndpoint) -> Arc<SessionSlot> {
        Arc::clone(self.slots.lock().await.entry(self.address(at)).or_default())
    }

    fn target(&self, at: &NodeEndpoint) -> Target {
        let address = self.address(at);
        Target {
            host: address.ip().to_string(),
            port: address.port(),
            user: self.user.clone(),
            host_key: self.changed_host_keys.present(&at.node, &at.host_key),
        }
    }

    /// Address of the node's SSH server: a port of the public address, or the node's own address behind a
    /// master.
    fn address(&self, at: &NodeEndpoint) -> SocketAddrV4 {
        match at.node.ssh_port {
            Some(port) => SocketAddrV4::new(at.public_address, port),
            None => SocketAddrV4::new(at.node.address, self.ssh_port),
        }
    }
}

/// Pause before connecting again to a node that disconnected.
const RECONNECT_PAUSE: Duration = Duration::from_millis(300);

impl SshNodes {
    /// Returns true if a request should begin again with a new connection, since the machine has restarted during the request.
    pub(crate) async fn prepares_reconnection(
        &self,
        at: &NodeEndpoint,
        error: &remote::Error,
        deadline: Instant,
    ) -> bool {
        let repeats =
            matches!(error, remote::Error::Closed { .. }) && Instant::now() + RECONNECT_PAUSE < deadline;
        if repeats {
            self.forget_session(at).await;
            tokio::time::sleep(RECONNECT_PAUSE).await;
        }
        repeats
    }
}
