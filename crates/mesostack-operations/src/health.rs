//! Repeated readings of a cluster's health. The cloud is asked seldom, and the nodes often.

use std::{
    mem::{Discriminant, discriminant},
    time::Duration,
};

use mesostack_cluster::Observed;
use mesostack_node::{Cause, Problem};
use miette::Result;
use tokio::time::Instant;

use super::Interrupted;

/// Time limit for the cloud and all nodes together. A lost node does not answer at all.
pub const HEALTH_TIMEOUT: Duration = Duration::from_secs(30);
/// Interval between two readings of a cluster that is watched.
pub const HEALTH_INTERVAL: Duration = Duration::from_secs(5);

/// A problem without its details, which can change with each reading.
#[derive(Debug, PartialEq, Eq)]
struct ProblemKind {
    node: Option<String>,
    cause: Discriminant<Cause>,
}

impl ProblemKind {
    fn of(problem: &Problem) -> Self {
        Self { node: problem.node.clone(), cause: discriminant(&problem.cause) }
    }

    fn is_absent_machine(&self) -> bool {
        let lost = Cause::MastersLost(Box::new(Cause::MachineMissing));
        [Cause::MachineStopped, Cause::MachineMissing, lost]
            .iter()
            .any(|cause| discriminant(cause) == self.cause)
    }
}

/// State of the cloud, as it was read last.
#[derive(Debug, Default)]
pub struct KnownCloud {
    observed: Option<Observed>,
    asked_at: Option<Instant>,
    /// Error of the last reading.
    error: Option<String>,
    /// Problems of the cluster at that time; none if the cluster could not be asked.
    problems: Option<Vec<ProblemKind>>,
    /// True if the cluster has had other problems since.
    has_changed: bool,
}

impl KnownCloud {
    /// Returns the state of the cloud. Awaits `read` first if a reading is due.
    ///
    /// # Errors
    /// The first reading failed, or a reading was interrupted.
    pub async fn observe(&mut self, read: impl Future<Output = Result<Observed>>) -> Result<Observed> {
        if self.is_due() {
            self.note_reading(read.await)?;
        }
        Ok(self.observed.clone().ok_or_else(Interrupted::default)?)
    }

    /// Returns the state of the last reading that succeeded.
    pub fn observed(&self) -> Option<&Observed> {
        self.observed.as_ref()
    }

    /// Returns the error of the last reading.
    pub fn error(&self) -> Option<&str> {
        self.error.as_deref()
    }

    /// Makes the next reading ask the cloud.
    pub(super) fn expect_changes(&mut self) {
        self.asked_at = None;
    }

    /// Returns the time between two readings. Problems can have their cause in the cloud, and end there.
    fn interval(&self) -> Duration {
        Duration::from_secs(match &self.problems {
            _ if self.has_changed || self.error.is_some() => 15,
            None => 15,
            Some(problems) if problems.is_empty() => 300,
            Some(problems) if problems.iter().any(ProblemKind::is_absent_machine) => 15,
            Some(_) => 60,
        })
    }

    fn is_due(&self) -> bool {
        self.asked_at.is_none_or(|at| at.elapsed() >= self.interval())
    }

    fn note_reading(&mut self, read: Result<Observed>) -> Result<()> {
        self.asked_at = Some(Instant::now());
        self.has_changed = false;
        match read {
            Ok(observed) => {
                self.observed = Some(observed);
                self.error = None;
            }
            // The nodes can still be asked.
            Err(error) if self.observed.is_some() && !error.is::<Interrupted>() => {
                self.error = Some(error.to_string());
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Takes note of the problems that the nodes have; none if they could not be asked.
    pub fn note_problems(&mut self, problems: Option<&[Problem]>) {
        let problems = problems.map(|problems| problems.iter().map(ProblemKind::of).collect());
        self.has_changed |= self.problems.is_some() && self.problems != problems;
        self.problems = problems;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(causes: &[(&str, Cause)]) -> Vec<Problem> {
        causes.iter().map(|(node, cause)| Problem::of(node, cause.clone())).collect()
    }

    /// Counts the readings of the cloud while the nodes are asked for an hour.
    async fn count(problems_at: impl Fn(u64) -> Vec<Problem>) -> usize {
        let mut cloud = KnownCloud::default();
        let mut readings = 0;
        for round in 0..720 {
            if cloud.is_due() {
                cloud.note_reading(Ok(Observed::default())).unwrap();
                readings += 1;
            }
            cloud.note_problems(Some(&problems_at(round)));
            tokio::time::advance(HEALTH_INTERVAL).await;
        }
        readings
    }

    #[tokio::test(start_paused = true)]
    async fn the_cloud_is_asked_seldom_while_nothing_changes() {
        assert_eq!(count(|_| Vec::new()).await, 12);
        let silent = |round: u64| problems(&[("a", Cause::MarathonSilent(format!("attempt {round}")))]);
        assert_eq!(count(silent).await, 60);
        let after_an_hour_half = |round| if round < 360 { Vec::new() } else { silent(0) };
        let readings = count(after_an_hour_half).await;
        assert!((36..=37).contains(&readings), "{readings}");
    }

    #[tokio::test(start_paused = true)]
    async fn new_problems_and_stopped_machines_make_it_ask_within_15_seconds() {
        let mut cloud = KnownCloud::default();
        cloud.note_reading(Ok(Observed::default())).unwrap();
        cloud.note_problems(Some(&[]));
        tokio::time::advance(Duration::from_secs(20)).await;
        assert!(!cloud.is_due());
        cloud.note_problems(Some(&problems(&[("a", Cause::AgentMissing)])));
        assert!(cloud.is_due());
        cloud.note_reading(Ok(Observed::default())).unwrap();
        cloud.note_problems(Some(&problems(&[("a", Cause::MachineStopped)])));
        tokio::time::advance(Duration::from_secs(15)).await;
        assert!(cloud.is_due());
    }

    #[tokio::test(start_paused = true)]
    async fn an_error_of_the_cloud_leaves_the_known_state() {
        let mut cloud = KnownCloud::default();
        let error = || Err(miette::miette!("no answer"));
        assert!(cloud.note_reading(error()).is_err(), "nothing is known");
        cloud.note_reading(Ok(Observed::default())).unwrap();
        cloud.note_reading(error()).unwrap();
        assert!(cloud.observed.is_some() && cloud.error.is_some());
        cloud.note_reading(Ok(Observed::default())).unwrap();
        assert_eq!(cloud.error, None);
    }
}
