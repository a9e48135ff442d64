//! Takes a backup of a running cluster. Nothing is stopped.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use futures::{FutureExt, StreamExt, stream::FuturesUnordered};
use jiff::Timestamp;
use mesos::{Marathon, zookeeper::Mode};
use mesostack_config::{lengthened, parent_folder};
use mesostack_messages::{
    counted,
    events::{Listener, Steps},
    wait::{Check, poll},
};
use mesostack_node::NodeEndpoint;
use tokio::time::{Instant, sleep};

use super::{
    ClusterPart, Definitions, Error, Manifest, MarathonPart, Recipient, ZooKeeperPart,
    archive::{self, NewFile},
    connections::Masters,
    error::local,
    servers::{self, Fetched},
    zookeeper::select,
};

/// Time limit for one answer of a daemon.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
/// Number of copies that are tried: the definitions or the files can change during one.
const ATTEMPTS: u32 = 3;
/// Pause before another copy.
const PAUSE: Duration = Duration::from_secs(1);

/// Time limit for the end of a change that has stopped an application with volumes.
const VOLUME_CHANGE_TIMEOUT: Duration = Duration::from_mins(1);

/// Source of a backup.
#[derive(Clone, Debug)]
pub struct BackupSource<'a> {
    /// Name of the cluster.
    pub cluster: &'a str,
    pub nodes: &'a dyn Masters,
    pub masters: &'a [NodeEndpoint],
    pub listener: Arc<dyn Listener>,
}

/// A backup that was written.
#[derive(Clone, Debug)]
pub struct Taken {
    pub file: PathBuf,
    /// Size of the file.
    pub bytes: u64,
    pub manifest: Manifest,
}

/// The leading ZooKeeper server, or the only server.
struct Leader {
    at: NodeEndpoint,
    version: Option<String>,
}

/// The data for a backup, copied to this machine.
struct Copied {
    /// The folder of ZooKeeper's files. They disappear with this value.
    _stage: tempfile::TempDir,
    zookeeper: Fetched,
    /// `None` if Marathon has not answered.
    definitions: Option<Definitions>,
}

impl Copied {
    fn describe(&self) -> String {
        counted(self.zookeeper.contents.nodes, "node")
    }

    fn last_transaction(&self) -> u64 {
        self.zookeeper.contents.last_transaction
    }
}

/// Returns the name of a new backup, such as `mesos-20261218T134500Z.tar.gz.age`.
pub fn default_name(cluster: &str, now: Timestamp, is_encrypted: bool) -> String {
    let extension = if is_encrypted { "tar.gz.age" } else { "tar.gz" };
    format!("{cluster}-{}.{extension}", now.strftime("%Y%m%dT%H%M%SZ"))
}

impl BackupSource<'_> {
    /// Checks that a backup can be written to `target`, and overwrites at most an earlier backup.
    ///
    /// # Errors
    /// The folder takes no file, or the file is something else.
    pub fn check_target(target: &Path) -> Result<(), Error> {
        archive::check_target(target)?;
        stage(parent_folder(target)).map(drop)
    }

    /// Writes a backup to `target`, which has it completely or is as it was. The whole backup is encrypted if there are `recipients`.
    ///
    /// # Errors
    /// [`Error::NoLeader`] if ZooKeeper has no quorum.
    pub async fn write_backup(
        &self,
        target: &Path,
        part: ClusterPart,
        recipients: &[Recipient],
    ) -> Result<Taken, Error> {
        archive::check_target(target)?;
        let steps = Steps { phase: "backup", listener: Arc::clone(&self.listener) };
        let finding = self.leader().boxed_local();
        let leader =
            steps.run("find ZooKeeper's leader", finding, |leader| Some(leader.at.node.name())).await?;
        let soon = Instant::now() + lengthened(ANSWER_TIMEOUT);
        let marathon = self.nodes.marathon(self.masters, soon).await;
        let folder = &archive::folder_for_plain_data(target, recipients);
        let copying = self.copy(&leader.at, marathon.as_ref(), folder).boxed_local();
        let step = "copy ZooKeeper's data and Marathon's applications";
        let copied = steps.run(step, copying, |copied| Some(copied.describe())).await?;
        let marathon = match (&marathon, &copied.definitions) {
            (Some(marathon), Some(definitions)) => marathon_part(marathon, definitions).await.ok(),
            _ => None,
        };
        let zookeeper = ZooKeeperPart::of(&copied.zookeeper.contents, leader.version);
        let mut manifest = Manifest::new(self.cluster, Timestamp::now(), zookeeper, marathon);
        manifest.of_cluster = part;
        write(&steps, target, manifest, copied, recipients.to_vec()).await
    }

    /// Writes a backup of the newest data that any of the masters has, though ZooKeeper has no quorum.
    ///
    /// # Errors
    /// The last problem, if no master has data that can be read.
    pub async fn take_without_quorum(
        &self,
        target: &Path,
        part: ClusterPart,
        recipients: &[Recipient],
    ) -> Result<Taken, Error> {
        archive::check_target(target)?;
        let steps = Steps { phase: "backup", listener: Arc::clone(&self.listener) };
        let folder = &archive::folder_for_plain_data(target, recipients);
        let copying = self.copy_newest(folder).boxed_local();
        let step = "copy the newest data of the remaining masters";
        let copied = steps.run(step, copying, |copied| Some(copied.describe())).await?;
        let mut manifest = Manifest::new(
            self.cluster,
            Timestamp::now(),
            ZooKeeperPart::of(&copied.zookeeper.contents, None),
            None,
        );
        manifest.of_cluster = part;
        write(&steps, target, manifest, copied, recipients.to_vec()).await
    }

    /// Copies the data of each master, and keeps the copy with the latest transaction.
    async fn copy_newest(&self, folder: &Path) -> Result<Copied, Error> {
        let mut newest: Option<Copied> = None;
        let mut problem = Error::NoLeader;
        for at in self.masters {
            let stage = stage(folder)?;
            match self.copy_data(at, stage.path()).await {
                Ok(zookeeper) => {
                    let copied = Copied { _stage: stage, zookeeper, definitions: None };
                    if newest
                        .as_ref()
                        .is_none_or(|newest| newest.last_transaction() < copied.last_transaction())
                    {
                        newest = Some(copied);
                    }
                }
                Err(error) => problem = error,
            }
        }
        newest.ok_or(problem)
    }

    /// Returns the leading server, or the only one, with its version.
    async fn leader(&self) -> Result<Leader, Error> {
        let asked = self.masters.iter().map(async |at| {
            let deadline = Instant::now() + lengthened(ANSWER_TIMEOUT);
            let answer = self.nodes.zookeeper_state(at, deadline).await?;
            // Builds of distributions have more after the version.
            let version =
                answer.version.map(|version| version.split('-').next().unwrap_or_default().to_owned());
            matches!(answer.mode, Mode::Leader | Mode::Standalone).then(|| Leader { at: at.clone(), version })
        });
        let mut asked = asked.collect::<FuturesUnordered<_>>();
        while let Some(answer) = asked.next().await {
            if let Some(leader) = answer {
                return Ok(leader);
            }
        }
        Err(Error::NoLeader)
    }

    /// Copies the data and the definitions, until both are of the same moment or the attempts are used up.
    ///
    /// A Marathon that stops answering only leaves the copy without definitions.
    async fn copy(
        &self,
        leader: &NodeEndpoint,
        marathon: Option<&Marathon>,
        folder: &Path,
    ) -> Result<Copied, Error> {
        let read =
            async || Definitions::read(marathon?, Instant::now() + lengthened(ANSWER_TIMEOUT)).await.ok();
        let mut changes = self.await_volume_changes().await;
        let mut before = read().await;
        for attempt in 1.. {
            let stage = stage(folder)?;
            let mut copied = self.copy_data(leader, stage.path()).await;
            let after = read().await;
            let earlier_changes = std::mem::replace(&mut changes, self.await_volume_changes().await);
            if !changes.is_subset(&earlier_changes) {
                copied = Err(Error::Incomplete(
                    "an application has got new persistent volumes meanwhile".to_owned(),
                ));
            }
            match copied {
                Ok(zookeeper) if after == before || attempt >= ATTEMPTS => {
                    return Ok(Copied { _stage: stage, zookeeper, definitions: after });
                }
                Err(error) if attempt >= ATTEMPTS || !matches!(error, Error::Incomplete(_)) => {
                    return Err(error);
                }
                _ => before = after,
            }
            sleep(PAUSE).await;
        }
        Err(Error::NoLeader)
    }

    /// Waits until no application is stopped for a change of its volumes, since Marathon then lacks its definition.
    /// An overdue change does not hold the other applications' backup up. Returns the ids of the finished changes.
    async fn await_volume_changes(&self) -> BTreeSet<String> {
        let deadline = Instant::now() + lengthened(VOLUME_CHANGE_TIMEOUT);
        let check = async || {
            let changes = self.nodes.volume_changes(self.masters).await.unwrap_or_default();
            let ends_soon =
                changes.iter().any(|one| one.phase.is_switching() && !one.is_overdue(Timestamp::now()));
            let finished =
                changes.into_iter().filter(|one| one.phase.is_finished()).map(|one| one.run).collect();
            if ends_soon { Check::again_until(PAUSE, deadline, finished) } else { Check::Done(finished) }
        };
        poll(check).await
    }

    async fn copy_data(&self, leader: &NodeEndpoint, folder: &Path) -> Result<Fetched, Error> {
        let files = servers::list(self.nodes, leader).await?;
        let names = select(&files);
        let names =
            names.ok_or_else(|| Error::Incomplete("the server has no complete snapshot".to_owned()))?;
        servers::fetch(self.nodes, leader, &names, folder).await
    }
}

/// Writes the file, and reads it back.
async fn write(
    steps: &Steps,
    target: &Path,
    manifest: Manifest,
    copied: Copied,
    recipients: Vec<Recipient>,
) -> Result<Taken, Error> {
    let Copied { _stage, zookeeper, definitions } = copied;
    let mut files = Vec::new();
    if manifest.marathon.is_some()
        && let Some(definitions) = &definitions
    {
        files.extend(NewFile::of_definitions(definitions));
    }
    files.extend(zookeeper.files);
    if let Some(secrets) = &manifest.of_cluster.secrets {
        files.push(NewFile::Text { path: archive::SECRETS, text: secrets.encrypted.clone() });
    }
    let path = target.to_owned();
    let writing = async {
        let written = tokio::task::spawn_blocking(move || {
            let manifest = archive::write(&path, manifest, &files, &recipients)?;
            let bytes = std::fs::metadata(&path).map_err(local(&path))?.len();
            Ok(Taken { file: path, bytes, manifest })
        });
        written.await.map_err(|error| Error::Incomplete(error.to_string()))?
    };
    steps
        .run("write and check the file", writing.boxed_local(), |taken| {
            Some(taken.file.display().to_string())
        })
        .await
}

/// Creates a folder for the copied files. They disappear with it.
fn stage(folder: &Path) -> Result<tempfile::TempDir, Error> {
    tempfile::Builder::new().prefix(".mesostack-backup.").tempdir_in(folder).map_err(local(folder))
}

async fn marathon_part(marathon: &Marathon, definitions: &Definitions) -> Result<MarathonPart, Error> {
    let info = marathon.info(Instant::now() + lengthened(ANSWER_TIMEOUT)).await?;
    Ok(MarathonPart {
        version: info.version,
        framework_id: info.framework_id,
        applications: definitions.apps.len() as u64,
        pods: definitions.pods.len() as u64,
        groups: definitions.groups.len() as u64,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_backup_is_named_after_its_cluster_and_time() {
        let now = "2026-12-18T13:45:00Z".parse().unwrap();
        assert_eq!(default_name("mesos", now, true), "mesos-20261218T134500Z.tar.gz.age");
    }
}
