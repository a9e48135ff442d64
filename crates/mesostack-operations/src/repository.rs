//! The masters' report about the repository, and the requests to them.

use std::time::Duration;

use futures::{FutureExt, future::join_all};
use mesostack_cluster::Observed;
use mesostack_config::{Routine, lengthened};
use mesostack_messages::{
    ErrorContext, UserError,
    events::Steps,
    wait::{Check, Deadline, until},
};
use mesostack_node::{
    NodeEndpoint, one_line,
    repository::{MastersRequest, RepositoryReport},
};
use miette::Result;
use serde::de::DeserializeOwned;
use tokio::time::Instant;

use crate::{
    HEALTH_TIMEOUT, OBSERVE_TIMEOUT, inventory::Inventory, node_requests::Services, operation::Operation,
};

/// The time for which a run may show no progress. The masters give a command up after ten minutes.
const PATIENCE: Duration = Duration::from_mins(15);
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The time after which masters that have begun no run are asked again.
const START_INTERVAL: Duration = Duration::from_secs(5);
const STEP: &str = "save the cluster in the repository";

impl Inventory<'_> {
    /// Returns true if the file or the cluster has a repository.
    pub fn has_repository(self) -> bool {
        self.observed.expected_routines(self.desired.spec()).contains_key(&Routine::Repository)
    }

    /// Reads the state of the copies. Returns `None` if the cluster has no repository, or if no master answers.
    pub async fn repository_report(
        self,
        nodes: &dyn Services,
        deadline: Instant,
    ) -> Option<RepositoryReport> {
        if !self.has_repository() {
            return None;
        }
        self.first_answer(deadline, async |at, deadline| nodes.repository_report(at, deadline).await).await
    }
}

impl Operation<'_> {
    /// Returns the name of the folder in which the running cluster saves itself.
    ///
    /// # Errors
    /// The cloud does not answer.
    pub async fn own_repository_folder(&self) -> Result<Option<String>> {
        let observed = self.observe_existing().await?;
        let nodes = self.nodes()?;
        let reading = self
            .inventory(&observed)
            .repository_report(&*nodes, self.time_budget.step_deadline(HEALTH_TIMEOUT));
        let report = self.cancellable(OBSERVE_TIMEOUT, reading.map(Ok)).await?;
        Ok(report.map(|report| report.folder).filter(|folder| !folder.is_empty()))
    }

    /// Sends a request to the first master that can be reached. `limit` is its time limit in a run without a deadline.
    pub(crate) async fn ask_masters<T: DeserializeOwned>(
        &self,
        nodes: &dyn Services,
        masters: &[NodeEndpoint],
        request: &MastersRequest<'_>,
        limit: Duration,
    ) -> Result<T> {
        let asking = async {
            for at in masters {
                if nodes.wait_until_reachable(at, Instant::now() + lengthened(HEALTH_TIMEOUT)).await.is_ok() {
                    let answer = nodes.ask_masters(at, request, self.time_budget.step_deadline(limit)).await;
                    let answer = answer.context("the masters have not carried out a request")?;
                    return serde_json::from_str(&answer).context("a master's answer has another form");
                }
            }
            Err(UserError::new("no master answers", "`mesostack status` shows why").into())
        };
        self.cancellable(limit, asking).await
    }

    /// Lets the masters save the cluster now, and returns their report after that run. The run goes on without this command.
    /// Returns `None` if the cluster has no repository.
    pub(crate) async fn save_in_repository(&self, observed: &Observed) -> Result<Option<RepositoryReport>> {
        let inventory = self.inventory(observed);
        if !inventory.has_repository() {
            return Ok(None);
        }
        let nodes = self.nodes()?;
        let masters = inventory.masters_in_service();
        let steps = Steps { phase: "backup", listener: self.listener.clone() };
        let saving = async {
            let number: u64 =
                self.ask_masters(&*nodes, &masters, &MastersRequest::Run, OBSERVE_TIMEOUT).await?;
            let mut last = RepositoryReport::default();
            let mut deadline = Instant::now() + lengthened(PATIENCE);
            let mut start_at = Instant::now();
            let check = async || {
                let soon = Instant::now() + lengthened(HEALTH_TIMEOUT);
                let report = inventory.repository_report(&*nodes, soon).await.unwrap_or_else(|| last.clone());
                if report.answered >= number {
                    return Ok(Check::Done(report));
                }
                if report.note.is_none() && Instant::now() >= start_at {
                    start_at = Instant::now() + START_INTERVAL;
                    join_all(masters.iter().map(|at| nodes.start_repository_run(at, soon))).await;
                }
                if report != last {
                    deadline = Instant::now() + lengthened(PATIENCE);
                    if let Some(note) = report.note.as_ref().filter(|_| report.note != last.note) {
                        steps.waiting(STEP, &format!("the run, which {}", one_line(note)), &mut false);
                    }
                    last = report;
                }
                let help = "`mesostack status` shows whether a Marathon leads, and `mesostack logs master-1 --service repository` the errors";
                let late = UserError::new("the masters' run makes no progress", help);
                let deadline = Deadline::At { time: deadline, result: Err(late.into()) };
                Ok(Check::Again { pause: POLL_INTERVAL, waits_for: String::new(), deadline })
            };
            self.cancellable(LONGEST_RUN, until(self, check)).await
        };
        steps.run(STEP, saving.boxed_local(), |_| None).await.map(Some)
    }
}

/// Time limit for the transfer of all volumes, in a run without a deadline.
pub(crate) const LONGEST_RUN: Duration = Duration::from_hours(48);
