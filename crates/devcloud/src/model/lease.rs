//! Leases, at whose end the zone stops or destroys a machine.

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

/// Action at the end of a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub(crate) enum LeaseAction {
    Stop,
    Destroy,
}

/// Lease that an offering or a call gives to a machine.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct LeaseTerms {
    pub(crate) days: i64,
    pub(crate) action: LeaseAction,
}

/// Lease of a machine, until its action has run.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Lease {
    pub(crate) end: Timestamp,
    pub(crate) action: LeaseAction,
}

impl LeaseTerms {
    pub(crate) fn beginning(self, now: Timestamp) -> Lease {
        let end = now.checked_add(SignedDuration::from_hours(24 * self.days)).unwrap_or(Timestamp::MAX);
        Lease { end, action: self.action }
    }
}
