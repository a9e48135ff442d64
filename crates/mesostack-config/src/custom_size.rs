//! Processors and memory for service offerings that leave them to the deployment.

use std::{borrow::Cow, fmt};

use serde::Serialize;

use super::{AgentGroup, Cluster, Node, Role, mistake::Mistake, program_flags::megabytes, section::Section};

/// The largest value that CloudStack parses.
const MAX: u32 = i32::MAX.unsigned_abs();
/// The least memory that CloudStack gives a machine, in megabytes.
const MIN_MEMORY: u32 = 32;

/// The names of the keys of a custom size in one section.
#[derive(Clone, Copy, Debug)]
pub(super) struct SizeKeys {
    processors: &'static str,
    memory: &'static str,
    processor_mhz: &'static str,
}

impl SizeKeys {
    pub(super) const WITHOUT_ROLE: Self =
        Self { processors: "processors", memory: "memory", processor_mhz: "processor_mhz" };
    pub(super) const MASTER: Self = Self {
        processors: "master_processors",
        memory: "master_memory",
        processor_mhz: "master_processor_mhz",
    };
    pub(super) const AGENT: Self =
        Self { processors: "agent_processors", memory: "agent_memory", processor_mhz: "agent_processor_mhz" };
}

/// Processors and memory of machines with a custom service offering.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct CustomSize {
    /// Number of processors.
    pub processors: Option<u32>,
    /// Memory in MiB.
    pub memory_mib: Option<u32>,
    /// Clock rate of each processor in MHz.
    pub processor_mhz: Option<u32>,
}

impl CustomSize {
    /// Returns the `details` of a deployment.
    pub fn details(self) -> cloudstack::Details {
        let named = ["cpuNumber", "memory", "cpuSpeed"].into_iter().zip(self.values());
        named.filter_map(|(name, value)| Some((name, value?.to_string()))).collect()
    }

    /// The keys in a group and in `[image]`. Those in `[cluster]` start with the role.
    pub const KEYS: [&str; 3] = {
        let keys = SizeKeys::WITHOUT_ROLE;
        [keys.processors, keys.memory, keys.processor_mhz]
    };

    /// Reads the three keys. A wrong value is reported and counts as absent.
    pub(super) fn read(keys: &mut Section<'_, '_>, names: SizeKeys) -> Self {
        Self {
            processors: keys.optional_number(names.processors, 1..=MAX),
            memory_mib: read_memory(keys, names.memory),
            processor_mhz: keys.optional_number(names.processor_mhz, 1..=MAX),
        }
    }

    /// Lists the values in the order of [`Self::KEYS`].
    pub fn values(self) -> [Option<u32>; 3] {
        [self.processors, self.memory_mib, self.processor_mhz]
    }

    /// Returns true if no value is given.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Takes the missing values from `other`.
    fn or(self, other: Self) -> Self {
        Self {
            processors: self.processors.or(other.processors),
            memory_mib: self.memory_mib.or(other.memory_mib),
            processor_mhz: self.processor_mhz.or(other.processor_mhz),
        }
    }
}

impl fmt::Display for CustomSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let processors = if self.processors == Some(1) { " processor" } else { " processors" };
        let values = self.values().into_iter().zip([processors, "MB", " MHz"]);
        let texts = values.filter_map(|(value, unit)| Some(format!("{}{unit}", value?)));
        f.write_str(&texts.collect::<Vec<_>>().join(", "))
    }
}

impl Cluster {
    /// Returns the start of the keys with a node's size, such as `cluster.master_`, and the size.
    ///
    /// A group without an offering of its own takes missing values from the agents without a group.
    pub fn custom_size_of(&self, node: &Node) -> (Cow<'static, str>, CustomSize) {
        match (node.role, node.group.as_deref().and_then(|name| self.group(name))) {
            (Role::Master, _) => ("cluster.master_".into(), self.master_size),
            (_, Some(AgentGroup { name, offering, size, .. })) if offering.is_some() || !size.is_empty() => {
                let size = if offering.is_some() { *size } else { size.or(self.agent_size) };
                (AgentGroup::path_of(name, "").into(), size)
            }
            _ => ("cluster.agent_".into(), self.agent_size),
        }
    }
}

fn read_memory(keys: &mut Section<'_, '_>, key: &'static str) -> Option<u32> {
    let text = keys.optional_text(key)?;
    let sizes = f64::from(MIN_MEMORY)..=f64::from(MAX);
    let size = megabytes(&text.value).filter(|size| sizes.contains(size));
    if size.is_none() {
        let message =
            format!("`{}` must be a size of {MIN_MEMORY}MB or more, not {}", keys.path_of(key), text.value);
        keys.found
            .add_problem(Mistake::new(text.span, message).help("write a size such as \"4GB\" or \"1536MB\""));
    }
    size.map(|size| size as u32)
}
