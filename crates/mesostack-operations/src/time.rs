//! Deadlines and interruptions.

use std::time::Duration;

use mesostack_config::lengthened;
use miette::Result;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::{DeadlinePassed, Interrupted};

/// Time limit for reading the state of the cloud. Steps that change something have the deadlines of the file.
pub const OBSERVE_TIMEOUT: Duration = Duration::from_secs(10 * 60);
/// Time limit for the user's confirmation. A run keeps the lease of the cluster while it waits.
pub(crate) const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(60 * 60);

/// The time for a run: one deadline for the whole run, or else a time limit for each step.
#[derive(Clone, Copy, Debug, Default)]
pub struct TimeBudget {
    limit: Option<Duration>,
    deadline: Option<Instant>,
}

impl TimeBudget {
    /// Starts the time of a run. `limit` is the user's time limit for all of it.
    pub fn start(limit: Option<Duration>) -> Self {
        Self { limit, deadline: limit.map(|limit| Instant::now() + limit) }
    }

    /// Returns the deadline of the whole run, if there is one.
    pub fn run_deadline(self) -> Option<Instant> {
        self.deadline
    }

    /// Returns the deadline of a step that starts now. In a run without a deadline, its time limit is `usual`, [`lengthened`].
    pub fn step_deadline(self, usual: Duration) -> Instant {
        self.deadline.unwrap_or_else(|| Instant::now() + lengthened(usual))
    }

    /// Returns the deadline of a reading that is repeated. Each reading gets the whole time limit of the run.
    pub(super) fn reading_deadline(self, usual: Duration) -> Instant {
        Instant::now() + self.limit.unwrap_or(lengthened(usual))
    }
}

/// Awaits work that can be dropped at any moment.
///
/// # Errors
/// [`Interrupted`] after `stop`, [`DeadlinePassed`], or the error of the work.
pub async fn cancellable<T>(
    stop: &CancellationToken,
    deadline: Instant,
    work: impl Future<Output = Result<T>>,
) -> Result<T> {
    tokio::select! {
        () = stop.cancelled() => Err(Interrupted::default().into()),
        () = sleep_until(deadline) => Err(DeadlinePassed.into()),
        done = work => done,
    }
}
