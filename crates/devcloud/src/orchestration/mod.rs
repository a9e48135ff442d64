//! Operations that jobs run with the driver.
//!
//! Each operation records what it is about to do, does it, and then records that it is done. The records
//! therefore always show a later process how to continue. This folder uses `zone_core` and everything
//! below it.

mod account;
mod background_tasks;
mod data_disk;
mod filters;
mod lease;
mod machine;
mod recovery;
pub(crate) mod router;
mod seed_data;
mod shared_network;
mod snapshot;
mod snapshot_copy;
mod snapshot_policy;
mod storage;
mod template;

pub(crate) use self::recovery::RecoveryError;
