//! The remarks on new machines, which commands show even if they do not show the whole plan.

use std::fmt;

use mesostack_config::NodeName;

use crate::{
    state::{Snapshot, join_first_few},
    storage::lost_disks::{DiskLoss, LostDisk},
};

/// A way in which the new machines of some nodes differ from present machines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MachineDifference {
    pub(crate) nodes: Vec<NodeName>,
    pub(crate) kind: DifferenceKind,
}

impl MachineDifference {
    /// Describes the empty disk that takes the place of a lost disk.
    pub(crate) fn after_loss(disk: &LostDisk) -> Self {
        Self {
            nodes: vec![NodeName::from(&disk.agent)],
            kind: DifferenceKind::EmptyDiskAfterLoss { loss: DiskLoss::InCloud(disk.clone()) },
        }
    }

    /// Adds the applications that had volumes, if the difference is about one of these disks of [`LostDisk::list`].
    pub(crate) fn add_applications(&mut self, lost_disks: &[LostDisk]) {
        if let DifferenceKind::EmptyDiskAfterLoss { loss } = &mut self.kind {
            loss.add_applications(lost_disks);
        }
    }
}

impl fmt::Display for MachineDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "! new machine for {}: {}", join_first_few(&self.nodes), self.kind)
    }
}

/// The part of a new machine that differs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DifferenceKind {
    SizeOfOtherNode { differences: Vec<String>, other: String },
    EmptyDiskAfterLoss { loss: DiskLoss },
    EmptyDiskDespiteSnapshot { newest: Snapshot },
    Property { change: PropertyChange },
}

impl fmt::Display for DifferenceKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SizeOfOtherNode { differences, other } => {
                write!(f, "{}, compared with {other}", differences.join(", "))
            }
            Self::EmptyDiskAfterLoss { loss } => write!(f, "an empty data disk, since {loss}"),
            Self::EmptyDiskDespiteSnapshot { newest } => {
                f.write_str("an empty data disk, ")?;
                write!(
                    f,
                    "although an earlier disk has a snapshot from {}. `mesostack restore` brings data back",
                    newest.time()
                )
            }
            Self::Property { change } => {
                f.write_str(&change.text)?;
                if change.is_avoided_by_reinstall {
                    f.write_str(", if CloudStack refuses to reinstall the present machine")?;
                }
                Ok(())
            }
        }
    }
}

/// A property of a present machine that its successor does not have. The order of the fields sorts the remarks.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PropertyChange {
    pub(crate) is_avoided_by_reinstall: bool,
    /// The property with its values, as CloudStack names them.
    pub(crate) text: String,
}
