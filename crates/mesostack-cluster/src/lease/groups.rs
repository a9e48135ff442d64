//! Affinity groups that make up a lease.

use std::time::Duration;

use cloudstack::{
    Client, Error, Id, JobId, JobLength, Started,
    resource::{CreateAffinityGroup, DeleteAffinityGroup, ListAffinityGroups, QueryAsyncJobResult},
};
use jiff::Timestamp;
use tokio::time::{Instant, sleep};

use super::{LeaseError, descriptions::GroupNames, snapshot::LeaseSnapshot};
use crate::{
    engine::{accept_not_found, retry_policy, retry_policy::Verdict},
    state::identity,
};

/// Time limit for deleting a group, with retries.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(30);

/// Access to the groups of one cluster's lease.
#[derive(Clone, Debug)]
pub(super) struct LeaseGroups {
    pub(super) client: Client,
    pub(super) names: GroupNames,
}

impl LeaseGroups {
    /// Lists the groups.
    pub(super) async fn list(&self) -> Result<LeaseSnapshot, Error> {
        let groups = self.client.list(&ListAffinityGroups::new().keyword(&self.names.lease)).await?;
        Ok(LeaseSnapshot::of(&self.names, groups))
    }

    /// Creates a group with one call, without retries: the reply says whether this run created it.
    pub(super) async fn create(&self, name: &str, says: impl ToString) -> Result<Started, Error> {
        let command = CreateAffinityGroup::new(name, identity::ANTI_AFFINITY).description(says.to_string());
        self.client.start(&command).await
    }

    /// Deletes a group. It is no error if the group does not exist.
    pub(super) async fn remove(&self, id: &Id) -> Result<(), Error> {
        let mut attempt = 1;
        loop {
            let removal = DeleteAffinityGroup::new(id);
            let removed = self.client.run(&removal, JobLength::Short, Instant::now() + REMOVAL_TIMEOUT).await;
            let Err(error) = accept_not_found(removed) else { return Ok(()) };
            match retry_policy::verdict(&error, attempt) {
                Verdict::CheckThenRetry(pause) | Verdict::Retry(pause) => sleep(pause).await,
                Verdict::Adopt | Verdict::FailStep | Verdict::StopRun => return Err(error),
            }
            attempt += 1;
        }
    }

    /// Returns the time at which the server created a job.
    pub(super) async fn job_created_at(&self, job: &JobId) -> Result<Timestamp, LeaseError> {
        let job = self.client.call(&QueryAsyncJobResult::new(job)).await.map_err(LeaseError::Cloud)?;
        job.created.ok_or(LeaseError::NoServerTime(job.id))
    }
}
