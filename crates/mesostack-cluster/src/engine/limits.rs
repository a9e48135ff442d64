//! Timeouts and concurrency of a run.

use std::{collections::BTreeMap, time::Duration};

use mesostack_config::{Spec, lengthened};
use mesostack_node::MAX_CONCURRENT_DRAINS;

/// The grace period of running steps after the run is stopped.
const GRACE: Duration = Duration::from_secs(10);

/// Timeouts and concurrency of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Timeout of a short job: a rule, an address, a tag, a machine that is deployed without being started.
    pub short_job: Duration,
    /// Timeout of a long job: starting and destroying a machine.
    pub long_job: Duration,
    /// Timeout for the network's router to start or stop, and for removing the network.
    pub network: Duration,
    /// Timeout from a machine's start to the end of its node's set-up.
    pub set_up: Duration,
    /// Timeout from the last set-up until the cluster is healthy.
    pub health: Duration,
    /// Timeout for draining an agent. After it the machine is removed with the tasks that are left.
    pub drain: Duration,
    /// The grace period of running steps after the run is stopped.
    pub grace: Duration,
    /// The most machine jobs at the same time.
    pub machines: usize,
    /// The most nodes that are set up at the same time.
    pub nodes: usize,
}

impl Limits {
    /// Returns the limit of each concurrency group, by its name in events.
    pub fn group_limits(&self) -> BTreeMap<String, usize> {
        let held = [ConcurrencyGroup::NetworkQueue, ConcurrencyGroup::Machines, ConcurrencyGroup::Nodes];
        held.iter()
            .filter_map(|group| Some((group.name()?.to_owned(), self.concurrency_limit(*group))))
            .collect()
    }

    /// Shortens the grace period to at most `grace`.
    #[must_use]
    pub fn with_max_grace(self, grace: Duration) -> Self {
        Self { grace: self.grace.min(grace), ..self }
    }

    pub(super) fn concurrency_limit(&self, group: ConcurrencyGroup) -> usize {
        match group {
            ConcurrencyGroup::NetworkQueue => 1,
            ConcurrencyGroup::Machines => self.machines,
            ConcurrencyGroup::Nodes => self.nodes,
            ConcurrencyGroup::Drains => MAX_CONCURRENT_DRAINS,
            // The engine knows how many slots are kept.
            ConcurrencyGroup::Departures | ConcurrencyGroup::Unlimited => usize::MAX,
        }
    }
}

impl From<&Spec> for Limits {
    /// Reads the limits from the specification.
    fn from(spec: &Spec) -> Self {
        let deadlines = &spec.deadlines;
        let parallel = &spec.parallel;
        Self {
            short_job: lengthened(deadlines.record),
            long_job: lengthened(deadlines.machine),
            network: lengthened(deadlines.network),
            set_up: lengthened(deadlines.set_up),
            health: lengthened(deadlines.health),
            drain: lengthened(deadlines.drain),
            grace: GRACE,
            machines: parallel.machines.into(),
            nodes: parallel.nodes.into(),
        }
    }
}

/// Steps that share a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum ConcurrencyGroup {
    /// Rules of the network. Their calls are sent one at a time, since CloudStack locks the public address.
    NetworkQueue,
    /// Jobs of machines.
    Machines,
    /// Set-ups of nodes.
    Nodes,
    /// Drains of agents. [`MAX_CONCURRENT_DRAINS`] limits them.
    Drains,
    /// Departures of agents that are replaced. An agent keeps its slot until its successor is back.
    Departures,
    /// Steps without a limit.
    Unlimited,
}

impl ConcurrencyGroup {
    /// Returns the group's name in events; none for steps without a limit.
    pub(crate) fn name(self) -> Option<&'static str> {
        match self {
            Self::NetworkQueue => Some("network"),
            Self::Machines => Some("machines"),
            Self::Nodes => Some("nodes"),
            Self::Drains | Self::Departures | Self::Unlimited => None,
        }
    }
}
