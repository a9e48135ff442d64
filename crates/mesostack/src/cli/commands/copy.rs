//! `mesostack copy`: copies files to and from nodes.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use futures::{FutureExt, StreamExt, stream};
use mesostack_config::lengthened;
use mesostack_messages::{
    counted,
    events::{Event, Steps, Work},
};
use mesostack_node::{
    NodeEndpoint, SshNodes,
    transfer::{self, Count, Download, NodeSelection, Place, Upload},
};
use miette::Report;
use serde::Serialize;
use tokio::time::Instant;

use crate::cli::{
    arguments::CopyFiles,
    cluster::Cluster,
    run::Run,
    terminal::{
        progress::size,
        report::{ErrorContext, UserError},
    },
    usage::exit::Exit,
};

const PHASE: &str = "copy";
/// Time limit for each connection. A copy itself has no limit without `--deadline`.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
const LONGEST: Duration = Duration::from_secs(7 * 24 * 60 * 60);
/// Number of nodes that are copied to or from at the same time.
const CONCURRENT_NODES: usize = 8;
const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

/// Direction of a copy, with everything that is copied.
#[derive(Debug)]
enum Direction {
    ToNodes { uploads: Vec<Upload>, nodes: NodeSelection, target: String },
    FromNodes { sources: Vec<(NodeSelection, String)>, target: PathBuf },
}

/// A file or folder, and one node.
#[derive(Debug)]
enum Item<'a> {
    Upload { upload: &'a Upload, target: &'a str },
    Download { path: &'a str, target: PathBuf },
}

/// A finished copy.
#[derive(Debug, Serialize)]
struct Copied {
    node: String,
    /// The path as it was given on the command line.
    path: String,
    bytes: u64,
}

pub(super) async fn copy(run: &Run, arguments: CopyFiles) -> miette::Result<Exit> {
    let direction = direction(&arguments)?;
    let deadline = run.deadline(LONGEST);
    run.run_cancellable(deadline, async {
        let (cluster, observed) = Cluster::open_existing(run).await?;
        let nodes = cluster.nodes()?;
        let mut items = Vec::new();
        match &direction {
            Direction::ToNodes { uploads, nodes, target } => {
                for endpoint in cluster.select_endpoints(&observed, nodes)? {
                    let of_node = uploads.iter().map(|upload| Item::Upload { upload, target });
                    items.extend(of_node.map(|item| (endpoint.clone(), item)));
                }
            }
            Direction::FromNodes { sources, target } => {
                for (selection, path) in sources {
                    for endpoint in cluster.select_endpoints(&observed, selection)? {
                        let target = match selection {
                            NodeSelection::One(_) => target.clone(),
                            _ => folder_for(target, &endpoint.node.name())?,
                        };
                        items.push((endpoint, Item::Download { path, target }));
                    }
                }
            }
        }
        copy_all(run, &cluster, &nodes, &arguments, items).await
    })
    .await
}

/// Finds out which side the nodes are on, and checks the files of this machine.
fn direction(arguments: &CopyFiles) -> miette::Result<Direction> {
    let mut places = arguments.paths.iter().map(|path| Place::parse(path)).collect::<Vec<_>>();
    let target = places.pop();
    let wrong = |message: &str| -> Report {
        let help = "write the path on a node as agent-1:/etc/app.conf, and ./a:b for a file of this machine";
        UserError::new(message, help).into()
    };
    match target {
        Some(Place::Nodes { nodes, path: target }) => {
            let uploads = places.into_iter().map(|place| match place {
                Place::Local(path) => Ok(Upload::new(&path, arguments.recursive)?),
                Place::Nodes { .. } => Err(wrong("files are not copied from node to node")),
            });
            Ok(Direction::ToNodes { uploads: uploads.collect::<miette::Result<_>>()?, nodes, target })
        }
        Some(Place::Local(target)) => {
            let sources = places.into_iter().map(|place| match place {
                Place::Nodes { nodes, path } => Ok((nodes, path)),
                Place::Local(_) => Err(wrong("neither of these paths is on a node")),
            });
            let sources = sources.collect::<miette::Result<Vec<_>>>()?;
            if sources.len() > 1 && !target.is_dir() {
                let message = format!("{} is not a folder", target.display());
                return Err(UserError::new(message, "several files need a folder that exists").into());
            }
            Ok(Direction::FromNodes { sources, target })
        }
        None => Err(wrong("nothing to copy")),
    }
}

/// Makes the folder for the files of one of several nodes.
fn folder_for(target: &Path, node: &str) -> miette::Result<PathBuf> {
    let folder = target.join(node);
    std::fs::create_dir_all(&folder).context(format!("could not make {}", folder.display()))?;
    Ok(folder)
}

async fn copy_all(
    run: &Run,
    cluster: &Cluster,
    nodes: &SshNodes,
    arguments: &CopyFiles,
    items: Vec<(NodeEndpoint, Item<'_>)>,
) -> miette::Result<Exit> {
    let all = items.len();
    run.progress.listener().on_event(Event::PhaseStarted { phase: PHASE.to_owned(), steps: all });
    let copies = items.iter().map(|(endpoint, item)| async move {
        let outcome = copy_one(run, cluster, nodes, arguments, endpoint, item).await;
        (endpoint.node.name(), outcome)
    });
    let outcomes: Vec<_> = stream::iter(copies).buffer_unordered(CONCURRENT_NODES).collect().await;
    let mut copied = Vec::new();
    let mut failed = Vec::new();
    for (node, outcome) in outcomes {
        match outcome {
            Ok(done) => copied.push(done),
            Err(error) if all == 1 => return Err(error),
            Err(error) => failed.push((node, error)),
        }
    }
    if !failed.is_empty() {
        let mut names = failed.iter().map(|(node, _)| node.as_str()).collect::<Vec<_>>();
        names.sort_unstable();
        names.dedup();
        let message = format!("{} of {} failed, on {}", failed.len(), counted(all, "copy"), names.join(", "));
        let help = if copied.is_empty() {
            "no copy is complete: correct the cause, and run the command again"
        } else {
            "the other copies are complete; running the command again repeats all copies"
        };
        let (_, first) = failed.remove(0);
        return Err(UserError::new(message, help).caused_by(first).into());
    }
    copied.sort_by(|one, other| (&one.node, &one.path).cmp(&(&other.node, &other.path)));
    run.print_result(&serde_json::json!({ "copied": copied }), || {
        let bytes = copied.iter().map(|one| one.bytes).sum();
        match copied.as_slice() {
            [one] => format!("copied {} ({})", one.path, size(bytes)),
            many => format!("made {} copies ({})", many.len(), size(bytes)),
        }
    })?;
    Ok(Exit::Done)
}

/// Copies one file or folder, and reports the progress.
async fn copy_one(
    run: &Run,
    cluster: &Cluster,
    nodes: &SshNodes,
    arguments: &CopyFiles,
    endpoint: &NodeEndpoint,
    item: &Item<'_>,
) -> miette::Result<Copied> {
    let node = endpoint.node.name();
    let (path, name) = match item {
        Item::Upload { upload, target } => (*target, format!("copy {} to {node}", upload.name())),
        Item::Download { path, .. } => (*path, format!("copy {path} from {node}")),
    };
    let work = Work::new(name.clone());
    let count = Count::default();
    let copying = async {
        let deadline = Instant::now() + lengthened(CONNECT_TIMEOUT);
        let session = cluster.reach(nodes, endpoint, deadline).await?;
        let sudo = arguments.sudo;
        let deadline = Instant::now() + lengthened(CONNECT_TIMEOUT);
        match item {
            Item::Upload { upload, target } => {
                let total = upload.bytes;
                let sending = transfer::upload(&session, upload, target, sudo, &count, deadline);
                report_progress(run, &work, &count, total, sending).await?;
            }
            Item::Download { path, target } => {
                let found = Download::find(&session, path, arguments.recursive, sudo, deadline).await?;
                let total = found.bytes;
                let receiving = transfer::download(&session, &found, target, sudo, &count, deadline);
                report_progress(run, &work, &count, total, receiving).await?;
            }
        }
        Ok(Copied { node, path: path.to_owned(), bytes: count.bytes() })
    };
    let steps = Steps { phase: PHASE, listener: run.progress.listener() };
    steps.run(&name, copying.boxed_local(), |copied| Some(size(copied.bytes))).await
}

/// Awaits a copy, and reports how much of it is done.
async fn report_progress<T>(
    run: &Run,
    work: &Work,
    count: &Count,
    total: u64,
    copying: impl Future<Output = Result<T, transfer::Error>>,
) -> Result<T, transfer::Error> {
    let listener = run.progress.listener();
    let mut copying = std::pin::pin!(copying);
    loop {
        match tokio::time::timeout(PROGRESS_INTERVAL, &mut copying).await {
            Ok(copied) => return copied,
            Err(_) => listener.on_event(Event::Copied { work: work.clone(), bytes: count.bytes(), total }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn direction_of(paths: &[&str]) -> miette::Result<Direction> {
        let paths = paths.iter().map(|path| (*path).to_owned()).collect();
        direction(&CopyFiles { paths, recursive: false, sudo: false })
    }

    #[test]
    fn exactly_one_side_is_on_nodes() {
        assert!(matches!(direction_of(&["/etc/hostname", "agents:/tmp/"]), Ok(Direction::ToNodes { .. })));
        assert!(matches!(direction_of(&["agents:/tmp/x", "here"]), Ok(Direction::FromNodes { .. })));
        for wrong in [&["a", "b"][..], &["master-1:a", "master-2:b"], &["master-1:a", "master-1:b", "none"]] {
            assert!(direction_of(wrong).is_err(), "{wrong:?}");
        }
        let folder = direction_of(&["/etc", "agent-1:"]).unwrap_err();
        assert!(folder.help().is_some_and(|help| help.to_string().contains("--recursive")));
    }
}
