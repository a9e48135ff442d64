//! Events of a run.
//!
//! The engine and the image builder report their progress only through events. The command line shows them as a live tree,
//! as lines or as JSON. A journal stores them for `mesostack timeline`.
//!
//! The JSON form is a documented interface (docs/reference/events.md). Additions keep the version [`SCHEMA`]; changes and removals
//! need a new one.

mod steps;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};

pub use self::steps::Steps;

/// Version of the JSON form.
pub const SCHEMA: u32 = 1;

/// The unique name of a step within a run, such as `start master-1`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Work(#[serde(deserialize_with = "name")] pub Arc<str>);

impl Work {
    /// Makes the name of a step.
    pub fn new(name: impl AsRef<str>) -> Self {
        Self(Arc::from(name.as_ref()))
    }
}

/// An event of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    /// The run started.
    RunStarted {
        #[serde(flatten)]
        run: RunInfo,
    },
    /// All steps of the run and their order. Some runs do not know their steps in advance.
    Graph {
        /// Concurrency groups, and how many steps of each can run at the same time. A group that is not listed has no limit.
        #[serde(rename = "lanes")]
        concurrency_groups: BTreeMap<String, usize>,
        steps: Vec<GraphStep>,
    },
    /// The expected duration of the run.
    Estimated {
        #[serde(with = "seconds")]
        takes: Duration,
        /// Number of earlier runs that the estimate uses. With 0, it uses only default durations.
        runs: usize,
    },
    /// A phase started, such as `image`, `infrastructure` or `nodes`. It has `steps` steps.
    PhaseStarted { phase: String, steps: usize },
    /// A phase succeeded.
    PhaseDone {
        phase: String,
        #[serde(with = "seconds")]
        took: Duration,
    },
    /// A step started.
    Started { phase: String, work: Work },
    /// A step waits, for example for a job, a port or a quorum. `node` is set if the step waits for several nodes.
    Waiting {
        work: Work,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        node: Option<String>,
        waits_for: String,
    },
    /// A node that a step waits for is ready.
    NodeReady { work: Work, node: String },
    /// A step started a job in the cloud.
    JobStarted { work: Work, command: String, job: String },
    /// A job ended. `error` is set if it failed.
    JobDone {
        work: Work,
        job: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        error: Option<String>,
    },
    /// A step has copied a part of its data, in bytes.
    Copied { work: Work, bytes: u64, total: u64 },
    /// A step succeeded. `detail` is a result such as an address or a version.
    Done {
        work: Work,
        detail: Option<String>,
        #[serde(with = "seconds")]
        took: Duration,
    },
    /// A step failed.
    Failed { work: Work, error: String },
    /// A line of output of a command on a machine.
    Output { work: Work, line: String },
    /// A warning for the user.
    Warning { message: String },
    /// The run is stopping. No step starts any more, and running steps get the time `grace` to end.
    Stopping {
        #[serde(default)]
        why: StopReason,
        running: Vec<Work>,
        #[serde(with = "seconds")]
        grace: Duration,
    },
    /// The run ended.
    RunEnded {
        outcome: Outcome,
        #[serde(with = "seconds")]
        took: Duration,
        /// Number of API calls, including polls of jobs.
        calls: u64,
    },
}

/// Description of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunInfo {
    /// The command: `apply`, `destroy`, `image build`.
    pub command: String,
    /// Name of the cluster in the file.
    pub cluster: String,
    /// Name or id of the zone in the file.
    pub zone: String,
    /// Host and port of the API.
    pub cloud: String,
    /// Version of mesostack.
    pub mesostack: String,
}

/// A step of a run that knows its steps in advance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GraphStep {
    /// Name of the step in all events.
    pub work: Work,
    /// Kind of the step: `deploy`, `start`, `set_up`. Steps of the same kind take about the same time.
    pub kind: String,
    /// Phase of the step.
    pub phase: String,
    /// Concurrency group of the step.
    #[serde(rename = "lane", default, skip_serializing_if = "Option::is_none")]
    pub concurrency_group: Option<String>,
    /// Node of the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// Earlier steps that must end first, by their index in the list.
    pub after: Vec<usize>,
    /// Number of repetitions within the step, if steps of its kind differ in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parts: Option<u32>,
}

/// The reason why a run is stopping.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StopReason {
    /// The user interrupted it, or the lease was lost.
    #[default]
    Interrupted,
    /// The deadline has passed.
    DeadlinePassed,
    /// A step failed, and no other step can succeed after that.
    Failed,
}

/// The result of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// All steps succeeded.
    Done,
    /// A step failed.
    Failed,
    /// The run was stopped.
    Interrupted,
    /// The deadline passed.
    DeadlinePassed,
}

/// Serializes durations as seconds with three decimals.
pub mod seconds {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(took: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64((took.as_secs_f64() * 1000.0).round() / 1000.0)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
        let seconds = f64::deserialize(deserializer)?;
        let whole = Duration::try_from_secs_f64(seconds).map_err(serde::de::Error::custom)?;
        // Rounding restores the written value: a millisecond is not a binary fraction.
        Ok(Duration::from_micros(((whole.as_nanos() + 500) / 1000) as u64))
    }
}

fn name<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Arc<str>, D::Error> {
    String::deserialize(deserializer).map(Arc::from)
}

/// Receives events. Implementations must not block.
pub trait Listener: Send + Sync + std::fmt::Debug {
    /// Handles an event.
    fn on_event(&self, event: Event);
}

/// Ignores all events.
#[derive(Clone, Copy, Debug, Default)]
pub struct NullListener;

impl Listener for NullListener {
    fn on_event(&self, _: Event) {}
}

/// Sends each event to two listeners.
#[derive(Clone, Debug)]
pub struct TeeListener(pub Arc<dyn Listener>, pub Arc<dyn Listener>);

impl Listener for TeeListener {
    fn on_event(&self, event: Event) {
        self.0.on_event(event.clone());
        self.1.on_event(event);
    }
}

/// Awaits `doing`, and reports every job that it starts in the cloud as part of the step `work`.
pub async fn report_jobs<F: Future>(listener: Arc<dyn Listener>, work: &Work, doing: F) -> F::Output {
    let work = work.clone();
    let report = move |happened: cloudstack::JobEvent<'_>| {
        listener.on_event(match happened {
            cloudstack::JobEvent::Started { command, job } => {
                Event::JobStarted { work: work.clone(), command: command.to_owned(), job: job.to_string() }
            }
            cloudstack::JobEvent::Ended { job, error } => Event::JobDone {
                work: work.clone(),
                job: job.to_string(),
                error: error.map(ToString::to_string),
            },
        });
    };
    cloudstack::observe_jobs(report, doing).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_written_event_is_parsed_back() {
        let events = [
            Event::RunStarted { run: RunInfo { command: "apply".into(), ..RunInfo::default() } },
            Event::Graph {
                concurrency_groups: BTreeMap::from([("machines".into(), 20)]),
                steps: vec![GraphStep {
                    work: Work::new("start master-1"),
                    kind: "start".into(),
                    phase: "infrastructure".into(),
                    concurrency_group: Some("machines".into()),
                    node: None,
                    after: vec![],
                    parts: None,
                }],
            },
            Event::Waiting { work: Work::new("x"), node: Some("master-1".into()), waits_for: "a job".into() },
            Event::Done { work: Work::new("x"), detail: None, took: Duration::from_millis(1_001) },
            Event::RunEnded { outcome: Outcome::Interrupted, took: Duration::from_millis(70_007), calls: 3 },
        ];
        for event in events {
            let line = serde_json::to_string(&event).unwrap();
            assert_eq!(serde_json::from_str::<Event>(&line).unwrap(), event, "{line}");
        }
    }
}
