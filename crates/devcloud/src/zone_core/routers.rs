//! Data about routers that is not stored in the records.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::time::Instant;
use uuid::Uuid;

use crate::model::ProgrammedGuests;

#[derive(Debug, Default)]
pub(crate) struct Routers {
    /// Last configuration of each network's router.
    programmed: Mutex<BTreeMap<Uuid, Arc<RouterLock>>>,
    /// Locked while the driver gets the filters of a network.
    pub(crate) filtering: tokio::sync::Mutex<()>,
}

/// Locked during each operation on a router, so that they run one at a time.
type RouterLock = tokio::sync::Mutex<Programmed>;

/// Configuration that a router was last programmed with.
#[derive(Debug, Default)]
pub(crate) struct Programmed {
    /// Revision of the network. `None` means that the router must be programmed in any case.
    pub(crate) revision: Option<u64>,
    /// Guests; unchanged ones are reused.
    pub(crate) guests: ProgrammedGuests,
}

impl Routers {
    pub(crate) fn of(&self, network: Uuid) -> Arc<RouterLock> {
        Arc::clone(self.programmed.lock().unwrap_or_else(PoisonError::into_inner).entry(network).or_default())
    }

    pub(crate) fn remove(&self, network: Uuid) {
        self.programmed.lock().unwrap_or_else(PoisonError::into_inner).remove(&network);
    }
}

/// Time since which each network needs no router. Locked while the background tasks run.
pub(crate) type IdleRouters = tokio::sync::Mutex<BTreeMap<Uuid, Instant>>;
