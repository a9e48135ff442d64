//! The instances in Marathon's queue for which another agent could be of use.
//!
//! Declined offers do not count: Mesos makes no offer for a full agent, and Marathon keeps the reasons against removed agents.

use std::collections::{BTreeSet, HashMap};

use jiff::SignedDuration;
use mesos::{CountedQueue, Health, Instance, QueueEntry, RunSpec};
use mesostack_node::{is_job, nodes::Load};

use crate::moves::largest_first;

/// The time without a launch after which instances count as waiting. Marathon asks for new offers every five seconds.
const LAUNCH_TIME: SignedDuration = SignedDuration::from_secs(5);
/// The time for which one instance has to run to show that its application can work.
const STEADY_TIME: SignedDuration = SignedDuration::from_mins(10);

#[derive(Default)]
pub(super) struct Demand<'a> {
    /// The applications and pods with waiting instances, the largest first.
    pub(super) waiting: Vec<Waiting<'a>>,
    /// The ids in the queue whose tasks keep failing.
    pub(super) failing: BTreeSet<String>,
}

pub(super) struct Waiting<'a> {
    pub(super) spec: &'a RunSpec,
    pub(super) entry: &'a QueueEntry,
    pub(super) instances: usize,
    /// True if Marathon has not had the time to launch these instances.
    pub(super) is_early: bool,
}

impl<'a> Demand<'a> {
    pub(super) fn of(load: &'a Load) -> Self {
        let CountedQueue { queue, counts } = &load.launches;
        let entries = queue.entries.iter().rev().map(|entry| (&entry.id, entry)).collect::<HashMap<_, _>>();
        let mut demand = Self::default();
        for spec in largest_first(&load.run_specs) {
            let Some(queued) = counts.get(&spec.id) else { continue };
            let Some(&entry) = entries.get(&spec.id) else { continue };
            // A job that has run stays in the queue until its removal, and does not run again.
            if is_job(spec) && !(spec.instances.is_empty() && entry.delay.is_zero()) {
                continue;
            }
            let instances = without_agent(spec, *queued as usize);
            if keeps_failing(spec, entry, load) {
                demand.failing.insert(spec.id.clone());
            } else if instances > 0 {
                let is_early = queue.read_at.duration_since(entry.waits_since) < LAUNCH_TIME;
                demand.waiting.push(Waiting { spec, entry, instances, is_early });
            }
        }
        demand
    }
}

/// Counts those of the `queued` instances that need an agent, and could use a new agent.
fn without_agent(spec: &RunSpec, queued: usize) -> usize {
    let wanted = spec.wanted as usize;
    if spec.needs.is_resident {
        // An instance with a volume stays listed, and waits for its own agent.
        return queued.min(wanted.saturating_sub(spec.instances.len()));
    }
    let active = || spec.instances.iter().filter(|instance| instance.is_active);
    if active().all(|instance| instance.is_ready) {
        return queued;
    }
    // A starting instance can be in the queue too. In a restart, that instance will also free the room of an old instance.
    queued.min(wanted.saturating_sub(active().count()))
}

/// Returns true if Marathon delays the launches, or if tasks end while no instance runs steadily.
fn keeps_failing(spec: &RunSpec, entry: &QueueEntry, load: &Load) -> bool {
    let now = load.launches.queue.read_at;
    let has_instance = |is_wanted: &dyn Fn(&Instance) -> bool| spec.instances.iter().any(is_wanted);
    let is_old =
        |one: &Instance| one.started_at.is_some_and(|start| now.duration_since(start) >= STEADY_TIME);
    let is_steady = has_instance(&|one| one.is_ready && is_old(one));
    let has_failed = spec.last_failure.as_ref().is_some_and(|failure| failure.is_recent(now));
    // A stop of the cluster leads to a launch too. Marathon records no failure when Mesos ends a task for its health check.
    let ends_again =
        has_instance(&|one| one.has_ended_repeatedly() && (has_failed || one.is_active && !one.is_ready));
    let is_unhealthy = has_instance(&|one| one.is_active && one.health == Some(Health::Failing));
    let does_not_start = !has_instance(&|one| one.is_ready) && (has_failed || is_unhealthy);
    !entry.delay.is_zero() || does_not_start || ends_again && !is_steady
}
