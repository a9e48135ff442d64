//! The steps that run, and their jobs that have not ended.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use mesostack_messages::events::{Event, Listener, Work};

use super::DetachedJob;

/// The running steps and jobs, as far as events report them.
#[derive(Debug, Default)]
pub(crate) struct RunningWork(Mutex<StepsAndJobs>);

#[derive(Debug, Default)]
struct StepsAndJobs {
    steps: BTreeSet<Work>,
    jobs: BTreeMap<String, DetachedJob>,
}

impl RunningWork {
    pub(crate) fn start_step(&self, work: &Work) {
        self.lock().steps.insert(work.clone());
    }

    /// Records that a step has ended. Its jobs stay until their end is reported.
    pub(crate) fn finish_step(&self, work: &Work) {
        self.lock().steps.remove(work);
    }

    /// Returns the running steps.
    pub(crate) fn steps(&self) -> Vec<Work> {
        self.lock().steps.iter().cloned().collect()
    }

    /// Returns the jobs whose end was not reported.
    pub(crate) fn jobs(&self) -> Vec<DetachedJob> {
        self.lock().jobs.values().cloned().collect()
    }

    fn record(&self, event: &Event) {
        match event {
            Event::JobStarted { work, command, job } => {
                let detached =
                    DetachedJob { step: work.0.to_string(), command: command.clone(), job: job.clone() };
                self.lock().jobs.insert(job.clone(), detached);
            }
            Event::JobDone { job, .. } => drop(self.lock().jobs.remove(job)),
            _ => {}
        }
    }

    fn lock(&self) -> MutexGuard<'_, StepsAndJobs> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Passes events on, and records the jobs among them.
#[derive(Debug)]
pub(crate) struct JobRecorder {
    pub(crate) running_work: Arc<RunningWork>,
    pub(crate) listener: Arc<dyn Listener>,
}

impl Listener for JobRecorder {
    fn on_event(&self, event: Event) {
        self.running_work.record(&event);
        self.listener.on_event(event);
    }
}
