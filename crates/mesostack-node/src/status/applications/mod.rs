//! Applications and pods that lack healthy instances or fail again and again, with the reasons. They never make a cluster unhealthy.

pub(crate) mod problem;
pub(crate) mod quotas;
mod schedule_problems;
pub(crate) mod stability;
mod volume_problems;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use jiff::{SignedDuration, Timestamp};
use mesos::{Address, Health, Instance, Marathon, Queue, QueueEntry, RunSpec};
use tokio::time::Instant;

use self::{
    problem::{ApplicationCause, ApplicationProblem, ApplicationReading},
    quotas::explain_quotas,
    schedule_problems::with_schedules,
    volume_problems::add_volume_changes,
};
use crate::{
    actions::{schedules, volume_changes},
    data::{ports::MARATHON_PORT, schedules::is_schedule},
    ssh::{clients::Gateway, endpoint::NodeEndpoint, reach::SshNodes},
};

/// Longest wait for an offer in an ordinary deployment. With its own default, Marathon asks for new offers every five seconds.
const OFFER_TIME: SignedDuration = SignedDuration::from_secs(20);
/// Time for which a failure counts although the instance runs again, if it has failed before.
const REPEATED_FAILURE_TIME: SignedDuration = SignedDuration::from_mins(1);
/// Beginning of the message for a task that Marathon has asked for and that Mesos no longer has, as after a restore.
const RECONCILIATION: &str = "Reconciliation:";

/// Asks the leading Marathon which applications and pods lack healthy instances. Makes five requests, and more for schedules and quotas.
///
/// # Errors
/// Returns the reason if the master or its Marathon does not answer by `deadline`.
pub async fn application_problems(
    nodes: &SshNodes,
    leader: &NodeEndpoint,
    deadline: Instant,
) -> Result<Vec<ApplicationProblem>, String> {
    let session = nodes.reach(leader, deadline).await.map_err(|error| error.to_string())?;
    let address = Address::new(leader.node.address.to_string(), MARATHON_PORT);
    let gateway = Gateway::new(nodes.through(session).await);
    let marathon = Marathon::new(Arc::clone(&gateway.connect), address);
    let deploying = BTreeSet::new();
    let (reading, changes) = tokio::join!(
        read_applications(&marathon, &deploying, deadline),
        volume_changes::read_reports(&gateway.marathon, deadline)
    );
    let mut reading = reading.map_err(|error| error.to_string())?;
    // A service that does not answer has its own finding.
    add_volume_changes(&mut reading.problems, &changes.unwrap_or_default(), Timestamp::now());
    explain_quotas(&gateway, &mut reading.problems, deadline).await;
    if !reading.run_specs.iter().any(is_schedule) {
        return Ok(reading.problems);
    }
    Ok(with_schedules(reading, &schedules::read(&gateway.marathon, None, deadline).await))
}

pub async fn read_problems(
    marathon: &Marathon,
    deadline: Instant,
) -> Result<Vec<ApplicationProblem>, mesos::Error> {
    Ok(read_applications(marathon, &BTreeSet::new(), deadline).await?.problems)
}

/// Returns all applications and pods, and their problems. Asks in the order in which an instance passes the lists, so that it is in one of them.
///
/// For the ids in `deploying`, only the health of new instances counts.
pub async fn read_applications(
    marathon: &Marathon,
    deploying: &BTreeSet<String>,
    deadline: Instant,
) -> Result<ApplicationReading, mesos::Error> {
    let mut scaling = marathon.scaling(deadline).await?;
    let queue = marathon.queue(deadline).await?.unwrap_or_else(|| {
        scaling.clear();
        Queue { read_at: Timestamp::now(), entries: Vec::new() }
    });
    let run_specs = marathon.run_specs_while_deploying(deploying, deadline).await?;
    let problems = evaluate(&run_specs, &queue, &scaling);
    Ok(ApplicationReading { run_specs, problems })
}

/// Lists the problems by id. Those that stop Marathon are first, and applications that only start are last. `scaling` has the ids
/// that deployments scale now.
fn evaluate(run_specs: &[RunSpec], queue: &Queue, scaling: &BTreeSet<String>) -> Vec<ApplicationProblem> {
    use ApplicationCause::{MarathonStopped, NoFittingOffer, NoOffer, Starting, StopsMarathon};
    let is_long_ago = |time: Timestamp| queue.read_at.duration_since(time) >= OFFER_TIME;
    // An instance stays in the queue until its task's first status, so also while its agent fetches an image or files.
    let is_staging = |instance: &Instance| instance.is_active && !instance.is_running;
    let staging = run_specs.iter().filter(|spec| spec.instances.iter().any(is_staging));
    let staging = staging.map(|spec| &spec.id).collect::<BTreeSet<_>>();
    let is_overdue = |entry: &&QueueEntry| {
        is_long_ago(entry.waits_since) && entry.delay.is_zero() && !staging.contains(&entry.id)
    };
    let entries = queue.entries.iter().map(|entry| (entry.id.as_str(), entry)).collect::<BTreeMap<_, _>>();
    let stopping =
        queue.entries.iter().filter(is_overdue).find(|entry| group_by_without_number(entry).is_some());
    let stopped = || MarathonStopped(stopping.map(|entry| entry.id.clone()));
    let problems = run_specs.iter().filter_map(|spec| {
        let entry = entries.get(spec.id.as_str()).copied();
        let of_tasks = task_cause(spec, entry, queue.read_at);
        // A Marathon that launches nothing does not put new instances into its queue.
        let is_forgotten = entry.is_none()
            && scaling.contains(&spec.id)
            && spec.instances.len() < spec.wanted as usize
            && spec.changed_at.is_some_and(is_long_ago);
        let healthy = spec.instances.iter().filter(|instance| instance.is_ready).count();
        let overdue = entry.filter(is_overdue);
        let lacks_instances = healthy < spec.wanted as usize;
        let of_agents = if lacks_instances { agent_cause(spec, overdue) } else { None };
        let cause = if let Some(field) = overdue.and_then(group_by_without_number) {
            StopsMarathon(field.to_owned())
        } else if overdue.is_some() && stopping.is_some() {
            stopped()
        } else if let Some(cause) = of_agents {
            cause
        } else if let Some(entry) = overdue
            && !entry.declined.is_empty()
        {
            NoFittingOffer(entry.declined.clone())
        } else if overdue.is_some() {
            of_tasks.unwrap_or(NoOffer)
        } else if is_forgotten {
            stopped()
        } else if let Some(cause) = of_tasks {
            cause
        } else if lacks_instances {
            Starting
        } else {
            return None;
        };
        let running = spec.instances.iter().filter(|instance| instance.is_running).count();
        Some(ApplicationProblem {
            kind: spec.kind,
            id: spec.id.clone(),
            running,
            healthy,
            wanted: spec.wanted,
            cause,
        })
    });
    let mut problems = problems.collect::<Vec<_>>();
    problems.sort_by_cached_key(|problem| {
        (!matches!(problem.cause, StopsMarathon(_)), problem.cause == Starting, problem.id.clone())
    });
    problems
}

/// Returns the field of a constraint by which Marathon has divided by zero. Releases that need no number decline offers as usual.
fn group_by_without_number(entry: &QueueEntry) -> Option<&str> {
    if !entry.declined.is_empty() {
        return None;
    }
    let constraint = entry.constraints.iter().find(|constraint| constraint.stops_marathon())?;
    Some(&constraint.field)
}

/// Returns the agent that an instance waits for. `overdue` is the entry of the queue, if Marathon finds no offer.
///
/// Marathon keeps listing an instance with a volume at its agent. Other instances get another agent, if one has room.
fn agent_cause(spec: &RunSpec, overdue: Option<&QueueEntry>) -> Option<ApplicationCause> {
    let unreachable = spec.instances.iter().find(|instance| instance.is_unreachable);
    if !spec.needs.is_resident {
        if overdue.is_some() {
            return None;
        }
        return unreachable.map(|instance| ApplicationCause::Unreachable(instance.host.clone()));
    }
    let ended = || spec.instances.iter().find(|instance| !instance.is_active && overdue.is_some());
    unreachable.or_else(ended).map(|instance| ApplicationCause::WaitsForVolume(instance.host.clone()))
}

/// Returns what is wrong with the tasks that Marathon has launched.
fn task_cause(spec: &RunSpec, entry: Option<&QueueEntry>, now: Timestamp) -> Option<ApplicationCause> {
    let is_delayed = entry.is_some_and(|entry| !entry.delay.is_zero());
    let running = spec.instances.iter().filter(|instance| instance.is_running).count();
    let is_incomplete = spec.is_deploying || entry.is_some() || running < spec.wanted as usize;
    let is_repeated = spec.instances.iter().any(Instance::has_ended_repeatedly);
    let failure = spec.last_failure.as_ref().filter(|failure| {
        let age = now.duration_since(failure.at);
        let is_current = Some(failure.at) >= spec.changed_at && failure.is_recent(now);
        let is_replaced = failure.message.starts_with(RECONCILIATION) && running >= spec.wanted as usize;
        !is_replaced
            && (is_delayed || is_incomplete && is_current || is_repeated && age < REPEATED_FAILURE_TIME)
    });
    // Marathon records no failure when Mesos ends a task for its health check, and only launches the next one.
    let is_unhealthy = |instance: &&Instance| match instance.health {
        Some(Health::Failing) => true,
        Some(Health::FailingInGracePeriod) => spec.is_deploying && instance.launches > Some(1),
        Some(Health::Passing) | None => false,
    };
    match (failure, spec.instances.iter().find(is_unhealthy)) {
        (Some(failure), _) => Some(ApplicationCause::Failed(failure.clone())),
        (None, Some(instance)) => Some(ApplicationCause::Unhealthy(instance.host.clone())),
        (None, None) => is_delayed.then_some(ApplicationCause::Ends),
    }
}

#[cfg(test)]
mod tests;
