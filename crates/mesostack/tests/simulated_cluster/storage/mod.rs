//! Clouds whose snapshots take time, use up limits, fail, or end with their disks.

mod backups;
pub(crate) mod drain_log;
mod locations;
mod remarks;
mod rotation;
mod waits;
pub(crate) mod zone;
