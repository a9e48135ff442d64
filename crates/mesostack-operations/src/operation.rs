//! The state that all commands share while they run: the client, the wanted cluster, the lease and the way to the user.

use std::{fmt, net::Ipv4Addr, path::Path, sync::Arc, time::Duration};

use async_trait::async_trait;
use cloudstack::Client;
use mesostack_backup::Keys;
use mesostack_cluster::{Desired, Observed, OperatorKey, Plan, discover_existing, lease::Lease};
use mesostack_config::{Source, Spec};
use mesostack_messages::{events::Listener, wait::Waiter};
use mesostack_timeline::Estimate;
use miette::{IntoDiagnostic, Result};
use serde::Serialize;
use serde_json::Value;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::{
    Interrupted, Journal, OBSERVE_TIMEOUT, TimeBudget, cancellable, check_obstacles, inventory::Inventory,
    node_requests::Services,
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

    /// Returns false if [`Self::confirm`] answers at once, as with `--yes`. Otherwise a plan is inspected again after the answer.
    fn waits_for_answers(&self) -> bool {
        true
    }

    /// Returns the expected duration of a plan, if earlier runs are known.
    fn estimate(&self, _plan: &Plan) -> Option<Estimate> {
        None
    }

    /// Returns the address that the masters see this run connect from, if it is known by `deadline`.
    async fn caller_address(&self, _observed: &Observed, _deadline: Instant) -> Option<Ipv4Addr> {
        None
    }

    /// Loads the private key for an encrypted file: that in `identity`, or else the operator's. The user can be asked for a passphrase.
    ///
    /// # Errors
    /// This computer has no file with a key that can decrypt.
    async fn backup_keys(&self, file: &Path, identity: Option<&Path>) -> Result<Keys>;

    /// Creates the operator's key for the first apply. [`Self::nodes`] uses that key afterwards.
    ///
    /// # Errors
    /// The key cannot be created.
    async fn create_key(&self) -> Result<OperatorKey>;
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
    pub(crate) fn nodes(&self) -> Result<Arc<dyn Services>> {
        self.command.nodes(self.desired.spec())
    }

    pub(crate) fn inventory<'a>(&'a self, observed: &'a Observed) -> Inventory<'a> {
        Inventory { desired: &self.desired, observed }
    }

    /// Awaits work that can be dropped at any moment. `usual` is its time limit in a run without a deadline.
    pub(crate) fn cancellable<T>(
        &self,
        usual: Duration,
        work: impl Future<Output = Result<T>>,
    ) -> impl Future<Output = Result<T>> {
        cancellable(&self.stop, self.time_budget.step_deadline(usual), Box::pin(work))
    }

    /// Awaits list calls of the cloud.
    pub(crate) async fn read(
        &self,
        calls: impl Future<Output = Result<(), cloudstack::Error>>,
    ) -> Result<()> {
        self.cancellable(OBSERVE_TIMEOUT, async { Ok(calls.await.map_err(mesostack_cluster::Error::from)?) })
            .await
    }

    /// Calls [`Lease::expect_leftover_groups`], if the operation has the lease.
    pub(crate) fn expect_leftover_groups(&self) {
        if let Some(lease) = self.lease {
            lease.expect_leftover_groups();
        }
    }

    /// Reads the existing resources of the cluster.
    pub(crate) async fn observe_existing(&self) -> Result<Observed> {
        self.cancellable(OBSERVE_TIMEOUT, observe_existing(&self.client, &self.desired, &self.source)).await
    }

    /// Shows an event.
    ///
    /// # Errors
    /// The output cannot be written.
    pub fn show(&self, event: &str, fields: &impl Serialize, text: &str) -> Result<()> {
        self.command.show(event, &serde_json::to_value(fields).into_diagnostic()?, text)
    }
}

impl Waiter for Operation<'_> {
    type Error = miette::Report;

    async fn pause(&self, duration: Duration) -> Result<()> {
        Ok(self.stop.run_until_cancelled(sleep(duration)).await.ok_or_else(Interrupted::default)?)
    }
}

/// Reads the existing resources of a cluster.
///
/// # Errors
/// The cloud does not answer, or lacks the zone.
pub async fn observe_existing(client: &Client, desired: &Desired, source: &Source) -> Result<Observed> {
    let observed = discover_existing(client, desired).await?;
    check_obstacles(&observed.catalogue.problems, source)?;
    Ok(observed)
}

/// Reads the existing resources of a cluster, and the root disks that can explain why a node is silent.
///
/// # Errors
/// The cloud does not answer, or lacks the zone.
pub async fn observe_for_health(client: &Client, desired: &Desired, source: &Source) -> Result<Observed> {
    let mut observed = observe_existing(client, desired, source).await?;
    observed.find_reinstalled(client).await?;
    Ok(observed)
}
