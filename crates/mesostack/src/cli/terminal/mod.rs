//! The command line's part of an operation: questions, output, the lease's options and the operator's key.

pub(super) mod advice;
pub(super) mod agent_groups;
pub(super) mod confirmation;
pub(super) mod progress;
pub(super) mod report;
pub(super) mod table;

use std::{net::Ipv4Addr, path::Path, sync::Arc};

use async_trait::async_trait;
use mesostack_backup::Keys;
use mesostack_cluster::{Limits, Observed, OperatorKey, Plan, find_or_make_key, lease::Lease};
use mesostack_config::Spec;
use mesostack_operations::{
    Journal, OBSERVE_TIMEOUT,
    node_requests::Services,
    operation::{Command, Operation},
};
use mesostack_timeline::Estimate;
use serde_json::Value;
use tokio::time::Instant;

use self::report::{ErrorContext, UserError};
use super::{
    arguments::OperationOptions,
    cluster::Cluster,
    run::{Run, TimeBudget},
};
use crate::cli::{
    cluster::{backup_keys, lease::acquire},
    run::journal::{start_journal, step_durations},
};

/// A command that runs an operation for the user.
#[derive(Debug)]
pub(super) struct Terminal<'a> {
    pub(super) run: &'a Run,
    pub(super) cluster: Cluster,
    pub(super) options: OperationOptions,
    pub(super) time_budget: TimeBudget,
}

impl<'a> Terminal<'a> {
    /// Starts the time of the run, and opens its cluster.
    pub(super) async fn open(run: &'a Run, options: OperationOptions) -> miette::Result<Self> {
        let time_budget = run.time_budget();
        let cluster =
            run.run_cancellable(time_budget.step_deadline(OBSERVE_TIMEOUT), Cluster::open(run)).await?;
        let mut terminal = Self { run, cluster, options, time_budget };
        let mut operation = terminal.operation("certificates");
        operation.fetch_missing_certificates().await?;
        terminal.cluster.desired = operation.desired;
        Ok(terminal)
    }

    /// Awaits a reading of the cloud. Ctrl-C and the deadline drop it.
    pub(super) async fn read<T>(&self, work: impl Future<Output = miette::Result<T>>) -> miette::Result<T> {
        self.run.run_cancellable(self.time_budget.step_deadline(OBSERVE_TIMEOUT), work).await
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

    async fn backup_keys(&self, file: &Path, identity: Option<&Path>) -> miette::Result<Keys> {
        backup_keys::load_for(self.run, file, identity, self.cluster.identity.get()).await
    }

    async fn acquire_lease(&self, operation: &Operation<'_>) -> miette::Result<Lease> {
        let deadline = self.time_budget.run_deadline();
        let cluster = operation.desired.cluster();
        acquire(self.run, &operation.client, cluster, self.options.lease_options, deadline).await
    }

    fn start_journal(&self, operation: &Operation<'_>) -> Journal {
        start_journal(self.run, operation.name, operation.desired.spec(), &operation.client)
    }

    fn show(&self, event: &str, fields: &Value, text: &str) -> miette::Result<()> {
        match text.is_empty() && !self.run.options.json {
            true => Ok(()),
            false if event == "plan" => {
                self.run.print_event(event, fields, || self.run.with_plan_heading(text))
            }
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
        self.options.confirmation.confirm(self.run, question).await
    }

    fn waits_for_answers(&self) -> bool {
        !self.options.confirmation.yes
    }

    fn estimate(&self, plan: &Plan) -> Option<Estimate> {
        let spec = self.cluster.spec();
        let client = &self.cluster.client;
        (!plan.is_empty())
            .then(|| step_durations(spec, client).estimate(&plan.graph(), &Limits::from(spec).group_limits()))
    }

    async fn caller_address(&self, observed: &Observed, deadline: Instant) -> Option<Ipv4Addr> {
        self.cluster.caller_address(observed, deadline).await
    }

    async fn create_key(&self) -> miette::Result<OperatorKey> {
        let path = self.cluster.spec().access.private_key.clone();
        if std::env::home_dir().is_none()
            && path.iter().any(|part| ["~", "$HOME", "${HOME}"].iter().any(|home| part == *home))
        {
            let message = "the new private key has no place, since this user has no home";
            let help = "set HOME, or name a file that outlasts this job in the variable MESOSTACK_SSH_KEY";
            return Err(UserError::new(message, help).into());
        }
        let found = tokio::task::spawn_blocking(move || find_or_make_key(&path)).await;
        let identity =
            found.context("could not look for the private key")?.context("the private key cannot be used")?;
        Ok(OperatorKey::of(self.cluster.identity.get_or_init(|| identity)))
    }
}
