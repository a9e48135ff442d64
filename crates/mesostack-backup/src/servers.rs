//! Work on the masters' machines: scripts that can be repeated.

use std::{io, path::Path, time::Duration};

use flate2::read::GzDecoder;
use futures::future::try_join_all;
use mesostack_config::{NodeName, Role, lengthened};
use mesostack_node::{NodeEndpoint, daemon_variables, quote_all, restore_variables, transfer};
use tokio::time::Instant;

use super::{
    Contents, Error,
    archive::NewFile,
    connections::Masters,
    error::local,
    zookeeper::{DataFile, Replay, empty_snapshot, transaction_in},
};

/// Time limit for a script. Stopping a service takes up to 90 s.
pub(super) const SCRIPT_TIMEOUT: Duration = Duration::from_secs(240);
/// Time limit for the deletion of Marathon's old versions. 160,000 versions take up to 8 minutes on a busy host.
const DELETION_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// Returns a script after the names of units and the paths that all scripts use.
fn with_prelude(text: &str) -> String {
    daemon_variables()
        .text(&restore_variables().into_text())
        .text(include_str!("scripts/prelude.sh"))
        .text(text)
        .into_text()
}

/// A part of the work on a master.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Script {
    List,
    Prepare,
    Clear,
    Stop,
    Replace,
    StartZooKeeper,
    DeleteOldVersions,
    StartOthers,
    Finish,
}

impl Script {
    /// Describes what the script does, for errors.
    fn doing(self) -> &'static str {
        match self {
            Self::List => "looking at ZooKeeper's data",
            Self::Prepare => "preparing the restore",
            Self::Clear => "removing the copy of an earlier restore",
            Self::Stop => "stopping Marathon, Mesos and ZooKeeper",
            Self::Replace => "replacing ZooKeeper's data",
            Self::StartZooKeeper => "starting ZooKeeper",
            Self::DeleteOldVersions => "deleting Marathon's old versions",
            Self::StartOthers => "starting Mesos and Marathon",
            Self::Finish => "finishing the restore",
        }
    }

    fn text(self) -> &'static str {
        match self {
            Self::List => include_str!("scripts/list.sh"),
            Self::Prepare => include_str!("scripts/prepare.sh"),
            Self::Clear => include_str!("scripts/clear.sh"),
            Self::Stop => include_str!("scripts/stop.sh"),
            Self::Replace => include_str!("scripts/replace.sh"),
            Self::StartZooKeeper => include_str!("scripts/start-zookeeper.sh"),
            Self::DeleteOldVersions => include_str!("scripts/delete-old-versions.sh"),
            Self::StartOthers => include_str!("scripts/start-others.sh"),
            Self::Finish => include_str!("scripts/finish.sh"),
        }
    }
}

/// State of a master before a restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Readiness {
    /// Folder of ZooKeeper's data.
    pub(super) data: String,
    /// Highest epoch that the server has been in.
    pub(super) epoch: u64,
    /// True if an earlier restore was interrupted while ZooKeeper or the Mesos master was stopped.
    pub is_interrupted: bool,
}

impl Readiness {
    fn parse(output: &str) -> Option<Self> {
        let mut lines = output.lines();
        let data = lines.next()?;
        let epoch = lines.next()?;
        let interrupted = lines.next()?;
        let epoch = epoch.split_whitespace().filter_map(|epoch| epoch.parse().ok()).max().unwrap_or(0);
        Some(Self { data: data.to_owned(), epoch, is_interrupted: interrupted == "yes" })
    }
}

/// Checks that a restore reaches every ZooKeeper server: one that is left out could bring its old data back.
///
/// # Errors
/// Names the masters that are missing, or that the file does not have.
pub fn check_masters(wanted: &[NodeName], existing: &[NodeName]) -> Result<(), String> {
    let masters = |of: &[NodeName], without: &[NodeName]| {
        let others = of.iter().filter(|node| node.role == Role::Master && !without.contains(node));
        others.map(ToString::to_string).collect::<Vec<_>>().join(", ")
    };
    let missing = masters(wanted, existing);
    if !missing.is_empty() {
        return Err(format!("{missing} does not exist or does not run"));
    }
    let surplus = masters(existing, wanted);
    if !surplus.is_empty() {
        return Err(format!("the cluster has {surplus}, and the file does not"));
    }
    Ok(())
}

/// Runs a script on one master. Returns its output.
pub(super) async fn run(nodes: &dyn Masters, at: &NodeEndpoint, script: Script) -> Result<String, Error> {
    let timeout = if script == Script::DeleteOldVersions { DELETION_TIMEOUT } else { SCRIPT_TIMEOUT };
    let deadline = Instant::now() + lengthened(timeout);
    nodes.run_script(at, script.doing(), &with_prelude(script.text()), deadline).await
}

/// Runs a script on all masters at the same time.
pub(super) async fn run_on_all(
    nodes: &dyn Masters,
    masters: &[NodeEndpoint],
    script: Script,
) -> Result<Vec<String>, Error> {
    try_join_all(masters.iter().map(|at| run(nodes, at, script))).await
}

/// Reads the state of all masters before a restore. Changes nothing.
pub(super) async fn prepare(nodes: &dyn Masters, masters: &[NodeEndpoint]) -> Result<Vec<Readiness>, Error> {
    let outputs = run_on_all(nodes, masters, Script::Prepare).await?;
    let parsed = outputs.iter().map(|output| Readiness::parse(output)).collect::<Option<_>>();
    parsed.ok_or_else(|| Error::Incomplete("a master gave no answer about its data".to_owned()))
}

/// Copies ZooKeeper's new files to a master, beside those that it uses.
pub(super) async fn send(
    nodes: &dyn Masters,
    at: &NodeEndpoint,
    readiness: &Readiness,
    files: &Path,
) -> Result<(), Error> {
    run(nodes, at, Script::Clear).await?;
    nodes
        .upload(
            at,
            files,
            &format!("{}/restored", readiness.data),
            Instant::now() + lengthened(SCRIPT_TIMEOUT),
        )
        .await
}

/// Lists the files in a server's data directory.
pub(super) async fn list(nodes: &dyn Masters, at: &NodeEndpoint) -> Result<Vec<DataFile>, Error> {
    let output = run(nodes, at, Script::List).await?;
    let files = output.lines().filter_map(|line| {
        let (name, end) = line.split_once(' ')?;
        Some(DataFile { name: name.to_owned(), end: end.to_owned() })
    });
    Ok(files.collect())
}

/// The data of a ZooKeeper server, copied to this machine.
#[derive(Debug)]
pub(super) struct Fetched {
    pub(super) files: Vec<NewFile>,
    pub(super) contents: Contents,
}

/// Copies a snapshot and its logs from a server to `folder`, and reads them on the way. The logs go on growing.
///
/// Logs without a snapshot get an empty one.
pub(super) async fn fetch(
    nodes: &dyn Masters,
    at: &NodeEndpoint,
    names: &[&str],
    folder: &Path,
) -> Result<Fetched, Error> {
    let deadline = Instant::now() + lengthened(SCRIPT_TIMEOUT);
    let names = quote_all(names);
    let text = with_prelude(&format!("names=({names})\n{}", include_str!("scripts/send.sh")));
    let (reader, writer) = io::pipe().map_err(local(folder))?;
    let target = folder.to_owned();
    let reading = tokio::task::spawn_blocking(move || unpack(reader, &target));
    let sent = nodes.stream_script(at, &text, writer, deadline).await;
    let read = reading.await.map_err(|error| Error::Incomplete(error.to_string()))?;
    match sent {
        // The node only noticed that nobody reads any more.
        Ok(()) | Err(Error::Transfer(transfer::Error::Remote(remote::Error::Terminal { .. }))) => read,
        Err(error) => Err(error),
    }
}

fn unpack(from: impl io::Read, folder: &Path) -> Result<Fetched, Error> {
    let mut archive = tar::Archive::new(GzDecoder::new(from));
    let mut arriving = Arriving::in_folder(folder);
    for entry in archive.entries().map_err(incomplete)?.raw(true) {
        let entry = entry.map_err(incomplete)?;
        arriving.add(String::from_utf8_lossy(&entry.path_bytes()).into_owned(), entry)?;
    }
    // An archive has zeros after its end, which the node wants to send too.
    io::copy(&mut archive.into_inner(), &mut io::sink()).map_err(incomplete)?;
    arriving.finish()
}

#[expect(clippy::needless_pass_by_value, reason = "`map_err` passes the error by value")]
fn incomplete(error: io::Error) -> Error {
    Error::Incomplete(error.to_string())
}

/// The files of a server, which are checked and written to a folder one after another.
pub(super) struct Arriving<'a> {
    folder: &'a Path,
    replay: Option<Replay>,
    files: Vec<NewFile>,
}

impl<'a> Arriving<'a> {
    pub(super) fn in_folder(folder: &'a Path) -> Self {
        Self { folder, replay: None, files: Vec::new() }
    }

    pub(super) fn add(&mut self, name: String, data: impl io::Read) -> Result<(), Error> {
        let snapshot = transaction_in(&name, "snapshot");
        if snapshot.or(transaction_in(&name, "log")).is_none() {
            return Err(Error::Incomplete(format!("{name:?} is not a file of ZooKeeper")));
        }
        if snapshot.is_none() && self.replay.is_none() {
            let name = "snapshot.0".to_owned();
            let bytes = empty_snapshot();
            let path = self.folder.join(&name);
            std::fs::write(&path, &bytes).map_err(local(&path))?;
            self.replay = Some(Replay::of_snapshot(0, &bytes[..], io::sink()).map_err(incomplete)?);
            self.files.push(NewFile::Stored { name, path });
        }
        let path = self.folder.join(&name);
        let file = io::BufWriter::new(std::fs::File::create_new(&path).map_err(local(&path))?);
        let in_file = |error: io::Error| Error::Incomplete(format!("{name}: {error}"));
        let is_needed = match (snapshot, &mut self.replay) {
            (Some(transaction), None) => {
                self.replay = Some(Replay::of_snapshot(transaction, data, file).map_err(in_file)?);
                true
            }
            // A log that was just begun can have no record yet.
            (None, Some(replay)) => replay.log(data, file).map_err(in_file)? > 0,
            _ => return Err(Error::Incomplete(format!("{name} came in the wrong order"))),
        };
        if is_needed {
            self.files.push(NewFile::Stored { name, path });
            Ok(())
        } else {
            std::fs::remove_file(&path).map_err(local(path))
        }
    }

    /// Adds a log that deletes all nodes below the `emptied` nodes, and creates the node `added`.
    pub(super) fn change_nodes(&mut self, emptied: &[&str], added: &str) -> Result<(), Error> {
        let replay = self.replay.as_mut().ok_or_else(no_file)?;
        replay.accept_unfinished_end();
        let (name, bytes) = replay.next_log(emptied, added).map_err(incomplete)?;
        self.add(name, &bytes[..])
    }

    pub(super) fn finish(self) -> Result<Fetched, Error> {
        let contents = self.replay.ok_or_else(no_file)?.finish().map_err(Error::Incomplete)?;
        Ok(Fetched { files: self.files, contents })
    }
}

fn no_file() -> Error {
    Error::Incomplete("the server sent no file".to_owned())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Runs a script with a folder in place of the paths of a master.
    fn run_in(folder: &Path, script: Script) -> bool {
        let settings = folder.join("zoo.cfg");
        fs::write(&settings, format!("dataDir={}\n", folder.display())).unwrap();
        let text = with_prelude(script.text());
        let text = text.replace("/etc/mesostack/zookeeper/zoo.cfg", settings.to_str().unwrap());
        let output = std::process::Command::new("bash").args(["--noprofile", "--norc", "-c", &text]).output();
        output.unwrap().status.success()
    }

    #[test]
    fn without_new_data_nothing_is_replaced() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("version-2")).unwrap();
        assert!(!run_in(folder.path(), Script::Replace));
        assert!(folder.path().join("version-2").is_dir());
    }

    #[test]
    fn logs_without_a_snapshot_get_an_empty_one() {
        let [_, (name, log)] = crate::zookeeper::tests::sample();
        let mut archive =
            tar::Builder::new(flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast()));
        let mut header = tar::Header::new_ustar();
        header.set_size(log.len() as u64);
        archive.append_data(&mut header, name, &log[..]).unwrap();
        let sent = archive.into_inner().unwrap().finish().unwrap();
        let folder = tempfile::tempdir().unwrap();
        let Fetched { files, contents } = unpack(&sent[..], folder.path()).unwrap();
        assert!(matches!(&files[..], [NewFile::Stored { name, .. }, _] if name == "snapshot.0"), "{files:?}");
        assert_eq!(
            (contents.last_transaction, contents.paths["/a"], contents.paths["/zookeeper"]),
            (10, 2, 2)
        );
    }

    fn names(text: &str) -> Vec<NodeName> {
        text.split_whitespace().map(|name| name.parse().unwrap()).collect()
    }

    #[test]
    fn a_restore_needs_all_masters_and_no_others() {
        let three = names("master-1 master-2 master-3 agent-1");
        assert_eq!(check_masters(&three, &names("master-1 master-2 master-3")), Ok(()));
        assert!(check_masters(&three, &names("master-1 master-3 agent-1")).unwrap_err().contains("master-2"));
        assert!(check_masters(&names("master-1"), &three).unwrap_err().contains("has master-2, master-3"));
    }

    #[test]
    fn the_highest_epoch_of_a_server_counts() {
        let readiness = Readiness::parse("/var/lib/zookeeper\n3 12 \nno\n").unwrap();
        assert_eq!((readiness.epoch, readiness.is_interrupted), (12, false));
        let alone = Readiness::parse("/var/lib/zookeeper\n\nyes\n").unwrap();
        assert_eq!((alone.epoch, alone.is_interrupted), (0, true));
        assert_eq!(Readiness::parse("/var/lib/zookeeper\n"), None);
    }
}
