//! The check whether a command that `status` advises would be refused.

use std::collections::{BTreeMap, BTreeSet};

use cloudstack::Client;
use mesostack_cluster::{Desired, Error, Observed, Obstacle, discover, planner::replacement_refusal};
use mesostack_config::NodeName;
use mesostack_node::{AdvisedCommand, Cause, Problem, Remedy, Status, host_name_of};

use super::{Repair, repair::plan_repair};
use crate::{
    change::{Planned, permit, read_with_recorded_agents},
    commands::restore::plan_for_lost_disk,
};

/// An advised command that has a plan. The restarts of `heal` have no plan.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum AdvisedChange {
    Start,
    AttachDisks,
    CreateAgents,
    CreateMaster(NodeName),
    Apply,
    Replace(NodeName),
    RestoreDisk(NodeName),
}

impl AdvisedChange {
    /// Returns the change that the remedy of a problem advises, if that change has a plan.
    fn of(problem: &Problem) -> Option<Self> {
        let remedy = problem.remedy();
        let advises = |command| remedy.commands().contains(&command);
        let advises_replacement =
            remedy.commands().iter().any(|command| matches!(command, AdvisedCommand::Replace { .. }));
        match remedy {
            Remedy::StartMachine => Some(Self::Start),
            Remedy::AttachDisk => Some(Self::AttachDisks),
            Remedy::CreateMaster => problem.node_name().map(Self::CreateMaster),
            Remedy::CreateAgent => Some(Self::CreateAgents),
            Remedy::RestoreDisk { .. } | Remedy::RecoverVolumeOrUseEmptyDisk { .. } => {
                problem.node_name().map(Self::RestoreDisk)
            }
            _ if advises(AdvisedCommand::Apply) && !advises(AdvisedCommand::Heal) => Some(Self::Apply),
            _ if advises_replacement => problem.node_name().map(Self::Replace),
            _ => None,
        }
    }
}

/// Names the obstacle in each next step whose plan would be refused. Reads the cloud only if a next step has a plan.
///
/// # Errors
/// A list call fails. The problems are unchanged then.
pub async fn explain_refused_advice(
    client: &Client,
    desired: &Desired,
    status: &Status,
    problems: &mut [Problem],
) -> Result<(), Error> {
    let mut by_change = BTreeMap::<AdvisedChange, Vec<&mut Problem>>::new();
    for problem in problems {
        if let Some(change) = AdvisedChange::of(problem) {
            by_change.entry(change).or_default().push(problem);
        }
    }
    if by_change.is_empty() {
        return Ok(());
    }
    let read = async |desired: &Desired| Box::pin(discover(client, desired)).await;
    let mut observed = read_with_recorded_agents(desired, read).await?;
    if by_change.keys().any(|change| matches!(change, AdvisedChange::RestoreDisk(_))) {
        observed.read_snapshot_limits(client).await?;
        observed.read_limits(client).await?;
    }
    let existing = desired.existing(&observed);
    let refusal_of = |planned: &Planned| planned.plan().obstacles().first().map(refusal_text);
    let repair_refusal = |repair| {
        let planned = plan_repair(desired, observed.clone(), &repair, status);
        let harm = || permit::HEAL.refused_harm(&planned, desired.spec());
        refusal_of(&planned).or_else(|| Some(format!("`heal` refuses the repair: {}", harm()?)))
    };
    for (change, problems) in by_change {
        let nodes = problems.iter().filter_map(|problem| problem.node_name()).collect::<BTreeSet<_>>();
        let refusal = match change {
            AdvisedChange::Start => repair_refusal(Repair::Start(nodes)),
            AdvisedChange::AttachDisks => repair_refusal(Repair::AttachDisks(nodes)),
            AdvisedChange::CreateAgents | AdvisedChange::CreateMaster(_) => {
                repair_refusal(Repair::Create(nodes))
            }
            AdvisedChange::Apply => {
                refusal_of(&Planned::with_image(&desired.with_ranges_of_file(), observed.clone(), None))
            }
            AdvisedChange::Replace(node) => {
                let wanted = existing.machine(&host_name_of(desired.spec(), node));
                wanted.and_then(|wanted| replacement_refusal(&existing, &observed, &[wanted]))
            }
            AdvisedChange::RestoreDisk(agent) => refusal_of_restore(desired, &observed, agent),
        };
        let Some(refusal) = refusal else { continue };
        for problem in problems {
            let obstacle = match change {
                // The next step also has remedies that need no new machine.
                AdvisedChange::Replace(_) | AdvisedChange::RestoreDisk(_) => {
                    format!("{}; but {refusal}", problem.remedy())
                }
                _ => refusal.clone(),
            };
            problem.cause = Cause::RemedyRefused { cause: Box::new(problem.cause.clone()), obstacle };
        }
    }
    Ok(())
}

/// Returns the obstacle to the restore of an agent's lost disk.
fn refusal_of_restore(desired: &Desired, observed: &Observed, agent: NodeName) -> Option<String> {
    let Some(planned) = plan_for_lost_disk(desired, observed, agent) else {
        return Some(format!(
            "the restore would be refused, since mesostack.toml gives {agent} no data disk"
        ));
    };
    let obstacle = planned.plan().obstacles().first().map(Obstacle::with_its_help);
    let reason = obstacle.or_else(|| permit::RESTORE_DISK.refused_harm(&planned, desired.spec()))?;
    Some(format!("the restore would be refused, since {reason}"))
}

/// Returns the next step for a problem whose repair has this obstacle.
pub(crate) fn refusal_text(obstacle: &Obstacle) -> String {
    format!("no repair is possible, since {}", obstacle.with_its_help())
}
