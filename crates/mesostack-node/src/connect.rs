//! Connections to daemons through SSH, so that their ports can stay closed.

use std::{
    collections::HashMap,
    io,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use async_trait::async_trait;
use mesos::{BasicCredentials, Connect, Stream};
use mesostack_config::lengthened;
use remote::{Command, Session};
use tokio::time::Instant;
use zeroize::Zeroizing;

use super::{
    Error, NodeEndpoint, Script, SshNodes, operator_password::OperatorPassword, ports::OPERATOR_FILE,
};

/// Upper limit for one connection. Callers have shorter deadlines of their own.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for reading the password.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// Passwords of the nodes, by address and SSH port.
#[derive(Debug, Default)]
pub(super) struct OperatorPasswords(Mutex<HashMap<(String, u16), Arc<OperatorPassword>>>);

impl OperatorPasswords {
    /// Returns the password of a node, which may not have been read yet.
    pub(super) fn of(&self, host: &str, port: u16) -> Arc<OperatorPassword> {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(known.entry((host.to_owned(), port)).or_default())
    }
}

/// Connects to addresses as seen from the session's machine, with mesostack's password there.
#[derive(Clone, Debug)]
pub(super) struct ThroughSession {
    session: Session,
    password: Arc<OperatorPassword>,
    operator: Option<String>,
}

impl ThroughSession {
    /// Returns the connections for daemons that do not take the operator's password.
    pub(super) fn without_password(session: Session) -> Arc<Self> {
        Arc::new(Self { session, password: Arc::default(), operator: None })
    }
}

impl SshNodes {
    /// Runs a script as root. `what` describes the script in errors.
    pub(super) async fn run_as_root(
        &self,
        at: &NodeEndpoint,
        what: &str,
        script: String,
        deadline: Instant,
    ) -> Result<(), Error> {
        self.output_as_root(at, what, &script, deadline).await.map(drop)
    }

    /// Runs a script as root, and returns its standard output. `what` describes the script in errors.
    pub async fn output_as_root(
        &self,
        at: &NodeEndpoint,
        what: &str,
        script: &str,
        deadline: Instant,
    ) -> Result<String, Error> {
        let session = self.reach(at, deadline).await?;
        let command = Command::new(script).as_root();
        let output = session.run_checked(what, &command, deadline, |_, _| ()).await;
        Ok(output.map_err(at.error())?.stdout_text())
    }

    /// Returns the connections through a session. Reads the node's password, unless it is known.
    pub(super) async fn through(&self, session: Session) -> Arc<ThroughSession> {
        let target = session.target();
        let password = self.passwords.of(&target.host, target.port);
        password.read_once(read(&session)).await;
        Arc::new(ThroughSession { session, password, operator: self.operator.clone() })
    }
}

/// Command that prints a file as root, and nothing if the file is missing.
pub(super) fn read_file_command(path: &str) -> Command {
    let script = Script::default().variable("FILE", path).text(include_str!("scripts/read-file.sh"));
    Command::new(script.into_text()).as_root()
}

/// Reads the file with the password. The text is empty on nodes of a cluster without protection.
async fn read(session: &Session) -> Option<Zeroizing<String>> {
    let command = read_file_command(OPERATOR_FILE);
    let output = session.run(&command, Instant::now() + lengthened(READ_TIMEOUT), |_, _| ()).await.ok()?;
    output.status.success().then(|| Zeroizing::new(output.stdout_text()))
}

#[async_trait]
impl Connect for ThroughSession {
    async fn connect(&self, host: &str, port: u16) -> io::Result<Box<dyn Stream>> {
        let stream = self
            .session
            .open_stream(host, port, Instant::now() + lengthened(CONNECT_TIMEOUT))
            .await
            .map_err(io::Error::other)?;
        Ok(Box::new(stream))
    }

    fn credentials(&self) -> Option<BasicCredentials> {
        self.password.current()
    }

    fn sender(&self) -> Option<&str> {
        self.operator.as_deref()
    }

    async fn renew_credentials(&self, refused: Option<&BasicCredentials>) -> bool {
        self.password.renew(refused, read(&self.session)).await
    }
}
