//! Leases, at whose end the zone stops or destroys a machine.

use std::collections::BTreeMap;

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

impl Lease {
    /// Returns the details in which CloudStack stores the lease. It copies them to a template, and from there to new machines.
    pub(crate) fn details(self) -> [(String, String); 3] {
        let end = self.end.strftime("%Y-%m-%d %H:%M:%S").to_string();
        let action = if self.action == LeaseAction::Stop { "STOP" } else { "DESTROY" };
        [
            ("leaseexpirydate", end.as_str()),
            ("leaseexpiryaction", action),
            ("leaseactionexecution", "PENDING"),
        ]
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
    }

    /// Reads a pending lease from a template's details.
    pub(crate) fn in_details(details: &BTreeMap<String, String>) -> Option<Self> {
        let end = format!("{}Z", details.get("leaseexpirydate")?).parse().ok()?;
        let action = serde_json::from_value(details.get("leaseexpiryaction")?.as_str().into()).ok()?;
        (details.get("leaseactionexecution")? == "PENDING").then_some(Self { end, action })
    }
}

impl LeaseTerms {
    pub(crate) fn beginning(self, now: Timestamp) -> Lease {
        let end = now.checked_add(SignedDuration::from_hours(24 * self.days)).unwrap_or(Timestamp::MAX);
        Lease { end, action: self.action }
    }
}
