//! Summary of a run: its duration, its critical path, the durations by kind of step.

use std::{collections::BTreeMap, time::Duration};

use jiff::Timestamp;
use mesostack_messages::events::{RunInfo, seconds};
use serde::Serialize;

use super::{
    critical::{PathReason, critical_path, path_duration},
    recorded_run::{Ended, RecordedRun, StepEnd},
};

/// The summary of a run.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Summary {
    /// Command, cluster and cloud of the run.
    #[serde(flatten)]
    pub run: RunInfo,
    /// Start.
    #[serde(rename = "began")]
    pub started_at: Option<Timestamp>,
    /// Result of the run. `None` if it is still running or was killed.
    pub ended: Option<Ended>,
    /// Duration.
    #[serde(with = "seconds")]
    pub took: Duration,
    /// Number of steps, including those that did not start.
    pub steps: usize,
    /// Number of successful steps.
    pub done: usize,
    /// Number of jobs in the cloud.
    pub jobs: usize,
    /// Sum of the durations of the steps on the critical path.
    #[serde(with = "seconds")]
    pub critical: Duration,
    /// Critical path.
    pub path: Vec<OnPath>,
    /// Kinds of steps, the one with the longest step first.
    pub kinds: Vec<Kind>,
    /// Failed steps with their errors.
    pub failed: Vec<(String, String)>,
    /// Steps that started and have no end in the journal.
    pub unknown: Vec<String>,
}

/// A step on the critical path.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct OnPath {
    /// Name of the step.
    pub work: String,
    /// Reason why the step did not start earlier.
    #[serde(rename = "why")]
    pub reason: PathReason,
    /// Start.
    #[serde(with = "seconds")]
    pub from: Duration,
    /// Duration.
    #[serde(with = "seconds")]
    pub took: Duration,
    /// The longest job or wait of the step.
    pub spent_on: Option<String>,
}

/// The steps of one kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Kind {
    /// Kind.
    pub kind: String,
    /// Number of successful steps.
    pub count: usize,
    /// Median duration.
    #[serde(with = "seconds")]
    pub middle: Duration,
    /// Longest duration.
    #[serde(with = "seconds")]
    pub longest: Duration,
    /// Name of the step with the longest duration.
    pub longest_work: String,
}

impl Summary {
    /// Summarizes a record.
    pub fn of(record: &RecordedRun) -> Self {
        let path = critical_path(record);
        let done = record.steps.iter().filter(|step| matches!(step.end, StepEnd::Done(_))).count();
        let failed = record.steps.iter().filter_map(|step| match &step.end {
            StepEnd::Failed(error) => Some((step.name.clone(), error.clone())),
            _ => None,
        });
        let unknown = record.steps.iter().filter(|step| step.started.is_some() && step.ended.is_none());
        Self {
            run: record.run.clone(),
            started_at: record.started_at,
            ended: record.ended,
            took: record.duration,
            steps: record.steps.len(),
            done,
            jobs: record.jobs(),
            critical: path_duration(record, &path),
            path: path
                .iter()
                .map(|link| {
                    let step = &record.steps[link.step];
                    let from = step.started.unwrap_or_default();
                    OnPath {
                        work: step.name.clone(),
                        reason: link.reason,
                        from,
                        took: record.end_of(step).saturating_sub(from),
                        spent_on: spent_on(step),
                    }
                })
                .collect(),
            kinds: kinds(record),
            failed: failed.collect(),
            unknown: unknown.map(|step| step.name.clone()).collect(),
        }
    }
}

/// Returns the longest job or wait of a step.
fn spent_on(step: &super::Step) -> Option<String> {
    let jobs = step.jobs.iter().map(|job| (job.to.saturating_sub(job.from), job.command.clone()));
    let waits = step.waits.iter().map(|wait| {
        let node = wait.node.as_ref().map(|node| format!("{node}: ")).unwrap_or_default();
        (wait.to.saturating_sub(wait.from), format!("{node}{}", wait.waits_for))
    });
    jobs.chain(waits).max_by_key(|(took, _)| *took).map(|(_, what)| what)
}

fn kinds(record: &RecordedRun) -> Vec<Kind> {
    let mut kinds: BTreeMap<&str, Vec<(Duration, &str)>> = BTreeMap::new();
    for (at, step) in record.steps.iter().enumerate() {
        if let StepEnd::Done(_) = step.end
            && let Some(took) = record.duration_of(at)
        {
            kinds.entry(&step.kind).or_default().push((took, &step.name));
        }
    }
    let mut kinds: Vec<_> = kinds
        .into_iter()
        .filter_map(|(kind, mut took)| {
            took.sort_unstable();
            let (longest, longest_work) = *took.last()?;
            Some(Kind {
                kind: kind.to_owned(),
                count: took.len(),
                middle: took[took.len() / 2].0,
                longest,
                longest_work: longest_work.to_owned(),
            })
        })
        .collect();
    kinds.sort_by_key(|kind| std::cmp::Reverse(kind.longest));
    kinds
}
