//! Requests Mesos and Marathon at an address twice a second, and records when they did not answer.

use std::{
    fmt,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread::{JoinHandle, sleep, spawn},
    time::{Duration, Instant},
};

use serde_json::Value;

use crate::{Outcome, interfaces::Interfaces};

/// The time between two requests.
const INTERVAL: Duration = Duration::from_millis(500);

/// The time of each request, and the number of agents or running tasks in its answer.
type Answers = Arc<Mutex<Vec<(Instant, Option<u64>)>>>;

/// The monitored services.
pub(crate) struct Watch {
    mesos: Answers,
    marathon: Answers,
    end: Arc<AtomicBool>,
    askers: Vec<JoinHandle<()>>,
}

/// The outages of both services.
pub(crate) struct Gaps {
    pub(crate) mesos: Outages,
    pub(crate) marathon: Outages,
    /// The smallest number of running tasks that Marathon reported.
    pub(crate) fewest_tasks: u64,
}

/// The durations of a service's outages, each from the first failed request to the next successful one.
pub(crate) struct Outages(Vec<Duration>);

impl fmt::Display for Outages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let times = self.0.iter().map(|time| format!("{:.1} s", time.as_secs_f64())).collect::<Vec<_>>();
        if times.is_empty() { f.write_str("never") } else { f.write_str(&times.join(", ")) }
    }
}

impl Watch {
    pub(crate) fn begin(interfaces: &Arc<Interfaces>) -> Self {
        let end = Arc::new(AtomicBool::new(false));
        let mut askers = Vec::new();
        let mut ask = |port, request: &'static str, count: fn(Value) -> Option<u64>| {
            let (answers, end) = (Answers::default(), Arc::clone(&end));
            let (noted, interfaces) = (Arc::clone(&answers), Arc::clone(interfaces));
            askers.push(spawn(move || {
                while !end.load(Ordering::Relaxed) {
                    let started = Instant::now();
                    // Each request has its own thread, so that a hanging one does not delay the next.
                    let (noted, interfaces) = (Arc::clone(&noted), Arc::clone(&interfaces));
                    spawn(move || {
                        let answer = interfaces.ask(port, request, "").and_then(count);
                        noted.lock().unwrap_or_else(PoisonError::into_inner).push((started, answer));
                    });
                    sleep(INTERVAL.saturating_sub(started.elapsed()));
                }
            }));
            answers
        };
        // A leading master that has not read its registry yet answers with an empty list.
        let mesos = ask(5050, "GET /slaves", |reply| {
            Some(reply["slaves"].as_array()?.len() as u64).filter(|agents| *agents > 0)
        });
        let marathon = ask(8080, "GET /v2/apps", |reply| {
            Some(reply.get("apps")?[0]["tasksRunning"].as_u64().unwrap_or(0))
        });
        Self { mesos, marathon, end, askers }
    }

    /// Waits until both services have answered all requests for the time `quiet`.
    pub(crate) fn wait_until_quiet(&self, quiet: Duration, longest: Duration) -> Outcome {
        let started = Instant::now();
        while started.elapsed() < longest {
            let last = [&self.mesos, &self.marathon].into_iter().flat_map(|answers| {
                let answers = answers.lock().unwrap_or_else(PoisonError::into_inner);
                answers.iter().filter(|(_, answer)| answer.is_none()).map(|(at, _)| *at).max()
            });
            if last.max().unwrap_or(started).max(started).elapsed() >= quiet {
                return Ok(());
            }
            sleep(INTERVAL);
        }
        Err("Mesos and Marathon do not come to rest".into())
    }

    pub(crate) fn gaps_since(&self, started: Instant) -> Gaps {
        let of = |answers: &Answers| {
            let mut answers = answers.lock().unwrap_or_else(PoisonError::into_inner).clone();
            answers.sort_by_key(|(at, _)| *at);
            let (mut away, mut since) = (Vec::new(), None);
            for (at, answer) in answers.into_iter().filter(|(at, _)| *at >= started) {
                match (answer.is_some(), since) {
                    (false, None) => since = Some(at),
                    (true, Some(from)) => {
                        away.push(at - from);
                        since = None;
                    }
                    _ => {}
                }
            }
            Outages(away)
        };
        let (mesos, marathon) = (of(&self.mesos), of(&self.marathon));
        let answers = self.marathon.lock().unwrap_or_else(PoisonError::into_inner);
        let tasks = answers.iter().filter(|(at, _)| *at >= started).filter_map(|(_, tasks)| *tasks);
        Gaps { mesos, marathon, fewest_tasks: tasks.min().unwrap_or(0) }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.end.store(true, Ordering::Relaxed);
        for asker in self.askers.drain(..) {
            let _ = asker.join();
        }
    }
}
