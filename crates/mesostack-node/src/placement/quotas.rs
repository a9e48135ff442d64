//! The unreserved resources that Mesos offers to a role: within the role's limit, and beyond the guarantees of other roles.

use std::collections::BTreeMap;

use mesos::{Amounts, Quota};

/// The quotas, with what planned instances consume.
#[derive(Clone, Debug)]
pub(super) struct Quotas<'a> {
    by_role: BTreeMap<&'a str, Quota>,
    /// The unused and unreserved resources of all agents. Mesos also counts the agents that take no tasks.
    unreserved: Amounts,
}

/// Returns the role whose quota holds for this role.
pub(super) fn top_level(role: &str) -> &str {
    role.split_once('/').map_or(role, |(first, _)| first)
}

fn unmet(quota: &Quota) -> Amounts {
    quota.guarantee - quota.consumed
}

impl<'a> Quotas<'a> {
    pub(super) fn new(quotas: &'a BTreeMap<String, Quota>, unreserved: Amounts) -> Self {
        Self { by_role: quotas.iter().map(|(role, quota)| (role.as_str(), *quota)).collect(), unreserved }
    }

    /// Removes the quota of a role that has no guarantee.
    pub(super) fn lift(&mut self, role: &str) {
        self.by_role.remove(role);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_role.is_empty()
    }

    /// Returns the rest of a role's limit.
    pub(super) fn below_limit(&self, role: &str) -> Amounts {
        self.by_role.get(top_level(role)).map_or(Amounts::UNLIMITED, |own| own.limit - own.consumed)
    }

    /// Returns the most that a role gets if a new agent brings the `added` resources.
    pub(super) fn allowance(&self, role: &str, added: Amounts) -> Amounts {
        if self.by_role.is_empty() {
            return Amounts::UNLIMITED;
        }
        let own = self.by_role.get(top_level(role)).map(unmet).unwrap_or_default();
        let surplus = self.unreserved + added - self.by_role.values().map(unmet).sum();
        (own + surplus).limited_to(self.below_limit(role))
    }

    pub(super) fn meets_guarantees_without(&self, removed: Amounts) -> bool {
        (self.unreserved - removed).covers(self.by_role.values().map(unmet).sum())
    }

    pub(super) fn add_unreserved(&mut self, amounts: Amounts) {
        self.unreserved = self.unreserved + amounts;
    }

    pub(super) fn consume(&mut self, role: &str, amounts: Amounts) {
        self.unreserved = self.unreserved - amounts;
        if let Some(quota) = self.by_role.get_mut(top_level(role)) {
            quota.consumed = quota.consumed + amounts;
        }
    }

    pub(super) fn release(&mut self, role: &str, amounts: Amounts) {
        self.add_unreserved(amounts);
        if let Some(quota) = self.by_role.get_mut(top_level(role)) {
            quota.consumed = quota.consumed - amounts;
        }
    }
}
