//! A new version of Marathon: which instances run while the masters are replaced. Pure functions.
//!
//! Old and new instances must not lead in turn, since each version changes the data in ZooKeeper. So all old ones but the
//! leading one are stopped, a new one starts on a replaced master, and then the last old one is stopped. The new one leads
//! within seconds. After that the other masters are replaced.

use std::{collections::BTreeMap, fmt};

use cloudstack::Id;
use mesostack_cluster::{Desired, Observed};
use mesostack_config::NodeName;
use mesostack_image::manifest::Label;
use mesostack_node::{Status, host_name_of};
use serde::Serialize;

/// The program's name in the manifests of images.
const PROGRAM: &str = "marathon";

/// The masters on both sides of a change of Marathon's version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MarathonChange {
    /// The versions that are replaced, as the images' manifests say; null for an unknown one.
    pub from: Vec<Option<String>>,
    /// The new version; null if it is unknown.
    pub to: Option<String>,
    /// Masters with another version.
    #[serde(skip)]
    pub(super) old: Vec<NodeName>,
    /// Masters with the new version.
    #[serde(skip)]
    pub(super) new: Vec<NodeName>,
}

/// Compares the masters' images with the new one. Returns `None` if all of them have the same version of Marathon. An
/// unknown version counts as another one.
pub(crate) fn find_marathon_change(
    desired: &Desired,
    observed: &Observed,
    (image, labels): (&Id, &BTreeMap<Id, Label>),
) -> Option<MarathonChange> {
    // A manifest without programs says nothing. One without Marathon says that the image has none.
    let version = |image: &Id| {
        let programs = labels.get(image).map(|label| &label.programs).filter(|all| !all.is_empty());
        programs.map(|programs| programs.get(PROGRAM).cloned().unwrap_or_else(|| "none".to_owned()))
    };
    let to = version(image);
    let mut from = Vec::new();
    let mut old = Vec::new();
    let mut new = Vec::new();
    for number in 1..=desired.spec().cluster.masters {
        let name = NodeName::master(number);
        let Some(machine) = observed.machine(&host_name_of(desired.spec(), name)) else { continue };
        let its_version = version(&machine.template.id);
        if machine.template.id == *image || its_version.is_some() && its_version == to {
            new.push(name);
            continue;
        }
        old.push(name);
        if !from.contains(&its_version) {
            from.push(its_version);
        }
    }
    if old.is_empty() {
        return None;
    }
    Some(MarathonChange { from, to, old, new })
}

impl MarathonChange {
    /// Returns the new instances that do not answer. An interrupted upgrade in the other direction has stopped them.
    pub(super) fn to_start(&self, status: &Status) -> Vec<NodeName> {
        self.new.iter().copied().filter(|name| !status.marathon_answers(&name.to_string())).collect()
    }

    /// Returns the old instances to stop in a healthy cluster: all but the leading one, and that one too when a new one runs.
    pub(super) fn to_stop(&self, status: &Status) -> Vec<NodeName> {
        let leads = |name: &NodeName| status.leading_marathon.as_deref() == Some(&name.to_string());
        let stops = |name: &NodeName| {
            status.marathon_answers(&name.to_string()) && !(self.new.is_empty() && leads(name))
        };
        self.old.iter().copied().filter(stops).collect()
    }

    /// Returns the old instances to stop before these masters get the new image, in a cluster that is not healthy. One keeps
    /// running: the leading one, unless its master is among them.
    pub(super) fn to_stop_before(&self, status: &Status, replaced: &[NodeName]) -> Vec<NodeName> {
        let follows = |name: &NodeName| status.leading_marathon.as_deref() != Some(&name.to_string());
        let kept = self.running_old(status).min_by_key(|name| (replaced.contains(name), follows(name)));
        self.running_old(status).filter(|name| Some(*name) != kept).collect()
    }

    /// Returns the old instances to stop at once, since a master with the new version works.
    pub(super) fn to_stop_at_once(&self, status: &Status) -> Vec<NodeName> {
        let has_problem =
            |name: &NodeName| status.problems.iter().any(|problem| problem.node == Some(name.to_string()));
        let new_works =
            self.new.iter().any(|name| status.marathon_answers(&name.to_string()) && !has_problem(name));
        if new_works { self.running_old(status).collect() } else { Vec::new() }
    }

    fn running_old(&self, status: &Status) -> impl Iterator<Item = NodeName> {
        self.old.iter().copied().filter(|name| status.marathon_answers(&name.to_string()))
    }
}

impl fmt::Display for MarathonChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = self.from.iter().cloned().collect::<Option<Vec<_>>>();
        match from.zip(self.to.as_ref()) {
            Some((from, to)) => {
                write!(f, "another version of Marathon ({to} instead of {})", from.join(", "))?;
            }
            None => {
                f.write_str("perhaps another version of Marathon (not all images record their version)")?
            }
        }
        f.write_str(
            ": one old Marathon runs until a new Marathon answers; then Marathon has no leader for some seconds, so that \
             the old and the new version never take turns as leader",
        )
    }
}

#[cfg(test)]
mod tests {
    use mesostack_node::{Cause, MarathonStatus, Problem};

    use super::*;

    fn names(numbers: &[u16]) -> Vec<NodeName> {
        numbers.iter().map(|number| NodeName::master(*number)).collect()
    }

    fn change(old: &[u16], new: &[u16]) -> MarathonChange {
        MarathonChange { from: vec![None], to: None, old: names(old), new: names(new) }
    }

    /// Three masters, of which some answer and one leads.
    fn status(answer: &[u16], leads: u16) -> Status {
        let instance = |number| MarathonStatus {
            node: format!("master-{number}"),
            answers: answer.contains(&number),
            leading: number == leads,
        };
        Status {
            healthy: true,
            marathon: (1..=3).map(instance).collect(),
            leading_marathon: Some(format!("master-{leads}")),
            ..Status::default()
        }
    }

    #[test]
    fn the_leading_old_instance_runs_until_a_new_one_does() {
        let before = change(&[1, 2, 3], &[]);
        assert_eq!(before.to_stop(&status(&[1, 2, 3], 2)), names(&[1, 3]));
        assert_eq!(before.to_stop(&status(&[2], 2)), []);
        let between = change(&[2, 3], &[1]);
        assert_eq!(between.to_stop(&status(&[1, 2], 2)), names(&[2]));
        assert_eq!(between.to_stop(&status(&[1], 1)), []);
    }

    #[test]
    fn the_instance_that_keeps_running_is_not_on_a_broken_master() {
        let before = change(&[1, 2, 3], &[]);
        assert_eq!(before.to_stop_before(&status(&[1, 2, 3], 2), &names(&[3])), names(&[1, 3]));
        assert_eq!(before.to_stop_before(&status(&[1, 2, 3], 2), &names(&[2])), names(&[2, 3]));
        assert_eq!(before.to_stop_before(&status(&[2], 2), &names(&[2])), []);
    }

    #[test]
    fn only_a_new_master_that_works_ends_the_old_instances_at_once() {
        let between = change(&[2, 3], &[1]);
        let with_problem_of = |node| Status {
            problems: vec![Problem::of(node, Cause::MasterSilent("no answer".to_owned()))],
            ..status(&[1, 2, 3], 2)
        };
        assert_eq!(between.to_stop_at_once(&with_problem_of("master-3")), names(&[2, 3]));
        assert_eq!(between.to_stop_at_once(&with_problem_of("master-1")), []);
        assert_eq!(between.to_stop_at_once(&status(&[2, 3], 2)), []);
    }

    #[test]
    fn on_the_way_back_the_stopped_instances_start_first() {
        let back = change(&[1], &[2, 3]);
        assert_eq!(back.to_start(&status(&[1], 1)), names(&[2, 3]));
        assert_eq!(back.to_start(&status(&[1, 2, 3], 1)), []);
        assert_eq!(back.to_stop(&status(&[1, 2, 3], 1)), names(&[1]));
    }
}
