//! The tags that say who may log in to the nodes.
//!
//! Each key of an operator has a tag with a digest of the key, since a whole key may not fit. Each node has a tag with a digest of all
//! operators that the node admits. A node whose tag differs from the operators' tags has missed a change.

use std::collections::BTreeMap;

use mesostack_config::Operator;

use super::{OperatorList, Tag, TagKind, digest};
use crate::state::Observed;

/// Part of the digest in a node's tag. Another text makes the next plan admit the operators on all nodes again.
const NODE_TAG_VERSION: &str = "2";

impl OperatorList {
    pub fn of<'a>(operators: impl IntoIterator<Item = &'a Operator>) -> Self {
        let entry = |operator: &Operator| Some((digest(&operator.key()?.to_string()), operator.name.clone()));
        Self(operators.into_iter().filter_map(entry).collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if an operator has this public key, which has no comment.
    pub fn has_key(&self, key: &str) -> bool {
        self.0.contains_key(&digest(key))
    }

    /// Lists the sorted names with keys that the other list lacks. If the other list has some of a person's keys, the entry
    /// says so: `bob (1 of 2 keys)`.
    pub fn names_without(&self, other: &Self) -> Vec<String> {
        let mut counts = BTreeMap::<&str, (usize, usize)>::new();
        for (key, name) in &self.0 {
            let (missing, all) = counts.entry(name).or_default();
            *missing += usize::from(other.0.get(key) != Some(name));
            *all += 1;
        }
        let names = counts.into_iter().filter_map(|(name, (missing, all))| match missing {
            0 => None,
            _ if missing == all => Some(name.to_owned()),
            _ => Some(format!("{name} ({missing} of {all} keys)")),
        });
        names.collect()
    }

    /// Returns true if the other list has neither the name nor a key of one of these operators.
    pub(crate) fn has_person_missing_from(&self, other: &Self) -> bool {
        let stays = |name: &String| {
            other.0.values().any(|other_name| other_name == name)
                || self.0.iter().any(|(key, owner)| owner == name && other.0.contains_key(key))
        };
        !self.0.values().all(stays)
    }

    /// Returns the tag of each operator.
    pub(crate) fn tags(&self) -> Vec<Tag> {
        self.0.iter().map(|(key, name)| (TagKind::Operator.key_for(key), name.clone())).collect()
    }

    /// Returns the tag of a node that admits these operators.
    pub(crate) fn node_tag(&self, host_name: &str) -> Tag {
        let text = self.0.iter().map(|(key, name)| format!("{key} {name}\n")).collect::<String>();
        (TagKind::AdmittedOperators.key_for(host_name), digest(&(text + NODE_TAG_VERSION)))
    }
}

impl Observed {
    /// Returns true if exactly these operators were the last that a run gave to a node.
    pub fn was_given(&self, host_name: &str, operators: &OperatorList) -> bool {
        self.record().has_tag(&operators.node_tag(host_name))
    }

    /// Returns true if a node's machine admits exactly these operators. A reinstalled machine has those of its first boot again.
    pub(crate) fn admits_only(&self, host_name: &str, operators: &OperatorList) -> bool {
        self.was_given(host_name, operators) && !self.changes_of_others.reinstalled.contains(host_name)
    }
}
