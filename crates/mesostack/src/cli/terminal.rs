//! The command line's part of an operation: questions, output, the lease's options and the operator's key.

use std::sync::Arc;

use async_trait::async_trait;
use mesostack::{
    cluster::lease::Lease,
    config::Spec,
    operations::{Command, Journal, OBSERVE_TIMEOUT, Operation, Services},
};
use serde_json::Value;

use super::{
    arguments::{Confirmation, LeaseOptions},
    cluster::Cluster,
    journal::start_journal,
    lease::acquire,
    run::{Run, TimeBudget},
};

/// A command that runs an operation for the user.
#[derive(Debug)]
pub(super) struct Terminal<'a> {
    pub(super) run: &'a Run,
    pub(super) cluster: Cluster,
    pub(super) confirmation: Confirmation,
    pub(super) lease_options: LeaseOptions,
    pub(super) time_budget: TimeBudget,
}

impl<'a> Terminal<'a> {
    /// Starts the time of the run, and opens its cluster.
    pub(super) async fn open(
        run: &'a Run,
        confirmation: Confirmation,
        lease_options: LeaseOptions,
    ) -> miette::Result<Self> {
        let time_budget = run.time_budget();
        let cluster =
            run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), Cluster::open(run)).await?;
        Ok(Self { run, cluster, confirmation, lease_options, time_budget })
    }

    /// Returns an operation on the cluster. `name` is its name in journals.
    pub(super) fn operation(&self, name: &'static str) -> Operation<'_> {
        Operation {
            name,
            command: self,
            client: self.cluster.client.clone(),
            desired: self.cluster.desired.clone(),
            source: self.cluster.document.source.clone(),
            listener: self.run.progress.listener(),
            stop: self.run.stop.clone(),
            time_budget: self.time_budget,
            lease: None,
        }
    }
}

#[async_trait(?Send)]
impl Command for Terminal<'_> {
    fn nodes(&self, spec: &Spec) -> miette::Result<Arc<dyn Services>> {
        Ok(Arc::new(self.cluster.nodes_with(&spec.access)?))
    }

    async fn acquire_lease(&self, operation: &Operation<'_>) -> miette::Result<Lease> {
        let deadline = self.time_budget.run_deadline();
        acquire(self.run, &operation.client, operation.desired.cluster(), self.lease_options, deadline).await
    }

    fn start_journal(&self, operation: &Operation<'_>) -> Journal {
        start_journal(self.run, operation.name, &operation.desired.spec, &operation.client)
    }

    fn show(&self, event: &str, fields: &Value, text: &str) -> miette::Result<()> {
        match text.is_empty() && !self.run.options.json {
            true => Ok(()),
            false => self.run.print_event(event, fields, || text.to_owned()),
        }
    }

    fn note(&self, text: &str) {
        self.run.progress.finish();
        self.run.print_note(text);
    }

    fn is_dry_run(&self) -> bool {
        self.run.is_dry_run
    }

    async fn confirm(&self, question: &str) -> miette::Result<bool> {
        self.confirmation.confirm(self.run, question).await
    }
}
