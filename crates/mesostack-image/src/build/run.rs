//! State of a running build: its calls, its waits and its events.
//!
//! Waits end early when the operator cancels the build, and at the deadline. Calls that change something are
//! never interrupted, because a create whose reply is not read could take effect after the clean-up. They are
//! short.

use std::{future::Future, sync::Arc, time::Duration};

use cloudstack::{AsyncCommand, Client, JobLength, ListCommand, Started, SyncCommand};
use mesostack_messages::{
    events::{Event, Listener, Work, report_jobs},
    wait::Waiter,
};
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;

use super::access::Failure;
use crate::error::{Error, Result};

/// Name of the only phase.
pub(super) const PHASE: &str = "image";

/// Data that every part of a build needs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Run<'a> {
    pub(super) client: &'a Client,
    pub(super) listener: &'a Arc<dyn Listener>,
    pub(super) stop: &'a CancellationToken,
    pub(super) deadline: Instant,
    pub(super) limit: Duration,
}

/// A wait of a build. It ends at the build's deadline.
pub(super) struct BuildWait<'a> {
    pub(super) run: &'a Run<'a>,
    pub(super) doing: &'a str,
}

impl Waiter for BuildWait<'_> {
    type Error = Error;

    async fn pause(&self, pause: Duration) -> Result<()> {
        self.run.until_stopped(self.doing, sleep(pause)).await
    }
}

impl Run<'_> {
    /// Runs `work` until it finishes, the operator cancels the build, or the deadline passes.
    pub(super) async fn until_stopped<T>(&self, doing: &str, work: impl Future<Output = T>) -> Result<T> {
        tokio::select! {
            biased;
            () = self.stop.cancelled() => Err(Error::Cancelled { doing: doing.to_owned() }),
            outcome = timeout_at(self.deadline, work) => {
                outcome.map_err(|_| Error::Deadline { waiting_for: doing.to_owned(), limit: self.limit })
            }
        }
    }

    /// Waits for work on a machine, until the build is stopped or its deadline has passed.
    pub(super) async fn on_machine<T>(
        &self,
        doing: &str,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T> {
        let outcome = self.until_stopped(doing, work).await?;
        outcome.map_err(|source| Error::Machine { doing: doing.to_owned(), source })
    }

    /// Lists all resources that match the command.
    pub(super) async fn list<C: ListCommand>(&self, doing: &str, command: &C) -> Result<Vec<C::Item>> {
        self.until_stopped(doing, self.client.list(command)).await?.map_err(Error::cloud(doing))
    }

    /// Runs a synchronous command.
    pub(super) async fn call<C: SyncCommand>(&self, doing: &str, command: &C) -> Result<C::Reply> {
        self.check_not_stopped(doing)?;
        self.client.call(command).await.map_err(Error::cloud(doing))
    }

    /// Starts an asynchronous command and returns its job.
    pub(super) async fn start_job<C: AsyncCommand>(&self, doing: &str, command: &C) -> Result<Started> {
        self.check_not_stopped(doing)?;
        self.client.start(command).await.map_err(Error::cloud(doing))
    }

    /// Waits for a job to finish.
    pub(super) async fn wait_for_job<T: DeserializeOwned>(
        &self,
        doing: &str,
        started: &Started,
        expect: JobLength,
    ) -> Result<T> {
        let wait = self.client.jobs().wait(started.job.clone(), expect, self.deadline);
        match self.until_stopped(doing, wait).await? {
            Err(cloudstack::Error::Deadline { .. }) => {
                Err(Error::Deadline { waiting_for: doing.to_owned(), limit: self.limit })
            }
            outcome => outcome.map_err(Error::cloud(doing)),
        }
    }

    /// Runs an asynchronous command and waits for its job.
    pub(super) async fn run_job<C: AsyncCommand>(
        &self,
        doing: &str,
        command: &C,
        expect: JobLength,
    ) -> Result<C::Outcome>
    where
        C::Outcome: DeserializeOwned,
    {
        let started = self.start_job(doing, command).await?;
        self.wait_for_job(doing, &started, expect).await
    }

    /// Runs a step and reports its start and its end. The text beside the result is part of the last event.
    pub(super) async fn step<T>(
        &self,
        name: &str,
        work: impl Future<Output = Result<(T, Option<String>)>>,
    ) -> Result<T> {
        let began = Instant::now();
        let work_name = Work::new(name);
        self.listener.on_event(Event::Started { phase: PHASE.to_owned(), work: work_name.clone() });
        match report_jobs(self.listener.clone(), &work_name, work).await {
            Ok((result, detail)) => {
                self.listener.on_event(Event::Done { work: work_name, detail, took: began.elapsed() });
                Ok(result)
            }
            Err(error) => {
                self.listener.on_event(Event::Failed { work: work_name, error: error.to_string() });
                Err(error)
            }
        }
    }

    /// Reports what a step is waiting for.
    pub(super) fn report_waiting(&self, name: &str, waits_for: impl Into<String>) {
        self.listener.on_event(Event::Waiting {
            work: Work::new(name),
            node: None,
            waits_for: waits_for.into(),
        });
    }

    fn check_not_stopped(&self, doing: &str) -> Result<()> {
        if self.stop.is_cancelled() {
            return Err(Error::Cancelled { doing: doing.to_owned() });
        }
        if Instant::now() >= self.deadline {
            return Err(Error::Deadline { waiting_for: doing.to_owned(), limit: self.limit });
        }
        Ok(())
    }
}
