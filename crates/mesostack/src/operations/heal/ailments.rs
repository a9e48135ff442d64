//! Faults of nodes, from the state of the cloud and the answers of the masters.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    cluster::{Desired, MachineState, Observed},
    config::{NodeName, Role},
    node::{AgentState, Status, Unit, ZooKeeperRole},
};

/// Fault of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ailment {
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
}

/// Finds the nodes that do not work. `desired` is the existing cluster; see [`Desired::existing`].
///
/// Agents that an operator deactivated or drains are left out, and so are machines of others that are stopped: both
/// can be on purpose. Marathon is left out while an interrupted upgrade keeps it stopped: only one of its versions may run.
pub fn ailments(desired: &Desired, observed: &Observed, status: &Status) -> BTreeMap<NodeName, Ailment> {
    let mut found = BTreeMap::new();
    for wanted in &desired.machines {
        let name = NodeName { role: wanted.node.role, number: wanted.node.number };
        let machine = observed.machine(&wanted.host_name);
        let ailment = match machine.map(|machine| machine.state) {
            None | Some(MachineState::Failed) => Some(Ailment::Missing),
            Some(MachineState::Changing | MachineState::BeingDestroyed) => Some(Ailment::Changing),
            Some(MachineState::Stopped) => {
                let is_adopted = machine.is_some_and(|machine| observed.is_adopted(machine));
                (!is_adopted).then_some(Ailment::Stopped)
            }
            Some(MachineState::Running) if status.has_unfinished_set_up(&name.to_string()) => {
                Some(Ailment::NotSetUp)
            }
            Some(MachineState::Running) => match name.role {
                Role::Master => master(status, &name.to_string(), observed.is_marathon_stopped()),
                Role::Agent => agent(status, &name.to_string()),
            },
        };
        found.extend(ailment.map(|ailment| (name, ailment)));
    }
    found
}

fn master(status: &Status, name: &str, is_marathon_stopped: bool) -> Option<Ailment> {
    let ensemble_leads = status.zookeeper.iter().any(|server| server.role == ZooKeeperRole::Leader);
    let (mut broken, mut recovering) = (BTreeSet::new(), BTreeSet::new());
    match status.zookeeper.iter().find(|server| server.node == name).map(|server| server.role) {
        Some(ZooKeeperRole::Down | ZooKeeperRole::Unreachable) => drop(broken.insert(Unit::ZooKeeper)),
        Some(ZooKeeperRole::Standalone) if status.zookeeper.len() > 1 => {
            broken.insert(Unit::ZooKeeper);
        }
        // Without a leader, the ensemble lacks other servers.
        Some(ZooKeeperRole::NotServing) if ensemble_leads => drop(recovering.insert(Unit::ZooKeeper)),
        _ => {}
    }
    match status.masters.iter().find(|master| master.node == name) {
        Some(master) if !master.answers => drop(broken.insert(Unit::MesosMaster)),
        Some(master) if !master.recovered && status.leading_master.is_some() => {
            recovering.insert(Unit::MesosMaster);
        }
        _ => {}
    }
    let is_marathon_silent =
        status.marathon.iter().any(|marathon| marathon.node == name && !marathon.answers);
    if is_marathon_silent && !is_marathon_stopped {
        broken.insert(Unit::Marathon);
    }
    if let Some(gateway) = status.gateways.iter().find(|gateway| gateway.node == name) {
        match gateway.answers {
            false => drop(broken.insert(Unit::Gateway)),
            true if !status.finds_leaders(gateway) => drop(recovering.insert(Unit::Gateway)),
            true => {}
        }
    }
    match (broken.is_empty(), recovering.is_empty()) {
        (false, _) => Some(Ailment::Services(broken)),
        (true, false) => Some(Ailment::Recovering(recovering)),
        (true, true) => None,
    }
}

fn agent(status: &Status, name: &str) -> Option<Ailment> {
    let units = || [Unit::MesosAgent].into();
    match status.agents.iter().find(|agent| agent.node == name)?.state {
        AgentState::Missing | AgentState::Disconnected | AgentState::Unreachable => {
            Some(Ailment::Services(units()))
        }
        AgentState::Returning => Some(Ailment::Recovering(units())),
        AgentState::Gone => Some(Ailment::Gone),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::MarathonStatus;

    #[test]
    fn marathon_is_not_restarted_while_an_upgrade_keeps_it_stopped() {
        let marathon = MarathonStatus { node: "master-1".to_owned(), answers: false, leading: false };
        let status = Status { marathon: vec![marathon], ..Status::default() };
        assert_eq!(master(&status, "master-1", false), Some(Ailment::Services([Unit::Marathon].into())));
        assert_eq!(master(&status, "master-1", true), None);
    }
}
