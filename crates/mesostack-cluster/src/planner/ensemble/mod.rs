//! Safe changes of the masters' ensemble: serving masters are reconfigured one at a time, and two independent
//! majorities never exist.
//!
//! # More masters
//!
//! An ensemble grows by one master at a time. Majorities of two ensembles that differ by one always share a master;
//! with a difference of two they may not. First the new master's machine has to answer, and the firewalls of all nodes
//! admit the new master. Three stages follow:
//!
//! 1. The existing masters get the new quorum. The registry accepts what a quorum has confirmed, so the
//!    larger quorum must apply before another replica exists.
//! 2. The new master is set up. ZooKeeper's ensemble accepts it as a learner.
//! 3. The existing masters are configured for the new ensemble.
//!
//! Each new list of ZooKeeper's servers restarts its leader, and all instances of Marathon with it. So an even number of
//! masters on the way, in either direction, has the list of the next odd one: see [`mesostack_node::listed_servers`].
//!
//! Mesos' registry is a log with a replica on each master (`src/log/recover.cpp` in Mesos). It reacts to
//! these steps as follows:
//!
//! - A new replica is empty and has no vote. It gets its vote when as many voting replicas as its own quorum
//!   have answered, and it has learned all positions that any of them has. From 3 masters to 4 that takes all
//!   3, which have the quorum of 4 by then; from 4 to 5 it takes 3 of 4. Each master therefore has to serve
//!   again before the next one is changed.
//! - If 2 × quorum - 1 replicas are all empty, they initialize the log. For an odd number of masters, that is
//!   all of them before any has voted. While masters are added, it is more than the number of replicas, so
//!   new replicas cannot initialize a log of their own.
//! - From 1 master to 2, a quorum of voting replicas never answers: it takes 2. `mesos-log initialize` gives
//!   the second replica its vote. An empty replica that never voted is like one that was never reached. Data
//!   that a quorum of one has confirmed is on the first master, which is part of every quorum of two. The
//!   second replica learns the rest when its master leads, or by truncation.
//! - From 2 to 3 the quorum stays 2. The new replica learns from both, so data that only the first one had is
//!   on two of three.
//!
//! # Fewer masters
//!
//! Masters leave one at a time too, the highest number first ([`fewer`] plans it). From n masters to n - 1:
//!
//! 1. All others serve. A tag records that the master leaves, after which it cannot return.
//! 2. Its Mesos master and Marathon stop for good: their services are disabled. If one of them led, another one
//!    is elected. Leaders that have to change anyway move in the same moment, to the master that is configured last.
//! 3. The others are configured for n - 1 masters, one after another, and ZooKeeper's leader last.
//! 4. Its ZooKeeper server stops before the last of the others restarts. Then its machine is destroyed.
//!
//! ZooKeeper: majorities of n and n - 1 servers always share one, so the lists may change while the leaving server
//! votes. Without its vote, the restart of another one of four would end the quorum. Some rules follow from how
//! servers treat one that their list does not name:
//!
//! - They join a leader only if a majority of their own list follows it. A list of two has no such majority besides the
//!   joining server, so of three masters the leaving server stops at once.
//! - They cannot follow it. If it leads, it restarts first, and starts again when another one leads.
//! - Old versions count its confirmations. So it stops before a server with the new list can lead.
//! - Three masters that differ by two lists could have two majorities. So it has stopped before the next one leaves.
//!
//! Mesos' registry: a coordinator counts the confirmations of all replicas that it finds, whoever they are. With a
//! quorum of 2, two of four replicas could confirm something else than the other two. So the replica has to be gone
//! before any other master gets the smaller quorum.
//!
//! - What a quorum of n has confirmed is on at least a quorum less one of the n - 1 others, and every quorum of
//!   theirs contains one of these: q(n) - 1 + q(n - 1) > n - 1.
//! - That holds for one removal. Before the next one, the newest state has to be on a quorum of those that are left. A
//!   newly elected master writes it, so the leading one restarts each time, even if its flags stay the same.
//! - Of two masters, each has all data. The last one waits for the other until it is configured to serve alone.

mod fewer;
mod obstacle;

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::{Node, NodeName, Role, Spec, majority};
use mesostack_node::Ensemble;

use self::obstacle::EnsembleObstacle;
use super::blocked_nodes::BlockedNodes;
use crate::{
    desired::Desired,
    record::TagKind,
    state::{Observed, Obstacle},
    steps::Stage,
};

pub(super) use self::fewer::{check_fewer, removal_steps, remove_others_at_once};

/// State of the masters' ensemble according to the network's tags and the machines.
#[derive(Debug)]
pub(super) struct EnsembleState {
    /// Number of masters that the ensemble has; 0 if no master was ever configured. During growth it is the
    /// smallest number that a master may still be configured for.
    pub(super) masters: u16,
    /// Masters that may have the cluster's data: their machines exist, and did not replace others.
    masters_with_data: BTreeSet<u16>,
    /// Masters that were set up once and whose machines are gone.
    lost: BTreeSet<u16>,
    /// True if a master was healthy once.
    was_healthy: bool,
    /// Masters that were to initialize the registry, and whether their machines still exist.
    registry_initializers: BTreeMap<u16, bool>,
}

impl EnsembleState {
    pub(super) fn of(desired: &Desired, observed: &Observed) -> Self {
        let name = |number| NodeName::master(number).host_name(desired.cluster());
        let record = observed.record();
        let mark = |number| record.node(&name(number)).set_up_mark.as_ref();
        let machine = |number| observed.machine(&name(number)).filter(|machine| machine.state.is_usable());
        let marked = desired.masters().filter_map(|master| {
            let number = master.node.number;
            Some(mark(number)?.masters().unwrap_or(0).max(number))
        });
        let marked = marked.max();
        // Without machines and marks, no master was configured for the number in the tag.
        let has_any_master =
            marked.is_some() || desired.masters().any(|master| observed.machine(&master.host_name).is_some());
        let written = if has_any_master { record.master_counts.last().copied() } else { None };
        let is_configured_for = |number, of: u16| {
            mark(number).and_then(|mark| mark.masters()).is_some_and(|masters| masters >= of)
        };
        // While a master may still be configured for fewer, the ensemble grows from that number: see
        // `stages`.
        let configured_by_all = (1..=desired.spec.cluster.masters)
            .rev()
            .find(|of| (1..=*of).all(|number| is_configured_for(number, *of)));
        let masters = written.map_or(marked, |written| configured_by_all.max(Some(written))).unwrap_or(0);
        let may_have_data = |number: &u16| {
            machine(*number)
                .is_some_and(|machine| mark(*number).is_none_or(|mark| mark.is_of(&machine.reference.id)))
        };
        let holders = (1..=masters).filter(may_have_data).collect::<BTreeSet<_>>();
        let was_set_up = |number: &u16| mark(*number).is_some_and(|mark| !mark.is_empty_replica());
        let gone = (1..=masters).filter(|number| was_set_up(number) && !holders.contains(number)).collect();
        // Marks are deleted and written again while masters are reconfigured. An interrupted run can leave
        // none.
        let was_healthy = record.is_reconfiguring_masters || (1..=masters).any(|number| was_set_up(&number));
        let initializers = (1..=masters).filter_map(|number| {
            let id = record.initializers.get(&name(number))?;
            Some((number, machine(number).is_some_and(|machine| machine.reference.id == *id)))
        });
        Self {
            masters,
            was_healthy,
            masters_with_data: holders,
            lost: gone,
            registry_initializers: initializers.collect(),
        }
    }

    /// Returns the tags for initializing a registry that is initialized already. An interrupted run did not
    /// delete them.
    pub(super) fn obsolete_initializer_tags(&self, observed: &Observed) -> Vec<String> {
        if self.was_healthy { observed.record().keys(TagKind::Initializer).collect() } else { Vec::new() }
    }

    /// Returns true if a tag must say which masters initialize the registry. Mesos initializes that of an odd
    /// number of masters itself, and masters that are added later copy the data.
    pub(super) fn needs_initializers(&self, masters: u16) -> bool {
        masters.is_multiple_of(2) && !self.was_healthy && self.registry_initializers.is_empty()
    }

    /// Returns true if a majority of the masters has the cluster's data, so that new ones can copy it.
    pub(super) fn has_majority_with_data(&self) -> bool {
        self.was_healthy
            && self.masters > 1
            && self.masters_with_data.len() >= usize::from(majority(self.masters))
    }

    /// Returns true if masters are to be added.
    pub(super) fn grows(&self, masters: u16) -> bool {
        self.masters > 0 && self.masters < masters
    }

    /// Returns true if masters are to be removed.
    pub(super) fn shrinks(&self, masters: u16) -> bool {
        self.masters > masters
    }

    /// Returns true if the master may have the cluster's data.
    pub(super) fn has_data(&self, number: u16) -> bool {
        self.masters_with_data.contains(&number)
    }

    /// Returns true if the master serves, as far as the record says. Its mark may be missing while masters are reconfigured. The
    /// step asks the master itself before it changes the master.
    fn serves(&self, desired: &Desired, observed: &Observed, number: u16) -> bool {
        let name = NodeName::master(number).host_name(desired.cluster());
        let may_lack_mark = observed.record().is_reconfiguring_masters && self.has_data(number);
        observed.runs(&name) && (observed.was_set_up(&name) || may_lack_mark)
    }

    /// Returns true if the machine replaces that of an earlier master.
    pub(super) fn is_replacement(&self, number: u16) -> bool {
        self.was_healthy && number <= self.masters
    }

    /// Returns an obstacle if a majority of the masters was set up and is gone. New masters could elect each other,
    /// and the remaining ones would then adopt their empty data.
    pub(super) fn lost_majority(&self) -> Option<Obstacle> {
        let mut gone = self.lost.clone();
        let mut holders = self.masters_with_data.clone();
        if !self.was_healthy && !self.registry_initializers.is_empty() {
            // These masters were never seen healthy, but may have been. No other master may have their vote.
            let initializers = self.registry_initializers.keys().copied();
            holders = initializers.clone().filter(|number| self.registry_initializers[number]).collect();
            gone = initializers.filter(|number| !holders.contains(number)).collect();
            if holders.len() >= usize::from(majority(self.masters)) {
                return None;
            }
        }
        // A single master is replaced: no other master has data that could be overwritten.
        if self.masters < 2 || gone.is_empty() || self.has_majority_with_data() {
            return None;
        }
        Some(EnsembleObstacle::LostMajority { masters: self.masters, gone, holders }.into())
    }
}

/// Returns the stages in which an ensemble grows from `from` to `to` masters.
pub(super) fn stages(spec: &Spec, from: u16, to: u16) -> Vec<Stage> {
    let nodes = |numbers: std::ops::RangeInclusive<u16>| -> Vec<Node> {
        numbers.filter_map(|number| spec.node(Role::Master, number)).collect()
    };
    let mut stages = Vec::new();
    for masters in from..to {
        if masters == 1 {
            // The quorum of two masters is both. Neither serves before both are configured, so an
            // intermediate stage is useless.
            let ensemble = Ensemble::of(2);
            stages.extend([1..=1, 2..=2].map(|numbers| Stage { ensemble, nodes: nodes(numbers) }));
            continue;
        }
        let now = Ensemble::of(masters);
        let next = Ensemble::of(masters + 1);
        if now.quorum != next.quorum {
            let ensemble = Ensemble { quorum: next.quorum, ..now };
            stages.push(Stage { ensemble, nodes: nodes(1..=masters) });
        }
        stages.push(Stage { ensemble: next, nodes: nodes(masters + 1..=masters + 1) });
        stages.push(Stage { ensemble: next, nodes: nodes(1..=masters) });
    }
    stages
}

/// Reports what prevents adding or replacing masters.
pub(super) fn check(
    desired: &Desired,
    observed: &Observed,
    blocked: &BlockedNodes<'_>,
    ensemble_state: &EnsembleState,
    obstacles: &mut Vec<Obstacle>,
) {
    if let Some(obstacle) = ensemble_state.lost_majority() {
        obstacles.push(obstacle);
        return;
    }
    let from = ensemble_state.masters;
    let to = desired.spec.cluster.masters;
    let is_blocked = |number| blocked.contains(&NodeName::master(number).host_name(desired.cluster()));
    let mut present = PresentMasters::default();
    for number in 1..=from {
        if is_blocked(number) {
            present.blocked.push(number);
        } else if ensemble_state.serves(desired, observed, number) {
            present.serving.push(number);
        } else {
            present.absent.push(number);
        }
    }
    if ensemble_state.grows(to) {
        if !present.absent.is_empty() {
            obstacles
                .push(EnsembleObstacle::GrowthWithAbsent { absent: present.absent.clone(), from }.into());
        } else if let Some(new) = (from + 1..=to).find(|number| is_blocked(*number)) {
            obstacles.push(EnsembleObstacle::NewMasterBlocked { new: NodeName::master(new) }.into());
        } else if !present.blocked.is_empty() {
            obstacles
                .push(EnsembleObstacle::GrowthWithBlocked { blocked: present.blocked.clone(), from }.into());
        }
    }
    obstacles.extend(replacement_obstacle(desired, ensemble_state, present).map(Obstacle::from));
}

/// The numbers of the ensemble's masters, by their condition.
#[derive(Default)]
struct PresentMasters {
    serving: Vec<u16>,
    absent: Vec<u16>,
    blocked: Vec<u16>,
}

/// Returns the reason why the master that the command names cannot be replaced.
fn replacement_obstacle(
    desired: &Desired,
    ensemble_state: &EnsembleState,
    present: PresentMasters,
) -> Option<EnsembleObstacle> {
    let mut named = desired.changes.replace.iter().copied().filter(|node| node.role == Role::Master);
    let replaced = named.next()?;
    if let Some(other) = named.next() {
        return Some(EnsembleObstacle::TwoReplacements { replaced, other });
    }
    let PresentMasters { serving, mut absent, blocked } = present;
    absent.retain(|number| *number != replaced.number);
    // A blocked master cannot be asked whether it serves, so it does not count.
    let left = serving.iter().filter(|number| **number != replaced.number).count();
    let masters = desired.spec.cluster.masters;
    if masters == 1 {
        Some(EnsembleObstacle::ReplacesOnlyMaster { replaced })
    } else if masters == 2 {
        Some(EnsembleObstacle::ReplacesOneOfTwo { replaced })
    } else if !absent.is_empty() {
        Some(EnsembleObstacle::ReplacementWithAbsent { replaced, absent })
    } else if !blocked.is_empty() && left < usize::from(majority(masters)) {
        Some(EnsembleObstacle::ReplacementWithBlocked { replaced, blocked })
    } else if ensemble_state.grows(masters) {
        Some(EnsembleObstacle::ReplacementDuringGrowth { replaced })
    } else {
        None
    }
}

#[cfg(test)]
mod tests;
