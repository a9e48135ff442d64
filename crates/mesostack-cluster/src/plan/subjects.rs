//! The resources that the entries of a plan are about. The released `Plan` has only their texts, and can get no further field.

use std::collections::BTreeMap;

use super::{MachineDifference, Plan};
use crate::{steps::RuleLabel, storage::lost_disks::LostDisk};

/// The subjects of some entries of one [`Plan`], by the indices of these entries. The planner returns them with the plan.
///
/// The indices stay right only while entries are appended. Code that removes or reorders entries must drop their indices.
#[derive(Clone, Debug, Default)]
pub struct Subjects {
    /// The entries on lost disks that do not name their applications yet, each with the host name of the agent.
    lost_disks: Vec<(EntryIndex, String)>,
    /// The kinds of the rules in the drift. The text of a plan has one line for many rules of one kind.
    rules: BTreeMap<usize, RuleLabel>,
}

/// An index into one of the lists of a plan.
#[derive(Clone, Copy, Debug)]
pub(crate) enum EntryIndex {
    Obstacle(usize),
    Drift(usize),
    Remark(usize),
}

impl Subjects {
    /// Records that an entry of the drift describes a rule of this kind.
    pub(crate) fn add_rule(&mut self, drift_index: usize, label: RuleLabel) {
        self.rules.insert(drift_index, label);
    }

    /// Returns true if both entries of the drift describe rules of one kind.
    pub(super) fn are_rules_of_one_kind(&self, one: usize, other: usize) -> bool {
        self.rules.get(&one).is_some_and(|label| self.rules.get(&other) == Some(label))
    }

    /// Records that an entry describes the lost disk of an agent.
    pub(crate) fn add_lost_disk(&mut self, entry: EntryIndex, host_name: &str) {
        self.lost_disks.push((entry, host_name.to_owned()));
    }

    /// Drops the indices of obstacles, which become wrong when an obstacle is removed.
    pub(crate) fn forget_obstacles(&mut self) {
        self.lost_disks.retain(|(entry, _)| !matches!(entry, EntryIndex::Obstacle(_)));
    }

    /// Gives the entries on these disks their final texts, which name the applications. A second call changes nothing.
    pub(crate) fn complete_lost_disks(&mut self, plan: &mut Plan, inspected: &[LostDisk]) {
        for (entry, host_name) in std::mem::take(&mut self.lost_disks) {
            let Some(disk) = inspected.iter().find(|disk| disk.host_name == host_name) else { continue };
            match entry {
                EntryIndex::Obstacle(index) => plan.obstacles[index].message = disk.loss(),
                EntryIndex::Drift(index) => plan.drift[index].what = disk.loss(),
                EntryIndex::Remark(index) => {
                    let mut difference = MachineDifference::after_loss(disk);
                    difference.add_applications(inspected);
                    plan.remarks[index] = difference.to_string();
                }
            }
        }
    }
}
