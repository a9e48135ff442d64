//! The part of a plan that only a released signature needs.

use std::fmt;

use super::{Plan, Subjects, machine_difference::NEW_MACHINE, remark::RUNNING_JOBS};
use crate::steps::RuleLabel;

impl Plan {
    /// Returns the remarks on how new machines differ from present machines.
    ///
    /// The released `UpgradeOverview::text` has only a `Plan`, whose remarks are texts. All other code keeps the differences as
    /// values of [`MachineDifference`](super::MachineDifference).
    pub fn machine_differences(&self) -> Vec<String> {
        self.remarks.iter().filter(|remark| remark.starts_with(NEW_MACHINE)).cloned().collect()
    }

    /// Returns the remark on running jobs, for the released `UpgradeOverview::text`.
    pub fn remark_on_jobs(&self) -> Option<String> {
        self.remarks.iter().find(|remark| remark.starts_with(RUNNING_JOBS)).cloned()
    }
}

impl Subjects {
    /// Finds the kinds of rules by the start of their descriptions, for released items that print a plan without its subjects.
    pub fn from_descriptions(plan: &Plan) -> Self {
        let mut subjects = Self::default();
        for (index, drift) in plan.drift.iter().enumerate() {
            if let Some(label) =
                RuleLabel::ALL.into_iter().find(|label| drift.what.starts_with(&label.describe("")))
            {
                subjects.add_rule(index, label);
            }
        }
        subjects
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text(&Subjects::from_descriptions(self)))
    }
}
