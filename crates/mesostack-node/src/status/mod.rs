//! The health of nodes and the status of the whole cluster: what is wrong, and what to do about it.
//!
//! `problem` has the causes, their texts and their next steps. `cluster` has `Status`, which `masters` fills from the daemons' answers.
//! Each other module asks about one subject and judges the answers, such as `condition` for disks and clocks,
//! and `storage` for what fills up.

pub(crate) mod applications;
pub(crate) mod cluster;
pub(crate) mod condition;
pub(crate) mod failing;
pub(crate) mod health;
pub(crate) mod ingress;
mod log_lines;
pub(crate) mod masters;
pub(crate) mod node_outputs;
pub(crate) mod problem;
mod refused_logins;
pub(crate) mod repository;
pub(crate) mod restarts;
pub(crate) mod storage;
pub(crate) mod usage;
