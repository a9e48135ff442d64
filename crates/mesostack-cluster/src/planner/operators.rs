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
    if desired.spec.access.operators.is_empty() {
        let recorded = observed.record().operators.names_without(&OperatorList::default());
        if !recorded.is_empty() {
            return Some(OperatorObstacle::NobodyListed { recorded }.into());
        }
    } else if !machines.to_create.is_empty() && desired.lacks_key_in_use(observed) {
        return Some(OperatorObstacle::KeyInUseNotListed.into());
    }
    None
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
    let recorded = &observed.record().operators;
    if wanted.is_empty() || desired.is_repair() && wanted != *recorded {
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
    let host_names = desired
        .machines
        .iter()
        .filter(is_outdated)
        .map(|machine| machine.host_name.clone())
        .collect::<Vec<_>>();
    if !host_names.is_empty() || wanted != *recorded {
        let added = wanted.names_without(recorded);
        let removed = recorded.names_without(&wanted);
        plan.add(AdmitOperators { added, removed, host_names }, [], 0..plan.steps.len());
    }
}

/// A list of operators that would take away needed access.
#[derive(Debug, thiserror::Error)]
enum OperatorObstacle {
    #[error(
        "the cluster has the operators {names}, and the file lists nobody",
        names = .recorded.join(", ")
    )]
    NobodyListed { recorded: Vec<String> },
    #[error("new machines admit only the listed operators, and your key is not among them")]
    KeyInUseNotListed,
}

impl From<OperatorObstacle> for Obstacle {
    fn from(obstacle: OperatorObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            OperatorObstacle::NobodyListed { .. } => Self::new(PATH, message).with_help(
                "get the team's present mesostack.toml, or list at least one operator in \
                 `access.operators`",
            ),
            OperatorObstacle::KeyInUseNotListed => Self::new(PATH, message).with_help(
                "add your public key to `access.operators`. To remove your own key, first apply all other \
                 changes",
            ),
        }
    }
}
