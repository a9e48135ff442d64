//! The facts that the script prints, and the form of a problem.

use std::collections::BTreeMap;

/// Next steps for a measure that the cluster does not require yet, and for a required measure.
pub(super) const SECURE: &str = "`mesostack apply --secure` protects the services";
pub(super) const APPLY: &str =
    "`mesostack apply` sets the node up again; `mesostack replace` makes a new one";
/// Next step for an image that lacks a program.
pub(super) const NEW_IMAGE: &str = "`mesostack image build` and `mesostack upgrade` replace the image";

/// Facts about a node, by name. A missing fact could not be collected.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuditFacts(pub(super) BTreeMap<String, String>);

impl AuditFacts {
    /// Parses the output of `audit_scripts`, and of `ZooKeeperData::audit_facts`.
    pub fn parse(text: &str) -> Self {
        let facts = text.lines().filter_map(|line| line.split_once(' '));
        Self(facts.map(|(name, value)| (name.to_owned(), value.trim().to_owned())).collect())
    }

    pub(super) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }
}

/// A measure that a node lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditProblem {
    pub message: String,
    pub cure: &'static str,
}

/// A part of a node that is outdated, or whose state is unknown.
#[derive(Clone, Debug)]
pub struct AuditRemark {
    pub message: String,
    pub next_step: &'static str,
}
