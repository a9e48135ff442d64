//! The commands that change a cluster. All of them are in [`commands`], and run through one driver, in [`change`].
//!
//! This crate knows neither the command line nor the terminal, and prints nothing.
//!
//! An [`Operation`](operation::Operation) has what all of them share: the client, the wanted cluster, the lease and the time limits.
//! It reaches the user and the nodes only through a [`Command`](operation::Command), so tests run the same code as the program.

mod applied_settings;
pub mod backup_keys;
mod certificates;
pub mod change;
pub mod commands;
mod earlier_logins;
mod error;
mod health;
pub mod inventory;
mod journal;
mod kept_secrets;
mod local_conditions;
mod machine_leases;
mod missed_changes;
mod node_images;
pub mod node_requests;
pub mod operation;
mod repairs;
mod repository;
mod root_logins;
mod routines;
mod saved_volumes;
pub mod snapshot_health;
pub mod strict;
mod team_secrets;
mod time;
mod tunnels;
mod warning;
mod zookeeper_logins;

pub(crate) use self::time::CONFIRMATION_TIMEOUT;
pub use self::{
    change::{Refusal, allowed_networks_hint, check_obstacles, connection_hint},
    error::{DeadlinePassed, Interrupted, SimulatedMachines, check_machines_are_real},
    health::{HEALTH_INTERVAL, HEALTH_TIMEOUT, KnownCloud},
    journal::Journal,
    local_conditions::{lacks_tls, local_conditions},
    machine_leases::lease_problems,
    node_images::{NodeImage, image_problem},
    root_logins::{RootLogins, root_logins},
    saved_volumes::no_snapshots_note,
    time::{OBSERVE_TIMEOUT, TimeBudget, cancellable},
};
pub(crate) use self::{repairs::Repairs, warning::Warning};
