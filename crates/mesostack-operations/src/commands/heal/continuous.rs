//! Watches the cluster, repairs it whenever a node breaks, and otherwise scales its agents.

use std::{sync::Arc, time::Duration};

use mesostack_cluster::{
    Desired,
    lease::LeaseError,
    scaling::{Decision, SizeChange},
};
use mesostack_config::Document;
use mesostack_messages::{UserError, wait::Waiter};
use miette::Result;
use tokio::time::Instant;

use super::{
    Healer, Next, WatcherReport, events::HealEvent, healer::Examination, lost_volumes::can_list_volumes,
    reports,
};
use crate::SimulatedMachines;

/// Interval between two readings.
const INTERVAL: Duration = Duration::from_secs(15);
/// Interval before a reading that can lead to a change of size.
const SHORT_INTERVAL: Duration = Duration::from_secs(5);
/// Longest pause after repeated failures.
const MAX_PAUSE: Duration = Duration::from_secs(10 * 60);

/// Returns the pause after a number of failures in a row.
fn pause(failures: u32) -> Duration {
    INTERVAL.saturating_mul(2_u32.saturating_pow(failures)).min(MAX_PAUSE)
}

/// The watcher's need for the present mesostack.toml.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FileNeed {
    None,
    /// A newer file can help, for example with a group that the last file lacks. A file that cannot be read is no error.
    Helpful,
    /// A change follows.
    Required,
}

impl FileNeed {
    fn for_repairs(next: &Next) -> Self {
        match next {
            Next::Repair(_) => Self::Required,
            Next::GivenUp(_) => Self::Helpful,
            Next::Wait(_) | Next::Nothing => Self::None,
        }
    }

    fn for_scaling(decision: &Decision) -> Self {
        match decision.change {
            Some(_) => Self::Required,
            None if decision.depends_on_file() => Self::Helpful,
            None => Self::None,
        }
    }
}

impl Healer<'_> {
    /// Runs until an interruption or the deadline. Errors of the cloud and lost connections only delay it.
    ///
    /// `read_file` is called before each repair and each change of size, since the file may have changed.
    ///
    /// # Errors
    /// The virtual machines are simulated, or the output cannot be written.
    pub async fn watch(&mut self, read_file: &dyn Fn() -> Result<Document>) -> Result<()> {
        let operation = self.operation.clone();
        let nodes = Arc::clone(&self.nodes);
        let recording = Box::pin(reports::record_times(&operation, &*nodes, self.reports()));
        tokio::select! {
            biased;
            ended = Box::pin(self.repeat_rounds(read_file)) => ended,
            never = recording => match never {},
        }
    }

    async fn repeat_rounds(&mut self, read_file: &dyn Fn() -> Result<Document>) -> Result<()> {
        let stop = self.operation.stop.clone();
        let until = self.operation.time_budget.run_deadline();
        let mut failures = 0;
        let mut shown = String::new();
        while !stop.is_cancelled() && until.is_none_or(|until| Instant::now() < until) {
            let interval = match self.round(&mut shown, read_file).await {
                Ok(interval) => {
                    failures = 0;
                    self.failure = None;
                    interval
                }
                Err(_) if stop.is_cancelled() => break,
                Err(error) if error.is::<SimulatedMachines>() => return Err(error),
                Err(error) => {
                    failures += 1;
                    HealEvent::Failed { error: &error.to_string() }.show(&self.operation)?;
                    self.report_failure(&error);
                    shown.clear();
                    self.scaling.forget_unneeded_agents();
                    pause(failures)
                }
            };
            if self.operation.pause(interval).await.is_err() {
                break;
            }
        }
        Ok(())
    }

    /// Publishes the result of a reading. A watcher that the cloud does not answer could make no repair.
    fn report(&self, examined: Result<&Examination, &miette::Report>) {
        let of_cloud = self.cloud.error().map(|error| format!("the watcher cannot ask the cloud: {error}"));
        let report = match examined {
            Ok(Examination { finding, next }) => WatcherReport {
                masters: if of_cloud.is_none() { finding.masters.clone() } else { Vec::new() },
                problem: of_cloud.or(reports::problem_of(&finding.status, next)).or(self.failure.clone()),
            },
            Err(error) => WatcherReport {
                problem: Some(format!("the watcher cannot read the cluster: {error}")),
                masters: Vec::new(),
            },
        };
        if !self.operation.stop.is_cancelled() {
            self.reports.send_replace(Some(report));
        }
    }

    /// Publishes the error of a round. Another run with the lease is no problem of the cluster.
    fn report_failure(&mut self, error: &miette::Report) {
        if !error.downcast_ref::<LeaseError>().is_some_and(LeaseError::is_held) {
            self.failure = Some(format!("the watcher has failed, and tries again: {error}"));
            self.reports
                .send_modify(|report| report.get_or_insert_default().problem.clone_from(&self.failure));
        }
    }

    /// Reads the file again, if it is needed.
    fn update_file(&mut self, need: FileNeed, read_file: &dyn Fn() -> Result<Document>) -> Result<()> {
        if need == FileNeed::None {
            return Ok(());
        }
        let Document { spec, source, .. } = match read_file().and_then(|read| self.check_same_cluster(read)) {
            Err(_) if need == FileNeed::Helpful => return Ok(()),
            read => read?,
        };
        self.operation.desired = Desired::of(&spec, self.operation.desired.key().cloned());
        self.operation.source = source;
        Ok(())
    }

    /// Refuses a file that now describes another cluster than the watched one.
    fn check_same_cluster(&self, read: Document) -> Result<Document> {
        let watched = self.operation.desired.spec();
        let is_same = watched.cluster.name == read.spec.cluster.name
            && watched.cloud.api_url == read.spec.cloud.api_url
            && watched.cloud.credentials == read.spec.cloud.credentials
            && watched.cloud.project == read.spec.cloud.project
            && watched.cloud.zone == read.spec.cloud.zone;
        if is_same {
            return Ok(read);
        }
        let message = format!(
            "the file no longer describes the watched cluster {} with its cloud, zone and source of API keys",
            watched.cluster.name
        );
        Err(UserError::new(message, "put that cluster's file back, or start the watcher again").into())
    }

    /// Reads the health of the cluster, and makes the next repair. Shows a state only if it differs from the one before.
    ///
    /// Returns the time until the next reading.
    async fn round(
        &mut self,
        shown: &mut String,
        read_file: &dyn Fn() -> Result<Document>,
    ) -> Result<Duration> {
        let examined = self.examine().await;
        self.report(examined.as_ref());
        let Examination { finding, next } = examined?;
        self.update_file(FileNeed::for_repairs(&next), read_file)?;

        let event = match &next {
            Next::Repair(repair) => {
                shown.clear();
                self.operation.fetch_missing_certificates().await?;
                if can_list_volumes(&finding.status) {
                    self.show_lost_volumes().await?;
                }
                self.repair(repair).await.map_err(|failed| failed.error)?;
                return Ok(INTERVAL);
            }
            Next::Wait(reason) => HealEvent::Waiting { reason },
            Next::GivenUp(nodes) => HealEvent::GivenUp { nodes },
            Next::Nothing if finding.status.is_stopped() => {
                HealEvent::Waiting { reason: "the cluster was stopped on purpose" }
            }
            Next::Nothing if finding.status.healthy => HealEvent::Healthy,
            Next::Nothing if finding.status.exiting_services().next().is_some() => HealEvent::Waiting {
                reason: "a service keeps exiting; `mesostack status` has the cause and the next step",
            },
            Next::Nothing => HealEvent::Waiting { reason: "the problems that are left need no repair" },
        };
        let state = format!("{event:?}");
        let is_new = *shown != state;
        if is_new {
            event.show(&self.operation)?;
            *shown = state;
        }
        let has_recovered = is_new && matches!(event, HealEvent::Healthy);
        let is_due = self.volumes_due.is_some_and(|due| due <= Instant::now());
        if has_recovered || is_due && can_list_volumes(&finding.status) {
            self.show_lost_volumes().await?;
        }
        // A repair can bring room back. A node that is given up must not end the scaling, although its repair is tried again and again.
        if let Next::Wait(_) = next {
            self.scaling.forget_unneeded_agents();
            return Ok(INTERVAL);
        }
        let decision = self.watch_size().await?;
        self.update_file(FileNeed::for_scaling(&decision), read_file)?;
        if decision.change.is_some() {
            let changed = Box::pin(self.change_size()).await;
            if let Some(SizeChange::Remove(_)) = decision.change {
                self.scaling.note_removal(&changed);
            }
            changed?;
        }
        Ok(if decision.change.is_some() || decision.is_early { SHORT_INTERVAL } else { INTERVAL })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_with_the_failures() {
        assert_eq!([0, 1, 2, 3].map(|failures| pause(failures).as_secs()), [15, 30, 60, 120]);
        assert_eq!([7, u32::MAX].map(pause), [MAX_PAUSE; 2]);
    }
}
