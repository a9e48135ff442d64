//! The layout of a drawing: rows with bars, without colours and sizes.
//!
//! In a small run, each step has a row. In a large run, only failed steps and those on the critical path have their own rows.
//! Other steps share rows with steps of the same kind.

use std::{collections::BTreeMap, time::Duration};

use super::{
    critical::{PathStep, critical_path},
    recorded_run::{RecordedRun, StepEnd},
};

/// Largest number of steps with a row for each.
const MAX_SINGLE_ROWS: usize = 120;
/// Largest number of rows for the steps of one kind.
const MAX_ROWS_PER_KIND: usize = 12;

/// The layout of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Layout {
    pub(super) rows: Vec<Row>,
    pub(super) path: Vec<PathStep>,
}

/// A row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) label: String,
    /// True if the row has a single step, which is on the critical path.
    pub(super) critical: bool,
    pub(super) bars: Vec<Bar>,
}

/// The bar of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Bar {
    pub(super) step: usize,
    pub(super) from: Duration,
    pub(super) to: Duration,
}

impl Layout {
    pub(super) fn of(record: &RecordedRun) -> Self {
        let path = critical_path(record);
        let mut bars = bars(record);
        bars.sort_by_key(|bar| (bar.from, bar.step));
        let is_small_run = bars.len() <= MAX_SINGLE_ROWS;
        let has_own_row = |bar: &Bar| {
            let failed = matches!(record.steps[bar.step].end, StepEnd::Failed(_));
            is_small_run || failed || path.iter().any(|link| link.step == bar.step)
        };
        let (alone, shared): (Vec<_>, Vec<_>) = bars.into_iter().partition(has_own_row);
        let mut rows: Vec<Row> = alone
            .into_iter()
            .map(|bar| Row {
                label: record.steps[bar.step].name.clone(),
                critical: path.iter().any(|link| link.step == bar.step),
                bars: vec![bar],
            })
            .collect();
        rows.extend(tracks(record, shared));
        rows.sort_by_key(|row| row.bars.first().map(|bar| (bar.from, bar.step)));
        Self { rows, path }
    }
}

fn bars(record: &RecordedRun) -> Vec<Bar> {
    let bar = |(at, step): (usize, &super::Step)| {
        Some(Bar { step: at, from: step.started?, to: record.end_of(step).max(step.started?) })
    };
    record.steps.iter().enumerate().filter_map(bar).collect()
}

/// Distributes the bars of each kind over as few rows as possible without overlaps. Above the limit, bars overlap in the last
/// row.
fn tracks(record: &RecordedRun, bars: Vec<Bar>) -> Vec<Row> {
    let mut kinds: BTreeMap<&str, Vec<Vec<Bar>>> = BTreeMap::new();
    for bar in bars {
        let tracks = kinds.entry(&record.steps[bar.step].kind).or_default();
        let free = |track: &Vec<Bar>| track.last().is_none_or(|last| last.to <= bar.from);
        match tracks.iter().position(free) {
            Some(at) => tracks[at].push(bar),
            None if tracks.len() < MAX_ROWS_PER_KIND => tracks.push(vec![bar]),
            None => tracks[MAX_ROWS_PER_KIND - 1].push(bar),
        }
    }
    let rows = kinds.into_iter().flat_map(|(kind, tracks)| {
        let count: usize = tracks.iter().map(Vec::len).sum();
        tracks.into_iter().enumerate().map(move |(at, bars)| {
            let label = if at == 0 { format!("{} ({count})", kind.replace('_', " ")) } else { String::new() };
            Row { label, critical: false, bars }
        })
    });
    rows.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::critical::tests::{record, step};

    #[test]
    fn steps_of_a_small_run_have_their_own_rows() {
        let record = record(vec![step("b", None, &[], 5, Some(9)), step("a", None, &[], 0, Some(5))]);
        let picture = Layout::of(&record);
        let rows: Vec<_> = picture.rows.iter().map(|row| (&*row.label, row.critical)).collect();
        assert_eq!(rows, [("a", false), ("b", true)]);
    }

    #[test]
    fn steps_of_a_large_run_share_rows() {
        let mut steps: Vec<_> =
            (0..1000).map(|at| step("start", None, &[], at % 7, Some(at % 7 + 10))).collect();
        steps[3].end = StepEnd::Failed("no capacity".into());
        steps.push(step("await health", None, &[5], 20, Some(30)));
        let record = record(steps);
        let picture = Layout::of(&record);
        assert!(picture.rows.len() <= MAX_ROWS_PER_KIND + 3, "{}", picture.rows.len());
        let mut drawn: Vec<_> = picture.rows.iter().flat_map(|row| &row.bars).map(|bar| bar.step).collect();
        drawn.sort_unstable();
        assert_eq!(drawn, (0..1001).collect::<Vec<_>>());
        let alone =
            |step: usize| picture.rows.iter().any(|row| row.bars.len() == 1 && row.bars[0].step == step);
        assert!(alone(3) && alone(1000) && alone(5));
    }
}
