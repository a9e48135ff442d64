//! The readings and changes that mesostack makes on nodes and at their daemons, with a file for each subject.
//!
//! Most are methods of [`SshNodes`](crate::ssh::reach::SshNodes). `status` judges what they have read.

pub(crate) mod admission;
pub(crate) mod change_log;
pub(crate) mod drain;
pub(crate) mod election;
mod encryption;
pub(crate) mod gateway_pages;
mod host_key;
pub(crate) mod ingress;
pub(crate) mod load;
pub(crate) mod lost_agent;
pub(crate) mod masters_request;
mod network;
pub(crate) mod new_id;
pub mod operators;
pub(crate) mod repository;
mod roles;
pub(crate) mod routines;
pub(crate) mod schedules;
pub(crate) mod secrets;
pub(crate) mod set_up;
pub(crate) mod teams;
pub(crate) mod units;
pub(crate) mod volume_changes;
pub(crate) mod volume_files;
pub(crate) mod volumes;
pub(crate) mod workloads;
pub(crate) mod zookeeper_data;
