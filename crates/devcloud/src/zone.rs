//! The zone: opened with its records, serving requests, and running background tasks.
//!
//! This module uses `http_api`, `orchestration` and `zone_core`. `transport`, `dashboard`, `serve` and `host` build on it.

use std::{sync::Arc, time::Duration};

use jiff::Timestamp;
use secrecy::SecretString;
use tokio::time::Instant;

use crate::{
    clock::{ClockOffset, ClockStatus, MAX_OFFSET},
    config::{SharedNetwork, Storage, ZoneConfig},
    driver::{BaseTemplate, Driver, DriverError},
    error::ApiError,
    fault_rules::Faults,
    faults_file::FaultsFile,
    http_api::{HttpApi, Reply, Request},
    orchestration::RecoveryError,
    records::{Records, RecordsError},
    zone_core::Core,
};

/// Open zone. Dropping it ends its jobs like a crash. Opening it again with the same records recovers from that.
#[derive(Debug)]
pub struct Zone {
    core: Arc<Core>,
    api: HttpApi,
    /// Access token for the `/devcloud/…` paths.
    token: SecretString,
}

/// Reason why a zone could not be opened or changed.
#[derive(Debug, thiserror::Error)]
pub enum ZoneError {
    /// The records could not be read or written.
    #[error(transparent)]
    Records(#[from] RecordsError),
    /// The driver could not recover the state of an earlier process.
    #[error("the zone's machines could not be recovered: {0}")]
    Driver(#[from] DriverError),
    /// The zone refused to change.
    #[error("the zone could not be changed: {0}")]
    Refused(String),
}

impl From<ApiError> for ZoneError {
    fn from(error: ApiError) -> Self {
        Self::Refused(error.text)
    }
}

impl From<RecoveryError> for ZoneError {
    fn from(error: RecoveryError) -> Self {
        match error {
            RecoveryError::Api(error) => error.into(),
            RecoveryError::Driver(error) => Self::Driver(error),
        }
    }
}

/// Credentials of an account.
#[derive(Clone, Debug)]
pub struct Keys {
    /// Name of the account and of its only user.
    pub account: String,
    /// API key, which is not a secret by itself.
    pub api_key: String,
    /// Secret key for signing requests.
    pub secret_key: SecretString,
    /// Password for the `login` command.
    pub password: SecretString,
}

impl Zone {
    /// Opens the zone with these records, and creates it if they are empty.
    ///
    /// The driver recovers machines and routers, and jobs that a crash interrupted are marked as failed.
    ///
    /// # Errors
    /// Returns [`ZoneError::Records`] if the records cannot be read or written, and [`ZoneError::Driver`] if the driver
    /// cannot recover.
    pub async fn open(
        config: ZoneConfig,
        driver: Arc<dyn Driver>,
        records: Records,
    ) -> Result<Arc<Self>, ZoneError> {
        let period = config.watch;
        let core = Arc::new(Core::new(config, driver, records)?);
        // Created first: dropping it ends the tasks of a zone that cannot be opened.
        let zone = Arc::new(Self { api: HttpApi::new(Arc::clone(&core)), token: new_token(), core });
        let core = &zone.core;
        core.create_seed_data().await?;
        core.recover().await?;
        for template in core.driver().base_templates() {
            if !core.read(|model| model.is_removed_template(&template.layers)) {
                core.register_base_template(template).await?;
            }
        }
        for template in core.unfetched_templates() {
            let fetching = Arc::clone(core);
            drop(core.spawn(async move { fetching.fetch_template(template).await }));
        }
        if let Some(period) = period {
            core.spawn_background(Arc::clone(core).run_background_tasks(period));
        }
        Ok(zone)
    }

    /// Answers a request, after everything in the answer is durable.
    pub async fn handle(&self, request: Request) -> Reply {
        self.api.handle(request, None).await
    }

    /// Answers a request. A list shows the zone as it was `lag` ago.
    pub(crate) async fn handle_as_of(&self, request: Request, lag: Duration) -> Reply {
        self.api.handle(request, Some(lag)).await
    }

    /// Replaces the fault rules of jobs and machines, and resets their counts. `faults.calls` have no effect here; they belong
    /// to a [`FaultyTransport`](crate::faults::FaultyTransport).
    pub fn set_faults(&self, faults: &Faults) {
        self.core.job_faults().set(faults);
    }

    /// Returns the behaviour of the zone's storage.
    pub fn storage(&self) -> Storage {
        self.core.settings().storage
    }

    /// Sets the behaviour of the zone's storage for the copies that begin from now on. The records do not keep this setting.
    pub fn set_storage(&self, storage: Storage) {
        self.core.set_storage(storage);
    }

    /// Applies a fault file: latencies, storage, limits and faults, including those of calls at the zone's socket. Resets all counts.
    ///
    /// Settings that the file does not contain get their defaults.
    ///
    /// # Errors
    /// Returns an error if the driver cannot do what the file says. Nothing has changed then.
    pub fn apply_faults_file(&self, file: &FaultsFile) -> Result<(), ZoneError> {
        let FaultsFile { text, latencies, pace, capacity, limits, throttle, delays, faults } = file.clone();
        let changed = self.core.reconfigure(text, latencies, capacity, file.storage(), |config| {
            ZoneConfig { pace, limits, throttle, faults, ..config }.with_delays(delays)
        });
        changed.map_err(|error| ZoneError::Refused(error.to_string()))
    }

    /// Returns the access token for the `/devcloud/…` paths. It changes each time the zone is opened.
    pub fn token(&self) -> &SecretString {
        &self.token
    }

    pub(crate) fn core(&self) -> &Core {
        &self.core
    }

    /// Returns the credentials of an account: `mesostack` (a normal user), `admin` (the root admin) or one of
    /// [`ZoneConfig::accounts`].
    pub fn credentials(&self, account: &str) -> Option<Keys> {
        self.core.read(|model| {
            let account = model.account_in(None, account)?;
            let user = account.first_user()?;
            Some(Keys {
                account: account.name.clone(),
                api_key: user.api_key.clone()?,
                secret_key: user.secret_key.clone(),
                password: user.password.clone(),
            })
        })
    }

    /// Registers a template of the driver for everyone. If one with its name exists, that one gets the new layers.
    ///
    /// # Errors
    /// Returns an error if the records cannot be written.
    pub async fn register_base_template(&self, template: BaseTemplate) -> Result<(), ZoneError> {
        Ok(self.core.register_base_template(template).await?)
    }

    /// Creates the network `shared`, unless the zone has it or an administrator has deleted it.
    ///
    /// # Errors
    /// Returns an error if the range is too large or too small, or if the records cannot be written.
    pub async fn add_shared_network(&self, network: SharedNetwork) -> Result<(), ZoneError> {
        Ok(self.core.add_shared_network(network).await?)
    }

    /// Returns the zone's time. On simulated time, clients must sign with it, since the host's clock soon differs.
    pub fn now(&self) -> Timestamp {
        self.core.now()
    }

    /// Returns the time and offsets of the zone's clock.
    pub fn clock(&self) -> ClockStatus {
        let offset = self.core.clock().offset();
        ClockStatus {
            now: self.core.now(),
            ahead_seconds: offset.all.as_secs(),
            signatures_ahead_seconds: offset.signatures.as_secs(),
        }
    }

    /// Moves the zone's clock forward and waits until all tasks that became due are done. The move is permanent, also for
    /// later processes that serve the zone.
    ///
    /// With `signatures`, signatures expire accordingly. A later move without it resets their time to the host's clock.
    ///
    /// # Errors
    /// Returns an error if the total offset would exceed a hundred years, if the records cannot be written, or if a due task
    /// fails.
    pub async fn advance_clock(&self, by: Duration, signatures: bool) -> Result<ClockStatus, ZoneError> {
        let core = &self.core;
        // Notes what is idle now, so that its waiting time includes the move.
        core.run_due_tasks().await?;
        core.change(|model, _| {
            let before = core.clock().offset();
            let all = before.all.saturating_add(by);
            if all > MAX_OFFSET {
                return Err(ApiError::invalid(
                    "the clock can be moved forward by a hundred years at most, in total",
                ));
            }
            model.set_clock_ahead(all);
            let signatures = if signatures { before.signatures + by } else { Duration::ZERO };
            core.clock().set_offset(ClockOffset { all, signatures });
            Ok(())
        })
        .await?;
        core.run_due_tasks().await?;
        Ok(self.clock())
    }

    /// Returns the current settings.
    pub fn config(&self) -> ZoneConfig {
        self.core.settings().config.clone()
    }

    /// Shuts the zone down. Refuses new requests, waits for running jobs until `deadline`, and then ends the others like a
    /// crash. Machines and routers keep running.
    pub async fn shut_down(&self, deadline: Instant) {
        self.core.shut_down(deadline).await;
    }
}

fn new_token() -> SecretString {
    use base64::Engine;
    base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>()).into()
}

impl Drop for Zone {
    fn drop(&mut self) {
        self.core.stop();
    }
}
