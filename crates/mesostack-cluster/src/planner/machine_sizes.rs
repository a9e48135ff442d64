//! Nodes with too little memory, and new machines with another size than present machines.

use std::collections::BTreeSet;

use mesostack_config::{NodeName, Role};

use crate::{
    desired::{Desired, WantedMachine},
    plan::{DifferenceKind, MachineDifference, MemoryProblem, Plan, Remark},
    state::{Catalogue, Observed, VirtualMachine},
};

/// The least memory of a master without a warning, in MiB.
const MASTER_MIB: u64 = 1024;
/// The least memory of an agent without a warning, in MiB.
const AGENT_MIB: u64 = 512;

/// Warns of nodes with too little memory for their daemons, once for each key.
pub(super) fn add_memory_remarks(desired: &Desired, catalogue: &Catalogue, plan: &mut Plan) {
    let mut reported = BTreeSet::new();
    for wanted in &desired.machines {
        let role = wanted.node.role;
        let mib = wanted.new_size(catalogue).memory_mib;
        let Some(problem) = memory_problem(desired, role, mib) else { continue };
        let key = match wanted.size.memory_mib {
            Some(_) => format!("{}memory", wanted.size_prefix),
            None => wanted.offering_path.to_string(),
        };
        if reported.insert((key.clone(), mib, problem)) {
            plan.add_remark(Remark::LowMemory { key, role, mib, problem });
        }
    }
}

/// Judges the memory of a node. A size of 0 is unknown.
fn memory_problem(desired: &Desired, role: Role, mib: u64) -> Option<MemoryProblem> {
    let daemons = &desired.spec.daemons;
    let heaps_mib =
        [daemons.zookeeper_heap, daemons.marathon_heap].into_iter().flatten().map(u64::from).sum::<u64>();
    match role {
        _ if mib == 0 => None,
        Role::Master if mib < MASTER_MIB => Some(MemoryProblem::SmallMaster { least_mib: MASTER_MIB }),
        // Java needs memory beside its heap, and so do Mesos and the system.
        Role::Master if heaps_mib > mib / 4 * 3 => Some(MemoryProblem::LargeHeaps { heaps_mib }),
        Role::Agent if mib < AGENT_MIB => Some(MemoryProblem::SmallAgent { least_mib: AGENT_MIB }),
        _ => None,
    }
}

/// Lists how the processors and the memory of a node's new machine differ from those of `old`. An unknown value does not differ.
pub(super) fn size_differences(
    wanted: &WantedMachine,
    old: &VirtualMachine,
    catalogue: &Catalogue,
) -> Vec<String> {
    let new = wanted.new_size(catalogue).with(wanted.requested_size(catalogue).unwrap_or_default());
    let old = old.size;
    let mut differences = Vec::new();
    let mut compare = |name: &str, unit: &str, new: u64, old: u64| {
        if new != old && new > 0 && old > 0 {
            differences.push(format!("{name} {new}{unit} instead of {old}{unit}"));
        }
    };
    compare("memory", "MB", new.memory_mib, old.memory_mib);
    compare("processors", "", new.processors.into(), old.processors.into());
    compare("clock rate", " MHz", new.processor_mhz.into(), old.processor_mhz.into());
    differences
}

/// Compares the nodes that have no machine with another node of their role and group. The cloud does not show a lost machine's size.
pub(super) fn unlike_other_nodes(
    desired: &Desired,
    observed: &Observed,
    new: &[&WantedMachine],
) -> Vec<MachineDifference> {
    let is_alike = |wanted: &WantedMachine, other: &WantedMachine| {
        wanted.node.role == other.node.role && wanted.node.group == other.node.group
    };
    let lacking = new
        .iter()
        .copied()
        .filter(|wanted| observed.counted_machine(&wanted.host_name).is_none())
        .collect::<Vec<_>>();
    let by_group = lacking.chunk_by(|wanted, other| is_alike(wanted, other)).filter_map(|nodes| {
        let mut others = desired.machines.iter().filter(|other| is_alike(nodes[0], other));
        let other = others.find_map(|other| observed.counted_machine(&other.host_name))?;
        let differences = size_differences(nodes[0], other, &observed.catalogue);
        if differences.is_empty() {
            return None;
        }
        Some(MachineDifference {
            nodes: nodes.iter().map(|wanted| NodeName::from(&wanted.node)).collect(),
            kind: DifferenceKind::SizeOfOtherNode { differences, other: other.reference.name.clone() },
        })
    });
    by_group.collect()
}
