//! The plans for the tag that says that `rotate --revoke` has not finished.

use super::empty_plan;
use crate::{
    desired::Desired,
    plan::Plan,
    record::{Entry, TagKind},
    state::Observed,
    steps::WriteTags,
};

/// Plans the record that a revocation has begun.
pub fn plan_revocation_start(desired: &Desired, observed: &Observed) -> Plan {
    let mut plan = empty_plan(desired, observed);
    plan.add(WriteTags::setting(vec![Entry::Revoking.tag()]), [], []);
    plan
}

/// Plans the removal of that record, and of the record of a removed operator.
pub fn plan_revocation_end(desired: &Desired, observed: &Observed) -> Plan {
    let mut plan = empty_plan(desired, observed);
    let mut keys = vec![TagKind::Revoking.key()];
    keys.extend(observed.record().has_removed_operator.then(|| TagKind::RemovedOperator.key()));
    plan.add(WriteTags::removing(keys), [], []);
    plan
}
