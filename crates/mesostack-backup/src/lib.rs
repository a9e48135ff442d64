//! Backups: ZooKeeper's data, Marathon's definitions, the encrypted secrets and the ids of snapshots in one file.
//!
//! A backup has the last snapshot of the leading ZooKeeper server and the transactions after it, which together are an exact
//! copy. [`zookeeper`] reads both, so that a backup is known to be complete when it is written and when it is used.
//! [`restore`] gives all servers the same data, and [`merge`] finds what Marathon's API has to change.
//! [`repository`] reads the copies that a cluster has saved outside of its zone.
//!
//! Needs only connections to masters, and restic. The crate knows neither CloudStack's API nor plans.

mod archive;
pub mod connections;
mod definitions;
mod encryption;
mod error;
mod file;
mod format;
pub mod held;
mod json_budget;
mod layers;
mod manifest;
mod merge;
mod new_masters;
pub mod repository;
pub mod restore;
mod saved_secrets;
mod servers;
mod summary;
pub mod take;
mod zookeeper;

use self::archive::MAX_BYTES;
pub use self::{
    archive::Backup,
    definitions::Definitions,
    encryption::{Keys, Recipient},
    error::Error,
    file::BackupFile,
    manifest::{ClusterPart, Manifest, MarathonPart, SavedAgent, ZooKeeperPart},
    merge::{Change, Comparison, Merge, compare, merge, send},
    new_masters::Filling,
    restore::Restored,
    saved_secrets::{SavedSecrets, SecretsPart},
    servers::{Readiness, check_masters},
    summary::Summary,
    take::{Taken, default_name},
    zookeeper::Contents,
};
