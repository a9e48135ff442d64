//! Resources of agents, from the leading master's list.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::RegisteredAgent;
use crate::http::from_json;

/// An agent in the leading master's list, with its attributes and resources. The values are text in the format of
/// Mesos: `4`, `[31000-32000]`, `r1`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentResources {
    /// The agent.
    pub agent: RegisteredAgent,
    /// Attributes by name.
    pub attributes: BTreeMap<String, String>,
    /// All resources by name, reserved or not.
    pub total: BTreeMap<String, String>,
    /// Resources in use by tasks and executors, by name.
    pub used: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct Reply {
    slaves: Vec<Agent>,
}

#[derive(Deserialize)]
struct Agent {
    #[serde(flatten)]
    agent: super::replies::AgentReply,
    #[serde(default)]
    attributes: BTreeMap<String, Value>,
    #[serde(default)]
    resources: BTreeMap<String, Value>,
    #[serde(default)]
    used_resources: BTreeMap<String, Value>,
}

/// Decodes the body of `/slaves`.
pub(super) fn parse(body: &[u8]) -> Result<Vec<AgentResources>, String> {
    let reply: Reply = from_json(body)?;
    let agents = reply.slaves.into_iter().map(|agent| AgentResources {
        agent: agent.agent.agent(),
        attributes: texts(agent.attributes),
        total: texts(agent.resources),
        used: texts(agent.used_resources),
    });
    Ok(agents.collect())
}

pub(super) fn texts(values: BTreeMap<String, Value>) -> BTreeMap<String, String> {
    let text = |value| match value {
        Value::String(text) => text,
        Value::Number(number) => {
            number.as_f64().map_or_else(|| number.to_string(), |number| number.to_string())
        }
        other => other.to_string(),
    };
    values.into_iter().map(|(name, value)| (name, text(value))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_and_resources_are_read_as_mesos_writes_them() {
        let agents = parse(
            br#"{"slaves":[{"id":"a-S0","hostname":"agent-1","pid":"slave(1)@10.0.0.21:5051","active":true,
                "attributes":{"rack":"r1","row":7.0},"resources":{"cpus":2.0,"mem":512.0,"ports":"[31000-32000]"},
                "used_resources":{"cpus":0.1,"mem":32.0}}]}"#,
        );
        let agents = agents.expect("a list");
        assert_eq!(agents[0].agent.id, "a-S0");
        let text = |values: &BTreeMap<String, String>| format!("{values:?}");
        assert_eq!(text(&agents[0].attributes), r#"{"rack": "r1", "row": "7"}"#);
        assert_eq!(text(&agents[0].total), r#"{"cpus": "2", "mem": "512", "ports": "[31000-32000]"}"#);
        assert_eq!(text(&agents[0].used), r#"{"cpus": "0.1", "mem": "32"}"#);
        assert!(parse(b"{}").is_err());
    }
}
