//! Backups: ZooKeeper's data and Marathon's definitions in one file.
//!
//! A backup has the last snapshot of the leading ZooKeeper server and the transactions after it, which together are an exact
//! copy. [`zookeeper`] reads both, so that a backup is known to be complete when it is written and when it is used.
//! [`restore`](RestoreTarget) gives all servers the same data, and [`merge`] finds what Marathon's API has to change.

mod archive;
mod connections;
mod definitions;
mod error;
mod manifest;
mod merge;
mod over_ssh;
mod restore;
mod servers;
mod summary;
mod take;
mod zookeeper;

use self::archive::MAX_BYTES;
pub use self::{
    archive::Backup,
    connections::Masters,
    definitions::Definitions,
    error::Error,
    manifest::{Manifest, MarathonPart, ZooKeeperPart},
    merge::{Change, Comparison, Merge, compare, merge, send},
    over_ssh::{Restore, Taking},
    restore::{RestoreTarget, Restored},
    servers::{Readiness, check_masters},
    summary::Summary,
    take::{BackupSource, Taken, default_name},
    zookeeper::Contents,
};
