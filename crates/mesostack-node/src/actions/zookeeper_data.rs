//! The data of Mesos and Marathon in ZooKeeper, and its access rights.

use std::{fmt, sync::Arc, time::Duration};

use mesos::{
    Address, BasicCredentials, Connect,
    zookeeper::{Acl, Server, Session, SessionError},
};
use mesostack_config::lengthened;
use mesostack_messages::wait::{Check, poll_in_task};
use secrecy::SecretString;
use serde_json::json;
use tokio::time::Instant;
use zeroize::Zeroizing;

use crate::{
    data::{
        paths::{SECRETS_FILE, ZOOKEEPER_URL_FILE},
        ports::ZOOKEEPER_PORT,
        znodes::{MARATHON_ROOT, MESOS_ROOT, OWN_NODES, ROOT, SERVERS_ROOT, TICKETS_ROOT, owner_id},
    },
    protection::{DataAccess, Secrets},
    services::zookeeper::SETTINGS_PATH,
    ssh::{
        commands::read_file_command, connect::ThroughSession, endpoint::NodeEndpoint, error::Error,
        reach::SshNodes,
    },
};

/// Largest number of the root's children that an audit tries.
const MAX_TRIED_NODES: usize = 200;

/// Time for which a change is repeated while the server does not serve. It may have just restarted.
const RETRY_PERIOD: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Access to the data from one master, with the password of that master.
pub struct ZooKeeperData {
    connect: Arc<dyn Connect>,
    /// Address of the master.
    pub(crate) address: String,
    /// Addresses of all servers.
    pub(crate) servers: Vec<String>,
    pub(crate) login: Option<BasicCredentials>,
    /// The user of Mesos and Marathon with the digest of this master's password, if they log in.
    owner: Option<String>,
    /// The same user with the digest of the newest password, if the master's secrets have been read.
    next_owner: Option<String>,
}

impl fmt::Debug for ZooKeeperData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ZooKeeperData").field(&self.address).finish()
    }
}

/// Error of a change of the access rights.
#[derive(Debug, thiserror::Error)]
pub enum AccessError {
    #[error(transparent)]
    Request(#[from] SessionError),
    /// The master's settings lack the data's owner.
    #[error("{SETTINGS_PATH} names no owner of the data")]
    NoOwner,
    /// The master's secrets lack the next password.
    #[error("{SECRETS_FILE} has no password for the data's next owner")]
    NoNextOwner,
}

impl ZooKeeperData {
    /// The facts of an audit if ZooKeeper cannot be asked.
    pub const NO_AUDIT_FACTS: &str = "mesos-data \n";

    /// Parses a master's `zoo.cfg`, and its URL of ZooKeeper with the password. Returns `None` for the settings of others.
    pub fn new(connect: Arc<dyn Connect>, settings: &str, url: &str) -> Option<Self> {
        let entries = || settings.lines().filter_map(|line| line.split_once('='));
        let value = |wanted| entries().find(|(key, _)| *key == wanted).map(|(_, value)| value.to_owned());
        let servers = entries().filter(|(key, _)| key.starts_with("server."));
        let login = url.strip_prefix("zk://").and_then(|rest| rest.split_once('@')?.0.split_once(':'));
        Some(Self {
            connect,
            address: value("clientPortAddress")?,
            servers: servers.filter_map(|(_, value)| Some(value.split_once(':')?.0.to_owned())).collect(),
            login: login.map(|(user, password)| BasicCredentials {
                user: user.to_owned(),
                password: password.into(),
            }),
            owner: value("DigestAuthenticationProvider.superDigest"),
            next_owner: None,
        })
    }

    /// Adds the password that Mesos and Marathon will use next.
    #[must_use]
    pub fn with_next_password(self, password: &SecretString) -> Self {
        Self { next_owner: Some(owner_id(password)), ..self }
    }

    /// Reads the files of the session's master.
    pub(crate) async fn read(
        session: &remote::Session,
        deadline: Instant,
    ) -> Result<Option<Self>, remote::Error> {
        let read = async |path| {
            let command = read_file_command(path);
            let output =
                session.run_checked("reading ZooKeeper's settings", &command, deadline, |_, _| ()).await;
            output.map(|output| Zeroizing::new(output.stdout_text()))
        };
        let (settings, url) = tokio::try_join!(read(SETTINGS_PATH), read(ZOOKEEPER_URL_FILE))?;
        Ok(Self::new(ThroughSession::without_password(session.clone()), &settings, &url))
    }

    pub(crate) fn server(&self, address: &str) -> Server {
        Server::new(Arc::clone(&self.connect), Address::new(address, ZOOKEEPER_PORT))
    }

    /// Changes the access rights of all data of Mesos and Marathon. Agents read that of Mesos without a password.
    ///
    /// # Errors
    /// The server refuses, or does not serve.
    pub async fn change_access(&self, access: DataAccess, deadline: Instant) -> Result<(), AccessError> {
        let marathon = match access {
            DataAccess::Owner => vec![self.owner()?],
            DataAccess::BothOwners => {
                vec![self.owner()?, all_rights(self.next_owner.clone().ok_or(AccessError::NoNextOwner)?)]
            }
            DataAccess::Everyone => vec![Acl::anyone(Acl::ALL)],
        };
        let mut mesos = marathon.clone();
        if access != DataAccess::Everyone {
            mesos.insert(0, Acl::anyone(Acl::READ));
        }
        self.set_acl(MESOS_ROOT, &mesos, Depth::Tree, deadline).await?;
        self.set_acl(MARATHON_ROOT, &marathon, Depth::Tree, deadline).await
    }

    /// Lets only masters take part in their election.
    ///
    /// The first client creates `/mesos`. That can be an agent, which has no password and gives everyone all rights.
    ///
    /// # Errors
    /// The server refuses, or does not serve.
    pub async fn protect_election(&self, deadline: Instant) -> Result<(), AccessError> {
        self.set_acl(MESOS_ROOT, &[Acl::anyone(Acl::READ), self.owner()?], Depth::Node, deadline).await
    }

    /// Lets no client without a login write, except below the nodes of users' programs, whose rights stay.
    ///
    /// # Errors
    /// The server refuses, or does not serve.
    pub async fn require_logins(&self, deadline: Instant) -> Result<(), AccessError> {
        let readable = [Acl::anyone(Acl::READ), self.owner()?];
        self.set_acl(ROOT, &readable, Depth::Node, deadline).await?;
        self.set_acl(SERVERS_ROOT, &readable, Depth::Tree, deadline).await?;
        // The masters would create a missing node of tickets with all rights for everyone.
        self.set_acl(TICKETS_ROOT, &[self.owner()?], Depth::CreatedTree, deadline).await?;
        // The backup of a cluster without protection has such data.
        if self.is_open(deadline).await? {
            self.change_access(DataAccess::Owner, deadline).await?;
        }
        Ok(())
    }

    /// Returns true if a client without a login can write to the root, or to one of the cluster's own children of the root.
    ///
    /// # Errors
    /// The server does not serve.
    pub async fn is_open(&self, deadline: Instant) -> Result<bool, SessionError> {
        let mut session = self.server(&self.address).open(None, deadline).await?;
        let mut is_open = false;
        for path in OWN_NODES {
            is_open |= is_writable(&mut session, path).await?;
        }
        session.close().await;
        Ok(is_open)
    }

    fn owner(&self) -> Result<Acl, AccessError> {
        self.owner.clone().map(all_rights).ok_or(AccessError::NoOwner)
    }

    async fn set_acl(
        &self,
        root: &str,
        acl: &[Acl],
        depth: Depth,
        deadline: Instant,
    ) -> Result<(), AccessError> {
        let last_attempt = deadline.min(Instant::now() + lengthened(RETRY_PERIOD));
        let check = || async move {
            let attempt = async {
                let mut session = self.server(&self.address).open(self.login.as_ref(), deadline).await?;
                set_acl(&mut session, root, acl, depth).await?;
                session.close().await;
                Ok(())
            };
            match attempt.await {
                failed @ Err(SessionError::Unanswered(_)) => {
                    Check::again_until(RETRY_PAUSE, last_attempt - RETRY_PAUSE, failed)
                }
                ended => Check::Done(ended),
            }
        };
        Ok(poll_in_task(check).await?)
    }

    /// Returns the facts of an audit, a line for each: the rights of a client without a password.
    ///
    /// A server that ignores access rights lists Marathon's data, whatever rights are stored.
    pub async fn audit_facts(&self, deadline: Instant) -> String {
        let Ok(mut session) = self.server(&self.address).open(None, deadline).await else {
            return Self::NO_AUDIT_FACTS.to_owned();
        };
        let acl = session.acl(MESOS_ROOT).await.unwrap_or_default();
        let permissions =
            acl.iter().find(|entry| entry.scheme == "world").map_or(0, |entry| entry.permissions);
        let letters = "rwcda".chars().enumerate().filter(|(bit, _)| permissions >> bit & 1 == 1);
        let mut facts = format!("mesos-data {}\n", letters.map(|(_, letter)| letter).collect::<String>());
        if session.children(&[format!("{MARATHON_ROOT}/state")]).await.is_ok_and(|all| !all.is_empty()) {
            facts += "marathon-data r\n";
        }
        match writable_nodes(&mut session).await {
            Ok(paths) => facts += &format!("writable-znodes {}\n", json!(paths)),
            Err(_) => return Self::NO_AUDIT_FACTS.to_owned(),
        }
        session.close().await;
        facts
    }
}

fn all_rights(owner_id: String) -> Acl {
    Acl { permissions: Acl::ALL, scheme: "digest".to_owned(), id: owner_id }
}

/// Tries to write to the root and to each of its children, with requests that change nothing. Returns the nodes that would allow it.
async fn writable_nodes(session: &mut Session) -> Result<Vec<String>, SessionError> {
    let mut paths = vec![ROOT.to_owned()];
    paths.extend(session.children(&paths).await?);
    paths.truncate(MAX_TRIED_NODES);
    paths.extend(OWN_NODES.map(str::to_owned));
    paths.sort_unstable();
    paths.dedup();
    let mut writable = Vec::new();
    for path in paths {
        if is_writable(session, &path).await? {
            writable.push(path);
        }
    }
    Ok(writable)
}

/// Returns true if a session without a login can write a node's data, or if the node's rights let everyone do more than read.
async fn is_writable(session: &mut Session, path: &str) -> Result<bool, SessionError> {
    let acl = session.acl(path).await.unwrap_or_default();
    let allows_more = acl.iter().any(|entry| entry.scheme == "world" && entry.permissions & !Acl::READ != 0);
    Ok(allows_more || session.may_write(path).await?)
}

/// The nodes that a change covers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Depth {
    Node,
    Tree,
    /// A tree whose root is created if it is missing.
    CreatedTree,
}

/// Sets the rights level by level, since ZooKeeper has no recursive requests. The root is last, so its rights show a finished change.
async fn set_acl(session: &mut Session, root: &str, acl: &[Acl], depth: Depth) -> Result<(), SessionError> {
    if depth == Depth::CreatedTree {
        session.create(root, acl).await?;
    }
    // A missing root is an error: its creator would choose the rights.
    session.acl(root).await?;
    let root = [root.to_owned()];
    let mut level = if depth == Depth::Node { Vec::new() } else { session.children(&root).await? };
    while !level.is_empty() {
        session.set_acl(&level, acl).await?;
        level = session.children(&level).await?;
    }
    session.set_acl(&root, acl).await
}

impl SshNodes {
    /// Returns the access to ZooKeeper's data from a master.
    ///
    /// # Errors
    /// The master is not reached by `deadline`, or others have set its ZooKeeper up.
    pub async fn zookeeper_data(&self, at: &NodeEndpoint, deadline: Instant) -> Result<ZooKeeperData, Error> {
        let read = ZooKeeperData::read(&self.reach(at, deadline).await?, deadline).await;
        read.map_err(at.error())?.ok_or_else(|| Error::zookeeper(at, format!("{SETTINGS_PATH} is missing")))
    }

    /// Changes the access rights of the data of Mesos and Marathon, through a master's server.
    ///
    /// # Errors
    /// The master is not reached by `deadline`, or ZooKeeper refuses.
    pub async fn set_data_access(
        &self,
        at: &NodeEndpoint,
        access: DataAccess,
        deadline: Instant,
    ) -> Result<(), Error> {
        let mut data = self.zookeeper_data(at, deadline).await?;
        if access == DataAccess::BothOwners {
            let text = self.read_secrets_file(at, deadline).await?;
            let secrets = text.as_ref().map(Secrets::parse).transpose();
            let secrets = secrets.map_err(|error| Error::zookeeper(at, error))?;
            if let Some((_, newest)) = secrets.as_ref().and_then(Secrets::newest) {
                data = data.with_next_password(&newest.zookeeper);
            }
        }
        data.change_access(access, deadline).await.map_err(|error| Error::zookeeper(at, error))
    }
}
