//! The exits of a service that keeps exiting, and their reason.

/// A service that keeps exiting on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exits {
    /// Name of the systemd unit.
    pub unit: String,
    /// Number of the exits, and the minutes since the first exit.
    pub count: usize,
    pub minutes: u64,
    /// The line of the service's log that explains the last exit best.
    pub log_line: Option<String>,
    pub reason: ExitReason,
}

/// The place of the cause for a service's exits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitReason {
    /// Marathon cannot read the list of its stored versions.
    TooManyVersions,
    /// The data does not fit into the Java heap.
    FullHeap,
    /// The same daemon keeps exiting on another master too.
    OnSeveralMasters,
    Unknown,
}

impl ExitReason {
    /// Returns true if the log shows that the cause lies in the data that all masters share.
    pub fn is_in_shared_data(self) -> bool {
        matches!(self, Self::TooManyVersions | Self::FullHeap)
    }
}
