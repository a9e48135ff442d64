//! The inputs of a node's files that mesostack.toml does not have.

use std::net::Ipv4Addr;

use mesostack_config::majority;
use serde::Serialize;

use crate::protection::Protection;

/// Data that only the cloud knows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Facts {
    /// Public address of the cluster. In a shared network, it is the address of the node's machine.
    pub public_address: Ipv4Addr,
    /// Id of the template that the node was created from. Agents report it as the attribute `image`.
    pub template: Option<String>,
    /// Protection of the services.
    pub protection: Protection,
}

/// Number of masters, and their quorum, as configured on the masters. It changes only in steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Ensemble {
    /// Number of masters. The ensemble contains the masters from 1 to this number.
    pub masters: u16,
    /// Size of the quorum: a majority of these masters, or of those in the next step.
    pub quorum: u16,
}

impl Ensemble {
    /// Creates an ensemble with this number of masters and their majority.
    pub fn of(masters: u16) -> Self {
        Self { masters, quorum: majority(masters) }
    }
}
