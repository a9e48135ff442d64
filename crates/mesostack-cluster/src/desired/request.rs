//! The request that a command gives the planner.

use super::{Desired, Resize, Restore};

/// The kind of plan that a command asks for. [`plan_request`](crate::planner::plan_request) has the phases of each kind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Request {
    /// The steps that make the nodes match the file, within the applied ranges. Repairs and new passwords use them.
    #[default]
    MatchFile,
    /// The same steps, with the file's ranges in place of the applied ranges.
    MatchFileAndRanges,
    /// The steps of [`Self::MatchFile`], in which a new master can get another version of Marathon than the other masters run.
    Upgrade,
    /// The whole plan of `apply`, `replace` or `destroy`.
    Change(ClusterChange),
    /// Only the steps in the cloud, so that machines start with the configuration that they have.
    StartMachines,
    /// A step of scaling. [`Desired::resized`] makes this request.
    Scale(Resize),
    /// A new machine with a restored data disk for one agent.
    RestoreDisk {
        restore: Restore,
        /// True if a kept disk gets a snapshot before it returns.
        saves_kept_disk: bool,
    },
    /// The cluster of a backup, with its restored data disks.
    RestoreCluster(Restore),
    /// The set-up of such a cluster, after its disks and machines were created.
    SetUpRestoredCluster(Restore),
    /// The tag which says that ZooKeeper refuses the writes of clients without a login.
    RecordZooKeeperLogins,
}

/// A command that shows one plan of the whole cluster, and carries that plan out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterChange {
    Apply,
    /// New machines for the nodes in [`RequestedChanges::replace`](super::RequestedChanges::replace).
    Replace,
    Destroy,
}

/// The part of the cloud that is read before a request is planned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reads {
    /// The cluster with its rules, and the offerings and images of new resources.
    ClusterAndCatalogue,
    /// The existing resources without their rules, and the snapshot policies.
    ResourcesToDestroy,
}

impl Request {
    /// Returns the part of the cloud that has to be read first. A restore also reads the snapshots, from which it makes its request.
    pub fn reads(&self) -> Reads {
        match self {
            Self::Change(ClusterChange::Destroy) => Reads::ResourcesToDestroy,
            Self::MatchFile
            | Self::MatchFileAndRanges
            | Self::Upgrade
            | Self::Change(ClusterChange::Apply | ClusterChange::Replace)
            | Self::StartMachines
            | Self::Scale(_)
            | Self::RestoreDisk { .. }
            | Self::RestoreCluster(_)
            | Self::SetUpRestoredCluster(_)
            | Self::RecordZooKeeperLogins => Reads::ClusterAndCatalogue,
        }
    }

    /// Returns what the request restores.
    pub(crate) fn restore(&self) -> Option<&Restore> {
        match self {
            Self::RestoreDisk { restore, .. }
            | Self::RestoreCluster(restore)
            | Self::SetUpRestoredCluster(restore) => Some(restore),
            _ => None,
        }
    }

    /// Returns true if the file's ranges become the applied ranges. The restore of a lost cluster has only the file to go by.
    pub(super) fn applies_ranges(&self) -> bool {
        matches!(
            self,
            Self::MatchFileAndRanges
                | Self::Change(ClusterChange::Apply)
                | Self::RestoreCluster(_)
                | Self::SetUpRestoredCluster(_)
        )
    }
}

impl Desired {
    pub fn request(&self) -> &Request {
        &self.request
    }

    /// Sets the kind of plan that the command asks for.
    #[must_use]
    pub fn with_request(mut self, request: Request) -> Self {
        self.has_recorded_sizes &= !request.applies_ranges();
        self.request = request;
        self
    }

    /// Returns the cluster for a command that plans again after the user's answer.
    ///
    /// After a [`ClusterChange`] or the restore of a cluster, such plans only make the nodes match the file. Other requests stay.
    #[must_use]
    pub fn for_later_plans(&self) -> Self {
        let request = match self.request() {
            Request::Change(ClusterChange::Apply) => Request::MatchFileAndRanges,
            Request::Change(ClusterChange::Replace | ClusterChange::Destroy) => Request::MatchFile,
            Request::RestoreCluster(restore) => Request::SetUpRestoredCluster(Restore {
                cluster: restore.cluster.clone(),
                ..Restore::default()
            }),
            other => other.clone(),
        };
        self.clone().with_request(request)
    }

    /// Returns false if the command has no option `--surge`, so that its plans must not advise that option.
    pub(crate) fn has_surge_option(&self) -> bool {
        !matches!(self.request(), Request::RestoreDisk { .. })
    }

    /// Notes that `spec` has the numbers of the recorded agents, and drops a request for other numbers.
    pub(super) fn with_recorded_sizes(mut self) -> Self {
        self.has_recorded_sizes = true;
        if matches!(self.request, Request::MatchFileAndRanges | Request::Change(_) | Request::Scale(_)) {
            self.request = Request::MatchFile;
        }
        self
    }
}
