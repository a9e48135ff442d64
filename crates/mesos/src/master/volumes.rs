//! Persistent volumes of agents.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{RegisteredAgent, replies};
use crate::http::from_json;

/// An agent in the leading master's list, with its persistent volumes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentVolumes {
    /// The agent.
    pub agent: RegisteredAgent,
    /// Ids of the volumes of all frameworks, whether or not a task uses them.
    pub volumes: Vec<String>,
}

#[derive(Deserialize)]
struct AgentsReply {
    slaves: Vec<Agent>,
}

#[derive(Deserialize)]
struct Agent {
    #[serde(flatten)]
    agent: replies::AgentReply,
    #[serde(default)]
    reserved_resources_full: BTreeMap<String, Vec<Resource>>,
}

#[derive(Deserialize)]
struct Resource {
    disk: Option<Disk>,
}

#[derive(Deserialize)]
struct Disk {
    persistence: Option<Persistence>,
}

#[derive(Deserialize)]
struct Persistence {
    id: String,
}

/// Decodes the body of `/slaves`.
pub(super) fn parse(body: &[u8]) -> Result<Vec<AgentVolumes>, String> {
    let agents = from_json::<AgentsReply>(body)?.slaves.into_iter().map(|agent| {
        let reserved = agent.reserved_resources_full.into_values().flatten();
        let volumes = reserved.filter_map(|resource| Some(resource.disk?.persistence?.id)).collect();
        AgentVolumes { agent: agent.agent.agent(), volumes }
    });
    Ok(agents.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_reserved_disks_with_a_persistence_id_are_volumes() {
        let agents = parse(
            br#"{"slaves":[{"id":"a-S0","hostname":"agent-1","pid":"slave(1)@10.0.0.21:5051","reserved_resources_full":{
                "apps":[{"name":"cpus","scalar":{"value":0.1}},{"name":"disk","scalar":{"value":9.0}},
                    {"name":"disk","disk":{"persistence":{"id":"db#data#95fe","principal":"marathon"}}}],
                "kafka":[{"name":"disk","disk":{"source":{"type":"MOUNT"}}},{"name":"disk","disk":{"persistence":{"id":"log"}}}]}},
                {"id":"a-S1","hostname":"agent-2"}]}"#,
        );
        let volumes = agents.unwrap().into_iter().map(|agent| agent.volumes).collect::<Vec<_>>();
        assert_eq!(volumes, [vec!["db#data#95fe", "log"], vec![]]);
    }
}
