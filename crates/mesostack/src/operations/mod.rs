//! Operations on a running cluster that consist of several plans, or of work on the nodes.
//!
//! An [`Operation`] has what all of them share: the lease, the check before the first change, the journal and the time limits.
//! It reaches the user and the nodes only through a [`Command`], so tests run the same code as the program.

mod apply;
mod change;
mod check;
mod error;
pub mod heal;
mod health;
mod inventory;
mod journal;
pub mod logins;
pub mod protect;
pub mod recover;
mod repairs;
pub mod restore;
mod services;
mod surge;
mod time;
pub mod upgrade;

use std::{fmt, sync::Arc, time::Duration};

use async_trait::async_trait;
use cloudstack::Client;
use futures::FutureExt;
use miette::{IntoDiagnostic, Result};
use serde::Serialize;
use serde_json::Value;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

pub(crate) use self::repairs::Repairs;
pub use self::{
    apply::allowed_networks_hint,
    check::{Refusal, check_obstacles},
    error::{
        DeadlinePassed, ErrorContext, Interrupted, SimulatedMachines, UserError, check_machines_are_real,
    },
    health::{HEALTH_INTERVAL, HEALTH_TIMEOUT, KnownCloud},
    inventory::Inventory,
    journal::Journal,
    services::Services,
    time::{CONFIRMATION_TIMEOUT, OBSERVE_TIMEOUT, TimeBudget, cancellable},
};
use crate::{
    cluster::{
        self, Desired, Observed, Plan, RequestedChanges,
        lease::{self, Lease, ReleaseOutcome},
    },
    config::{Source, Spec},
    events::Listener,
};

/// The command that runs an operation. It connects to the nodes, and talks to the user.
#[async_trait(?Send)]
pub trait Command: fmt::Debug {
    /// Returns new connections to the nodes.
    ///
    /// # Errors
    /// There is no private key.
    fn nodes(&self, spec: &Spec) -> Result<Arc<dyn Services>>;

    /// Acquires the lease of the operation's cluster.
    ///
    /// # Errors
    /// Another run has it, or the cloud refuses.
    async fn acquire_lease(&self, operation: &Operation<'_>) -> Result<Lease>;

    /// Starts a journal for a part of the operation.
    fn start_journal(&self, operation: &Operation<'_>) -> Journal;

    /// Shows an event of `docs/reference/events.md`: its fields to programs, or its text to people.
    ///
    /// # Errors
    /// The output cannot be written.
    fn show(&self, event: &str, fields: &Value, text: &str) -> Result<()>;

    /// Shows a text to people.
    fn note(&self, text: &str);

    /// Returns true if operations only show their effects. They then take no lease, and end in place of their question.
    fn is_dry_run(&self) -> bool {
        false
    }

    /// Asks the user a question, and returns true for yes.
    ///
    /// # Errors
    /// The user cannot be asked.
    async fn confirm(&self, question: &str) -> Result<bool>;
}

/// An operation on a cluster.
#[derive(Clone, Debug)]
pub struct Operation<'a> {
    /// Name in journals.
    pub name: &'static str,
    pub command: &'a dyn Command,
    pub client: Client,
    pub desired: Desired,
    /// Text of the file. Errors point at its lines.
    pub source: Source,
    /// Receives the progress of work that changes nothing, and so has no journal.
    pub listener: Arc<dyn Listener>,
    /// Cancelled by the user, and by the loss of the lease.
    pub stop: CancellationToken,
    pub time_budget: TimeBudget,
    /// The lease, while the operation has it. `client` and `stop` are then those of the lease.
    pub lease: Option<&'a Lease>,
}

impl Operation<'_> {
    /// Acquires the lease, does `work` and releases the lease. A dry run does `work` without a lease.
    async fn with_lease<T>(&self, work: impl AsyncFnOnce(&Operation<'_>) -> Result<T>) -> Result<T> {
        if self.command.is_dry_run() {
            return work(self).boxed_local().await;
        }
        let lease = self.command.acquire_lease(self).await?;
        let leased = Operation {
            client: lease.client(),
            stop: lease.stop().clone(),
            lease: Some(&lease),
            ..self.clone()
        };
        let ended = lease.run_with_renewal(work(&leased).boxed_local()).await;
        release_lease(lease, ended, |text| self.command.note(text)).await
    }

    /// Returns the same operation with other requested changes.
    fn with_changes(&self, changes: RequestedChanges) -> Self {
        Self { desired: self.desired.clone().with_changes(changes), ..self.clone() }
    }

    fn nodes(&self) -> Result<Arc<dyn Services>> {
        self.command.nodes(&self.desired.spec)
    }

    fn inventory<'a>(&'a self, observed: &'a Observed) -> Inventory<'a> {
        Inventory { desired: &self.desired, observed }
    }

    /// Awaits work that can be dropped at any moment. `usual` is its time limit in a run without a deadline.
    fn cancellable<T>(
        &self,
        usual: Duration,
        work: impl Future<Output = Result<T>>,
    ) -> impl Future<Output = Result<T>> {
        cancellable(&self.stop, self.time_budget.step_deadline(usual), Box::pin(work))
    }

    /// Waits. An interruption ends that with an error.
    async fn pause(&self, duration: Duration) -> Result<()> {
        Ok(self.stop.run_until_cancelled(sleep(duration)).await.ok_or_else(Interrupted::default)?)
    }

    /// Reads the state of the cloud, with all that a plan needs.
    async fn observe(&self) -> Result<Observed> {
        let reading = async { Ok(Observed::read(&self.client, &self.desired).await?) };
        let observed = self.cancellable(OBSERVE_TIMEOUT, reading).await?;
        self.lease.inspect(|lease| lease.expect_leftover_groups());
        Ok(observed)
    }

    /// Reads the existing resources of the cluster.
    async fn observe_existing(&self) -> Result<Observed> {
        self.cancellable(OBSERVE_TIMEOUT, observe_existing(&self.client, &self.desired, &self.source)).await
    }

    fn plan(&self, observed: &Observed) -> Plan {
        cluster::plan(&self.desired, observed)
    }

    fn show(&self, event: &str, fields: &impl Serialize, text: &str) -> Result<()> {
        self.command.show(event, &serde_json::to_value(fields).into_diagnostic()?, text)
    }

    /// Asks whether to begin, and returns true for yes. A dry run does not ask, and does not begin.
    ///
    /// # Errors
    /// The user cannot be asked, or does not answer in time.
    pub async fn confirm(&self, question: &str) -> Result<bool> {
        if self.command.is_dry_run() {
            return Ok(false);
        }
        let is_confirmed = self.cancellable(CONFIRMATION_TIMEOUT, self.command.confirm(question)).await?;
        if !is_confirmed {
            self.command.note("nothing was changed");
        }
        Ok(is_confirmed)
    }
}

/// Reads the existing resources of a cluster.
///
/// # Errors
/// The cloud does not answer, or lacks the zone.
pub async fn observe_existing(client: &Client, desired: &Desired, source: &Source) -> Result<Observed> {
    let observed = Observed::read_existing(client, desired).await?;
    check_obstacles(&observed.catalogue.problems, source)?;
    Ok(observed)
}

/// Releases a lease after the work that needed it, and returns the result of that work.
///
/// # Errors
/// The error of the work. If the lease was lost, that loss takes its place.
pub async fn release_lease<T>(lease: Lease, ended: Result<T>, note: impl FnOnce(&str)) -> Result<T> {
    let ended = ended.map_err(|error| lease.check().err().map_or(error, Into::into));
    if let ReleaseOutcome::LeftToExpire(until) = lease.release().await {
        note(&format!("the lease could not be released; it expires at {}", lease::format_time(until)));
    }
    ended
}
