//! The check whether a command that `status` advises would be refused.

use std::collections::BTreeSet;

use cloudstack::Client;
use mesostack_cluster::{Desired, Error, Observed, Obstacle, replacement_refusal};
use mesostack_config::{NodeName, Role};
use mesostack_node::{Cause, Problem, Status, host_name_of};

use super::{Repair, repair::plan_repair};
use crate::Planned;

/// An advised command that has a plan. The restarts of `heal` have no plan.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Advised {
    Start,
    CreateAgents,
    CreateMaster(NodeName),
    Apply,
    Replace(NodeName),
}

/// Names the obstacle in each next step whose plan has an obstacle. Reads the cloud only if a next step has a plan.
///
/// # Errors
/// A list call fails. The problems are unchanged then.
pub async fn explain_refused_advice(
    client: &Client,
    desired: &Desired,
    status: &Status,
    problems: &mut [Problem],
) -> Result<(), Error> {
    let mut advised =
        problems.iter_mut().filter_map(|problem| Some((advised(problem)?, problem))).collect::<Vec<_>>();
    if advised.is_empty() {
        return Ok(());
    }
    let observed = Box::pin(Observed::read(client, desired)).await?;
    let existing = desired.existing(&observed);
    advised.sort_by_key(|(command, _)| *command);
    for same in advised.chunk_by_mut(|one, other| one.0 == other.0) {
        let nodes = same.iter().filter_map(|(_, problem)| node_of(problem)).collect::<BTreeSet<_>>();
        let refusal_of = |planned: Planned| planned.plan.obstacles.first().map(refusal_text);
        let repair_refusal = |repair| refusal_of(plan_repair(desired, observed.clone(), &repair, status));
        let refusal = match same[0].0 {
            Advised::Start => repair_refusal(Repair::Start(nodes)),
            Advised::CreateAgents | Advised::CreateMaster(_) => repair_refusal(Repair::Create(nodes)),
            Advised::Apply => refusal_of(Planned::with_image(desired, observed.clone(), None)),
            Advised::Replace(node) => {
                let wanted = existing.machine(&host_name_of(&desired.spec, node));
                wanted.and_then(|wanted| replacement_refusal((&existing, &observed), &[wanted]))
            }
        };
        let Some(refusal) = refusal else { continue };
        for (command, problem) in same {
            let obstacle = match command {
                // The next step also has remedies that need no new machine.
                Advised::Replace(_) => format!("{}; but {refusal}", problem.next_step()),
                _ => refusal.clone(),
            };
            problem.cause = Cause::RemedyRefused { cause: Box::new(problem.cause.clone()), obstacle };
        }
    }
    Ok(())
}

/// Returns the next step for a problem whose repair has this obstacle.
pub(crate) fn refusal_text(obstacle: &Obstacle) -> String {
    format!("no repair is possible, since {}", obstacle.with_its_help())
}

fn node_of(problem: &Problem) -> Option<NodeName> {
    problem.node.as_ref()?.parse().ok()
}

fn advised(problem: &Problem) -> Option<Advised> {
    let names = |command: &str| problem.next_step().contains(&format!("`mesostack {command}"));
    match (&problem.cause, node_of(problem)) {
        (Cause::RemedyRefused { .. }, _) => None,
        (Cause::MachineStopped, _) => Some(Advised::Start),
        (Cause::MachineMissing, Some(node)) if node.role == Role::Master => Some(Advised::CreateMaster(node)),
        (Cause::MachineMissing, _) => Some(Advised::CreateAgents),
        _ if names("apply") && !names("heal") => Some(Advised::Apply),
        (_, node) => node.filter(|_| names("replace")).map(Advised::Replace),
    }
}
