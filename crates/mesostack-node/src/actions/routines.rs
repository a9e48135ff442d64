//! The last times of the routines, in ZooKeeper.
//!
//! Each routine has one znode with a Unix time, so the times outlast the masters' machines and cost the cloud no call. The znodes are below
//! Marathon's node, whose access rights follow each change of the protection. `upkeep/routines.py` turns them into metrics.

use std::collections::BTreeMap;

use jiff::Timestamp;
use mesos::zookeeper::SessionError;
use mesostack_config::Routine;
use tokio::time::Instant;

use super::zookeeper_data::ZooKeeperData;
use crate::{
    data::{
        shell::quote,
        znodes::{MARATHON_ROOT, routine_node},
    },
    services::zookeeper::restoring_file,
    ssh::{endpoint::NodeEndpoint, error::Error, reach::SshNodes},
};

/// The last time of each routine that has one.
pub type RoutineTimes = BTreeMap<Routine, Timestamp>;

fn read_time(data: &[u8]) -> Option<Timestamp> {
    Timestamp::from_second(str::from_utf8(data).ok()?.parse().ok()?).ok()
}

impl ZooKeeperData {
    /// Replaces the last time of a routine.
    ///
    /// # Errors
    /// The server refuses or does not serve, or Marathon has never run.
    pub async fn record_routine(
        &self,
        routine: Routine,
        time: Timestamp,
        deadline: Instant,
    ) -> Result<(), SessionError> {
        let mut session = self.server(&self.address).open(self.login.as_ref(), deadline).await?;
        let acl = session.acl(MARATHON_ROOT).await?;
        session.create(&routine_node(routine), &acl).await?;
        session.set_data(&routine_node(routine), time.as_second().to_string().as_bytes()).await?;
        session.close().await;
        Ok(())
    }

    /// Reads the last times of the routines.
    ///
    /// # Errors
    /// The server refuses, or does not serve.
    pub async fn routine_times(&self, deadline: Instant) -> Result<RoutineTimes, SessionError> {
        let mut session = self.server(&self.address).open(self.login.as_ref(), deadline).await?;
        let found = BTreeMap::from_iter(session.data(&Routine::ALL.map(routine_node)).await?);
        session.close().await;
        let time_of = |routine| Some((routine, read_time(found.get(&routine_node(routine))?)?));
        Ok(Routine::ALL.into_iter().filter_map(time_of).collect())
    }
}

impl SshNodes {
    /// Replaces the last time of a routine, through a master.
    ///
    /// # Errors
    /// The master is not reached by `deadline`, its ZooKeeper refuses, or a restore has not finished.
    pub async fn write_routine_time(
        &self,
        at: &NodeEndpoint,
        routine: Routine,
        time: Timestamp,
        deadline: Instant,
    ) -> Result<(), Error> {
        // A restore counts the znodes that it has brought back.
        let script = format!("[ ! -e {} ] || echo restoring", quote(&restoring_file()));
        if !self.output_as_root(at, "looking for a restore", &script, deadline).await?.is_empty() {
            return Err(Error::zookeeper(at, "a restore has not finished"));
        }
        let recorded = self.zookeeper_data(at, deadline).await?.record_routine(routine, time, deadline).await;
        recorded.map_err(|error| Error::zookeeper(at, error))
    }
}
