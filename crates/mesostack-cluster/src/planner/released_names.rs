//! The released forms of the planner's functions.

use super::marathon::plan_with_same_marathon;
use crate::{desired::Desired, plan::Plan, state::Observed};

/// Plans like [`plan`](super::plan), for commands other than an upgrade: a new master must not run another version of Marathon.
///
/// If it would, `observed` gets the masters' image as that of new machines.
pub fn plan_keeping_marathon(desired: &Desired, observed: &mut Observed) -> Plan {
    plan_with_same_marathon(desired, observed).0
}
