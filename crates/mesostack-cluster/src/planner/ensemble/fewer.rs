//! Masters that leave the ensemble because the file asks for fewer.

use mesostack_config::{NodeName, Role, majority};
use mesostack_node as node;

use super::{EnsembleState, not_manageable, not_serving};
use crate::{
    desired::Desired,
    plan::Plan,
    planner::{
        machines::{AccessSteps, MachineChanges},
        reasons,
    },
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

fn master(number: u16) -> NodeName {
    NodeName { role: Role::Master, number }
}

/// Reports what prevents the removal of masters.
pub(in crate::planner) fn check_fewer(
    desired: &Desired,
    observed: &Observed,
    (machines, ensemble_state): (&MachineChanges<'_>, &EnsembleState),
    obstacles: &mut Vec<Obstacle>,
) {
    let mut refuse = |message: String, help: String| {
        obstacles.push(Obstacle::new("cluster.masters", message).with_help(help));
    };
    let from = ensemble_state.masters;
    let to = desired.spec.cluster.masters;
    let host_name = |number| node::host_name_of(&desired.spec, master(number));
    // The others may count on a smaller quorum already, so its replica of the registry must not return.
    let returns = (1..=to).find(|number| {
        let machine = observed.machine(&host_name(*number));
        machine.and_then(|machine| observed.pending_removal(machine)) == Some(PendingRemoval::Permanent)
    });
    if let Some(number) = returns {
        refuse(
            format!("an earlier run began to remove {}, and the removal cannot be undone", master(number)),
            format!("run `mesostack apply` with `masters = {}` first, to complete the removal", number - 1),
        );
        return;
    }
    // While masters are being added, the next one may already be known to the others.
    let reconfiguring = observed.record().is_reconfiguring_masters();
    if !ensemble_state.shrinks(to) && (machines.leaving_masters.is_empty() || !reconfiguring) {
        return;
    }
    if ensemble_state.lost_majority().is_some() {
        return;
    }
    if desired.changes.replace.iter().any(|node| node.role == Role::Master) {
        let message = "masters are being removed, and none can be replaced meanwhile".to_owned();
        refuse(message, "run `mesostack apply` first".to_owned());
        return;
    }
    // The others are restarted without it. Each time two servers of the old ensemble are missing.
    let is_expendable = |number: u16| number == from && number > to && from - 2 >= majority(from);
    let absent = (1..=from)
        .filter(|number| !ensemble_state.serves(desired, observed, *number) && !is_expendable(*number));
    let absent = absent.map(|number| master(number).to_string()).collect::<Vec<_>>();
    let repair =
        format!("run `mesostack apply` with `masters = {from}` first, to repair the existing masters");
    if !absent.is_empty() {
        refuse(
            format!("{}: masters can be removed only while all others serve", not_serving(&absent)),
            repair,
        );
        return;
    }
    let is_unmanageable = |number: &u16| {
        let name = host_name(*number);
        let Some(machine) = observed.machine(&name) else { return false };
        let address = desired.spec.node(Role::Master, *number).map(|node| node.address);
        machines.blocked.contains(&name)
            || machine.address != address
            || observed.record().host_key(&name).is_none()
            || observed.is_adopted(machine)
    };
    let unmanageable = (1..=from).filter(is_unmanageable).map(|number| master(number).to_string());
    let unmanageable = unmanageable.collect::<Vec<_>>();
    if !unmanageable.is_empty() {
        refuse(
            format!(
                "{}: masters can be removed only while mesostack manages all of them",
                not_manageable(&unmanageable)
            ),
            format!("set `masters = {from}`: `mesostack plan` then shows the reason and the remedy"),
        );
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
    (machines, ensemble_state): (&MachineChanges<'_>, &EnsembleState),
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
