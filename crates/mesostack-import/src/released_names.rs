//! Functions that programs written for earlier releases use. mesostack itself uses [`Proposal::with_subjects`].

use std::{collections::BTreeMap, fmt};

use cloudstack::Id;
use mesostack_cluster::{Desired, Observed, Subjects};
use mesostack_config::NodeName;

use crate::adopt::{Proposal, TerraformState};

/// Matches the machines of a network with the file, like [`Proposal::of`].
pub fn propose(
    desired: &Desired,
    (observed, address): (&Observed, &Id),
    state: Option<&TerraformState>,
    named: &BTreeMap<NodeName, String>,
) -> Proposal {
    Proposal::of(desired, observed, address, state, named)
}

impl Proposal {
    /// Works like [`Self::with_subjects`], and returns only the proposal.
    pub fn of(
        desired: &Desired,
        observed: &Observed,
        address: &Id,
        state: Option<&TerraformState>,
        named: &BTreeMap<NodeName, String>,
    ) -> Self {
        Self::with_subjects(desired, observed, address, state, named).0
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text(&Subjects::from_descriptions(&self.next_plan)))
    }
}
