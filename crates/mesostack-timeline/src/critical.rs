//! The critical path: the chain of steps that determined the duration of a run.
//!
//! The search starts at the step that ended last and goes back. The step before is the last one to end of those that the step
//! depends on. If a slot of its concurrency group became free even later, it is the step that used this slot.

use std::{collections::BTreeMap, time::Duration};

use serde::Serialize;

use super::recorded_run::{RecordedRun, Step};

/// A step of the path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct PathStep {
    /// Index of the step in the record.
    pub step: usize,
    /// Reason why the step did not start earlier.
    #[serde(rename = "why")]
    pub reason: PathReason,
}

/// The reason why a step did not start earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum PathReason {
    /// No reason: this is the first step of the path.
    First,
    /// Dependency on the step before.
    #[serde(rename = "needs")]
    Dependency,
    /// Concurrency group: the step before used the slot.
    #[serde(rename = "lane")]
    ConcurrencyGroup,
}

/// Returns the critical path, by time.
pub(crate) fn critical_path(record: &RecordedRun) -> Vec<PathStep> {
    let groups = ConcurrencyGroups::of(record);
    let has_started = |(_, step): &(usize, &Step)| step.started.is_some();
    let last =
        record.steps.iter().enumerate().filter(has_started).max_by_key(|(_, step)| record.end_of(step));
    let Some((mut at, _)) = last else { return Vec::new() };
    let mut path = Vec::new();
    while let Some(Previous { index: before, reason }) = previous(record, &groups, at) {
        path.push(PathStep { step: at, reason });
        at = before;
    }
    path.push(PathStep { step: at, reason: PathReason::First });
    path.reverse();
    path
}

/// Returns the sum of the durations of the path's steps. It is at most the duration of the run.
pub(crate) fn path_duration(record: &RecordedRun, path: &[PathStep]) -> Duration {
    let steps = path.iter().filter_map(|link| record.steps.get(link.step));
    steps.filter_map(|step| record.end_of(step).checked_sub(step.started?)).sum()
}

/// The step before another step on the path.
struct Previous {
    index: usize,
    /// The reason why the other step has waited.
    reason: PathReason,
}

/// A step that has ended. Values are ordered by that time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct EndedStep {
    ended: Duration,
    index: usize,
}

/// Returns the step before `index` on the path, and the reason why `index` waited for it.
fn previous(record: &RecordedRun, groups: &ConcurrencyGroups<'_>, index: usize) -> Option<Previous> {
    let step = &record.steps[index];
    let started = step.started?;
    let ended_before = |earlier: usize| {
        let before = &record.steps[earlier];
        let is_earlier = (before.started?, earlier) < (started, index);
        let ended = before.ended?;
        (is_earlier && ended <= started).then_some(EndedStep { ended, index: earlier })
    };
    let dependency = step.after.iter().copied().filter_map(ended_before).max();
    if let Some(in_group) = groups.last_ended_before(step, started).and_then(ended_before)
        && dependency.is_none_or(|dependency| in_group.ended > dependency.ended)
    {
        return Some(Previous { index: in_group.index, reason: PathReason::ConcurrencyGroup });
    }
    Some(Previous { index: dependency?.index, reason: PathReason::Dependency })
}

/// The steps of each concurrency group that reached its limit, by end.
struct ConcurrencyGroups<'a>(BTreeMap<&'a str, Vec<EndedStep>>);

impl<'a> ConcurrencyGroups<'a> {
    fn of(record: &'a RecordedRun) -> Self {
        let mut groups: BTreeMap<&str, Vec<_>> = BTreeMap::new();
        for (at, step) in record.steps.iter().enumerate() {
            if step.started.is_some()
                && let Some(ended) = step.ended
                && let Some(group) = &step.concurrency_group
            {
                groups.entry(group).or_default().push(EndedStep { ended, index: at });
            }
        }
        groups.retain(|group, steps| {
            record.concurrency_groups.get(*group).is_some_and(|width| steps.len() > *width)
        });
        for steps in groups.values_mut() {
            steps.sort_unstable();
        }
        Self(groups)
    }

    /// Returns the step of the same group that ended last before `started`.
    fn last_ended_before(&self, step: &Step, started: Duration) -> Option<usize> {
        let steps = self.0.get(step.concurrency_group.as_deref()?)?;
        let count = steps.partition_point(|earlier| earlier.ended <= started);
        steps[..count].last().map(|earlier| earlier.index)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::recorded_run::StepEnd;

    pub(crate) fn step(name: &str, group: Option<&str>, after: &[usize], from: u64, to: Option<u64>) -> Step {
        Step {
            name: name.into(),
            kind: name.into(),
            phase: "infrastructure".into(),
            concurrency_group: group.map(str::to_owned),
            node: None,
            after: after.to_vec(),
            parts: None,
            started: Some(Duration::from_millis(from)),
            ended: to.map(Duration::from_millis),
            end: to.map_or(StepEnd::Unknown, |_| StepEnd::Done(None)),
            waits: Vec::new(),
            jobs: Vec::new(),
            ready: Vec::new(),
        }
    }

    pub(crate) fn record(steps: Vec<Step>) -> RecordedRun {
        let ends = steps.iter().flat_map(|step| [step.started, step.ended]).flatten();
        let duration = ends.max().unwrap_or_default();
        RecordedRun {
            steps,
            duration,
            concurrency_groups: [("network".to_owned(), 1)].into(),
            ..RecordedRun::default()
        }
    }

    fn names(record: &RecordedRun) -> Vec<(&str, PathReason)> {
        critical_path(record).into_iter().map(|link| (&*record.steps[link.step].name, link.reason)).collect()
    }

    #[test]
    fn the_path_follows_the_latest_dependencies() {
        let record = record(vec![
            step("network", None, &[], 0, Some(100)),
            step("quick", None, &[0], 100, Some(200)),
            step("slow", None, &[0], 100, Some(900)),
            step("start", None, &[1, 2], 901, Some(2000)),
            step("aside", None, &[], 0, Some(1500)),
        ]);
        assert_eq!(
            names(&record),
            [
                ("network", PathReason::First),
                ("slow", PathReason::Dependency),
                ("start", PathReason::Dependency)
            ]
        );
        assert_eq!(path_duration(&record, &critical_path(&record)), Duration::from_millis(100 + 800 + 1099));
    }

    #[test]
    fn the_path_follows_the_slots_of_a_concurrency_group() {
        let record = record(vec![
            step("address", Some("network"), &[], 0, Some(10)),
            step("rule 1", Some("network"), &[0], 10, Some(20)),
            step("rule 2", Some("network"), &[0], 20, Some(30)),
        ]);
        assert_eq!(
            names(&record),
            [
                ("address", PathReason::First),
                ("rule 1", PathReason::Dependency),
                ("rule 2", PathReason::ConcurrencyGroup)
            ]
        );
    }

    #[test]
    fn a_killed_run_has_a_path() {
        let record = record(vec![step("a", None, &[], 0, Some(10)), step("b", None, &[0], 12, None)]);
        assert_eq!(names(&record), [("a", PathReason::First), ("b", PathReason::Dependency)]);
        assert_eq!(critical_path(&RecordedRun::default()), []);
    }

    pub(crate) fn any_record() -> impl Strategy<Value = RecordedRun> {
        let times = (0u64..50, prop::option::weighted(0.9, 0u64..20), any::<bool>());
        let edges = prop::collection::vec(any::<prop::sample::Index>(), 0..3);
        prop::collection::vec((times, edges), 0..30).prop_map(|steps| {
            let steps = steps.into_iter().enumerate().map(|(at, ((from, took, laned), edges))| {
                let after: Vec<_> = edges.into_iter().filter(|_| at > 0).map(|edge| edge.index(at)).collect();
                let group = laned.then_some("network");
                step(&format!("step {at}"), group, &after, from, took.map(|took| from + took))
            });
            record(steps.collect())
        })
    }

    proptest! {
        #[test]
        fn the_path_is_connected_and_not_longer_than_the_run(record in any_record()) {
            let path = critical_path(&record);
            prop_assert_eq!(path.is_empty(), record.steps.is_empty());
            prop_assert!(path_duration(&record, &path) <= record.duration);
            for pair in path.windows(2) {
                let one = &record.steps[pair[0].step];
                let next = &record.steps[pair[1].step];
                prop_assert!(one.ended.unwrap() <= next.started.unwrap());
                match pair[1].reason {
                    PathReason::Dependency => prop_assert!(next.after.contains(&pair[0].step)),
                    PathReason::ConcurrencyGroup => prop_assert!(next.concurrency_group.is_some() && one.concurrency_group == next.concurrency_group),
                    PathReason::First => prop_assert!(false, "only one is the first"),
                }
            }
            if let Some(last) = path.last() {
                let ends = record.steps.iter().map(|step| record.end_of(step));
                prop_assert_eq!(record.end_of(&record.steps[last.step]), ends.max().unwrap());
            }
        }
    }
}
