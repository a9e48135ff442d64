//! Functions that programs written for earlier releases use. mesostack itself uses [`Proposal::of`].

use std::collections::BTreeMap;

use cloudstack::Id;
use mesostack_cluster::{Desired, Observed};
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
