//! Estimates the duration of a run from its graph and the durations of earlier steps.
//!
//! The steps are scheduled in the order of the plan: each starts when its dependencies have ended and its concurrency group has
//! a free slot. The order is fixed, so that a longer step never makes the whole run shorter.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, BinaryHeap},
    fmt,
    time::Duration,
};

use mesostack_cluster as cluster;
use mesostack_image as image;
use mesostack_messages::events::{GraphStep, Outcome};
use serde::Serialize;

use super::recorded_run::{RecordedRun, StepEnd};

/// The remaining part of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepRemaining {
    /// The step has ended.
    Nothing,
    /// The step is running, and needs this time.
    Running(Duration),
    /// The step has not started, and needs this time.
    All(Duration),
}

/// Returns the time until every step has ended.
pub fn remaining_time(
    steps: &[GraphStep],
    groups: &BTreeMap<String, usize>,
    left: impl Fn(usize) -> StepRemaining,
) -> Duration {
    let mut slots = Slots::of(steps, groups);
    let mut ends = vec![Duration::ZERO; steps.len()];
    // Running steps have their slots already.
    for (at, step) in steps.iter().enumerate() {
        if let StepRemaining::Running(rest) = left(at) {
            ends[at] = slots.schedule(step, Duration::ZERO, rest);
        }
    }
    for (at, step) in steps.iter().enumerate() {
        if let StepRemaining::All(takes) = left(at) {
            let before = step.after.iter().filter_map(|before| ends.get(*before)).max();
            ends[at] = slots.schedule(step, before.copied().unwrap_or_default(), takes);
        }
    }
    ends.into_iter().max().unwrap_or_default()
}

/// The times at which the slots of each concurrency group become free.
struct Slots<'a>(BTreeMap<&'a str, BinaryHeap<Reverse<Duration>>>);

impl<'a> Slots<'a> {
    fn of(steps: &[GraphStep], groups: &'a BTreeMap<String, usize>) -> Self {
        let free =
            |width: &usize| (0..(*width).clamp(1, steps.len().max(1))).map(|_| Reverse(Duration::ZERO));
        Self(groups.iter().map(|(group, width)| (group.as_str(), free(width).collect())).collect())
    }

    /// Schedules a step in the slot that becomes free first. Returns the end of the step.
    fn schedule(&mut self, step: &GraphStep, ready: Duration, takes: Duration) -> Duration {
        let Some(group) = step.concurrency_group.as_deref().and_then(|group| self.0.get_mut(group)) else {
            return ready.saturating_add(takes);
        };
        let free = group.pop().map_or(Duration::ZERO, |Reverse(free)| free);
        let end = ready.max(free).saturating_add(takes);
        group.push(Reverse(end));
        end
    }
}

/// The kind of steps that repeat an action: they change the masters one after another.
const REPEATED_KIND: &str = "roll_out";

/// Typical duration of other steps: an API call and a short job.
const SHORT_STEP: Duration = Duration::from_millis(300);

/// Durations of steps, by kind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StepDurations {
    known: BTreeMap<String, Duration>,
    runs: usize,
}

impl StepDurations {
    /// Returns the median duration of each kind of step in earlier runs in the same cloud and zone.
    pub fn of<'a>(records: impl IntoIterator<Item = &'a RecordedRun>, cloud: &str, zone: &str) -> Self {
        let mut seen: BTreeMap<String, Vec<Duration>> = BTreeMap::new();
        let mut runs = 0;
        for record in records {
            if record.run.cloud != cloud || record.run.zone != zone {
                continue;
            }
            // The successful steps of a stopped run count too.
            let mut has_durations = false;
            for (at, step) in record.steps.iter().enumerate() {
                if let StepEnd::Done(_) = step.end
                    && let Some(took) = record.duration_of(at)
                {
                    // Journals of earlier versions lack the number of repetitions.
                    if step.parts.is_none() && step.kind == REPEATED_KIND {
                        continue;
                    }
                    let repetitions = step.parts.unwrap_or(1).max(1);
                    seen.entry(step.kind.clone()).or_default().push(took / repetitions);
                    has_durations = true;
                }
            }
            let ended = record.ended.is_some_and(|ended| ended.outcome == Outcome::Done);
            if has_durations && ended {
                runs += 1;
            }
        }
        let middle = |mut took: Vec<Duration>| {
            took.sort_unstable();
            took[took.len() / 2]
        };
        Self { known: seen.into_iter().map(|(kind, took)| (kind, middle(took))).collect(), runs }
    }

    /// Returns the duration of a step of this kind, or of one repetition in it.
    pub fn of_kind(&self, kind: &str) -> Duration {
        let typical = || cluster::typical_duration(kind).or_else(|| image::typical_duration(kind));
        self.known.get(kind).copied().or_else(typical).unwrap_or(SHORT_STEP)
    }

    /// Estimates the duration of a run.
    pub fn estimate(&self, steps: &[GraphStep], groups: &BTreeMap<String, usize>) -> Estimate {
        let takes = remaining_time(steps, groups, |at| {
            StepRemaining::All(self.of_kind(&steps[at].kind) * steps[at].parts.unwrap_or(1))
        });
        let kinds: BTreeSet<&str> = steps.iter().map(|step| &*step.kind).collect();
        let known = kinds.iter().filter(|kind| self.known.contains_key(**kind)).count();
        let runs = if known == 0 { 0 } else { self.runs.max(1) };
        Estimate { takes, runs, partly: runs > 0 && known < kinds.len() }
    }
}

/// The expected duration of a run, and its basis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Estimate {
    /// Expected duration.
    #[serde(rename = "seconds", with = "mesostack_messages::events::seconds")]
    pub takes: Duration,
    /// Number of earlier runs behind the estimate. With 0, it uses only default durations.
    pub runs: usize,
    /// True if some kinds of steps were in none of the runs. They have default durations.
    pub partly: bool,
}

impl fmt::Display for Estimate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "about {}, from ", RoughDuration(self.takes))?;
        match self.runs {
            0 => f.write_str("default durations, since no earlier run is recorded"),
            1 => f.write_str("an earlier run"),
            runs => write!(f, "{runs} earlier runs"),
        }?;
        if self.partly { f.write_str(" and default durations for new kinds of steps") } else { Ok(()) }
    }
}

/// Formats a duration roughly: `3 s`, `40 s`, `3 min`, `2.0 h`.
#[derive(Clone, Copy, Debug)]
pub struct RoughDuration(pub Duration);

impl fmt::Display for RoughDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0.as_secs_f64();
        match seconds {
            ..10.0 => write!(f, "{:.0} s", seconds.ceil().max(1.0)),
            ..90.0 => write!(f, "{:.0} s", (seconds / 5.0).round() * 5.0),
            ..5400.0 => write!(f, "{:.0} min", seconds / 60.0),
            _ => write!(f, "{:.1} h", seconds / 3600.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use mesostack_messages::events::Work;
    use proptest::prelude::*;

    use super::*;
    use crate::critical::tests::{record, step};

    fn graph_step(at: usize, group: Option<&str>, after: Vec<usize>) -> GraphStep {
        GraphStep {
            work: Work::new(format!("step {at}")),
            kind: "start".into(),
            phase: "infrastructure".into(),
            concurrency_group: group.map(str::to_owned),
            node: None,
            after,
            parts: None,
        }
    }

    fn graph() -> impl Strategy<Value = (Vec<GraphStep>, Vec<Duration>, BTreeMap<String, usize>)> {
        let edges = prop::collection::vec(any::<prop::sample::Index>(), 0..3);
        let one = (0u64..1000, 0usize..3, edges);
        (prop::collection::vec(one, 1..40), 1usize..4).prop_map(|(steps, width)| {
            let takes = steps.iter().map(|(takes, ..)| Duration::from_millis(*takes)).collect();
            let steps = steps.into_iter().enumerate().map(|(at, (_, group, edges))| {
                let after = edges.into_iter().filter(|_| at > 0).map(|edge| edge.index(at)).collect();
                graph_step(at, [None, Some("one"), Some("some")][group], after)
            });
            let groups = BTreeMap::from([("one".to_owned(), 1), ("some".to_owned(), width)]);
            (steps.collect(), takes, groups)
        })
    }

    proptest! {
        #[test]
        fn the_estimate_respects_dependencies_and_group_limits((steps, takes, groups) in graph()) {
            let whole = remaining_time(&steps, &groups, |at| StepRemaining::All(takes[at]));
            let mut chains = vec![Duration::ZERO; steps.len()];
            for (at, step) in steps.iter().enumerate() {
                let before = step.after.iter().map(|before| chains[*before]).max().unwrap_or_default();
                chains[at] = before + takes[at];
            }
            prop_assert!(whole >= *chains.iter().max().unwrap());
            for (group, width) in &groups {
                let in_group = steps.iter().zip(&takes).filter(|(step, _)| step.concurrency_group.as_ref() == Some(group));
                let sum: Duration = in_group.map(|(_, takes)| *takes).sum();
                prop_assert!(whole >= sum / u32::try_from(*width).unwrap());
            }
            prop_assert!(whole <= takes.iter().sum::<Duration>());
        }

        #[test]
        fn a_longer_step_never_makes_the_estimate_shorter(
            (steps, takes, groups) in graph(),
            which in any::<prop::sample::Index>(),
            more in 0u64..1000,
        ) {
            let which = which.index(steps.len());
            let mut longer = takes.clone();
            longer[which] += Duration::from_millis(more);
            let before = remaining_time(&steps, &groups, |at| StepRemaining::All(takes[at]));
            prop_assert!(remaining_time(&steps, &groups, |at| StepRemaining::All(longer[at])) >= before);
        }

        #[test]
        fn progress_never_makes_the_estimate_longer((steps, takes, groups) in graph()) {
            let all = remaining_time(&steps, &groups, |at| StepRemaining::All(takes[at]));
            prop_assert_eq!(remaining_time(&steps, &groups, |_| StepRemaining::Nothing), Duration::ZERO);
            let first = |at: usize| if at == 0 { StepRemaining::Running(takes[0] / 2) } else { StepRemaining::All(takes[at]) };
            prop_assert!(remaining_time(&steps, &groups, first) <= all);
        }
    }

    fn earlier(took: u64) -> RecordedRun {
        let mut record = record(vec![step("start", None, &[], 0, Some(took))]);
        record.ended = Some(crate::Ended { outcome: Outcome::Done, calls: 1 });
        record.run.zone = "here".into();
        record
    }

    #[test]
    fn durations_are_medians_of_earlier_runs_or_defaults() {
        let records = [earlier(9000), earlier(8000), earlier(70_000)];
        let steps = [graph_step(0, None, vec![])];
        let here = StepDurations::of(&records, "", "here").estimate(&steps, &BTreeMap::new());
        assert_eq!(here.to_string(), "about 9 s, from 3 earlier runs");
        let elsewhere = StepDurations::of(&records, "", "there").estimate(&steps, &BTreeMap::new());
        assert_eq!(
            elsewhere.to_string(),
            "about 30 s, from default durations, since no earlier run is recorded"
        );
        let mut steps = steps.to_vec();
        steps.push(GraphStep { kind: "set_up".into(), ..graph_step(1, None, vec![0]) });
        let partly = StepDurations::of(&records[..1], "", "here").estimate(&steps, &BTreeMap::new());
        assert_eq!(
            partly.to_string(),
            "about 30 s, from an earlier run and default durations for new kinds of steps"
        );
    }

    #[test]
    fn repeated_steps_take_the_time_of_all_repetitions() {
        let repeated = |parts| GraphStep { kind: REPEATED_KIND.into(), parts, ..graph_step(0, None, vec![]) };
        let takes = |figures: &StepDurations, parts| {
            figures.estimate(&[repeated(parts)], &BTreeMap::new()).takes.as_secs()
        };
        assert_eq!(
            takes(&StepDurations::default(), Some(12)),
            12 * takes(&StepDurations::default(), Some(1))
        );
        let mut earlier = earlier(50_000);
        earlier.steps[0].kind = REPEATED_KIND.into();
        earlier.steps[0].parts = Some(10);
        assert_eq!(takes(&StepDurations::of([&earlier], "", "here"), Some(3)), 15);
        earlier.steps[0].parts = None;
        assert_eq!(
            StepDurations::of([&earlier], "", "here").of_kind(REPEATED_KIND),
            StepDurations::default().of_kind(REPEATED_KIND)
        );
    }

    #[test]
    fn rough_durations_are_rounded() {
        let cases = [(200, "1 s"), (7400, "8 s"), (38_000, "40 s"), (125_000, "2 min"), (7_000_000, "1.9 h")];
        for (millis, expected) in cases {
            assert_eq!(RoughDuration(Duration::from_millis(millis)).to_string(), expected);
        }
    }
}
