//! The operators that the nodes are to admit.

use mesostack_config::Operator;

use super::Desired;
use crate::{record::OperatorList, state::Observed};

impl Desired {
    /// Returns true for a repair, such as `heal` or `recover`. It works with an outdated file, and brings no removed operator back.
    pub(crate) fn is_repair(&self) -> bool {
        self.changes.only.is_some() || self.changes.recovers
    }

    /// Returns the operators that this command gives to nodes.
    pub(crate) fn operators(&self, observed: &Observed) -> Vec<&Operator> {
        let recorded = &observed.record().operators;
        let is_recorded =
            |operator: &Operator| operator.key().is_some_and(|key| recorded.has_key(&key.to_string()));
        let may_add = !self.is_repair() || recorded.is_empty();
        self.spec.access.operators.iter().filter(|operator| may_add || is_recorded(operator)).collect()
    }

    /// Returns true if the file lists operators, and the key in use is not among those that this command gives to nodes.
    pub(crate) fn lacks_key_in_use(&self, observed: &Observed) -> bool {
        let is_given = |key: &str| OperatorList::of(self.operators(observed)).has_key(key);
        !self.spec.access.operators.is_empty() && self.key.as_ref().is_some_and(|key| !is_given(&key.public))
    }
}
