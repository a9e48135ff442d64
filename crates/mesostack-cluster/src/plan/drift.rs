//! The differences from the file that a plan leaves as they are.

use std::fmt;

use serde::Serialize;

use super::Plan;
use crate::{state::RuleLabel, steps::Sign, storage::lost_disks::DiskLoss};

/// A difference from the file that is left as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Drift {
    /// `?` for an unmanaged resource, `~` for a managed one that differs from the file.
    pub sign: Sign,
    /// The resource.
    pub what: String,
    /// The reason why it is left, or how to change it.
    pub note: String,
    /// True if it prevents something that the file asks for. Another apply does not solve it.
    pub holds_up: bool,
}

impl fmt::Display for Drift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}: {}", self.sign.as_char(), self.what, self.note)
    }
}

impl Drift {
    /// Describes an unmanaged resource.
    pub(crate) fn unmanaged(what: impl Into<String>, note: impl Into<String>) -> Self {
        Self { sign: Sign::Unmanaged, what: what.into(), note: note.into(), holds_up: false }
    }

    /// Describes a difference that prevents something that the file asks for.
    pub(crate) fn unresolved(what: impl Into<String>, note: impl Into<String>) -> Self {
        Self { sign: Sign::Change, what: what.into(), note: note.into(), holds_up: true }
    }
}

/// An entry in the drift of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DriftEntry {
    /// An agent whose data disk is lost. The inspection adds the disk's applications.
    LostDisk {
        loss: DiskLoss,
        remedy: String,
    },
    /// A rule. The text of a plan has one line for many rules of one kind.
    Rule {
        label: RuleLabel,
        drift: Drift,
    },
    Other(Drift),
}

impl DriftEntry {
    /// Returns the entry as people and JSON get it.
    pub(super) fn shown(&self) -> Drift {
        match self {
            Self::LostDisk { loss, remedy } => Drift::unresolved(loss.to_string(), remedy),
            Self::Rule { drift, .. } | Self::Other(drift) => drift.clone(),
        }
    }

    /// Returns true if both entries are rules of one kind, with the same sign and the same note.
    pub(super) fn is_rule_like(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Rule { label, drift }, Self::Rule { label: other_label, drift: other }) => {
                label == other_label && drift.sign == other.sign && drift.note == other.note
            }
            _ => false,
        }
    }
}

impl Plan {
    /// Returns the differences from the file that the plan leaves as they are.
    pub fn drift(&self) -> Vec<Drift> {
        self.drift.iter().map(DriftEntry::shown).collect()
    }

    /// Returns the drift that prevents something that the file asks for.
    pub fn unresolved_drift(&self) -> impl Iterator<Item = Drift> {
        self.drift.iter().map(DriftEntry::shown).filter(|drift| drift.holds_up)
    }

    /// Adds an unmanaged resource to the drift.
    pub(crate) fn add_unmanaged(&mut self, what: impl Into<String>, note: impl Into<String>) {
        self.drift.push(DriftEntry::Other(Drift::unmanaged(what, note)));
    }

    /// Adds a managed resource that differs from the file to the drift.
    pub(crate) fn add_changed(&mut self, what: impl Into<String>, note: impl Into<String>) {
        let drift = Drift { sign: Sign::Change, what: what.into(), note: note.into(), holds_up: false };
        self.drift.push(DriftEntry::Other(drift));
    }

    /// Adds a difference that prevents something that the file asks for to the drift.
    pub(crate) fn add_unresolved(&mut self, what: impl Into<String>, note: impl Into<String>) {
        self.drift.push(DriftEntry::Other(Drift::unresolved(what, note)));
    }
}
