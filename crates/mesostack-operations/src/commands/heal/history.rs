//! Attempts for each node, and the time since when it is broken.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use mesostack_config::{NodeName, lengthened};
use tokio::time::Instant;

use super::{NodeFault, Repair, SetUpReason};

/// Time for a node to recover after a repair, before anything else is done.
const SETTLING_TIME: Duration = Duration::from_secs(90);
/// Time for services that should recover by themselves.
const RECOVERY_TIME: Duration = Duration::from_secs(180);
/// Time after which a refused repair is tried again.
const REFUSAL_TIME: Duration = Duration::from_secs(10 * 60);
/// Time after which the attempts for a node that works are forgotten.
const FORGET_AFTER: Duration = Duration::from_secs(30 * 60);

/// Attempts of a run, by node.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// Time that a service has to be broken before it is restarted. A change of leader takes some seconds.
    patience: Duration,
    nodes: BTreeMap<NodeName, Attempts>,
}

/// Attempts for one node.
#[derive(Clone, Debug, Default)]
pub(super) struct Attempts {
    pub(super) restarts: u32,
    /// True if its stopped services that are no daemons were started.
    pub(super) started_services: bool,
    /// The reasons for which a set-up was made or refused.
    pub(super) set_ups: BTreeSet<SetUpReason>,
    /// Starts and creations of its machine.
    pub(super) machines: u32,
    pub(super) replacements: u32,
    refused: Option<RefusedRepair>,
    last: Option<Instant>,
    broken_since: Option<Instant>,
    works_since: Option<Instant>,
}

/// The last refusal of a repair.
#[derive(Clone, Debug)]
struct RefusedRepair {
    reason: String,
    at: Instant,
}

impl History {
    /// Creates a history for a run that waits for this time before it restarts a service.
    pub(crate) fn with_patience(patience: Duration) -> Self {
        Self { patience, ..Self::default() }
    }

    /// Takes note of the nodes that do not work at present.
    pub fn observe(&mut self, faults: &BTreeMap<NodeName, NodeFault>, now: Instant) {
        for name in faults.keys() {
            let node = self.nodes.entry(*name).or_default();
            node.works_since = None;
            node.broken_since.get_or_insert(now);
        }
        self.nodes.retain(|name, node| {
            if faults.contains_key(name) {
                return true;
            }
            node.broken_since = None;
            node.refused = None;
            node.last.is_some() && now - *node.works_since.get_or_insert(now) < lengthened(FORGET_AFTER)
        });
    }

    /// Takes note of a repair that is about to be made.
    pub fn note(&mut self, repair: &Repair, now: Instant) {
        for name in repair.nodes() {
            let node = self.nodes.entry(name).or_default();
            node.last = Some(now);
            match repair {
                Repair::Start(_) | Repair::Create(_) | Repair::AttachDisks(_) => node.machines += 1,
                Repair::Restart(daemons) if daemons[&name].is_empty() => node.started_services = true,
                Repair::Restart(_) => node.restarts += 1,
                Repair::Replace(_) => node.replacements += 1,
                Repair::SetUp(_, reason) => {
                    node.set_ups.insert(*reason);
                }
            }
        }
    }

    /// Takes note of the end of a repair: its nodes get time to recover.
    pub(crate) fn note_end(&mut self, repair: &Repair, now: Instant) {
        for name in repair.nodes() {
            self.nodes.entry(name).or_default().last = Some(now);
        }
    }

    /// Takes note of a repair that was refused. It is not tried again at once.
    pub fn refuse(&mut self, repair: &Repair, reason: &str, now: Instant) {
        match repair {
            // Restarts need no plan, and can help a node whose disk was only migrated.
            Repair::SetUp(name, reason @ SetUpReason::NewRootDisk) => {
                self.nodes.entry(*name).or_default().set_ups.insert(*reason);
            }
            // The master works, so a refusal would be forgotten at once.
            Repair::SetUp(_, SetUpReason::OutdatedLogins) => self.note(repair, now),
            _ => {
                for name in repair.nodes() {
                    let node = self.nodes.entry(name).or_default();
                    node.refused = Some(RefusedRepair { reason: reason.to_owned(), at: now });
                    node.last = None;
                }
            }
        }
    }

    /// Returns the reason why the node's repair is refused at present.
    pub(super) fn refusal(&self, name: NodeName, now: Instant) -> Option<&str> {
        let RefusedRepair { reason, at } = self.nodes.get(&name)?.refused.as_ref()?;
        (now - *at < REFUSAL_TIME).then_some(reason)
    }

    pub(super) fn attempts(&self, name: NodeName) -> Attempts {
        self.nodes.get(&name).cloned().unwrap_or_default()
    }

    /// Returns true if the node gets more time before the next repair of it or of others.
    pub(super) fn is_settling(&self, name: NodeName, now: Instant) -> bool {
        self.nodes
            .get(&name)
            .and_then(|node| node.last)
            .is_some_and(|last| now - last < lengthened(SETTLING_TIME))
    }

    /// Returns true if a node may still recover by itself.
    pub(super) fn may_recover(&self, name: NodeName, fault: &NodeFault, now: Instant) -> bool {
        let time = match fault {
            NodeFault::Services(_) => self.patience,
            NodeFault::Recovering(_) => lengthened(RECOVERY_TIME),
            _ => return false,
        };
        let since = self.nodes.get(&name).and_then(|node| node.broken_since).unwrap_or(now);
        now - since < time
    }
}
