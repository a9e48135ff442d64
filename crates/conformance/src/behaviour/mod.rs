//! The behaviours, with one module for each subject.

mod accounts;
mod addresses;
mod definition;
mod deployments;
mod jobs;
mod keys_groups_tags;
mod lists;
mod load_balancers;
mod networks;
mod requests;
mod rules;
mod security_groups;
mod sessions;
mod shared_networks;
mod storage;
mod virtual_machines;
mod vpcs;

pub use self::definition::{Behaviour, Source};

/// All behaviours, in the order in which they are checked.
pub fn all() -> impl Iterator<Item = &'static Behaviour> {
    [
        requests::BEHAVIOURS,
        sessions::BEHAVIOURS,
        lists::BEHAVIOURS,
        jobs::BEHAVIOURS,
        networks::BEHAVIOURS,
        addresses::BEHAVIOURS,
        rules::BEHAVIOURS,
        load_balancers::BEHAVIOURS,
        vpcs::BEHAVIOURS,
        deployments::BEHAVIOURS,
        virtual_machines::BEHAVIOURS,
        keys_groups_tags::BEHAVIOURS,
        shared_networks::BEHAVIOURS,
        security_groups::BEHAVIOURS,
        storage::BEHAVIOURS,
        accounts::BEHAVIOURS,
    ]
    .into_iter()
    .flatten()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_and_descriptions_are_unique() {
        let mut names = BTreeSet::new();
        let mut sentences = BTreeSet::new();
        for behaviour in all() {
            assert!(names.insert(behaviour.name), "{} is a duplicate", behaviour.name);
            assert!(sentences.insert(behaviour.description), "{} is a duplicate", behaviour.description);
            assert!(!behaviour.description.ends_with('.'), "{}", behaviour.description);
        }
    }
}
