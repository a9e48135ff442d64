//! Prints events as lines with the time of day, for logs, pipes and CI.

use std::{
    io::Write,
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    time::{Duration, Instant},
};

use jiff::{ZonedDateTime, civil::Time};
use mesostack_messages::{
    counted,
    events::{Event, Listener, StopReason, Work},
};
use mesostack_timeline::StepDurations;

use super::{readable, run_state::RunState, title::title};

/// Time without output after which a line shows the state of the run.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(30);

/// Writes a line for each event to standard error, and a line about the state of the run if there are no events.
#[derive(Debug)]
pub(super) struct Lines {
    output: bool,
    started: Instant,
    // The lock keeps lines of different threads apart.
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    run: RunState,
    last: Instant,
}

impl Lines {
    pub(super) fn start(output: bool) -> Arc<Self> {
        let started = Instant::now();
        let state = Mutex::new(State { run: RunState::default(), last: started });
        let lines = Arc::new(Self { output, started, state });
        let weak = Arc::downgrade(&lines);
        std::thread::spawn(move || print_heartbeats(&weak));
        lines
    }

    pub(super) fn expect(&self, figures: StepDurations) {
        self.state().run.expect(figures);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Listener for Lines {
    fn on_event(&self, event: Event) {
        let mut state = self.state();
        if let Some(line) = line(ZonedDateTime::now().time(), &event, self.output) {
            state.last = Instant::now();
            let _ = writeln!(std::io::stderr(), "{line}");
        }
        state.run.on_event(event, self.started.elapsed());
    }
}

/// Prints the state of the run after each [`HEARTBEAT_INTERVAL`] without a line, until the listener is dropped.
fn print_heartbeats(lines: &Weak<Lines>) {
    loop {
        let Some(lines) = lines.upgrade() else { return };
        let silent_for = {
            let mut state = lines.state();
            let silent_for = state.last.elapsed();
            if silent_for >= HEARTBEAT_INTERVAL {
                state.last = Instant::now();
                if let Some(sentence) = state.run.one_line(lines.started.elapsed()) {
                    let at = ZonedDateTime::now().time().strftime("%H:%M:%S");
                    let _ = writeln!(std::io::stderr(), "{at} {sentence}");
                }
                Duration::ZERO
            } else {
                silent_for
            }
        };
        drop(lines);
        std::thread::sleep(HEARTBEAT_INTERVAL.saturating_sub(silent_for).max(Duration::from_millis(100)));
    }
}

/// Returns the line for an event, if it has one. Output of commands on machines needs `output`.
fn line(at: Time, event: &Event, output: bool) -> Option<String> {
    let text = match event {
        Event::PhaseStarted { phase, steps: 0 } => format!("{phase}: started"),
        Event::PhaseStarted { phase, steps } => format!("{phase}: started, {}", counted(steps, "step")),
        Event::PhaseDone { phase, took } => format!("{phase}: done in {}", readable(*took)),
        Event::Started { phase, work } => format!("{phase}: {}", title(work)),
        Event::Waiting { work, node: None, waits_for } => format!("{}: waits for {waits_for}", title(work)),
        Event::Waiting { work, node: Some(node), waits_for } => {
            format!("{}: {node} waits for {waits_for}", title(work))
        }
        Event::Done { work, detail: Some(detail), took } => {
            format!("{}: done in {}: {detail}", title(work), readable(*took))
        }
        Event::Done { work, detail: None, took } => format!("{}: done in {}", title(work), readable(*took)),
        Event::Failed { work, error } => format!("{}: failed: {error}", title(work)),
        Event::Output { work, line } if output => format!("{} | {line}", title(work)),
        Event::Warning { message } => format!("warning: {message}"),
        Event::Stopping { why, running, grace } => stopping_text(*why, running, *grace),
        _ => return None,
    };
    Some(format!("{} {text}", at.strftime("%H:%M:%S")))
}

/// Describes the steps that a stopping run waits for.
fn stopping_text(why: StopReason, running: &[Work], grace: Duration) -> String {
    const FEW: usize = 8;
    let few = running.iter().take(FEW).map(title).collect::<Vec<_>>().join(", ");
    let why = match why {
        StopReason::DeadlinePassed => "the deadline has passed, stopping",
        StopReason::Interrupted | StopReason::Failed => "stopping",
    };
    match (running.len(), running.len().saturating_sub(FEW)) {
        (0, _) => format!("{why}: no step is running"),
        (_, 0) => format!("{why}: waiting up to {} for {few}", readable(grace)),
        (_, more) => format!("{why}: waiting up to {} for {few} and {more} more", readable(grace)),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jiff::civil::time;

    use super::*;

    fn shown(event: Event, output: bool) -> Option<String> {
        line(time(9, 5, 7, 0), &event, output)
    }

    #[test]
    fn events_are_lines_with_the_time_of_day() {
        let work = || Work::new("start master-1");
        let cases = [
            (
                Event::PhaseStarted { phase: "infrastructure".into(), steps: 31 },
                "09:05:07 infrastructure: started, 31 steps",
            ),
            (
                Event::PhaseDone { phase: "nodes".into(), took: Duration::from_secs(61) },
                "09:05:07 nodes: done in 1 min 01 s",
            ),
            (
                Event::Started { phase: "infrastructure".into(), work: work() },
                "09:05:07 infrastructure: start master-1",
            ),
            (
                Event::Waiting { work: work(), node: None, waits_for: "job 12".into() },
                "09:05:07 start master-1: waits for job 12",
            ),
            (
                Event::Waiting {
                    work: Work::new("await health"),
                    node: Some("master-1".into()),
                    waits_for: "ZooKeeper to answer".into(),
                },
                "09:05:07 check the nodes' health: master-1 waits for ZooKeeper to answer",
            ),
            (
                Event::Done {
                    work: work(),
                    detail: Some("172.16.0.20".into()),
                    took: Duration::from_millis(4210),
                },
                "09:05:07 start master-1: done in 4.2 s: 172.16.0.20",
            ),
            (
                Event::Failed { work: work(), error: "no capacity".into() },
                "09:05:07 start master-1: failed: no capacity",
            ),
            (Event::Warning { message: "two masters".into() }, "09:05:07 warning: two masters"),
            (
                Event::Stopping {
                    why: StopReason::Interrupted,
                    running: vec![work()],
                    grace: Duration::from_secs(10),
                },
                "09:05:07 stopping: waiting up to 10.0 s for start master-1",
            ),
        ];
        for (event, expected) in cases {
            assert_eq!(shown(event, false).as_deref(), Some(expected));
        }
    }

    #[test]
    fn output_of_machines_is_optional() {
        let event = || Event::Output { work: Work::new("install"), line: "Unpacking haproxy".into() };
        assert_eq!(shown(event(), false), None);
        assert_eq!(shown(event(), true).as_deref(), Some("09:05:07 install | Unpacking haproxy"));
    }
}
