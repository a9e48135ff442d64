//! The decision whether ready instances stay ready. A task without a health check counts as ready until it ends.

use std::time::Duration;

use mesos::Instance;
use tokio::time::Instant;

/// Time for which the same tasks have to be ready.
const STABLE_TIME: Duration = Duration::from_secs(3);
/// Number of failed tasks after which a start has failed. Marathon replaces a task that fails by chance.
pub const MAX_TASK_FAILURES: usize = 3;

/// The instances of earlier observations, while all of them were ready.
#[derive(Debug, Default)]
pub struct Stability {
    /// The id of each instance, with its number of launches.
    launches: Vec<(String, Option<u32>)>,
    since: Option<Instant>,
}

impl Stability {
    /// Takes note of an observation. Returns true if the same tasks have been ready for some seconds, or if no task is needed.
    pub fn observe<'a>(
        &mut self,
        instances: impl IntoIterator<Item = &'a Instance>,
        are_ready: bool,
        now: Instant,
    ) -> bool {
        let mut launches = Vec::from_iter(instances.into_iter().map(|one| (one.id.clone(), one.launches)));
        launches.sort();
        let since = self.since.filter(|_| launches == self.launches).unwrap_or(now);
        *self = Self { launches, since: are_ready.then_some(since) };
        are_ready && (self.launches.is_empty() || now - since >= STABLE_TIME)
    }
}
