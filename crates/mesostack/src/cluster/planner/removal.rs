//! Removal of machines: agents that are not needed, machines to replace, and their tags.

use std::collections::{BTreeMap, BTreeSet};

use super::{Prerequisites, agent_groups, machines::MachineChanges, reasons};
use crate::{
    cluster::{
        desired::Desired,
        plan::Plan,
        state::{MachineState, Observed, VirtualMachine, identity},
        steps::{Action, CheckQuorum, Discard, Drain, MarkPendingRemoval, RemoveNodeTags},
    },
    config::{Node, Role},
    node,
};

/// Adds steps that remove surplus and replaced machines; returns them by machine name.
///
/// A running agent is drained first, if there are masters to ask. A master is removed only after a check that
/// the quorum survives without it.
pub(super) fn discard_steps(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    before: &Prerequisites,
    plan: &mut Plan,
) -> BTreeMap<String, usize> {
    let reason =
        |machine: &VirtualMachine| match identity::node_of(desired.cluster(), &machine.reference.name) {
            Some(node) if node.role == Role::Master => reasons::for_fewer_masters(desired),
            _ => agent_groups::removal_reason(desired, observed.group_of(&machine.reference.name)),
        };
    let failed =
        machines.failed.values().map(|machine| (*machine, "its first start failed".to_owned(), false));
    let replaced = machines.replaced.values().map(|machine| (*machine, "to be replaced".to_owned(), true));
    let surplus = machines.to_remove.iter().map(|machine| (*machine, reason(machine), false));
    let leaving = replaced.chain(surplus).collect::<Vec<_>>();
    let (mut tags, mut marked) = (Vec::new(), Vec::new());
    for (machine, _, replaced) in &leaving {
        let name = &machine.reference.name;
        let agent = identity::node_of(desired.cluster(), name).is_some_and(|node| node.role == Role::Agent);
        let mark = match replaced {
            true => observed.replacement_mark(machine),
            false => identity::pending_removal_mark(machine.reference.id.as_str(), false),
        };
        let tag = (identity::pending_removal_tag(name), mark);
        // A removal that an earlier run has marked keeps its kind.
        let known = observed.pending_removal(machine).is_some();
        if agent && !known && (*replaced || machine.state == MachineState::Running) {
            tags.push(tag);
            marked.push(name.clone());
        }
    }
    let marked = (!tags.is_empty())
        .then(|| plan.add(MarkPendingRemoval { host_names: marked, tags }, before.network.clone(), []));
    let masters_to_ask = desired.masters().any(|wanted| observed.is_in_service(&wanted.host_name));
    let mut steps = BTreeMap::new();
    for (machine, why, _) in failed.chain(leaving) {
        let host_name = machine.reference.name.clone();
        let node = identity::node_of(desired.cluster(), &host_name);
        let node = node.and_then(|node| desired.spec.node(node.role, node.number));
        // Masters know the agent by its current address, even if the file now says another one.
        let node = node.map(|node| Node { address: machine.address.unwrap_or(node.address), ..node });
        let runs = machine.state == MachineState::Running;
        let first = node.and_then(|node| match node.role {
            Role::Agent if runs && masters_to_ask => {
                Some(Action::Drain(Drain { host_name: host_name.clone(), node }))
            }
            Role::Master if machines.replaced.contains_key(host_name.as_str()) => {
                Some(Action::CheckQuorum(CheckQuorum { host_name: host_name.clone(), node }))
            }
            _ => None,
        });
        let after = before.network.iter().copied().chain(marked).collect::<Vec<_>>();
        let after = match first {
            Some(first) => vec![plan.add(first, after, [])],
            None => after,
        };
        let discard = Action::Discard(Discard {
            host_name: host_name.clone(),
            machine: machine.reference.id.clone(),
            why,
        });
        steps.insert(host_name, plan.add(discard, after, []));
    }
    // A retired machine of a wanted node is reinstalled or removed by the step that creates the node's machine.
    let retired = observed.removed.retired.iter().filter(|_| desired.changes.only.is_none());
    for (host_name, machine) in retired {
        if desired.machine(host_name).is_none() && observed.machine(host_name).is_none() {
            let why = "an earlier run began to remove it".to_owned();
            let discard =
                Discard { host_name: host_name.clone(), machine: machine.reference.id.clone(), why };
            steps.insert(host_name.clone(), plan.add(discard, before.network.clone(), []));
        }
    }
    steps
}

/// Returns the steps among these that remove masters which are not in the file any more.
pub(super) fn discarded_masters(desired: &Desired, discarded: &BTreeMap<String, usize>) -> Vec<usize> {
    let is_surplus_master = |name: &str| {
        desired.machine(name).is_none()
            && identity::node_of(desired.cluster(), name).is_some_and(|node| node.role == Role::Master)
    };
    discarded.iter().filter(|(name, _)| is_surplus_master(name)).map(|(_, step)| *step).collect()
}

/// Adds a step that deletes the tags of removed nodes. It is last, because an interrupted run is continued
/// with these tags.
pub(super) fn forget_step(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    over: Vec<usize>,
    plan: &mut Plan,
) {
    if desired.changes.only.is_some() {
        return;
    }
    let unwanted = |key: &&String| {
        let node = identity::node_of_tag(desired.cluster(), key);
        node.is_some_and(|node| desired.machine(&node::host_name_of(&desired.spec, node)).is_none())
    };
    let tags = observed.tags().map(|(key, _)| key);
    let leaving = machines.to_remove.iter().chain(&machines.leaving_masters);
    let leaving = leaving.map(|machine| identity::pending_removal_tag(&machine.reference.name));
    // An interrupted run can have deleted the mark, and this one writes it again.
    let marks = machines.leaving_masters.iter().map(|machine| identity::set_up_tag(&machine.reference.name));
    let tags = tags.filter(unwanted).cloned().chain(leaving).chain(marks).collect::<BTreeSet<_>>();
    let tags = tags.into_iter().collect::<Vec<_>>();
    if !tags.is_empty() {
        let nodes = tags.iter().filter_map(|key| identity::node_of_tag(desired.cluster(), key));
        let host_names = nodes.map(|node| node::host_name_of(&desired.spec, node)).collect::<BTreeSet<_>>();
        let host_names = host_names.into_iter().collect();
        plan.add(RemoveNodeTags { host_names, tags }, over, []);
    }
}
