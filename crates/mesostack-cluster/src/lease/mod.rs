//! Mutual exclusion of runs: a run that changes a cluster holds its lease, which is stored in the cloud.
//!
//! A lease is an affinity group without members. The name of a group is unique in its account, so creating it
//! is an atomic test-and-set, even if the cluster's network does not exist. CloudStack cannot change a group.
//! A lease is therefore a chain of groups, each of which is created once:
//!
//! | name | created by | content |
//! | --- | --- | --- |
//! | `CLUSTER.lease` | the holder, to take the lease | holder, id of the run, start, end |
//! | `CLUSTER.lease.RUN.1`, `.2` … | the holder, to renew the lease | new end |
//! | the next of these | a run that finds the lease expired, to close it | "closed" |
//! | `CLUSTER.lease.RUN.ask` | a waiting run | nothing: the job that creates it shows the server's time |
//!
//! Renewing and closing create the same name, so one of them fails: a renewed lease cannot be closed, and a
//! closed one cannot be renewed. The run that closed a lease deletes it by its id, and then competes for a
//! new `CLUSTER.lease` like any other run. Run ids are random, so no name is used twice.
//!
//! All times are the server's. A run derives them from its own jobs, as bounds (see `period`), and advances
//! them with its monotonic clock. Only `CLUSTER.lease` itself is written with the local clock, since no job
//! exists yet. Its job then shows the server's time, and a wrong end is corrected by a renewal before any
//! work starts. If a fast clock wrote a late end, other runs wait at most the lease's duration, counted from
//! when they first saw it.
//!
//! Some seconds before the end, the holder sends no more write calls, and the signature of calls under way
//! expires ([`cloudstack::WriteDeadline`]). A holder that was suspended or disconnected can therefore change
//! nothing afterwards.

mod acquire;
mod descriptions;
mod groups;
mod held;
mod period;
mod snapshot;

use std::time::Duration;

use cloudstack::Client;
use jiff::Timestamp;
use miette::Diagnostic;
use serde::Serialize;

pub use self::{
    acquire::acquire,
    descriptions::Holder,
    held::{Lease, ReleaseOutcome},
};
use self::{descriptions::GroupNames, groups::LeaseGroups, snapshot::NextStep};

/// Minimum duration: enough for a few calls and one failed renewal.
pub const MIN_DURATION: Duration = Duration::from_secs(10);
pub const DEFAULT_DURATION: Duration = Duration::from_secs(180);

/// Request for a lease.
#[derive(Clone, Debug)]
pub struct LeaseRequest {
    pub cluster: String,
    pub holder: Holder,
    /// Time after which the lease expires without a renewal; at least [`MIN_DURATION`].
    pub duration: Duration,
    /// Maximum time to wait for another run's lease.
    pub wait_timeout: Duration,
    /// Seed for the run's id and for random pauses.
    pub seed: u64,
}

/// A lease that another run holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct HeldLease {
    #[serde(flatten)]
    pub holder: Holder,
    /// Start by the server's time, as the holder knew it.
    pub since: Timestamp,
    /// End by the server's time, unless the lease is renewed.
    pub until: Timestamp,
}

/// Returns the lease that a run has at the moment, without taking one. A single call.
///
/// # Errors
/// The call failed.
pub async fn current(client: &Client, cluster: &str) -> Result<Option<HeldLease>, cloudstack::Error> {
    let groups = LeaseGroups { client: client.clone(), names: GroupNames::of(cluster) };
    Ok(match groups.list().await?.next_step(client.now(), Duration::ZERO) {
        NextStep::HeldByOther(held) => Some(held),
        _ => None,
    })
}

/// Progress while a lease is requested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "state")]
pub enum LeaseEvent {
    /// Another run holds the lease.
    Waiting(HeldLease),
    /// Another run's lease has expired and is being replaced.
    Expired(HeldLease),
}

/// Reasons for not having a lease.
#[derive(Debug, thiserror::Error, Diagnostic)]
pub enum LeaseError {
    /// Another run holds the lease.
    #[error(
        "cluster {cluster} is locked by {} (process {}) since {}, until at least {}",
        held.holder.name, held.holder.process, format_time(held.since), format_time(held.until)
    )]
    #[diagnostic(
        code(mesostack::cluster::lease::held),
        help(
            "pass --wait to wait for that run. While it works, it renews its lease. If it was killed, the \
             lease ends at {}",
            format_time(held.until)
        )
    )]
    Held { cluster: String, held: HeldLease },
    /// A run of this host has the lease, and its process has ended.
    #[error(
        "your run {} on this host has ended without releasing cluster {cluster}; its lease ends at {}",
        held.holder.process, format_time(held.until)
    )]
    #[diagnostic(
        code(mesostack::cluster::lease::abandoned),
        help("pass --wait: the command then continues as soon as the lease has ended")
    )]
    Abandoned { cluster: String, held: HeldLease },
    /// Other runs were faster several times in a row.
    #[error("could not get the lease of cluster {cluster}: other runs were faster each time")]
    #[diagnostic(code(mesostack::cluster::lease::busy), help("run the command again, with --wait"))]
    Busy { cluster: String },
    /// An affinity group with the lease's name has another purpose.
    #[error("affinity group {name} exists, but is not a lease of mesostack")]
    #[diagnostic(
        code(mesostack::cluster::lease::foreign),
        help(
            "mesostack needs this name to lock the cluster: delete the group, or choose another cluster.name"
        )
    )]
    NotALease { name: String },
    /// An API call failed.
    #[error("could not take the lease of the cluster: {0}")]
    #[diagnostic(code(mesostack::cluster::lease::cloud))]
    Cloud(#[source] cloudstack::Error),
    /// The server's jobs have no creation time.
    #[error("could not read the server's time: job {0} has no creation date")]
    #[diagnostic(code(mesostack::cluster::lease::time))]
    NoServerTime(cloudstack::JobId),
    /// The run was stopped while it waited.
    #[error("stopped while waiting for the lease")]
    #[diagnostic(code(mesostack::cluster::lease::stopped))]
    Stopped,
    /// The lease was not renewed in time, or another run closed it.
    #[error("the lease of cluster {cluster} was lost: {why}. The run was stopped")]
    #[diagnostic(code(mesostack::cluster::lease::lost), help("run the same command again to continue"))]
    Lost { cluster: String, why: String },
}

impl LeaseError {
    /// Returns true if another run has the lease.
    pub fn is_held(&self) -> bool {
        matches!(self, Self::Held { .. } | Self::Abandoned { .. } | Self::Busy { .. })
    }
}

/// Formats a time for messages.
pub fn format_time(time: Timestamp) -> String {
    time.strftime("%H:%M:%S UTC").to_string()
}
