//! Runs that are killed, and the contents of the zone after the next run.

mod at_every_poll;
mod at_random;
mod data_disks;
pub(crate) mod kill;
mod logins;
pub(crate) mod operations;
mod scenario;
mod shared_network;
mod surge;
mod task_secrets;

pub(crate) use self::{
    at_every_poll::kill_at_every_poll,
    at_random::{CRASHES_NOTICED, ZoneFaults, seeds},
    kill::{RESTART, kill_after_polls},
    operations::kill_operation,
    scenario::Scenario,
};
