//! A resource in the master's list of agents, with its reservations.

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::{Amounts, DiskKind};

/// The label of the reservations that Marathon makes for an instance with a volume.
const INSTANCE_LABEL: &str = "marathon_task_id";

/// The origin of a reservation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReservationKind {
    /// The agent's flags have the reservation.
    Static,
    /// An operator or a framework has made the reservation, and any task of the role may use it.
    Dynamic,
    /// The reservation belongs to a persistent volume, or to that volume's instance.
    OfVolume,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct ResourceReply {
    name: String,
    scalar: ScalarReply,
    ranges: RangesReply,
    reservations: Vec<ReservationReply>,
    disk: DiskReply,
}

#[derive(Clone, Default, Deserialize)]
struct ScalarReply {
    value: f64,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct RangesReply {
    range: Vec<RangeReply>,
}

#[derive(Clone, Deserialize)]
struct RangeReply {
    begin: u64,
    end: u64,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct ReservationReply {
    #[serde(rename = "type")]
    kind: String,
    role: String,
    labels: LabelsReply,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct LabelsReply {
    labels: Vec<LabelReply>,
}

#[derive(Clone, Deserialize)]
struct LabelReply {
    key: String,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct DiskReply {
    source: Option<SourceReply>,
    volume: Option<IgnoredAny>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct SourceReply {
    #[serde(rename = "type")]
    kind: DiskKind,
    #[serde(alias = "mount")]
    path: RootReply,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct RootReply {
    root: String,
}

impl ResourceReply {
    pub(super) fn amounts(&self) -> Amounts {
        Amounts::of(&self.name, self.scalar.value)
    }

    pub(super) fn ports(&self) -> impl Iterator<Item = std::ops::RangeInclusive<u16>> {
        let ranges = self.ranges.range.iter().filter(|_| self.name == "ports");
        ranges.filter_map(|range| Some(range.begin.try_into().ok()?..=range.end.try_into().ok()?))
    }

    /// Returns the kind of the last reservation, or `None` for an unreserved resource.
    pub(super) fn reservation(&self) -> Option<ReservationKind> {
        let last = self.reservations.last()?;
        Some(if last.kind == "STATIC" {
            ReservationKind::Static
        } else if self.disk.volume.is_some()
            || last.labels.labels.iter().any(|label| label.key == INSTANCE_LABEL)
        {
            ReservationKind::OfVolume
        } else {
            ReservationKind::Dynamic
        })
    }

    /// Returns the role of the last reservation, if that reservation is of this kind.
    pub(super) fn role_by(&self, kind: ReservationKind) -> Option<&String> {
        self.reservations.last().filter(|_| self.reservation() == Some(kind)).map(|last| &last.role)
    }

    /// Returns the kind and the folder of another disk than the root disk.
    pub(super) fn disk_source(&self) -> Option<(DiskKind, &str)> {
        self.disk.source.as_ref().map(|source| (source.kind, source.path.root.as_str()))
    }
}
