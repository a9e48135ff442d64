//! Creates a resource once: repeats a failed call within the retry policy, and looks for what a call of unknown outcome has
//! created before it is repeated.

use std::time::Duration;

use cloudstack::{AsyncCommand, Error, ListCommand};
use mesostack_messages::events::Work;
use tokio::time::sleep;

use super::{
    Engine, StepError,
    retry_policy::{self, Verdict},
};

/// The cloud's reaction if a resource is created a second time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OnDuplicate {
    /// The cloud refuses, since the resource exists.
    Refused,
    /// The cloud creates a duplicate. So the resource is looked for several times before the call is repeated.
    Created,
}

impl Engine {
    /// Creates a resource that the cloud refuses to create twice.
    ///
    /// `find` finds the resource by its identity, and fails if it differs from what is wanted. `create` sends the call.
    pub(crate) async fn create_once<T>(
        &self,
        work: &Work,
        find: impl AsyncFn() -> Result<Option<T>, StepError>,
        create: impl AsyncFn() -> Result<T, Error>,
    ) -> Result<T, StepError> {
        self.create_once_if(work, async || Ok(()), OnDuplicate::Refused, find, create).await
    }

    /// Creates a resource if `check` succeeds right before each attempt.
    pub(crate) async fn create_once_if<T>(
        &self,
        work: &Work,
        check: impl AsyncFn() -> Result<(), StepError>,
        on_duplicate: OnDuplicate,
        find: impl AsyncFn() -> Result<Option<T>, StepError>,
        create: impl AsyncFn() -> Result<T, Error>,
    ) -> Result<T, StepError> {
        let mut attempt = 1;
        loop {
            check().await?;
            let error = match create().await {
                Ok(created) => return Ok(created),
                Err(error) => error,
            };
            let verdict = retry_policy::verdict(&error, attempt);
            let delays = match (verdict, on_duplicate) {
                (Verdict::Adopt, _) | (Verdict::CheckThenRetry(_), OnDuplicate::Created) => {
                    retry_policy::LOOKUP_DELAYS
                }
                (Verdict::CheckThenRetry(_), OnDuplicate::Refused) => &retry_policy::LOOKUP_DELAYS[..1],
                _ => &[],
            };
            if let Some(found) = self.find(work, delays, &find).await? {
                return Ok(found);
            }
            match verdict {
                Verdict::CheckThenRetry(pause) | Verdict::Retry(pause) => {
                    self.wait_before_retry(work, error, pause).await?;
                }
                Verdict::Adopt | Verdict::FailStep | Verdict::StopRun => return Err(error.into()),
            }
            attempt += 1;
        }
    }

    /// Deletes a resource of the network. `listed` lists it as long as it exists.
    pub(crate) async fn delete_once(
        &self,
        work: &Work,
        listed: &impl ListCommand,
        command: &impl AsyncCommand,
    ) -> Result<(), StepError> {
        let find = async || absent_as_found(self.client.list(listed).await.map(|found| found.is_empty()));
        let delete = async || accept_not_found(self.run_network_job(command).await);
        self.create_once(work, find, delete).await
    }

    /// Looks for a resource after each of the delays, until it is found or the run is stopped. Lists may be some seconds old,
    /// and may not know a new id.
    pub(crate) async fn find<T>(
        &self,
        work: &Work,
        delays: &[Duration],
        find: &impl AsyncFn() -> Result<Option<T>, StepError>,
    ) -> Result<Option<T>, StepError> {
        let mut last = Ok(None);
        for delay in delays {
            if !delay.is_zero() {
                self.emit_waiting(work, "the cloud to list the resource");
                let Some(()) = self.stop_token.run_until_cancelled(sleep(*delay)).await else { break };
            }
            last = match find().await {
                Err(StepError::Cloud(error)) if error.is_not_found() => Ok(None),
                found => found,
            };
            // A resource that differs may be an earlier one that is still listed.
            if !matches!(last, Ok(None) | Err(StepError::Conflict { .. })) {
                break;
            }
        }
        last
    }

    /// Waits before the next attempt after `error`. If the run is stopped meanwhile, returns the error.
    pub(crate) async fn wait_before_retry(
        &self,
        work: &Work,
        error: impl Into<StepError>,
        pause: Duration,
    ) -> Result<(), StepError> {
        let error = error.into();
        self.emit_waiting(work, format!("another attempt: {error}"));
        self.stop_token.run_until_cancelled(sleep(pause)).await.ok_or(error)
    }

    /// Waits before the next attempt of a machine's job, and lets another machine's step run meanwhile.
    pub(crate) async fn release_slot_and_wait_before_retry(
        &self,
        work: &Work,
        error: impl Into<StepError>,
        pause: Duration,
    ) -> Result<(), StepError> {
        let _released = self.machine_concurrency.release_slot();
        self.slots_added.notify_one();
        self.wait_before_retry(work, error, pause).await
    }
}

/// Turns "the resource is absent" into the result that [`Engine::create_once`] expects when something is deleted.
pub(crate) fn absent_as_found(is_absent: Result<bool, Error>) -> Result<Option<()>, StepError> {
    match is_absent {
        Ok(is_absent) => Ok(is_absent.then_some(())),
        Err(error) if error.is_not_found() => Ok(Some(())),
        Err(error) => Err(error.into()),
    }
}

/// Accepts the error that a deleted resource does not exist.
pub fn accept_not_found<T>(deleted: Result<T, Error>) -> Result<(), Error> {
    match deleted {
        Err(error) if error.is_not_found() => Ok(()),
        other => other.map(drop),
    }
}
