//! An application whose tasks move: whether it has its instances, and how its raised number is lowered.

use std::{collections::BTreeSet, net::Ipv4Addr, time::Duration};

use mesos::{DefinitionKind, Health, Instance, RunSpec, TaskFailure};
use mesostack_config::lengthened;
use mesostack_node::WorkloadChange;
use tokio::time::Instant;

/// The time after which an incomplete application without starting tasks counts as broken before the run.
const BROKEN_AFTER: Duration = Duration::from_secs(60);
/// The time in which Marathon places an instance that has room.
pub(super) const PLACEMENT_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns true if all instances are ready, and no deployment changes them.
pub(super) fn is_complete(spec: &RunSpec) -> bool {
    !spec.is_deploying
        && spec.instances.iter().filter(|instance| instance.is_ready).count() >= spec.wanted as usize
}

/// A launch of an instance. An instance keeps its id when Marathon launches the instance again.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Launch {
    instance: String,
    number: Option<u32>,
}

impl Launch {
    pub(super) fn of(instance: &Instance) -> Self {
        Self { instance: instance.id.clone(), number: instance.launches }
    }
}

/// The instances that an application had before the run ended one of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Completeness {
    /// The application has not had all its instances yet, and may still get them.
    Unknown,
    /// The application has had all its instances, and has to keep them.
    Complete,
    /// The application lacks instances, and has to keep this number of ready ones.
    Incomplete { ready: u32 },
}

/// The knowledge of a run about an application or a pod.
#[derive(Debug)]
pub(super) struct Application {
    /// The time of the last progress.
    pub(super) progressed_at: Instant,
    /// The time that was added to `progressed_at` because jobs took room.
    pub(super) waited_for_jobs: Duration,
    pub(super) completeness: Completeness,
    /// The launches that this run has killed or left to a drain. Marathon lists them as running for a while.
    pub(super) ended: BTreeSet<Launch>,
    /// True from a kill until it has its instances again.
    pub(super) is_recovering: bool,
    /// The agent whose return gives it its instances again.
    pub(super) awaited_agent: Option<Ipv4Addr>,
    /// True once it had extra instances to be spread. Wherever they have ended up, that is not repeated.
    pub(super) was_spread: bool,
    /// The answer to the last request, if that has failed.
    pub(super) error: Option<String>,
    /// Marathon's last failure at the last time when all instances were ready.
    old_failure: Option<TaskFailure>,
    /// True once the user was warned of a later failure.
    has_warned: bool,
}

impl Application {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            progressed_at: now,
            waited_for_jobs: Duration::ZERO,
            completeness: Completeness::Unknown,
            ended: BTreeSet::new(),
            is_recovering: false,
            awaited_agent: None,
            was_spread: false,
            error: None,
            old_failure: None,
            has_warned: false,
        }
    }

    /// Lists the instances that start or run.
    pub(super) fn active<'a>(&self, spec: &'a RunSpec) -> impl Iterator<Item = &'a Instance> {
        let has_ended =
            |instance: &Instance| !self.ended.is_empty() && self.ended.contains(&Launch::of(instance));
        spec.instances.iter().filter(move |instance| instance.is_active && !has_ended(instance))
    }

    pub(super) fn ready(&self, spec: &RunSpec) -> u32 {
        self.active(spec).filter(|instance| instance.is_ready).map(|_| 1).sum()
    }

    /// Returns the number of instances that have to be ready.
    pub(super) fn goal(&self, spec: &RunSpec) -> u32 {
        match self.completeness {
            Completeness::Incomplete { ready } => ready.min(spec.wanted),
            Completeness::Unknown | Completeness::Complete => spec.wanted,
        }
    }

    /// Returns true if Marathon has yet to find agents for instances that are needed.
    pub(super) fn awaits_placement(&self, spec: &RunSpec) -> bool {
        self.completeness != Completeness::Unknown
            && self.awaited_agent.is_none()
            && self.active(spec).count() < self.goal(spec) as usize
    }

    /// Returns a warning, once, if a task has failed since all instances were ready.
    pub(super) fn failure_warning(&mut self, spec: &RunSpec, time_limit: Duration) -> Option<String> {
        if self.has_warned || spec.last_failure == self.old_failure {
            return None;
        }
        let failure = spec.last_failure.as_ref()?;
        self.has_warned = true;
        Some(format!(
            "the run waits for {}, whose last task has failed: {}. Marathon tries again, so the run waits up to {} s: remove the cause \
             meanwhile, or press Ctrl-C",
            spec.id,
            failure.message,
            time_limit.as_secs()
        ))
    }

    pub(super) fn may_raise(&self) -> bool {
        !self.is_incomplete()
    }

    pub(super) fn is_incomplete(&self) -> bool {
        matches!(self.completeness, Completeness::Incomplete { .. })
    }

    /// Returns true if the application has the instances that it needs before another one ends.
    ///
    /// An application that was never complete counts as broken after a while. It then needs those that are ready now.
    pub(super) fn has_its_instances(&mut self, spec: &RunSpec, time_limit: Duration, now: Instant) -> bool {
        let ready = self.ready(spec);
        if ready >= spec.wanted && !spec.is_deploying {
            self.completeness = Completeness::Complete;
            self.old_failure = spec.last_failure.clone();
            self.has_warned = false;
            self.waited_for_jobs = Duration::ZERO;
            return true;
        }
        let is_starting =
            self.active(spec).any(|instance| !instance.is_ready && instance.health != Some(Health::Failing));
        // A deployment with enough healthy instances waits for readiness checks.
        let limit = if is_starting || ready >= spec.wanted {
            time_limit
        } else {
            time_limit.min(lengthened(BROKEN_AFTER))
        };
        if self.completeness == Completeness::Unknown && now >= self.progressed_at + limit {
            self.completeness = Completeness::Incomplete { ready };
            self.progressed_at = now;
        }
        self.is_incomplete() && ready >= self.goal(spec)
    }

    /// Returns the request that follows when the extra instances are ready. `is_leaving` tells the instances to end first.
    pub(super) fn lower(
        &self,
        spec: &RunSpec,
        own: u32,
        is_leaving: impl Fn(&Instance) -> bool,
    ) -> WorkloadChange {
        let kind = spec.kind;
        let id = spec.id.clone();
        let mut instances = self.active(spec).collect::<Vec<_>>();
        instances.sort_by_key(|instance| (!is_leaving(instance), instance.is_ready));
        match instances.first().filter(|instance| is_leaving(instance)) {
            Some(old) if kind == DefinitionKind::Pod => {
                WorkloadChange::Kill { kind, id, instance: old.id.clone() }
            }
            None if kind == DefinitionKind::Pod => {
                WorkloadChange::Scale { kind, id, instances: own, force: false }
            }
            _ => {
                let tasks =
                    instances.iter().take((spec.wanted - own) as usize).map(|instance| instance.id.clone());
                WorkloadChange::KillAndScale { id, tasks: tasks.collect(), force: false }
            }
        }
    }

    /// Returns the request that takes back one extra instance that does not become ready, if there is one now.
    ///
    /// Marathon cannot be told to give up an instance without a task: it kills a running one instead. So a task is awaited.
    pub(super) fn give_up_one(&self, spec: &RunSpec, now: Instant) -> Option<WorkloadChange> {
        let kind = spec.kind;
        let id = spec.id.clone();
        let lower = |id| WorkloadChange::Scale { kind, id, instances: spec.wanted - 1, force: true };
        let has_all_tasks = self.active(spec).count() >= spec.wanted as usize;
        let was_launched = spec.instances.len() >= spec.wanted as usize;
        if kind == DefinitionKind::App
            && let Some(new) = self.active(spec).find(|instance| !instance.is_ready)
        {
            return Some(WorkloadChange::KillAndScale { id, tasks: vec![new.id.clone()], force: true });
        }
        if has_all_tasks {
            return Some(lower(id));
        }
        if was_launched {
            return Some(WorkloadChange::ResetDelay(id));
        }
        // The waiting instance gets the room of the instance that Marathon kills.
        let all_are_ready = self.ready(spec) as usize == self.active(spec).count();
        if all_are_ready && now >= self.progressed_at + lengthened(PLACEMENT_TIMEOUT) {
            Some(lower(id))
        } else {
            None
        }
    }
}
