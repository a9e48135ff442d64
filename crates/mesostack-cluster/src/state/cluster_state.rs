//! The states of a whole cluster. Each command names the states in which it may run.

use super::Obstacle;

/// The state of a cluster, as the tags of its network record it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterState<'a> {
    /// No command has reserved the cluster. Its nodes can be broken, or may not exist yet.
    InService,
    /// `mesostack stop` began at this time, and no `mesostack start` has followed.
    Stopped { since: &'a str },
    /// The creation of the cluster from this backup has not finished.
    Restoring { backup: &'a str },
    /// New masters still lack the data in this file.
    Recovering { file: &'a str },
}

impl ClusterState<'_> {
    /// Returns the obstacle for a command that needs a cluster in service.
    pub fn obstacle(self) -> Option<Obstacle> {
        match self {
            Self::InService => None,
            Self::Stopped { since } => {
                let message = format!("the cluster was stopped on purpose at {}", since.escape_debug());
                Some(Obstacle::new("cluster", message).with_help("run `mesostack start` first"))
            }
            Self::Restoring { backup } => {
                let message = format!(
                    "`mesostack restore` was interrupted while it created the cluster from the backup of {backup}"
                );
                let help = "run `mesostack restore` again with that backup, or remove the unfinished cluster with `mesostack destroy`";
                Some(Obstacle::new("cluster", message).with_help(help))
            }
            Self::Recovering { file } => {
                let message =
                    format!("`mesostack recover` was interrupted: the data in {file} is not back yet");
                let help = "run `mesostack recover` again to continue the recovery; with --without-data, the saved data is not restored";
                Some(Obstacle::new("cluster.masters", message).with_help(help))
            }
        }
    }
}
