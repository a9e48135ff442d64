//! Planned ends of services, after which other instances of Mesos and Marathon lead at once.
//!
//! Each candidate of an election has a node in ZooKeeper, and the one with the lowest number leads. A candidate that cannot
//! close its session leaves the node behind for 10 s. Such nodes are deleted here:
//!
//! - A Mesos master never closes its session.
//! - All instances of Marathon exit when ZooKeeper's leader ends. One that starts and finds its earlier node exits again.
//!
//! The nodes are listed before the services end, and deleted afterwards. So the node of a running process is never deleted.
//!
//! The leading Marathon restarts only when another Marathon answers.

use std::{collections::BTreeSet, time::Duration};

use mesos::zookeeper::{Mode, SessionError};
use mesostack_config::lengthened;
use mesostack_messages::wait::{Check, poll_in_task};
use tokio::time::Instant;

use super::zookeeper_data::ZooKeeperData;
use crate::{
    data::{shell::Script, unit::Unit, znodes::MESOS_ROOT},
    ssh::{endpoint::NodeEndpoint, error::Error, reach::SshNodes},
};

/// Parent of the nodes of Marathon's candidates.
const MARATHON_ELECTION: &str = "/marathon/leader-curator";
/// Time limit for the requests to one server.
const SERVER_TIMEOUT: Duration = Duration::from_secs(3);
/// Time after which ZooKeeper has deleted the nodes itself.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The candidates that end with some services of a master.
#[derive(Debug, Default)]
pub struct EndingCandidates {
    data: Option<ZooKeeperData>,
    paths: Vec<String>,
    /// True if ZooKeeper's leader is among the services.
    ends_zookeeper_leader: bool,
    failure: Option<SessionError>,
}

impl EndingCandidates {
    /// Returns true if the end of these services can leave candidates behind.
    fn are_possible(services: &BTreeSet<Unit>) -> bool {
        services.contains(&Unit::MesosMaster) || services.contains(&Unit::ZooKeeper)
    }

    /// Lists the candidates. A failure does not keep the services from ending, so [`Self::remove`] returns it.
    pub async fn list(data: ZooKeeperData, services: &BTreeSet<Unit>) -> Self {
        let mut ending = Self::default();
        ending.failure = ending.find(&data, services).await.err();
        Self { data: Some(data), ..ending }
    }

    /// Lists the candidates through a master's session, if the services can have any.
    pub(crate) async fn of(
        session: &remote::Session,
        services: &BTreeSet<Unit>,
        deadline: Instant,
    ) -> Result<Self, remote::Error> {
        if Self::are_possible(services)
            && let Some(data) = ZooKeeperData::read(session, deadline).await?
        {
            return Ok(Self::list(data, services).await);
        }
        Ok(Self::default())
    }

    async fn find(&mut self, data: &ZooKeeperData, services: &BTreeSet<Unit>) -> Result<(), SessionError> {
        let server = data.server(&data.address);
        let deadline = Instant::now() + lengthened(SERVER_TIMEOUT);
        let mut session = server.open(data.login.as_ref(), deadline).await?;
        if services.contains(&Unit::MesosMaster) {
            let mut all = session.children(&[MESOS_ROOT.to_owned()]).await?;
            all.retain(|path| path.contains("/json.info_"));
            let pid = format!("\"master@{}:", data.address);
            let own = session
                .data(&all)
                .await?
                .into_iter()
                .filter(|(_, info)| String::from_utf8_lossy(info).contains(&pid));
            self.paths.extend(own.map(|(path, _)| path));
        }
        if services.contains(&Unit::ZooKeeper) && server.srvr(deadline).await?.mode == Mode::Leader {
            self.ends_zookeeper_leader = true;
            self.paths.extend(session.children(&[MARATHON_ELECTION.to_owned()]).await?);
        }
        session.close().await;
        Ok(())
    }

    /// Returns true if ZooKeeper's leader ends. Its Mesos master then ends with it, so that Marathon exits only once.
    pub fn ends_zookeeper_leader(&self) -> bool {
        self.ends_zookeeper_leader
    }

    /// Deletes the nodes through the first server that serves. The services must have ended.
    ///
    /// # Errors
    /// ZooKeeper has refused a request. If it does not serve, there is no election to shorten, and that is only logged.
    pub async fn remove(self) -> Result<(), SessionError> {
        let removed = match (self.failure, &self.data) {
            (Some(failure), _) => Err(failure),
            (None, Some(data)) if !self.paths.is_empty() => delete(data, &self.paths).await,
            (None, _) => Ok(()),
        };
        if let Err(SessionError::Unanswered(error)) = &removed {
            tracing::warn!("the next election waits until ZooKeeper's sessions expire: {error}");
            return Ok(());
        }
        removed
    }
}

async fn delete(data: &ZooKeeperData, paths: &[String]) -> Result<(), SessionError> {
    let expired = Instant::now() + SESSION_TIMEOUT;
    let attempt = |address| async move {
        let deadline = Instant::now() + lengthened(SERVER_TIMEOUT);
        let mut session = data.server(address).open(data.login.as_ref(), deadline).await?;
        session.delete(paths).await?;
        session.close().await;
        Ok(())
    };
    let mut others = data.servers.iter().cycle();
    let mut address = &data.address;
    let check = || {
        let attempt = attempt(address);
        address = others.next().unwrap_or(address);
        async move {
            match attempt.await {
                failed @ Err(SessionError::Unanswered(_)) => Check::again_until(RETRY_PAUSE, expired, failed),
                ended => Check::Done(ended),
            }
        }
    };
    poll_in_task(check).await
}

/// Script that restarts services. Needs root and bash.
pub(crate) fn restart_script(services: &BTreeSet<Unit>) -> String {
    Script::default()
        .array("SERVICES", services.iter().map(|unit| unit.name()))
        .text(include_str!("scripts/restart-services.sh"))
        .into_text()
}

impl SshNodes {
    /// Restarts all these services, and fails afterwards if one has failed. Marathon is last, so that another instance leads.
    pub(crate) async fn restart_services(
        &self,
        at: &NodeEndpoint,
        services: &BTreeSet<Unit>,
        deadline: Instant,
    ) -> Result<(), Error> {
        let session = self.reach(at, deadline).await?;
        let ending = EndingCandidates::of(&session, services, deadline).await.map_err(at.error())?;
        let is_first = |unit: &Unit| {
            *unit == Unit::MesosMaster || *unit == Unit::ZooKeeper && ending.ends_zookeeper_leader()
        };
        let (first, later): (BTreeSet<_>, BTreeSet<_>) = services.iter().copied().partition(is_first);
        let restart = async |units: BTreeSet<Unit>| {
            if units.is_empty() {
                Ok(())
            } else {
                self.run_as_root(at, "restarting services", restart_script(&units), deadline).await
            }
        };
        let ended = match restart(first).await {
            Ok(()) => ending.remove().await.map_err(|refusal| Error::zookeeper(at, refusal)),
            // The processes may still run.
            Err(error) => Err(error),
        };
        ended.and(restart(later).await)
    }
}
