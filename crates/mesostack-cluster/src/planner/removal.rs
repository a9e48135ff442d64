//! Removal of machines: agents that are not needed, machines to replace, and their tags.

use std::collections::{BTreeMap, BTreeSet};

use mesostack_config::{NodeName, Role};
use mesostack_node as node;

use super::{
    Comparison, Prerequisites, agent_groups, machines::MachineChanges, reasons, set_up::AccessSteps,
};
use crate::{
    desired::{Desired, adopted},
    plan::Plan,
    record::{PendingRemoval, TagKind},
    state::{MachineState, Observed, VirtualMachine},
    steps::{Action, CheckQuorum, CloseFirewalls, Discard, Drain, MarkPendingRemoval, RemoveNodeTags},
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
    let marked = mark_step(desired, observed, machines, before, plan);
    let masters_to_ask = desired.masters().any(|wanted| observed.is_in_service(&wanted.host_name));
    let mut steps = BTreeMap::new();
    for (machine, why) in with_reasons(desired, observed, machines) {
        let host_name = machine.reference.name.clone();
        let runs = machine.state == MachineState::Running;
        let preparation = desired.node_of(machine).and_then(|node| match node.role {
            Role::Agent if runs && masters_to_ask => {
                Some(Action::Drain(Drain { host_name: host_name.clone(), node }))
            }
            Role::Master if machines.replaced.contains_key(host_name.as_str()) => {
                Some(Action::CheckQuorum(CheckQuorum { host_name: host_name.clone(), node }))
            }
            _ => None,
        });
        let after = before.network.iter().copied().chain(marked).collect::<Vec<_>>();
        let after =
            preparation.map(|preparation| vec![plan.add(preparation, after.clone(), [])]).unwrap_or(after);
        let discard = Discard { host_name: host_name.clone(), machine: machine.reference.id.clone(), why };
        steps.insert(host_name, plan.add(discard, after, []));
    }

    // A retired machine of a wanted node is reinstalled or removed by the step that creates the node's machine.
    for (host_name, machine) in &observed.removed.retired {
        // A finished removal leaves no host key.
        let is_kept = observed.record().node(host_name).host_key.is_none()
            && desired.keeps_for_growth(observed, host_name);
        let is_unused = desired.machine(host_name).is_none() && observed.machine(host_name).is_none();
        if is_unused && !is_kept && desired.may_remove(host_name) {
            let why = "an earlier run began to remove it".to_owned();
            let discard =
                Discard { host_name: host_name.clone(), machine: machine.reference.id.clone(), why };
            steps.insert(host_name.clone(), plan.add(discard, before.network.clone(), []));
        }
    }
    steps
}

/// Lists the machines to remove, each with the reason that the plan shows.
fn with_reasons<'a>(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'a>,
) -> Vec<(&'a VirtualMachine, String)> {
    let mut removed = Vec::new();
    for machine in machines.failed.values() {
        removed.push((*machine, "its first start failed".to_owned()));
    }
    for machine in machines.replaced.values() {
        removed.push((*machine, "to be replaced".to_owned()));
    }
    for machine in &machines.to_remove {
        let reason = match desired.role_of(machine) {
            Some(Role::Master) => reasons::for_fewer_masters(desired),
            _ if desired.shrinks_by(&machine.reference.name) => "its group shrinks".to_owned(),
            _ => agent_groups::removal_reason(
                desired,
                observed.record().node(&machine.reference.name).group.as_deref(),
            ),
        };
        removed.push((*machine, reason));
    }
    removed
}

/// Adds the step that records which agents leave, unless no agent needs that record.
fn mark_step(
    desired: &Desired,
    observed: &Observed,
    machines: &MachineChanges<'_>,
    before: &Prerequisites,
    plan: &mut Plan,
) -> Option<usize> {
    let replaced = machines.replaced.values().map(|machine| (*machine, PendingRemoval::Replacement));
    let surplus = machines.to_remove.iter().map(|machine| (*machine, PendingRemoval::Permanent));
    let mut tags = Vec::new();
    let mut host_names = Vec::new();
    for (machine, kind) in replaced.chain(surplus) {
        let name = &machine.reference.name;
        let Some(agent) = observed.node(desired.cluster(), name).filter(|node| node.name.role == Role::Agent)
        else {
            continue;
        };
        // Without the mark, an agent with a data disk would count as lost after an interrupted run.
        let needs_mark = kind == PendingRemoval::Replacement
            || machine.state == MachineState::Running
            || agent.data_disk.is_some();
        // A removal that an earlier run has marked keeps its kind.
        if needs_mark && observed.pending_removal(machine).is_none() {
            tags.push(observed.removal_tag(machine, kind));
            host_names.push(name.clone());
        }
    }
    if tags.is_empty() {
        return None;
    }
    Some(plan.add(MarkPendingRemoval { host_names, tags }, before.network.clone(), []))
}

/// Returns the steps among these that remove masters which are not in the file any more.
pub(super) fn discarded_masters(desired: &Desired, discarded: &BTreeMap<String, usize>) -> Vec<usize> {
    let is_surplus_master = |name: &str| {
        desired.machine(name).is_none()
            && NodeName::of_host(desired.cluster(), name).is_some_and(|node| node.role == Role::Master)
    };
    discarded.iter().filter(|(name, _)| is_surplus_master(name)).map(|(_, step)| *step).collect()
}

/// Adds a step that deletes the tags of removed nodes. It is last, because an interrupted run is continued
/// with these tags.
pub(super) fn forget_step(
    comparison: Comparison<'_>,
    access_steps: &AccessSteps,
    mut over: Vec<usize>,
    plan: &mut Plan,
) {
    let Comparison { desired, observed, machines, .. } = comparison;
    let host_name = |node| node::host_name_of(&desired.spec, node);
    let unwanted =
        observed.record().keys_of_nodes(desired.cluster()).map(|(node, key)| (host_name(node), key));
    let unwanted = unwanted.filter(|(name, _)| desired.machine(name).is_none());
    let key = |kind: TagKind, machine: &VirtualMachine| {
        (machine.reference.name.clone(), kind.key_for(&machine.reference.name))
    };
    let leaving = machines
        .to_remove
        .iter()
        .chain(&machines.leaving_masters)
        .map(|machine| key(TagKind::Removal, machine));
    // An interrupted run can have deleted the mark, and this one writes it again.
    let marks = machines.leaving_masters.iter().map(|machine| key(TagKind::SetUp, machine));
    let (host_names, tags): (BTreeSet<_>, BTreeSet<_>) =
        unwanted.chain(leaving).chain(marks).filter(|(name, _)| desired.may_remove(name)).unzip();
    if host_names.contains(&host_name(NodeName::master(desired.spec.cluster.masters + 1))) {
        over.extend(close_firewalls(comparison, access_steps, &over, plan));
    }
    if !tags.is_empty() {
        plan.add(
            RemoveNodeTags { host_names: Vec::from_iter(host_names), tags: Vec::from_iter(tags) },
            over,
            [],
        );
    }
}

/// Adds the step that closes the remaining masters to removed masters. A master that is set up later gets the same rules.
fn close_firewalls(
    comparison: Comparison<'_>,
    access_steps: &AccessSteps,
    removals: &[usize],
    plan: &mut Plan,
) -> Option<usize> {
    let Comparison { desired, observed, machines, .. } = comparison;
    let remaining = desired.masters().filter(|master| {
        observed.runs(&master.host_name)
            && !observed.lacks_set_up(Role::Master, &master.host_name)
            && !machines.destroys(&master.host_name)
            && adopted::machine(desired, observed, &master.node).is_none()
    });
    let host_names = Vec::from_iter(remaining.map(|master| master.host_name.clone()));
    if host_names.is_empty() || !desired.protection(observed).required.firewall {
        return None;
    }
    let needed = [removals, &access_steps.before_masters(desired)].concat();
    Some(plan.add(CloseFirewalls { host_names }, needed, 0..plan.steps.len()))
}
