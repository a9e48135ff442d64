//! The ports that an agent's flag `resources` offers to tasks.

use std::ops::RangeInclusive;

use serde_json::Value;

use crate::{FlagValues, MesosValue, Node, Spec, entries};

/// Ports of the executors. They are above the ports that Linux chooses by itself, so the firewall can close them, and leave the
/// ports of Spark open.
pub const EXECUTOR_PORTS: RangeInclusive<u16> = 63_000..=u16::MAX;

impl Spec {
    /// Returns true if an agent offers one of the [`EXECUTOR_PORTS`] to tasks, so that it cannot close them.
    pub fn offers_executor_ports(&self, agent: &Node) -> bool {
        self.agent_flags(agent).offers_any_of(&EXECUTOR_PORTS)
    }
}

impl FlagValues {
    /// Returns true if these flags of an agent name one of the ports among its resources.
    pub(crate) fn offers_any_of(&self, ports: &RangeInclusive<u16>) -> bool {
        let offered = port_ranges(self.text("resources").unwrap_or_default());
        offered
            .into_iter()
            .any(|(first, last)| first <= u64::from(*ports.end()) && last >= u64::from(*ports.start()))
    }
}

/// Lists the first and the last port of each range in an agent's resources, which are a text or JSON.
fn port_ranges(resources: &str) -> Vec<(u64, u64)> {
    if let Ok(Value::Array(list)) = serde_json::from_str(resources) {
        let ports = list.iter().filter(|one| one["name"] == "ports");
        let ranges = ports.filter_map(|one| one["ranges"]["range"].as_array()).flatten();
        return ranges.filter_map(|range| range["begin"].as_u64().zip(range["end"].as_u64())).collect();
    }
    let ports = entries(resources).filter(|(name, _)| name.split('(').next() == Some("ports"));
    let ranges = ports.filter_map(|(_, value)| match MesosValue::parse(value) {
        Ok(MesosValue::Ranges(ranges)) => Some(ranges),
        _ => None,
    });
    ranges.flatten().collect()
}
