//! `mesostack backup`: writes a backup, or checks one.

use std::{
    collections::BTreeMap,
    fmt::Write,
    path::{Path, PathBuf},
    time::Duration,
};

use jiff::Timestamp;
use mesostack_apps::{
    backup,
    backup::{BackupSource, Summary},
};
use mesostack_node::NodeEndpoint;
use mesostack_operations::restore::read_backup;
use serde::Serialize;

use crate::cli::{
    arguments::Backup,
    cluster::Cluster,
    run::Run,
    terminal::{progress::size, report::ErrorContext},
    usage::exit::Exit,
};

/// Time limit without `--deadline`.
const LONGEST: Duration = Duration::from_secs(60 * 60);

/// A written backup.
#[derive(Debug, Serialize)]
struct Answer<'a> {
    file: &'a Path,
    bytes: u64,
    #[serde(flatten)]
    summary: Summary<'a>,
}

/// A checked backup with what is in it.
#[derive(Debug, Serialize)]
struct Checked<'a> {
    file: &'a Path,
    #[serde(flatten)]
    summary: Summary<'a>,
    /// Number of nodes below each child of ZooKeeper's root.
    paths: &'a BTreeMap<String, u64>,
    applications: Vec<&'a str>,
}

pub(super) async fn backup(run: &Run, arguments: Backup) -> miette::Result<Exit> {
    match arguments.backup {
        Some(file) if arguments.check => check(run, &file).await,
        file => {
            run.within(LONGEST, async {
                let (cluster, observed) = Cluster::open_existing(run).await?;
                let masters = cluster.inventory(&observed).masters()?;
                let file = target(file, &cluster.spec().cluster.name)?;
                take(run, &cluster, &masters, &file).await
            })
            .await
        }
    }
}

/// Returns the file to write: a new name in a folder, or the given one. A path that ends with a slash names a folder, which is
/// created if it is missing.
fn target(file: Option<PathBuf>, cluster: &str) -> miette::Result<PathBuf> {
    let name = || backup::default_name(cluster, Timestamp::now());
    Ok(match file {
        Some(folder) if folder.is_dir() || folder.as_os_str().as_encoded_bytes().ends_with(b"/") => {
            std::fs::create_dir_all(&folder)
                .context(format!("could not create the folder {}", folder.display()))?;
            folder.join(name())
        }
        Some(file) => file,
        None => name().into(),
    })
}

async fn take(run: &Run, cluster: &Cluster, masters: &[NodeEndpoint], file: &Path) -> miette::Result<Exit> {
    let (nodes, listener) = (cluster.nodes()?, run.progress.listener());
    let taking = BackupSource { cluster: &cluster.spec().cluster.name, nodes: &nodes, masters, listener };
    let taken = Box::pin(taking.take(file)).await?;
    let summary = Summary::of(&taken.manifest);
    let has_marathon = taken.manifest.marathon.is_some();
    if !has_marathon {
        let message = "Marathon did not answer: the backup has its state, but no list of applications";
        run.warn(message);
    }
    let text = format!("{}file       {} ({})", summary.text(), taken.file.display(), size(taken.bytes));
    run.print_result(&Answer { file: &taken.file, bytes: taken.bytes, summary }, || text)?;
    Ok(if has_marathon { Exit::Done } else { Exit::Unhealthy })
}

async fn check(run: &Run, file: &Path) -> miette::Result<Exit> {
    let backup = run.within(LONGEST, read_backup(file)).await?;
    let summary = Summary::of(&backup.manifest);
    let mut text = summary.text();
    let applications =
        backup.definitions.apps.iter().filter_map(|app| app["id"].as_str()).collect::<Vec<_>>();
    for (path, nodes) in &backup.contents.paths {
        let _ = writeln!(text, "  {}  {nodes}", path.escape_debug());
    }
    for id in &applications {
        let _ = writeln!(text, "  {id}");
    }
    text.push_str("the file is intact");
    run.print_answer(&Checked { file, summary, paths: &backup.contents.paths, applications }, || text)?;
    Ok(Exit::Done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_that_ends_with_a_slash_is_a_folder_even_if_it_is_missing() {
        let here = tempfile::tempdir().unwrap();
        let target = |path: &str| target(Some(here.path().join(path)), "mesos");
        let file = target("nightly/backups/").unwrap();
        assert_eq!(file.parent(), Some(&*here.path().join("nightly/backups")));
        std::fs::write(&file, "").unwrap();
        assert_eq!(target("plain").unwrap(), here.path().join("plain"));
        let error = target(&format!("{}/", file.display())).unwrap_err();
        assert!(error.to_string().starts_with("could not create the folder"), "{error}");
    }
}
