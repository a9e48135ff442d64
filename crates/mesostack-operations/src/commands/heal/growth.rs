//! Adds as many of the needed agents as the cloud allows, and records for each group why other agents were not added.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_cluster::{
    Failure, MachineState, Observed, StepError, Unfinished,
    planner::plan_growth_results,
    scaling::{GrowthFailure, Resize},
};
use mesostack_config::{NodeName, Role};
use miette::Result;

use super::events::ScalingEvent;
use crate::{
    Refusal,
    change::{Confirmed, Planned, running_image},
    operation::Operation,
};

/// New agents, each with its group.
type Agents = BTreeMap<NodeName, Option<String>>;
/// The result of the growth for each group.
type Results = BTreeMap<Option<String>, Result<(), GrowthFailure>>;

/// Adds agents in one plan. The next decision removes the agents that have failed.
///
/// # Errors
/// The run was interrupted, or the cloud cannot be read. A failed growth is no error.
pub(super) async fn add_agents(
    confirmed: &Confirmed<'_>,
    mut observed: Observed,
    needed: Agents,
) -> Result<()> {
    let desired = confirmed.operation.with_applied_settings(&observed).await?;
    let operation = &Operation { desired, ..confirmed.operation.clone() };
    operation.read(observed.read_limits(&operation.client)).await?;
    let mut results = needed.values().map(|group| (group.clone(), Ok(()))).collect::<Results>();
    let mut added = possible_agents(operation, &observed, &needed, &mut results);
    if !added.is_empty() {
        ScalingEvent::Adding { agents: &added.keys().copied().collect() }.show(operation)?;
        let planned = plan(operation, &observed, &added);
        let ended = match confirmed.try_apply(planned).await {
            Err(error) if operation.stop.is_cancelled() => return Err(error),
            Ok(Err(run)) if operation.stop.is_cancelled() || run.deadline_passed => {
                return Err(run.into());
            }
            ended => ended,
        };
        observed = operation.observe_for_repair().await?;
        let host_name = |agent: &NodeName| agent.host_name(operation.desired.cluster());
        for (agent, group) in added.iter().filter(|(agent, _)| !observed.is_in_service(&host_name(agent))) {
            if !matches!(results[group], Err(GrowthFailure::NotRegistered(_))) {
                let failure = match &ended {
                    Ok(Ok(_)) => GrowthFailure::Refused(GrowthObstacle::Blocked.to_string()),
                    Ok(Err(run)) => failure_of(&host_name(agent), &observed, run),
                    Err(error) => GrowthFailure::Refused(error.to_string()),
                };
                results.insert(group.clone(), Err(failure));
            }
        }
        added.retain(|agent, _| observed.is_in_service(&host_name(agent)));
    }
    let desired = operation.desired.existing(&observed);
    let tags = plan_growth_results(&desired, &observed, &results, operation.client.now());
    if !tags.is_empty() {
        confirmed.apply(Planned::new(&desired, observed, tags)).await?;
    }
    show_results(operation, &needed, &added, &results)
}

fn plan(operation: &Operation<'_>, observed: &Observed, agents: &Agents) -> Planned {
    let desired = operation.desired.resized(observed, Resize { added: agents.clone(), ..Resize::default() });
    let image = running_image(&desired, observed, Role::Agent, None);
    Planned::with_image(&desired, observed.clone(), image)
}

/// Returns the agents whose plan has no obstacle, such as a limit of the account. Notes the obstacles of the other agents.
fn possible_agents(
    operation: &Operation<'_>,
    observed: &Observed,
    needed: &Agents,
    results: &mut Results,
) -> Agents {
    if check(operation, observed, needed).is_ok() {
        return needed.clone();
    }
    let mut possible = Agents::new();
    for (agent, group) in needed {
        // A machine that exists needs nothing more of the limits.
        if results[group].is_err()
            && observed.machine(&agent.host_name(operation.desired.cluster())).is_none()
        {
            continue;
        }
        possible.insert(*agent, group.clone());
        if let Err(obstacle) = check(operation, observed, &possible) {
            possible.remove(agent);
            results.insert(group.clone(), Err(GrowthFailure::Refused(obstacle.to_string())));
        }
    }
    possible
}

fn check(operation: &Operation<'_>, observed: &Observed, agents: &Agents) -> Result<(), GrowthObstacle> {
    let file = &operation.desired.spec().cluster;
    for group in agents.values() {
        let (_, data_disk) = file.agent_data_disk_of(group.as_deref());
        if data_disk.is_some() || group.as_ref().is_some_and(|name| file.group(name).is_none()) {
            return Err(GrowthObstacle::OutdatedFile);
        }
    }
    let obstacles = plan(operation, observed, agents).plan().obstacles();
    if obstacles.is_empty() { Ok(()) } else { Err(GrowthObstacle::OfPlan(Refusal::Obstacles(obstacles))) }
}

/// Returns why an agent is not in service after the run that was to add the agent.
fn failure_of(host_name: &str, observed: &Observed, run: &Unfinished) -> GrowthFailure {
    let Unfinished { missing, failures, .. } = run;
    let own = missing.iter().find(|missing| missing.node == host_name).map(|missing| missing.why.clone());
    let cause = own.or_else(|| failures.first().map(ToString::to_string)).unwrap_or_else(|| run.to_string());
    let is_running =
        observed.machine(host_name).is_some_and(|machine| machine.state == MachineState::Running);
    let is_only_refused = failures.iter().all(|failure| matches!(failure.error, StepError::Cloud(_)));
    // A machine can stop by itself after its start.
    let has_started =
        matches!(run.error_of(host_name), Some(StepError::Node(_) | StepError::Unhealthy { .. }));
    if has_started || is_running && !is_only_refused {
        GrowthFailure::NotRegistered(cause)
    } else {
        GrowthFailure::Refused(failures.iter().find_map(Failure::advice).unwrap_or(cause))
    }
}

fn show_results(operation: &Operation<'_>, needed: &Agents, added: &Agents, results: &Results) -> Result<()> {
    if !added.is_empty() {
        ScalingEvent::Added { agents: &added.keys().copied().collect() }.show(operation)?;
    }
    for (group, result) in results {
        let Err(GrowthFailure::Refused(reason) | GrowthFailure::NotRegistered(reason)) = result else {
            continue;
        };
        let missing = needed.keys().filter(|agent| needed[*agent] == *group && !added.contains_key(*agent));
        ScalingEvent::NotAdded { agents: &missing.copied().collect::<BTreeSet<_>>(), reason }
            .show(operation)?;
    }
    Ok(())
}

/// The reason why no machine is requested for an agent.
#[derive(Debug, thiserror::Error)]
enum GrowthObstacle {
    #[error(
        "the watcher's mesostack.toml lacks the group, or gives the group data disks. Next: get the team's present mesostack.toml"
    )]
    OutdatedFile,
    #[error("{0}")]
    OfPlan(Refusal),
    #[error("the agent's machine cannot be set up. Next: `mesostack plan` shows why")]
    Blocked,
}
