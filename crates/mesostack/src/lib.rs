//! Builds an immutable Mesos image on Apache CloudStack and deploys a cluster from it.
//!
//! Data flows in one direction: `mesostack.toml` → desired and observed state → plan → apply → events → terminal.

pub mod adopt;
pub mod apps;
pub mod backup;
pub mod cluster;
pub mod config;
mod counted;
mod drawing;
pub mod events;
pub mod export;
pub mod image;
pub mod import;
pub mod inventory;
pub mod key_pair;
mod marathon_definition;
pub mod node;
pub mod operations;
mod parent_folder;
pub mod permissions;
pub mod protection;
#[cfg(test)]
mod scripted_http;
pub mod timeline;
pub mod transfer;
mod user_error;
pub mod verify;

pub use self::{
    counted::counted,
    drawing::shortened,
    operations::{heal, upgrade},
    parent_folder::parent_folder,
};
