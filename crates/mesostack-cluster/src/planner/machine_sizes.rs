//! Nodes with too little memory, and new machines with another size than present machines.

use crate::{
    desired::{Desired, WantedMachine},
    plan::NEW_MACHINE,
    state::{Catalogue, Observed, VirtualMachine, join_first_few},
};

/// The least memory of a master without a warning, in MiB.
const MASTER_MIB: u64 = 1024;
/// The least memory of an agent without a warning, in MiB.
const AGENT_MIB: u64 = 512;

/// Warns of nodes with too little memory for their daemons, once for each key.
pub(super) fn remarks(desired: &Desired, catalogue: &Catalogue) -> Vec<String> {
    let daemons = &desired.spec.daemons;
    let heaps =
        [daemons.zookeeper_heap, daemons.marathon_heap].into_iter().flatten().map(u64::from).sum::<u64>();
    let mut remarks = Vec::new();
    for wanted in &desired.machines {
        let mib = wanted.new_size(catalogue).memory_mib;
        let problem = match wanted.is_master() {
            _ if mib == 0 => continue,
            true if mib < MASTER_MIB => {
                format!(
                    "ZooKeeper, Mesos and Marathon may run out of memory. Give the masters {MASTER_MIB}MB or more"
                )
            }
            // Java needs memory beside its heap, and so do Mesos and the system.
            true if heaps > mib / 4 * 3 => {
                format!(
                    "[heap] takes {heaps}MB, more than three quarters of the memory. Lower the heaps, or give the masters \
                     more memory"
                )
            }
            false if mib < AGENT_MIB => {
                format!("little memory is left for tasks. Give the agents {AGENT_MIB}MB or more")
            }
            _ => continue,
        };
        let key = match wanted.size.memory_mib {
            Some(_) => format!("{}memory", wanted.size_prefix),
            None => wanted.offering_path.to_string(),
        };
        let nodes = if wanted.is_master() { "masters" } else { "agents" };
        let remark = format!("`{key}` gives {nodes} only {mib}MB of memory: {problem}");
        if !remarks.contains(&remark) {
            remarks.push(remark);
        }
    }
    remarks
}

/// Lists how the processors and the memory of a node's new machine differ from those of `old`. An unknown value does not differ.
pub(super) fn size_differences(
    wanted: &WantedMachine,
    old: &VirtualMachine,
    catalogue: &Catalogue,
) -> Vec<String> {
    let new = wanted.new_size(catalogue).with(wanted.requested_size(catalogue).unwrap_or_default());
    let old = old.size;
    let values = [
        ("memory", "MB", new.memory_mib, old.memory_mib),
        ("processors", "", new.processors.into(), old.processors.into()),
        ("clock rate", " MHz", new.processor_mhz.into(), old.processor_mhz.into()),
    ];
    let differing = values.into_iter().filter(|(.., new, old)| new != old && *new > 0 && *old > 0);
    differing.map(|(name, unit, new, old)| format!("{name} {new}{unit} instead of {old}{unit}")).collect()
}

/// Compares the nodes that have no machine with another node of their role and group. The cloud does not show a lost machine's size.
pub(super) fn unlike_other_nodes(
    desired: &Desired,
    observed: &Observed,
    new: &[&WantedMachine],
) -> Vec<String> {
    let is_alike = |one: &WantedMachine, other: &WantedMachine| {
        one.node.role == other.node.role && one.node.group == other.node.group
    };
    let lacking = new
        .iter()
        .copied()
        .filter(|wanted| observed.counted_machine(&wanted.host_name).is_none())
        .collect::<Vec<_>>();
    let remarks = lacking.chunk_by(|one, other| is_alike(one, other)).filter_map(|nodes| {
        let mut others = desired.machines.iter().filter(|other| is_alike(nodes[0], other));
        let other = others.find_map(|other| observed.counted_machine(&other.host_name))?;
        let differences = size_differences(nodes[0], other, &observed.catalogue).join(", ");
        let names = join_first_few(nodes.iter().map(|wanted| wanted.node.name()));
        (!differences.is_empty())
            .then(|| format!("{NEW_MACHINE} {names}: {differences}, compared with {}", other.reference.name))
    });
    remarks.collect()
}
