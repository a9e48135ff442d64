//! State and services of a zone that commands, jobs and background tasks share: the model with its records, the driver, the
//! clock, queues, locks, limits and injected faults.
//!
//! This folder uses only modules below it, such as `model`, `driver` and `queues`. `orchestration` and `command` build on it.

mod routers;
mod settings;

use std::{
    panic::AssertUnwindSafe,
    sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock},
    time::Duration,
};

use jiff::Timestamp;
use tokio::time::Instant;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use uuid::Uuid;

use crate::{
    call_counts::CallCounts,
    catalogue::Catalogue,
    clock::Clock,
    config::{Storage, ZoneConfig},
    console_tickets::ConsoleTickets,
    driver::{Capacity, Driver, DriverError, Latencies},
    error::ApiError,
    fault_rules::{JobFaults, SocketFaults},
    latency::Latency,
    model::Model,
    queues::{LockKind, OperationQueues, RecordLock, RecordLocks},
    records::{Records, RecordsError},
    seeded_rng::SeededRng,
};

pub(crate) use self::routers::{IdleRouters, Programmed, Routers};
pub(crate) use self::settings::{DEFAULT_HOST, ServerState, Settings};

/// State and services of a zone that commands, jobs and background tasks share.
pub(crate) struct Core {
    settings: RwLock<Arc<Settings>>,
    driver: Arc<dyn Driver>,
    records: Records,
    model: Mutex<Model>,
    pub(crate) call_counts: CallCounts,
    pub(crate) console_tickets: ConsoleTickets,
    job_faults: JobFaults,
    socket_faults: SocketFaults,
    /// Text of the current fault file.
    faults_text: Mutex<String>,
    random: SeededRng,
    queues: OperationQueues,
    record_locks: RecordLocks,
    routers: Routers,
    pub(crate) idle_routers: IdleRouters,
    clock: Clock,
    tasks: TaskTracker,
    /// Cancelled to end all jobs immediately.
    stopped: CancellationToken,
    /// Cancelled to refuse new requests.
    closing: CancellationToken,
}

impl std::fmt::Debug for Core {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Core").field("zone", &self.settings().config.name).finish_non_exhaustive()
    }
}

/// Turns a panic in a command into an error of this call. The caller gets an answer, and the command's changes are undone
/// like those of any refused command.
fn catch_panic<T>(command: impl FnOnce() -> Result<T, ApiError>) -> Result<T, ApiError> {
    std::panic::catch_unwind(AssertUnwindSafe(command)).unwrap_or_else(|_| Err(ApiError::panicked()))
}

impl Core {
    /// Reads the records and creates the services. Starts nothing yet.
    pub(crate) fn new(
        config: ZoneConfig,
        driver: Arc<dyn Driver>,
        records: Records,
    ) -> Result<Self, RecordsError> {
        let model = Model::load(records.load()?, config.seed)?;
        let clock = Clock::new(config.clock, model.clock_ahead());
        let created = model.accounts.iter().next().map_or_else(|| clock.now(), |account| account.created);
        let catalogue = Catalogue::new(&config, driver.hypervisor(), created);
        let core = Self {
            driver,
            records,
            model: Mutex::new(model),
            call_counts: CallCounts::default(),
            console_tickets: ConsoleTickets::default(),
            job_faults: JobFaults::default(),
            socket_faults: SocketFaults::default(),
            faults_text: Mutex::default(),
            random: SeededRng::new(config.faults.seed),
            queues: OperationQueues::default(),
            record_locks: RecordLocks::new(config.heartbeat),
            routers: Routers::default(),
            idle_routers: IdleRouters::default(),
            clock,
            tasks: TaskTracker::new(),
            stopped: CancellationToken::new(),
            closing: CancellationToken::new(),
            settings: RwLock::new(Arc::new(Settings { config, catalogue, storage: Storage::default() })),
        };
        core.use_faults(&core.settings());
        Ok(core)
    }

    pub(crate) fn settings(&self) -> Arc<Settings> {
        Arc::clone(&self.settings.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Applies the fault rules of the settings and resets their counts.
    fn use_faults(&self, settings: &Settings) {
        let faults = &settings.config.faults;
        self.job_faults.set(faults);
        self.socket_faults.set(faults);
        self.keep_history(faults.longest_lag());
    }

    /// Applies a fault file: its text, the driver's latencies and capacity, the storage, and a change of the configuration.
    ///
    /// # Errors
    /// Returns an error if the driver refuses the latencies or the capacity. Nothing has changed then.
    pub(crate) fn reconfigure(
        &self,
        faults_text: String,
        latencies: Latencies,
        capacity: Capacity,
        storage: Storage,
        change: impl FnOnce(ZoneConfig) -> ZoneConfig,
    ) -> Result<(), DriverError> {
        // Held to the end, so that two concurrent files are not mixed.
        let mut current_text = self.faults_text.lock().unwrap_or_else(PoisonError::into_inner);
        self.driver.tune(latencies, capacity)?;
        let before = self.settings();
        let settings =
            Settings { config: change(before.config.clone()), catalogue: before.catalogue.clone(), storage };
        self.use_faults(&settings);
        self.record_locks.set_retry_interval(settings.config.heartbeat);
        *self.settings.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(settings);
        *current_text = faults_text;
        Ok(())
    }

    pub(crate) fn set_storage(&self, storage: Storage) {
        let mut settings = self.settings.write().unwrap_or_else(PoisonError::into_inner);
        Arc::make_mut(&mut settings).storage = storage;
    }

    /// Draws a duration from a latency.
    pub(crate) fn draw(&self, what: &str, latency: Latency) -> Duration {
        latency.draw(&mut self.random.next(what))
    }

    /// Keeps past states for this time, so that lists can show them.
    pub(crate) fn keep_history(&self, lag: Duration) {
        if !lag.is_zero() {
            self.lock().keep_history(lag);
        }
    }

    pub(crate) fn driver(&self) -> &dyn Driver {
        &*self.driver
    }

    pub(crate) fn queues(&self) -> &OperationQueues {
        &self.queues
    }

    /// Locks a public address for a call that creates a rule, if the server's version does so.
    pub(crate) async fn lock_address(&self, address: Uuid) -> Result<Option<RecordLock>, ApiError> {
        if !self.settings().differences().locks_addresses {
            return Ok(None);
        }
        let lock = self.record_locks.lock(address, LockKind::ADDRESS, &self.random).await;
        let lock = lock.ok_or_else(ApiError::unknown_address)?;
        // Yields, so that concurrent calls find the address locked.
        tokio::task::yield_now().await;
        Ok(Some(lock))
    }

    /// Locks a network for the start of its router.
    pub(crate) async fn lock_network(&self, network: Uuid) -> Result<RecordLock, ApiError> {
        let lock = self.record_locks.lock(network, LockKind::NETWORK, &self.random).await;
        lock.ok_or_else(|| ApiError::internal("Unable to acquire network configuration"))
    }

    pub(crate) fn routers(&self) -> &Routers {
        &self.routers
    }

    pub(crate) fn job_faults(&self) -> &JobFaults {
        &self.job_faults
    }

    pub(crate) fn socket_faults(&self) -> &SocketFaults {
        &self.socket_faults
    }

    /// Returns the text of the current fault file; empty if there is none.
    pub(crate) fn faults_text(&self) -> String {
        self.faults_text.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Waits for a latency.
    pub(crate) async fn delay(&self, what: &str, latency: Latency) {
        if latency == Latency::NONE {
            return;
        }
        let time = self.draw(what, latency);
        if !time.is_zero() {
            tokio::time::sleep(time).await;
        }
    }

    /// Waits for a latency on the zone's clock.
    pub(crate) async fn wait_on_zone_clock(&self, what: &str, latency: Latency) {
        self.clock.wait(self.draw(what, latency)).await;
    }

    /// Returns the zone's time.
    pub(crate) fn now(&self) -> Timestamp {
        self.clock.now()
    }

    pub(crate) fn clock(&self) -> &Clock {
        &self.clock
    }

    /// Returns the server's state for a call to this host and port.
    pub(crate) fn server_for<'a>(&'a self, host: &'a str) -> ServerState<'a> {
        ServerState { call_counts: &self.call_counts, tickets: &self.console_tickets, host }
    }

    fn lock(&self) -> MutexGuard<'_, Model> {
        self.model.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the current model.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&Model) -> T) -> T {
        read(&self.lock())
    }

    /// Runs a command on the current model or a past one, and undoes any changes.
    pub(crate) fn read_only<T>(
        &self,
        lag: Option<Duration>,
        command: impl FnOnce(&mut Model, Timestamp) -> Result<T, ApiError>,
    ) -> Result<T, ApiError> {
        let mut model = self.lock();
        let then = lag.and_then(|lag| Instant::now().checked_sub(lag));
        if let Some(then) = then {
            model.go_back_to(then);
        }
        let result = catch_panic(|| command(&mut model, self.now()));
        model.roll_back();
        if let Some(then) = then {
            model.return_from(then);
        }
        result
    }

    /// Waits until the current state is durable.
    pub(crate) async fn wait_until_durable(&self) -> Result<(), ApiError> {
        let transaction = self.records.submit(Vec::new());
        self.wait_until_written(transaction).await
    }

    /// Waits until a transaction is durable.
    pub(crate) async fn wait_until_written(&self, transaction: u64) -> Result<(), ApiError> {
        self.records.durable(transaction).await.map_err(|error| ApiError::internal(error.to_string()))
    }

    /// Changes the model in one transaction and waits until it is durable. On an error, nothing is changed.
    pub(crate) async fn change<T>(
        &self,
        change: impl FnOnce(&mut Model, Timestamp) -> Result<T, ApiError>,
    ) -> Result<T, ApiError> {
        let (changed, transaction) = self.transact(change)?;
        self.wait_until_written(transaction).await?;
        Ok(changed)
    }

    /// Changes the model in one transaction, and returns the number to wait for with [`Core::wait_until_written`].
    pub(crate) fn transact<T>(
        &self,
        change: impl FnOnce(&mut Model, Timestamp) -> Result<T, ApiError>,
    ) -> Result<(T, u64), ApiError> {
        let mut model = self.lock();
        let changed = catch_panic(|| change(&mut model, self.now()));
        let rows = changed.and_then(|changed| match model.commit() {
            Ok(rows) => Ok((changed, rows)),
            Err(error) => Err(ApiError::internal(format!("a record could not be written as JSON: {error}"))),
        });
        match rows {
            Ok((changed, rows)) => Ok((changed, self.records.submit(rows))),
            Err(error) => {
                model.roll_back();
                Err(error)
            }
        }
    }

    /// Runs a task to its end, even if its caller no longer waits.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> tokio::task::JoinHandle<Option<T>> {
        let stopped = self.stopped.clone();
        self.tasks.spawn(async move { stopped.run_until_cancelled_owned(work).await })
    }

    /// Runs a task until the zone is stopped. [`Core::shut_down`] does not wait for it.
    pub(crate) fn spawn_background(&self, work: impl Future<Output = ()> + Send + 'static) {
        let stopped = self.stopped.clone();
        tokio::spawn(async move { stopped.run_until_cancelled_owned(work).await });
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.closing.is_cancelled()
    }

    /// Refuses new requests, waits for running jobs until `deadline`, and then stops the others.
    pub(crate) async fn shut_down(&self, deadline: Instant) {
        self.closing.cancel();
        self.tasks.close();
        if tokio::time::timeout_at(deadline, self.tasks.wait()).await.is_err() {
            tracing::warn!("jobs were still running when the zone was shut down");
        }
        self.stop();
    }

    /// Ends all jobs and background tasks immediately.
    pub(crate) fn stop(&self) {
        self.stopped.cancel();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_in_a_command_is_answered_with_an_error() {
        let error = catch_panic::<()>(|| panic!("a defect")).expect_err("it panicked");
        assert_eq!(error, ApiError::panicked());
        assert_eq!(error.code, 530);
    }
}
