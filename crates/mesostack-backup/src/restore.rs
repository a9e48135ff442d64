//! Replaces ZooKeeper's data on all masters.
//!
//! All servers get the same files, and an epoch after every earlier one. So each of them can lead, clients accept the older
//! transactions, and a server with other data loses every election. A server that has its new data does not start before the
//! others have theirs: after an interruption at any moment, only a restore continues.

use std::{collections::BTreeMap, fs, sync::Arc, time::Duration};

use futures::{
    FutureExt,
    future::{join_all, try_join_all},
};
use mesos::zookeeper::NodeCounts;
use mesostack_config::lengthened;
use mesostack_messages::{
    counted,
    events::{Listener, Steps},
    wait::{Check, poll},
};
use mesostack_node::{Members, NodeEndpoint};
use tokio::time::Instant;

use super::{
    Backup, BackupFile, Comparison, Contents, Definitions, Error, Keys, Readiness, archive, compare,
    connections::Masters,
    error::local,
    servers::{self, Script},
};

/// Time limit for one answer of a daemon.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Time limit for the election of a ZooKeeper leader.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(180);
/// Longest time for which a session without a client lives: 20 ticks of 2 s, and one more round of checks.
const SESSION_TIMEOUT: Duration = Duration::from_secs(45);
/// Time limit for Mesos and Marathon.
const HEALTHY_TIMEOUT: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The cluster whose data is replaced.
#[derive(Clone, Debug)]
pub struct RestoreTarget<'a> {
    pub nodes: &'a dyn Masters,
    /// All masters.
    pub masters: &'a [NodeEndpoint],
    pub listener: Arc<dyn Listener>,
}

/// Result of a restore.
#[derive(Clone, Debug)]
pub struct Restored {
    /// Differences that were found at the end, as text. There should be none.
    pub differences: Vec<String>,
}

impl RestoreTarget<'_> {
    pub(super) fn steps(&self) -> Steps {
        Steps { phase: "restore", listener: Arc::clone(&self.listener) }
    }

    /// Checks that all masters can be reached and have their ZooKeeper from mesostack. Changes nothing.
    ///
    /// # Errors
    /// A master is not reached, or was set up by others.
    pub async fn prepare(&self) -> Result<Vec<Readiness>, Error> {
        let preparing = servers::prepare(self.nodes, self.masters);
        self.steps().run("reach all masters", preparing.boxed_local(), |_| None).await
    }

    /// Copies the data to all masters, beside the data that they use.
    ///
    /// # Errors
    /// The file is no intact backup, or a master does not get all of it. Nothing is stopped or replaced yet.
    pub async fn copy_to_masters(
        &self,
        file: BackupFile,
        keys: Keys,
        readiness: &[Readiness],
    ) -> Result<Backup, Error> {
        let Unpacked { backup, folder } = unpack(file, keys, readiness).await?;
        let all = self.masters.iter().zip(readiness);
        let sending = try_join_all(all.map(|(at, own)| servers::send(self.nodes, at, own, folder.path())));
        self.steps().run("copy the data to all masters", sending.boxed_local(), |_| None).await?;
        Ok(backup)
    }

    /// Stops the masters, replaces their data and starts them again.
    ///
    /// # Errors
    /// After an error, the masters can be stopped. The same restore can be done again, and continues.
    pub async fn replace(&self, backup: &Backup) -> Result<Restored, Error> {
        let steps = self.steps();
        let on_all = |script| servers::run_on_all(self.nodes, self.masters, script).boxed_local();
        steps.run("stop Marathon, the Mesos masters and ZooKeeper", on_all(Script::Stop), |_| None).await?;
        steps.run("replace ZooKeeper's data", on_all(Script::Replace), |_| None).await?;
        let starting = async {
            on_all(Script::StartZooKeeper).await?;
            self.wait_for_zookeeper(&steps, &backup.contents).await
        };
        let described =
            |counts: &Option<NodeCounts>| counts.is_none().then(|| "all nodes are there".to_owned());
        let other_counts = steps.run(START_ZOOKEEPER, starting.boxed_local(), described).await?;
        // After a failed deletion, the masters still start, since most backups have few versions.
        let deletion = self.delete_old_versions(&steps).await;
        let starting = async {
            on_all(Script::StartOthers).await?;
            self.wait_for_masters(&steps, START_OTHERS).await
        };
        steps.run(START_OTHERS, starting.boxed_local(), |()| None).await?;
        let mut differences = Vec::from_iter(deletion.err().map(|error| error.to_string()));
        if let Some(NodeCounts { nodes, ephemeral }) = other_counts {
            let found = nodes.saturating_sub(ephemeral + 2);
            let expected = backup.contents.nodes;
            differences.push(format!(
                "ZooKeeper had {} after its start, and the backup has {expected}",
                counted(found, "node")
            ));
        }
        if backup.manifest.marathon.is_some() {
            differences.extend(self.differences_in_marathon(&backup.definitions).await?);
        }
        // This comes last: a restore that is repeated before it keeps the earlier data.
        on_all(Script::Finish).await?;
        Ok(Restored { differences })
    }

    /// Deletes the versions that Marathon does not need. A backup of 0.1.6 can have so many that Marathon keeps exiting.
    pub(super) async fn delete_old_versions(&self, steps: &Steps) -> Result<(), Error> {
        let deleting = servers::run_on_all(self.nodes, self.masters, Script::DeleteOldVersions);
        steps.run("delete Marathon's old versions", deleting.boxed_local(), |_| None).await?;
        Ok(())
    }

    /// Waits until all servers serve, and the nodes of earlier sessions are gone: masters and Marathons that no longer exist would
    /// take part in elections. Returns the numbers of nodes if they are not those of the backup.
    async fn wait_for_zookeeper(
        &self,
        steps: &Steps,
        contents: &Contents,
    ) -> Result<Option<NodeCounts>, Error> {
        let started = Instant::now();
        let mut serving_since = None;
        let mut is_complete = false;
        let mut reported = false;
        poll(async || {
            let deadline = Instant::now() + lengthened(ANSWER_TIMEOUT);
            let counts = join_all(self.masters.iter().map(|at| self.nodes.node_counts(at, deadline))).await;
            let serving = counts.iter().flatten().copied().collect::<Vec<_>>();
            is_complete |= serving.iter().any(|counts| contents.is_in(*counts));
            if serving.len() == self.masters.len() {
                let since = *serving_since.get_or_insert_with(Instant::now);
                let left = serving.iter().map(|counts| counts.ephemeral).max().unwrap_or(0);
                // Other programs can have sessions that go on.
                if left == 0 || since.elapsed() > lengthened(SESSION_TIMEOUT) {
                    return Check::Done(Ok(if is_complete { None } else { serving.first().copied() }));
                }
                steps.waiting(START_ZOOKEEPER, "earlier sessions to end", &mut reported);
            } else if started.elapsed() > lengthened(ELECTION_TIMEOUT) {
                let what = "all ZooKeeper servers to serve".to_owned();
                return Check::Done(Err(Error::Late { what, waited: started.elapsed() }));
            }
            Check::again(POLL_INTERVAL)
        })
        .await
    }

    pub(super) async fn wait_for_masters(&self, steps: &Steps, step: &str) -> Result<(), Error> {
        let started = Instant::now();
        let members =
            Members { masters: self.masters, agents: &[], absent: &BTreeMap::new(), gateways: true };
        let mut reported = false;
        let deadline = started + lengthened(HEALTHY_TIMEOUT);
        let status = poll(async || {
            let status = self.nodes.status_of(members, Instant::now() + 2 * lengthened(ANSWER_TIMEOUT)).await;
            if status.healthy {
                return Check::Done(status);
            }
            steps.waiting(step, "the masters and Marathon to elect their leaders", &mut reported);
            Check::again_until(POLL_INTERVAL, deadline - POLL_INTERVAL, status)
        })
        .await;
        let Some(problem) = status.problems.first() else { return Ok(()) };
        Err(Error::Late {
            what: format!("the cluster to become healthy: {problem}"),
            waited: started.elapsed(),
        })
    }

    async fn differences_in_marathon(&self, backup: &Definitions) -> Result<Vec<String>, Error> {
        let soon = Instant::now() + 2 * lengthened(ANSWER_TIMEOUT);
        let Some(marathon) = self.nodes.marathon(self.masters, soon).await else {
            return Ok(vec![
                "Marathon does not answer, so its applications could not be compared".to_owned(),
            ]);
        };
        let Comparison { missing, different, newer } =
            compare(&Definitions::read(&marathon, soon).await?, backup);
        let mut differences = Vec::new();
        let mut add = |what: &str, ids: &[String]| {
            if !ids.is_empty() {
                differences.push(format!("Marathon {what} {}", ids.join(", ")));
            }
        };
        add("lacks", &missing);
        add("has another definition of", &different);
        add("still has", &newer);
        Ok(differences)
    }
}

const START_ZOOKEEPER: &str = "start ZooKeeper";
const START_OTHERS: &str = "start the Mesos masters and Marathon";

/// A backup, and the temporary folder with its files for ZooKeeper.
pub(super) struct Unpacked {
    pub(super) backup: Backup,
    pub(super) folder: tempfile::TempDir,
}

/// Unpacks the files that all servers get into a temporary folder.
pub(super) async fn unpack(file: BackupFile, keys: Keys, readiness: &[Readiness]) -> Result<Unpacked, Error> {
    let folder = tempfile::tempdir().map_err(local(std::env::temp_dir()))?;
    let to = folder.path().to_owned();
    let unpacking = tokio::task::spawn_blocking(move || archive::read(&file, &keys, Some(&to)));
    let backup = unpacking.await.map_err(|error| Error::Incomplete(error.to_string()))??;
    let epoch = next_epoch(&backup.contents, readiness);
    for name in ["acceptedEpoch", "currentEpoch"] {
        let path = folder.path().join(name);
        fs::write(&path, epoch.to_string()).map_err(local(path))?;
    }
    Ok(Unpacked { backup, folder })
}

/// Returns an epoch after those of all servers and of the backup. A transaction's upper half is its epoch.
fn next_epoch(contents: &Contents, readiness: &[Readiness]) -> u64 {
    let earlier = readiness.iter().map(|own| own.epoch).chain([contents.last_transaction >> 32]);
    earlier.max().unwrap_or(0) + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restored_server_wins_over_every_earlier_one() {
        let server = |epoch| Readiness { data: String::new(), epoch, is_interrupted: false };
        let contents = Contents { last_transaction: 0x5_0000_00ff, ..Contents::default() };
        assert_eq!(next_epoch(&contents, &[server(3), server(7), server(6)]), 8);
        assert_eq!(next_epoch(&contents, &[server(0)]), 6, "a single server has no epochs");
    }
}
