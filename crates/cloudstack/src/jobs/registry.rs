//! The jobs for which anyone waits, and the results of polls.

use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::Value;
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;

use super::schedule::{AwaitedJob, JobLength, PollLimiter, Step, decide};
use crate::envelope;
use crate::error::Error;
use crate::id::JobId;
use crate::resource::{AsyncJob, JobStatus};

/// End of a job: its result, or `None` when only its end is known.
pub(super) type JobResult = Result<Option<Value>, Error>;

/// State that waiters and the poller share.
#[derive(Default)]
pub(super) struct SharedJobs {
    registry: Mutex<Registry>,
    /// Wakes the poller after a registration.
    pub(super) changed: Notify,
}

#[derive(Default)]
pub(super) struct Registry {
    jobs: HashMap<JobId, Entry>,
    polling: bool,
    /// True when the server refuses to list jobs. Each job is then queried.
    list_refused: bool,
}

struct Entry {
    job: AwaitedJob,
    /// True when a waiter needs the result. Otherwise it is enough to know that the job has ended.
    result_wanted: bool,
    waiters: Vec<oneshot::Sender<JobResult>>,
}

/// Result of a poll.
pub(super) enum PollResult {
    /// Of one job. `after_list` is true when it was queried because the list did not contain it.
    Job { job: JobId, after_list: bool, result: Result<AsyncJob, Error> },
    /// Of many jobs: the ids of all pending jobs.
    List { jobs: Vec<JobId>, pending: Result<HashSet<JobId>, Error> },
}

impl SharedJobs {
    pub(super) fn registry(&self) -> MutexGuard<'_, Registry> {
        self.registry.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a waiter for a job. The second value is true when the caller must start the poller.
    pub(super) fn register(
        &self,
        job: &JobId,
        length: JobLength,
        fetch_result: bool,
        jitter: f64,
    ) -> (oneshot::Receiver<JobResult>, bool) {
        let (sender, receiver) = oneshot::channel();
        let mut registry = self.registry();
        let entry = registry.jobs.entry(job.clone()).or_insert_with(|| Entry {
            job: AwaitedJob::new(length, Instant::now(), jitter),
            result_wanted: false,
            waiters: Vec::new(),
        });
        entry.result_wanted |= fetch_result;
        entry.waiters.push(sender);
        let start_poller = !registry.polling;
        if start_poller {
            registry.polling = true;
        } else {
            self.changed.notify_one();
        }
        (receiver, start_poller)
    }
}

impl Registry {
    /// Returns the number of jobs with waiters.
    pub(super) fn len(&self) -> usize {
        self.jobs.len()
    }

    /// Decides what the poller does next. `None` ends the poller, because nobody waits for a job any more.
    pub(super) fn next_step(&mut self, limiter: &mut PollLimiter) -> Option<Step> {
        self.remove_abandoned();
        if self.jobs.is_empty() {
            self.polling = false;
            return None;
        }
        let jobs = self.jobs.iter().map(|(id, entry)| (id, &entry.job));
        let step = decide(jobs, !self.list_refused, limiter, Instant::now());
        if let Step::Query(jobs) | Step::List(jobs) = &step {
            for job in jobs {
                if let Some(entry) = self.jobs.get_mut(job) {
                    entry.job.poll_started();
                }
            }
        }
        Some(step)
    }

    /// Closes the channels of all waiters, because the poller stopped with its runtime. Each waiter registers again.
    pub(super) fn poller_stopped(&mut self) {
        self.polling = false;
        self.jobs.clear();
    }

    /// Removes jobs without waiters.
    fn remove_abandoned(&mut self) {
        self.jobs.retain(|_, entry| {
            entry.waiters.retain(|waiter| !waiter.is_closed());
            !entry.waiters.is_empty()
        });
    }

    /// Processes the result of a poll. Returns the jobs that have ended and must be queried now.
    pub(super) fn record(&mut self, result: PollResult, jitter: impl Fn() -> f64) -> Vec<JobId> {
        let now = Instant::now();
        match result {
            PollResult::Job { job, after_list, result } => {
                self.record_job(&job, after_list, result, now, jitter());
                Vec::new()
            }
            PollResult::List { jobs, pending: Ok(pending) } => self.record_list(jobs, &pending, now, jitter),
            PollResult::List { jobs, pending: Err(error) } => {
                if !error.is_transient() {
                    tracing::debug!(%error, "jobs cannot be listed and are queried one by one");
                    self.list_refused = true;
                }
                for job in jobs {
                    if let Some(entry) = self.jobs.get_mut(&job) {
                        entry.job.poll_failed(now, jitter());
                    }
                }
                Vec::new()
            }
        }
    }

    fn record_list(
        &mut self,
        jobs: Vec<JobId>,
        pending: &HashSet<JobId>,
        now: Instant,
        jitter: impl Fn() -> f64,
    ) -> Vec<JobId> {
        let mut ended = Vec::new();
        for job in jobs {
            let Some(entry) = self.jobs.get_mut(&job) else { continue };
            if pending.contains(&job) {
                entry.job.found_pending(now, jitter());
            } else if entry.result_wanted {
                ended.push(job);
            } else {
                self.finish(&job, &Ok(None));
            }
        }
        ended
    }

    fn record_job(
        &mut self,
        job: &JobId,
        after_list: bool,
        result: Result<AsyncJob, Error>,
        now: Instant,
        jitter: f64,
    ) {
        let Some(entry) = self.jobs.get_mut(job) else { return };
        let result = match result {
            Ok(reply) if reply.status == JobStatus::Pending => {
                if after_list {
                    entry.job.missing_in_list();
                }
                entry.job.found_pending(now, jitter);
                return;
            }
            Err(error) if error.is_transient() => {
                tracing::debug!(%job, %error, "the poll of a job failed and is repeated");
                entry.job.poll_failed(now, jitter);
                return;
            }
            Ok(reply) => job_result(job, reply),
            Err(error) => Err(error),
        };
        self.finish(job, &result.map(Some));
    }

    /// Sends the result of a job to all its waiters.
    fn finish(&mut self, job: &JobId, result: &JobResult) {
        if let Some(entry) = self.jobs.remove(job) {
            for waiter in entry.waiters {
                // The waiter may have been dropped at this moment.
                let _ = waiter.send(result.clone());
            }
        }
    }
}

/// Returns the result of a job that is no longer pending.
fn job_result(job: &JobId, reply: AsyncJob) -> Result<Value, Error> {
    if reply.status == JobStatus::Succeeded {
        return Ok(reply.result);
    }
    let command = reply.command.rsplit('.').next().unwrap_or_default().to_owned();
    let text = match &reply.result {
        Value::String(text) => envelope::printable(text),
        _ => String::new(),
    };
    let body = envelope::error_body(reply.result);
    let text = match (body.text.is_empty(), text.is_empty(), &reply.status) {
        (false, ..) => body.text,
        (true, false, _) => text,
        (true, true, JobStatus::Cancelled) => "it was cancelled".to_owned(),
        _ => "the server gives no reason".to_owned(),
    };
    let code = body.code.or(reply.code).unwrap_or(530);
    Err(Error::Job { command, code, text, job: job.clone() })
}
