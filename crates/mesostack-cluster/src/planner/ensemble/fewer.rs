//! Masters that leave the ensemble because the file asks for fewer.

use mesostack_config::{NodeName, Role, majority};
use mesostack_node as node;

use super::{EnsembleState, obstacle::EnsembleObstacle};
use crate::{
    desired::Desired,
    plan::Plan,
    planner::{machines::MachineChanges, reasons, set_up::AccessSteps},
    record::PendingRemoval,
    state::{MachineState, Observed, Obstacle},
    steps::{Discard, RemoveMaster},
};

/// Steps after which masters are gone.
#[derive(Debug, Default)]
pub(in crate::planner) struct RemovalSteps {
    /// Steps after which a master has left the ensemble.
    pub(in crate::planner) left: Vec<usize>,
    /// Steps that destroy their machines.
    pub(in crate::planner) discarded: Vec<usize>,
}

/// Reports what prevents the removal of masters.
pub(in crate::planner) fn check_fewer(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    ensemble_state: &EnsembleState,
    obstacles: &mut Vec<Obstacle>,
) {
    let from = ensemble_state.masters;
    let to = desired.spec.cluster.masters;
    let host_name = |number| NodeName::master(number).host_name(desired.cluster());
    // The others may count on a smaller quorum already, so its replica of the registry must not return.
    let returns = (1..=to).find(|number| {
        let machine = observed.machine(&host_name(*number));
        machine.and_then(|machine| observed.pending_removal(machine)) == Some(PendingRemoval::Permanent)
    });
    if let Some(number) = returns {
        obstacles.push(EnsembleObstacle::RemovalHasBegun { master: NodeName::master(number) }.into());
        return;
    }
    // While masters are being added, the next one may already be known to the others.
    let reconfiguring = observed.record().is_reconfiguring_masters;
    if !ensemble_state.shrinks(to) && (machines.leaving_masters.is_empty() || !reconfiguring) {
        return;
    }
    if ensemble_state.lost_majority().is_some() {
        return;
    }
    if desired.changes.replace.iter().any(|node| node.role == Role::Master) {
        obstacles.push(EnsembleObstacle::ReplacementDuringRemoval.into());
        return;
    }
    // The others are restarted without it. Each time two servers of the old ensemble are missing.
    let is_expendable = |number: u16| number == from && number > to && from - 2 >= majority(from);
    let absent = (1..=from)
        .filter(|number| !ensemble_state.serves(desired, observed, *number) && !is_expendable(*number))
        .collect::<Vec<_>>();
    if !absent.is_empty() {
        obstacles.push(EnsembleObstacle::RemovalWithAbsent { absent, from }.into());
        return;
    }
    let is_unmanageable = |number: &u16| {
        let name = host_name(*number);
        let Some(machine) = observed.machine(&name) else { return false };
        let address = desired.spec.node(Role::Master, *number).map(|node| node.address);
        machines.blocked.contains(&name)
            || machine.address != address
            || observed.record().node(&name).host_key.is_none()
            || observed.is_adopted(machine)
    };
    let unmanageable = (1..=from).filter(is_unmanageable).collect::<Vec<_>>();
    if !unmanageable.is_empty() {
        obstacles.push(EnsembleObstacle::RemovalWithUnmanageable { unmanageable, from }.into());
    }
}

/// Sorts the masters that are not in the file any more. Those that are not part of the ensemble, or do not run,
/// are destroyed before the others are configured.
pub(in crate::planner) fn remove_others_at_once(
    desired: &Desired,
    machines: &mut MachineChanges<'_>,
    ensemble_state: &EnsembleState,
) {
    let (leaving, others) = std::mem::take(&mut machines.leaving_masters).into_iter().partition(|machine| {
        let node = NodeName::of_host(desired.cluster(), &machine.reference.name);
        machine.state == MachineState::Running
            && node.is_some_and(|node| node.number <= ensemble_state.masters)
    });
    machines.leaving_masters = leaving;
    machines.to_remove.extend::<Vec<_>>(others);
}

/// Adds the steps that take masters out of the ensemble, the highest number first, and destroy their machines.
pub(in crate::planner) fn removal_steps(
    desired: &Desired,
    machines: &MachineChanges<'_>,
    ensemble_state: &EnsembleState,
    access_steps: &AccessSteps,
    plan: &mut Plan,
) -> RemovalSteps {
    let mut steps = RemovalSteps::default();
    let why = reasons::for_fewer_masters(desired);
    let leaving = (desired.spec.cluster.masters + 1..=ensemble_state.masters).rev();
    for node in leaving.filter_map(|number| desired.spec.node(Role::Master, number)) {
        let host_name = node::host_name(&desired.spec, &node);
        let after = match steps.left.last() {
            Some(previous) => vec![*previous],
            None => access_steps.before_masters(desired),
        };
        let left = plan.add(RemoveMaster { host_name: host_name.clone(), node }, after, []);
        plan.set_reason(left, Some(why.clone()));
        steps.left.push(left);
        let mut machines = machines.leaving_masters.iter();
        if let Some(machine) = machines.find(|machine| machine.reference.name == host_name) {
            let discard = Discard { host_name, machine: machine.reference.id.clone(), why: why.clone() };
            steps.discarded.push(plan.add(discard, [left], []));
        }
    }
    steps
}

#[cfg(test)]
mod tests;
