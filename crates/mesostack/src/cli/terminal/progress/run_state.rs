//! The state of a run, for the live tree: running steps, what they wait for, the remaining time.
//!
//! This module is pure: the caller passes the time since the start, and gets the lines that stay on the terminal. The module
//! `tree` draws the rest.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use mesostack_messages::events::{Event, GraphStep, Work};
use mesostack_timeline::{StepDurations, StepRemaining, remaining_time};

use super::{readable, size, title::title, width::printable};

/// Phases with more steps than this get one line for each kind of step, not one for each step.
const GROUPED_ABOVE: usize = 60;
/// Time by which a step may exceed its usual duration while the remaining time is still shown.
const TOLERATED_DELAY: Duration = Duration::from_secs(60);
/// Time before the remaining time of a large run is computed again. In large runs, the computation is slow.
const ESTIMATE_VALID_FOR: Duration = Duration::from_secs(1);

/// The state of a run.
#[derive(Debug, Default)]
pub(super) struct RunState {
    pub(super) command: String,
    /// Set after the user stopped the run.
    pub(super) stopping: bool,
    pub(super) phases: Vec<Phase>,
    pub(super) running: Vec<Running>,
    durations: StepDurations,
    graph: Graph,
    started_at: Duration,
    left: Option<(Duration, Duration)>,
}

/// A running phase.
#[derive(Debug)]
pub(super) struct Phase {
    pub(super) name: String,
    pub(super) steps: usize,
    pub(super) done: usize,
    pub(super) failed: usize,
    pub(super) since: Duration,
    kinds: BTreeMap<String, KindCounts>,
}

/// The finished steps of one kind.
#[derive(Debug, Default)]
struct KindCounts {
    finished: usize,
    failed: usize,
    longest: Duration,
}

/// A running step.
#[derive(Debug)]
pub(super) struct Running {
    pub(super) phase: String,
    pub(super) work: Work,
    pub(super) kind: String,
    /// The current wait, or the last line of the machine's output.
    pub(super) state: Option<String>,
    /// The nodes that the step waits for, each with the missing condition.
    nodes: BTreeMap<String, String>,
    ready: usize,
    pub(super) since: Duration,
}

/// All steps, if they are known in advance.
#[derive(Debug, Default)]
struct Graph {
    steps: Vec<GraphStep>,
    groups: BTreeMap<String, usize>,
    indices: HashMap<Work, usize>,
    /// Number of steps of each kind.
    kinds: BTreeMap<String, usize>,
    finished: Vec<bool>,
    done: usize,
    failed: bool,
}

impl Running {
    /// Describes what the step waits for.
    pub(super) fn status(&self) -> Option<String> {
        let Some((node, missing)) = self.nodes.iter().next() else { return self.state.clone() };
        let all = self.nodes.len() + self.ready;
        let ready = if all > 1 { format!("{} of {all} ready, ", self.ready) } else { String::new() };
        Some(format!("{ready}{node} waits for {missing}"))
    }
}

impl RunState {
    /// Sets the expected durations of steps.
    pub(super) fn expect(&mut self, durations: StepDurations) {
        self.durations = durations;
    }

    /// Handles an event at the time `now`. Returns the lines that stay on the terminal.
    pub(super) fn on_event(&mut self, event: Event, now: Duration) -> Vec<String> {
        self.apply_event(event, now).into_iter().map(|line| printable(&line).collect()).collect()
    }

    fn apply_event(&mut self, event: Event, now: Duration) -> Vec<String> {
        match event {
            Event::RunStarted { run } => {
                // A command can have several runs, one after another.
                self.command = run.command;
                self.graph = Graph::default();
                self.started_at = now;
                self.left = None;
                self.phases.clear();
                self.running.clear();
            }
            Event::Graph { concurrency_groups, steps } => self.graph = Graph::of(concurrency_groups, steps),
            Event::PhaseStarted { phase, steps } => {
                self.phases.retain(|known| known.name != phase);
                let kinds = BTreeMap::new();
                self.phases.push(Phase { name: phase, steps, done: 0, failed: 0, since: now, kinds });
            }
            Event::PhaseDone { phase, took } => {
                self.phases.retain(|known| known.name != phase);
                self.running.retain(|running| running.phase != phase);
                return vec![format!("✓ {phase} ({})", readable(took))];
            }
            Event::Started { phase, work } => {
                self.running.retain(|running| running.work != work);
                let kind = self.graph.kind(&work);
                let nodes = BTreeMap::new();
                let ready = 0;
                self.running.push(Running { phase, work, kind, state: None, nodes, ready, since: now });
            }
            Event::Waiting { work, node: None, waits_for } => {
                self.set_state(&work, Some(format!("waits for {waits_for}")));
            }
            Event::Waiting { work, node: Some(node), waits_for } => {
                self.update_running(&work, |running| drop(running.nodes.insert(node, waits_for)));
            }
            Event::NodeReady { work, node } => self.update_running(&work, |running| {
                running.nodes.remove(&node);
                running.ready += 1;
            }),
            Event::JobStarted { work, command, .. } => {
                self.set_state(&work, Some(format!("waits for the job {command}")))
            }
            Event::JobDone { work, .. } => self.set_state(&work, None),
            Event::Copied { work, bytes, total } => {
                self.set_state(&work, Some(format!("{} of {}", size(bytes), size(total))));
            }
            Event::Output { work, line } => {
                self.set_state(&work, Some(format!("last output: {}", line.trim_end())))
            }
            Event::Done { work, detail, took } => return self.end_step(&work, took, Ok(detail)),
            Event::Failed { work, error } => return self.end_step(&work, Duration::ZERO, Err(error)),
            Event::Warning { message } => return vec![format!("! {message}")],
            _ => {}
        }
        Vec::new()
    }

    fn update_running(&mut self, work: &Work, change: impl FnOnce(&mut Running)) {
        if let Some(running) = self.running.iter_mut().find(|running| running.work == *work) {
            change(running);
        }
    }

    fn set_state(&mut self, work: &Work, state: Option<String>) {
        self.update_running(work, |running| running.state = state);
    }

    fn end_step(
        &mut self,
        work: &Work,
        took: Duration,
        ended: Result<Option<String>, String>,
    ) -> Vec<String> {
        self.graph.end(work, ended.is_ok());
        if self.graph.steps.len() <= 1000 {
            self.left = None;
        }
        let kind = self.graph.kind(work);
        let of_kind = self.graph.kinds.get(&kind).copied();
        let at = self.running.iter().position(|running| running.work == *work);
        let phase = at.map(|at| self.running.remove(at).phase);
        let phase = self.phases.iter_mut().find(|known| Some(&known.name) == phase.as_ref());
        let mut lines = Vec::new();
        if let Err(error) = &ended {
            lines.push(format!("  ✗ {}: {error}", title(work)));
        }
        let Some(phase) = phase else {
            lines.extend(ended.ok().map(|detail| done(work, detail, took)));
            return lines;
        };
        phase.done += usize::from(ended.is_ok());
        phase.failed += usize::from(ended.is_err());
        let many = phase.steps > GROUPED_ABOVE && of_kind.is_some_and(|all| all > 1);
        let tally = phase.kinds.entry(kind.clone()).or_default();
        tally.finished += 1;
        tally.failed += usize::from(ended.is_err());
        tally.longest = tally.longest.max(took);
        match ended {
            Ok(detail) if !many => lines.push(done(work, detail, took)),
            _ if many && of_kind == Some(tally.finished) => {
                let failed =
                    if tally.failed > 0 { format!(", {} failed", tally.failed) } else { String::new() };
                let done = tally.finished - tally.failed;
                let longest = readable(tally.longest);
                let kind = kind.replace('_', " ");
                lines.push(format!("  ✓ {kind}: {done} done{failed} (longest: {longest})"));
            }
            _ => {}
        }
        lines
    }

    /// Returns the numbers of finished and of all steps, if they are known.
    pub(super) fn counts(&self) -> Option<(usize, usize)> {
        (!self.graph.steps.is_empty()).then_some((self.graph.done, self.graph.steps.len()))
    }

    /// Returns the time since the start of the run.
    pub(super) fn elapsed(&self, now: Duration) -> Duration {
        now.saturating_sub(self.started_at)
    }

    /// Returns true if a running step is so late that the estimate says nothing about the rest of the run.
    pub(super) fn is_overdue(&self, now: Duration) -> bool {
        self.running.iter().min_by_key(|one| one.since).is_some_and(|longest| {
            let step = self.graph.steps.iter().find(|step| step.work == longest.work);
            let takes = step.map(|step| self.durations.of_kind(&step.kind) * step.parts.unwrap_or(1));
            takes.is_some_and(|takes| now.saturating_sub(longest.since) > takes + TOLERATED_DELAY)
        })
    }

    /// Estimates the remaining time. Returns `None` after a failure.
    pub(super) fn time_left(&mut self, now: Duration) -> Option<Duration> {
        if self.graph.steps.is_empty() || self.graph.failed || self.stopping {
            return None;
        }
        if let Some((at, left)) = self.left
            && self.graph.steps.len() > 1000
            && now < at + ESTIMATE_VALID_FOR
        {
            return Some(left);
        }
        let started: HashMap<&Work, Duration> =
            self.running.iter().map(|running| (&running.work, running.since)).collect();
        let graph = &self.graph;
        let durations = &self.durations;
        let takes: BTreeMap<&str, Duration> =
            graph.kinds.keys().map(|kind| (kind.as_str(), durations.of_kind(kind))).collect();
        let left = remaining_time(&graph.steps, &graph.groups, |at| {
            let step = &graph.steps[at];
            let takes = takes.get(step.kind.as_str()).copied().unwrap_or_default() * step.parts.unwrap_or(1);
            match started.get(&step.work) {
                _ if graph.finished[at] => StepRemaining::Nothing,
                None => StepRemaining::All(takes),
                // A late step is expected to take another tenth of its time.
                Some(since) => {
                    let elapsed = now.saturating_sub(*since);
                    StepRemaining::Running(takes.saturating_sub(elapsed).max(elapsed / 10))
                }
            }
        });
        self.left = Some((now, left));
        Some(left)
    }
}

fn done(work: &Work, detail: Option<String>, took: Duration) -> String {
    let detail = detail.map(|detail| format!("  {detail}")).unwrap_or_default();
    format!("  ✓ {}{detail} ({})", title(work), readable(took))
}

impl Graph {
    fn of(groups: BTreeMap<String, usize>, steps: Vec<GraphStep>) -> Self {
        let mut kinds = BTreeMap::new();
        for step in &steps {
            *kinds.entry(step.kind.clone()).or_default() += 1;
        }
        let indices = steps.iter().enumerate().map(|(at, step)| (step.work.clone(), at)).collect();
        Self { indices, kinds, finished: vec![false; steps.len()], groups, steps, done: 0, failed: false }
    }

    fn kind(&self, work: &Work) -> String {
        self.indices.get(work).map(|at| self.steps[*at].kind.clone()).unwrap_or_default()
    }

    fn end(&mut self, work: &Work, has_succeeded: bool) {
        if let Some(at) = self.indices.get(work) {
            if !has_succeeded {
                self.failed = true;
            } else if !self.finished[*at] {
                self.done += 1;
            }
            self.finished[*at] = true;
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(crate) const SECOND: Duration = Duration::from_secs(1);

    pub(crate) fn started(work: &str) -> Event {
        Event::Started { phase: "infrastructure".into(), work: Work::new(work) }
    }

    pub(crate) fn ended(work: &str, took: Duration) -> Event {
        Event::Done { work: Work::new(work), detail: None, took }
    }

    /// Makes a run that starts `machines` machines at the same time.
    pub(crate) fn graph(machines: usize) -> Event {
        let step = |at| GraphStep {
            work: Work::new(format!("start agent-{at}")),
            kind: "start".into(),
            phase: "infrastructure".into(),
            concurrency_group: None,
            node: None,
            after: vec![],
            parts: None,
        };
        Event::Graph { concurrency_groups: BTreeMap::new(), steps: (1..=machines).map(step).collect() }
    }

    pub(crate) fn run_of(machines: usize) -> RunState {
        let mut run = RunState::default();
        run.on_event(graph(machines), Duration::ZERO);
        run.on_event(Event::PhaseStarted { phase: "infrastructure".into(), steps: machines }, Duration::ZERO);
        run
    }

    #[test]
    fn finished_steps_leave_a_line() {
        let mut run = run_of(3);
        run.on_event(started("start agent-1"), SECOND);
        run.on_event(started("start agent-2"), SECOND);
        let done = Event::Done {
            work: Work::new("start agent-1"),
            detail: Some("172.16.0.20".into()),
            took: SECOND * 2,
        };
        assert_eq!(run.on_event(done, SECOND * 3), ["  ✓ start agent-1  172.16.0.20 (2.0 s)"]);
        let failed = Event::Failed { work: Work::new("start agent-2"), error: "no capacity".into() };
        assert_eq!(run.on_event(failed, SECOND * 3), ["  ✗ start agent-2: no capacity"]);
        assert!(run.running.is_empty());
        assert_eq!(run.counts(), Some((1, 3)));
        let done = Event::PhaseDone { phase: "infrastructure".into(), took: SECOND * 5 };
        assert_eq!(run.on_event(done, SECOND * 5), ["✓ infrastructure (5.0 s)"]);
    }

    #[test]
    fn many_steps_of_a_kind_leave_one_line_and_their_failures() {
        let mut run = run_of(300);
        let mut lines = Vec::new();
        for at in 1..=300 {
            let name = format!("start agent-{at}");
            run.on_event(started(&name), SECOND);
            lines.extend(if at == 7 {
                run.on_event(Event::Failed { work: Work::new(&name), error: "no capacity".into() }, SECOND)
            } else {
                run.on_event(ended(&name, SECOND * 2), SECOND * 3)
            });
        }
        assert_eq!(
            lines,
            ["  ✗ start agent-7: no capacity", "  ✓ start: 299 done, 1 failed (longest: 2.0 s)"]
        );
    }

    #[test]
    fn the_remaining_time_shrinks_until_a_failure() {
        let mut run = run_of(2);
        assert_eq!(run.time_left(Duration::ZERO), Some(SECOND * 30), "a built-in figure");
        run.on_event(started("start agent-1"), Duration::ZERO);
        run.on_event(started("start agent-2"), Duration::ZERO);
        assert_eq!(run.time_left(SECOND * 10), Some(SECOND * 20));
        assert_eq!(run.time_left(SECOND * 60), Some(SECOND * 6), "it is late");
        assert!(!run.is_overdue(SECOND * 90) && run.is_overdue(SECOND * 91));
        run.on_event(ended("start agent-1", SECOND), SECOND);
        run.on_event(ended("start agent-2", SECOND), SECOND);
        assert_eq!(run.time_left(SECOND * 61), Some(Duration::ZERO));
        run.on_event(Event::Failed { work: Work::new("start agent-2"), error: "x".into() }, SECOND);
        assert_eq!(run.time_left(SECOND * 61), None);
    }

    #[test]
    fn a_step_shows_how_many_nodes_are_ready() {
        let mut run = run_of(1);
        let work = Work::new("start agent-1");
        run.on_event(started("start agent-1"), SECOND);
        for node in ["master-1", "agent-1", "agent-2"] {
            let work = work.clone();
            let waits_for = "its leader".into();
            run.on_event(Event::Waiting { work, node: Some(node.into()), waits_for }, SECOND);
        }
        run.on_event(Event::NodeReady { work, node: "agent-1".into() }, SECOND);
        assert_eq!(run.running[0].status().unwrap(), "1 of 3 ready, agent-2 waits for its leader");
    }

    #[test]
    fn errors_cannot_contain_escape_sequences() {
        let mut run = run_of(1);
        run.on_event(started("start agent-1"), SECOND);
        let failed = Event::Failed { work: Work::new("start agent-1"), error: "one\n\u{1b}[31mtwo".into() };
        assert_eq!(run.on_event(failed, SECOND), ["  ✗ start agent-1: one [31mtwo"]);
    }
}
