//! The step that gives the nodes the keys of `access.operators`, and the changes of operators that are refused.

use super::machines::MachineChanges;
use crate::{
    desired::{Desired, WantedMachine},
    plan::Plan,
    record::OperatorList,
    state::{MachineState, Observed, Obstacle},
    steps::AdmitOperators,
};

const PATH: &str = "access.operators";

/// Refuses a file that has lost its operators, and new machines that the key in use could not set up.
pub(super) fn check(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
) -> Option<Obstacle> {
    let (message, help) = if desired.spec.access.operators.is_empty() {
        let recorded = observed.record().operators().names_without(&OperatorList::default());
        let names = Some(recorded.join(", ")).filter(|names| !names.is_empty())?;
        (
            format!("the cluster has the operators {names}, and the file lists nobody"),
            "get the team's present mesostack.toml, or list at least one operator in `access.operators`",
        )
    } else if !machines.to_create.is_empty() && desired.lacks_key_in_use(observed) {
        (
            "new machines admit only the listed operators, and your key is not among them".to_owned(),
            "add your public key to `access.operators`. To remove your own key, first apply all other changes",
        )
    } else {
        return None;
    };
    Some(Obstacle::new(PATH, message).with_help(help))
}

/// Adds a last step if the operators change, or if a node has missed a change. New machines have the keys from their user-data.
///
/// The step is the last one, because it can remove the key in use.
pub(super) fn add_step(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    plan: &mut Plan,
) {
    let wanted = OperatorList::of(desired.operators(observed));
    let recorded = observed.record().operators();
    if wanted.is_empty() || desired.is_repair() && wanted != recorded {
        return;
    }
    let is_started = |name: &str| machines.stopped.iter().any(|started| started.host_name == name);
    let is_outdated = |WantedMachine { host_name, node, .. }: &&WantedMachine| {
        desired.changes.include(node)
            && !observed.admits_only(host_name, &wanted)
            && observed
                .machine(host_name)
                .is_some_and(|machine| machine.state == MachineState::Running || is_started(host_name))
            && !machines.destroys(host_name)
    };
    let host_names =
        desired.machines.iter().filter(is_outdated).map(|one| one.host_name.clone()).collect::<Vec<_>>();
    if !host_names.is_empty() || wanted != recorded {
        let added = wanted.names_without(&recorded);
        let removed = recorded.names_without(&wanted);
        plan.add(AdmitOperators { added, removed, host_names }, [], 0..plan.steps.len());
    }
}
