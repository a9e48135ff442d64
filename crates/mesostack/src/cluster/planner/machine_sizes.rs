//! Processors and memory of nodes: what a deployment sends, and sizes that are too small.

use crate::{
    cluster::{
        desired::{Desired, WantedMachine},
        state::{Catalogue, Obstacle, Size},
    },
    config::CustomSize,
};

/// The least memory of a master without a warning, in MiB.
const MASTER_MIB: u64 = 1024;
/// The least memory of an agent without a warning, in MiB.
const AGENT_MIB: u64 = 512;

impl WantedMachine {
    /// Returns the processors and the memory that a deployment sends. That is nothing for an unknown offering.
    ///
    /// # Errors
    /// The file's values do not fit the offering.
    pub(crate) fn requested_size(&self, catalogue: &Catalogue) -> Result<CustomSize, Obstacle> {
        let offered = catalogue.offered_sizes.get(&self.offering);
        offered.map_or(Ok(CustomSize::default()), |offered| offered.request(&self.size_prefix, self.size))
    }

    /// Returns the size that a new machine gets; zero where it is not known.
    pub(super) fn new_size(&self, catalogue: &Catalogue) -> Size {
        catalogue.sizes.get(&self.offering).copied().unwrap_or_default().with(self.size)
    }
}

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
                format!("ZooKeeper, Mesos and Marathon may run out of it. Give them {MASTER_MIB}MB or more")
            }
            // Java needs memory beside its heap, and so do Mesos and the system.
            true if heaps > mib / 4 * 3 => {
                format!(
                    "[heap] takes {heaps}MB of it, more than three quarters. Lower the heaps, or give them more"
                )
            }
            false if mib < AGENT_MIB => {
                format!("little of it is left for tasks. Give them {AGENT_MIB}MB or more")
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
