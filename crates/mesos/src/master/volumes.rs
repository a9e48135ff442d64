//! Persistent volumes of agents, and the frameworks that can have some.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{Framework, RegisteredAgent, replies};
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

#[derive(Deserialize)]
struct FrameworksReply {
    frameworks: Vec<FrameworkRoles>,
}

#[derive(Deserialize)]
struct FrameworkRoles {
    #[serde(flatten)]
    framework: replies::FrameworkReply,
    /// A framework has either `role` or `roles`.
    role: Option<String>,
    #[serde(default)]
    roles: Vec<String>,
}

/// Decodes the body of `/frameworks`. Returns the frameworks with another role than `*`.
pub(super) fn frameworks_with_roles(body: &[u8]) -> Result<Vec<Framework>, String> {
    let frameworks = from_json::<FrameworksReply>(body)?.frameworks.into_iter();
    let with_roles = frameworks.filter(|one| one.role.iter().chain(&one.roles).any(|role| role != "*"));
    Ok(with_roles.map(|one| one.framework.framework()).collect())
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

    #[test]
    fn frameworks_of_the_default_role_are_left_out() {
        let frameworks = frameworks_with_roles(
            br#"{"frameworks":[{"name":"a","roles":["*"]},{"name":"b","roles":["*","apps"]},{"name":"c","role":"*"},
                {"name":"d","role":"kafka"}]}"#,
        );
        assert_eq!(frameworks.unwrap().into_iter().map(|one| one.name).collect::<Vec<_>>(), ["b", "d"]);
    }
}
