//! Faults of nodes, from the state of the cloud and the answers of the masters.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_cluster::{Desired, MachineState, Observed};
use mesostack_config::NodeName;
use mesostack_node::{AgentState, Cause, DaemonFault, Fault, Status, Unit};

use crate::inventory::Inventory;

/// Fault of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeFault {
    /// The machine is stopped.
    Stopped,
    /// Missing machine, or one that cannot be started.
    Missing,
    /// The cloud is starting, stopping or removing its machine.
    Changing,
    /// Machine that runs, and whose set-up was interrupted.
    NotSetUp,
    /// Services that do not work.
    Services(BTreeSet<Unit>),
    /// Services that are expected to recover by themselves within minutes.
    Recovering(BTreeSet<Unit>),
    /// Mesos never accepts this agent again.
    Gone,
    /// The agent's machine runs without its data disk.
    DiskDetached,
}

/// Finds the nodes that do not work. `desired` is the existing cluster; see [`Desired::existing`].
///
/// Agents that an operator deactivated or drains are left out, and so are machines of others that are stopped: both
/// can be on purpose. Marathon is left out while an interrupted upgrade keeps it stopped: only one of its versions may run.
pub(crate) fn node_faults(
    desired: &Desired,
    observed: &Observed,
    status: &Status,
) -> BTreeMap<NodeName, NodeFault> {
    let mut faults = BTreeMap::new();
    let mut of_daemons = of_daemons(status, observed.record().is_marathon_stopped);
    // Scaling finishes or removes the agents that it has begun to add.
    for wanted in desired.machines().iter().filter(|wanted| !observed.is_joining(&wanted.host_name)) {
        let name = NodeName::from(&wanted.node);
        let machine = observed.machine(&wanted.host_name);
        let fault = match machine.map(|machine| machine.state) {
            None | Some(MachineState::Failed) => Some(NodeFault::Missing),
            Some(MachineState::Changing | MachineState::BeingDestroyed) => Some(NodeFault::Changing),
            Some(MachineState::Stopped) => {
                let is_adopted = machine.is_some_and(|machine| observed.is_adopted(machine));
                (!is_adopted).then_some(NodeFault::Stopped)
            }
            Some(MachineState::Running) if status.has_problem(&name.to_string(), &Cause::SetUpUnfinished) => {
                Some(NodeFault::NotSetUp)
            }
            Some(MachineState::Running)
                if Inventory { desired, observed }.runs_without_disk(&wanted.host_name) =>
            {
                Some(NodeFault::DiskDetached)
            }
            Some(MachineState::Running) => of_daemons.remove(name.to_string().as_str()),
        };
        if let Some(fault) = fault {
            faults.insert(name, fault);
        }
    }
    faults
}

/// Returns the faults that the checks of the daemons find, by node. Broken daemons precede those that may recover.
fn of_daemons(status: &Status, is_marathon_stopped: bool) -> BTreeMap<&str, NodeFault> {
    let mut recovering = BTreeMap::<_, BTreeSet<_>>::new();
    let mut broken = BTreeMap::<_, BTreeSet<_>>::new();
    for DaemonFault { node, unit, fault } in status.faults() {
        if unit == Unit::Marathon && is_marathon_stopped {
            continue;
        }
        let units_by_node = match fault {
            Fault::Recovering => &mut recovering,
            Fault::Broken => &mut broken,
            Fault::Blocked => continue,
        };
        units_by_node.entry(node).or_default().insert(unit);
    }
    let mut faults = BTreeMap::new();
    faults.extend(recovering.into_iter().map(|(node, units)| (node, NodeFault::Recovering(units))));
    faults.extend(broken.into_iter().map(|(node, units)| (node, NodeFault::Services(units))));
    let gone = status.agents.iter().filter(|agent| agent.state == AgentState::Gone);
    faults.extend(gone.map(|agent| (agent.node.as_str(), NodeFault::Gone)));
    faults
}

#[cfg(test)]
mod tests {
    use mesostack_node::MarathonStatus;

    use super::*;

    #[test]
    fn marathon_is_not_restarted_while_an_upgrade_keeps_it_stopped() {
        let marathon = MarathonStatus { node: "master-1".to_owned(), answers: false, leading: false };
        let status = Status { marathon: vec![marathon], ..Status::default() };
        assert_eq!(of_daemons(&status, false)["master-1"], NodeFault::Services([Unit::Marathon].into()));
        assert_eq!(of_daemons(&status, true), BTreeMap::new());
    }
}
