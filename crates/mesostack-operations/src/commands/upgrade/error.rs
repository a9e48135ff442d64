//! Reasons why an upgrade stops.

use mesostack_cluster::VolumesAtRisk;
use mesostack_image as image;
use mesostack_node::Status;
use miette::Diagnostic;

use super::NoCapacity;

/// Next steps of an upgrade that has stopped.
const CONTINUE: &str = "`mesostack status` shows the last log lines of failing services; `mesostack upgrade` continues, and \
                        `mesostack upgrade --back` returns to the earlier image";

/// The reason why an upgrade stops.
#[derive(Debug, thiserror::Error, Diagnostic)]
pub enum Error {
    /// The cluster has no nodes.
    #[error("cluster {0} has no nodes that could be upgraded")]
    #[diagnostic(help("`mesostack apply` creates them from the newest image"))]
    NoNodes(String),
    /// No image has the wanted name.
    #[error("there is no image called {0}")]
    #[diagnostic(help("`mesostack image build` builds one"))]
    NoImage(String),
    /// No earlier image has the name.
    #[error("there is only one image called {0}")]
    #[diagnostic(help("`mesostack image list` lists the images; `--image ID` selects one"))]
    NoEarlierImage(String),
    /// The cluster has one master or two.
    #[error("the masters cannot be replaced: the quorum of fewer than three needs all of them")]
    #[diagnostic(help(
        "set `masters = 3` in the file and run `mesostack apply` first. `mesostack upgrade --only agents` leaves the masters as \
         they are"
    ))]
    TooFewMasters,
    /// The images could not be listed.
    #[error("could not list the images")]
    Images(#[source] image::Error),
    /// The cluster does not become as the file says.
    #[error("the cluster still differs from the file after several repairs")]
    #[diagnostic(help("`mesostack plan` shows the differences"))]
    StillDiffers,
    /// A master cannot be asked.
    #[error("the host key of {0} is unknown")]
    #[diagnostic(help("`mesostack plan` shows what to do"))]
    UnknownHostKey(String),
    /// Tasks would have to wait.
    #[error("the upgrade has stopped: {0}")]
    #[diagnostic(help(
        "add an agent (`agents` in the file, `mesostack apply`) or stop tasks, and run `mesostack upgrade` again. With \
         --allow-outage, it replaces the agents all the same"
    ))]
    NoCapacity(#[from] NoCapacity),
    /// Agents to replace have persistent volumes.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Volumes(#[from] VolumesAtRisk),
    /// The cluster is not healthy.
    #[error("{what}:{problems}")]
    #[diagnostic(help("{CONTINUE}"))]
    Unhealthy {
        /// Start of the message, before the problems.
        what: String,
        /// The first problems, each in a line.
        problems: String,
    },
}

impl Error {
    pub(super) fn unhealthy(what: impl Into<String>, status: &Status) -> Self {
        let problems = status.problems.iter().take(5).map(|problem| format!("\n  ! {problem}"));
        Self::Unhealthy { what: what.into(), problems: problems.collect() }
    }
}
