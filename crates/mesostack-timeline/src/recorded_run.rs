//! Reads a run from its journal.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use jiff::Timestamp;
use mesostack_messages::{
    events,
    events::{Event, Outcome, SCHEMA, Work, seconds},
};
use serde::{Deserialize, Serialize};

/// A run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RecordedRun {
    /// Command, cluster and cloud of the run.
    pub run: events::RunInfo,
    /// Start of the run.
    pub started_at: Option<Timestamp>,
    /// Steps: first the ones of the plan in their order, then others.
    pub steps: Vec<Step>,
    /// Concurrency groups with their limits.
    pub concurrency_groups: BTreeMap<String, usize>,
    /// Result of the run. `None` if it is still running or was killed.
    pub ended: Option<Ended>,
    /// Time from the start to the last event.
    pub duration: Duration,
}

/// The result of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Ended {
    /// Outcome.
    pub outcome: Outcome,
    /// Number of API calls.
    pub calls: u64,
}

/// A step.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Step {
    /// Name.
    pub name: String,
    /// Kind.
    pub kind: String,
    /// Phase.
    pub phase: String,
    /// Concurrency group.
    pub concurrency_group: Option<String>,
    /// Node.
    pub node: Option<String>,
    /// Earlier steps that had to end first, by index.
    pub after: Vec<usize>,
    /// Number of repetitions within the step, if steps of its kind differ in it.
    pub parts: Option<u32>,
    /// Time from the start of the run to the start of the step.
    pub started: Option<Duration>,
    /// Time from the start of the run to the end of the step.
    pub ended: Option<Duration>,
    /// Result.
    pub end: StepEnd,
    /// Waits, one after another. Waits for different nodes can overlap.
    pub waits: Vec<Wait>,
    /// Jobs in the cloud.
    pub jobs: Vec<Job>,
    /// Time at which each node became ready.
    pub ready: Vec<(String, Duration)>,
}

/// The result of a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum StepEnd {
    /// The step did not start, or its end is not in the journal.
    #[default]
    Unknown,
    /// Success, with the detail of the event.
    Done(Option<String>),
    /// Failure, with the error.
    Failed(String),
}

/// A wait within a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    /// Node, if the step waited for several nodes.
    pub node: Option<String>,
    /// Reason of the wait.
    pub waits_for: String,
    /// From when.
    pub from: Duration,
    /// Until when.
    pub to: Duration,
}

/// A job in the cloud.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Job {
    /// API command.
    pub command: String,
    /// Id of the job.
    pub id: String,
    /// From when.
    pub from: Duration,
    /// End. If the journal does not have it, the end of the step.
    pub to: Duration,
    /// Error of a failed job.
    pub error: Option<String>,
}

/// A line of a journal.
#[derive(Deserialize)]
struct Line {
    v: u32,
    #[serde(with = "seconds")]
    t: Duration,
    at: Option<Timestamp>,
    #[serde(flatten)]
    event: Event,
}

impl RecordedRun {
    /// Reads a journal. Returns `None` if no line can be read.
    ///
    /// Unreadable lines are skipped: the last one can be incomplete, and others can come from a later version.
    pub fn read(journal: &str) -> Option<Self> {
        let lines = journal.lines().filter_map(|line| serde_json::from_str::<Line>(line).ok());
        let mut reading = RecordBuilder::default();
        for line in lines.filter(|line| line.v == SCHEMA) {
            reading.take(line);
        }
        if reading.has_lines { Some(reading.finish()) } else { None }
    }

    /// Returns the duration of a step that has ended.
    pub(crate) fn duration_of(&self, step: usize) -> Option<Duration> {
        let step = self.steps.get(step)?;
        step.ended?.checked_sub(step.started?)
    }

    /// Returns the end of a step. If it is unknown, returns the end of the run.
    pub fn end_of(&self, step: &Step) -> Duration {
        step.ended.unwrap_or(self.duration)
    }

    /// Returns the number of jobs of all steps.
    pub fn jobs(&self) -> usize {
        self.steps.iter().map(|step| step.jobs.len()).sum()
    }
}

#[derive(Default)]
struct RecordBuilder {
    has_lines: bool,
    record: RecordedRun,
    places: HashMap<Work, usize>,
}

impl RecordBuilder {
    fn take(&mut self, Line { t, at, event, .. }: Line) {
        self.has_lines = true;
        // Times in a damaged journal must not decrease.
        let t = t.max(self.record.duration);
        self.record.duration = t;
        if self.record.started_at.is_none() {
            let since = jiff::SignedDuration::try_from(t).unwrap_or_default();
            self.record.started_at = at.and_then(|at| at.saturating_sub(since).ok());
        }
        match event {
            Event::RunStarted { run } => self.record.run = run,
            Event::Graph { concurrency_groups, steps } => self.add_planned_steps(concurrency_groups, steps),
            Event::Started { phase, work } => {
                let step = self.step(&work);
                step.phase = phase;
                step.started.get_or_insert(t);
            }
            Event::Waiting { work, node, waits_for } => {
                let step = self.step(&work);
                end_wait(step, &node, t);
                step.waits.push(Wait { node, waits_for, from: t, to: Duration::MAX });
            }
            Event::NodeReady { work, node } => {
                let step = self.step(&work);
                end_wait(step, &Some(node.clone()), t);
                step.ready.push((node, t));
            }
            Event::JobStarted { work, command, job } => {
                self.step(&work).jobs.push(Job { command, id: job, from: t, to: Duration::MAX, error: None });
            }
            Event::JobDone { work, job, error } => {
                let mut jobs = self.step(&work).jobs.iter_mut();
                if let Some(started) = jobs.find(|started| started.id == job) {
                    started.to = t;
                    started.error = error;
                }
            }
            Event::Done { work, detail, .. } => self.end(&work, t, StepEnd::Done(detail)),
            Event::Failed { work, error } => self.end(&work, t, StepEnd::Failed(error)),
            Event::RunEnded { outcome, calls, .. } => self.record.ended = Some(Ended { outcome, calls }),
            _ => {}
        }
    }

    fn add_planned_steps(&mut self, groups: BTreeMap<String, usize>, steps: Vec<events::GraphStep>) {
        self.record.concurrency_groups.extend(groups);
        let first = self.record.steps.len();
        let count = steps.len();
        for (at, planned) in steps.into_iter().enumerate() {
            let step = self.step(&planned.work);
            step.kind = planned.kind;
            step.phase = planned.phase;
            step.concurrency_group = planned.concurrency_group;
            step.node = planned.node;
            step.parts = planned.parts;
            let earlier = planned.after.into_iter().filter(|before| *before < at.min(count));
            step.after = earlier.map(|before| first + before).collect();
        }
    }

    fn end(&mut self, work: &Work, t: Duration, end: StepEnd) {
        let step = self.step(work);
        step.started.get_or_insert(t);
        step.ended = Some(t);
        step.end = end;
    }

    fn step(&mut self, work: &Work) -> &mut Step {
        let steps = &mut self.record.steps;
        let at = *self.places.entry(work.clone()).or_insert_with(|| {
            steps.push(Step {
                name: work.0.to_string(),
                kind: work.0.replace(' ', "_").to_lowercase(),
                ..Step::default()
            });
            steps.len() - 1
        });
        &mut steps[at]
    }

    fn finish(mut self) -> RecordedRun {
        let end = self.record.duration;
        for step in &mut self.record.steps {
            let end = step.ended.unwrap_or(end);
            for wait in &mut step.waits {
                wait.to = wait.to.min(end).max(wait.from);
            }
            for job in &mut step.jobs {
                job.to = job.to.min(end).max(job.from);
            }
        }
        self.record
    }
}

fn end_wait(step: &mut Step, node: &Option<String>, t: Duration) {
    for wait in &mut step.waits {
        if wait.to == Duration::MAX && wait.node == *node {
            wait.to = t;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const JOURNAL: &str = concat!(
        r#"{"v":1,"t":0.0,"at":"2026-11-25T04:00:00.000Z","event":"run_started","command":"apply","cluster":"mesos","zone":"z","cloud":"c:1","mesostack":"0.1.0"}"#,
        "\n",
        r#"{"v":1,"t":0.0,"event":"graph","lanes":{"machines":2},"steps":[{"work":"a","kind":"deploy","phase":"infrastructure","lane":"machines","after":[]},{"work":"b","kind":"start","phase":"infrastructure","after":[0]}]}"#,
        "\n",
        r#"{"v":1,"t":0.1,"event":"started","phase":"infrastructure","work":"a"}"#,
        "\n",
        r#"{"v":1,"t":0.2,"event":"job_started","work":"a","command":"deployVirtualMachine","job":"j"}"#,
        "\n",
        r#"{"v":1,"t":0.7,"event":"job_done","work":"a","job":"j"}"#,
        "\n",
        r#"{"v":1,"t":0.9,"event":"done","work":"a","detail":"10.0.0.1","took":0.8}"#,
        "\n",
        r#"{"v":1,"t":0.9,"event":"started","phase":"infrastructure","work":"b"}"#,
        "\n",
        r#"{"v":1,"t":1.0,"event":"waiting","work":"b","waits_for":"the router"}"#,
        "\n",
        r#"{"v":1,"t":2.5,"event":"of the future","work":"b"}"#,
        "\n",
        r#"{"v":1,"t":3.0,"event":"waiting","work":"b","waits_for":"the machine"}"#,
        "\n",
        r#"{"v":1,"t":4.0,"event":"don"#,
    );

    #[test]
    fn the_journal_of_a_killed_run_is_readable() {
        let record = RecordedRun::read(JOURNAL).unwrap();
        assert_eq!(record.ended, None);
        assert_eq!(record.duration, Duration::from_secs(3));
        assert_eq!(record.started_at.unwrap().to_string(), "2026-11-25T04:00:00Z");
        let [a, b] = &record.steps[..] else { panic!("{record:?}") };
        assert_eq!(record.duration_of(0), Some(Duration::from_millis(800)));
        assert_eq!(a.jobs[0].to, Duration::from_millis(700));
        assert_eq!((b.ended, &b.end, &b.after[..]), (None, &StepEnd::Unknown, &[0][..]));
        let waits: Vec<_> = b.waits.iter().map(|wait| (&*wait.waits_for, wait.from, wait.to)).collect();
        let second = Duration::from_secs;
        assert_eq!(waits, [("the router", second(1), second(3)), ("the machine", second(3), second(3))]);
    }

    #[test]
    fn empty_journals_and_other_versions_are_rejected() {
        assert_eq!(RecordedRun::read(""), None);
        assert_eq!(RecordedRun::read(&JOURNAL.replace("\"v\":1", "\"v\":2")), None);
    }
}
