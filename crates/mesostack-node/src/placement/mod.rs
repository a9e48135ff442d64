//! The forecast of where Marathon can place an instance. Scaling, the moves of tasks and `status` all use [`Room`].
//!
//! The rules are those of Marathon 1.11.24 and of the allocator of Mesos 1.11.0, and the tests replay recorded launches of
//! these programs. Marathon takes the first offer that fits, and Mesos makes its offers in a random order. So the forecast says
//! which agents can take an instance, and assumes the first of these agents.
//!
//! The forecast does not know maintenance, remote regions, profiles of disks, and the offers that other frameworks hold.

mod constraints;
mod offer;
mod ports;
mod quotas;
mod relocation;
mod request;
mod room;
mod rules;
#[cfg(test)]
mod tests;

pub use self::{
    offer::Offer,
    relocation::{NoPlace, Relocation},
    request::Request,
    room::Room,
    rules::{Rules, SharedRules, release_quota, role_of},
};

/// The role of resources without a reservation.
const UNRESERVED: &str = "*";
