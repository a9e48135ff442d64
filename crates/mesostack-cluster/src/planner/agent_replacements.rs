//! Replacement of many agents by an upgrade: each leaves as soon as another one is back.
//!
//! All agents are in one plan. Each agent has its own steps, and keeps a slot from its first step to its last step. So
//! no agent waits for the slowest agent of a batch.

use mesostack_config::{Node, NodeName};
use mesostack_node::SSH_PORT;

use super::machines::creation;
use crate::{
    RequestedChanges,
    desired::{Desired, Needs, WantedMachine},
    plan::Plan,
    record::{PendingRemoval, Tag},
    state::{MachineState, Observed, VirtualMachine},
    steps::{Action, CreatePortForwardingRule, Discard, Drain, Leave, RenewHostKey, Return, SetUp, Start},
};

/// Plans new machines for agents of a cluster that matches the file. At most `at_a_time` of them are away at the same time, and
/// no more leave after a failure.
///
/// Each agent has steps of its own, in the order of [`plan`](super::plan): an interrupted run is continued by an apply.
pub fn plan_agent_replacements(
    desired: &Desired,
    observed: &Observed,
    agents: &[NodeName],
    at_a_time: usize,
) -> Plan {
    let replace = agents.iter().copied().collect();
    let changes = RequestedChanges { replace, ..RequestedChanges::default() };
    let desired = desired.clone().with_changes(changes).with_existing_agents(observed);
    let checked = super::plan(&desired, observed);
    if !checked.obstacles.is_empty() {
        return checked;
    }
    let replaced = desired.machines.iter().filter(|wanted| desired.changes.replaces(&wanted.node));
    let replaced = replaced.collect::<Vec<_>>();
    // A trial deployment shows the room for only one machine.
    let needs = Needs::of_account(&desired, observed, &replaced, false);
    let is_risky = !observed.known_allowance().is_complete() && needs.resources_checked().count() > 0;
    let mut plan = Plan { steps: Vec::new(), replacements: if is_risky { 1 } else { at_a_time }, ..checked };
    for wanted in replaced {
        if let Some(machine) = observed.machine(&wanted.host_name)
            && let Some(create) = creation(&desired, wanted, observed)
        {
            let tag = observed.removal_tag(machine, PendingRemoval::Replacement);
            add_replacement(wanted, machine, tag, create, &mut plan);
        }
    }
    super::data_disks::insert_steps(&desired, observed, &mut plan);
    // The other agents keep their disks, and so their policies.
    if !desired.spec.awaited_disks.host_names.is_empty() {
        super::snapshot_policies::add_steps(&desired, observed, &mut plan);
    }
    super::hosts::add_step(&desired, observed, &mut plan);
    super::encryption::add_step(&desired, observed, &mut plan);
    plan
}

fn add_replacement(
    wanted: &WantedMachine,
    machine: &VirtualMachine,
    tag: Tag,
    create: Action,
    plan: &mut Plan,
) {
    let host_name = wanted.host_name.clone();
    let node = wanted.node.clone();
    // Masters know the agent by its current address, even if the file now says another one.
    let old_node = Node { address: machine.address.unwrap_or(node.address), ..node.clone() };
    let id = machine.reference.id.clone();
    let leave = Leave { host_name: host_name.clone(), node: old_node.clone(), tag };
    let mut last = plan.add(leave, [], []);
    if machine.state == MachineState::Running {
        last = plan.add(Drain { host_name: host_name.clone(), node: old_node.clone() }, [last], []);
    }
    let why = "to be replaced".to_owned();
    last = plan.add(Discard { host_name: host_name.clone(), machine: id, why }, [last], []);
    last = plan.add(RenewHostKey { host_name: host_name.clone() }, [last], []);
    last = plan.add(create, [last], []);
    let mut reachable = Vec::new();
    if matches!(plan.steps[last].action, Action::Launch(_)) {
        reachable.push(last);
    } else {
        if let Some(public_port) = node.ssh_port {
            let forward = CreatePortForwardingRule {
                host_name: host_name.clone(),
                public_port,
                private_port: SSH_PORT,
            };
            reachable.push(plan.add(forward, [last], []));
        }
        reachable.push(plan.add(Start { host_name: host_name.clone(), fresh: true }, [last], []));
    }
    last = plan.add(SetUp { host_name: host_name.clone(), node: node.clone(), fresh: true }, reachable, []);
    plan.add(Return { host_name, node, old_node }, [last], []);
}
