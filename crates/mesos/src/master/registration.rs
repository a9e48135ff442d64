//! Knowledge of the leading master about agents beyond its list: drains, agents that have not returned, and the
//! registry.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use super::replies::{AgentReply, RecoveredReply};
use super::{RecoveredAgent, RegisteredAgent};
use crate::http::from_json;

/// The leading master's list of agents, with drains and with agents that it only knows from the registry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AgentList {
    /// Agents that have registered with this master.
    pub registered: Vec<RegisteredAgent>,
    /// Drains by the ids of their agents.
    pub drains: BTreeMap<String, Drain>,
    /// Agents that registered with an earlier leader, and not yet with this one.
    pub recovered: Vec<RecoveredAgent>,
}

/// Progress of an agent's drain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
pub enum Drain {
    /// Tasks are left, or their frameworks have not acknowledged their end.
    #[serde(rename = "DRAINING")]
    Draining,
    /// No task is left.
    #[serde(rename = "DRAINED")]
    Drained,
    /// A state that later versions may add.
    #[serde(other)]
    Unknown,
}

/// Ids of the agents in the masters' registry that are not members of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Registry {
    /// Agents that failed the masters' health checks. They can return.
    pub unreachable: BTreeSet<String>,
    /// Agents that were marked as gone. They are never accepted again.
    pub gone: BTreeSet<String>,
}

#[derive(Deserialize)]
struct ListReply {
    slaves: Vec<ListedAgent>,
    #[serde(default)]
    recovered_slaves: Vec<RecoveredReply>,
}

#[derive(Deserialize)]
struct ListedAgent {
    #[serde(flatten)]
    agent: AgentReply,
    drain_info: Option<DrainInfo>,
}

#[derive(Deserialize)]
pub(super) struct DrainInfo {
    pub(super) state: Drain,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct RegistryReply {
    unreachable: Members,
    gone: Members,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Members {
    slaves: Vec<Member>,
}

#[derive(Deserialize)]
struct Member {
    id: MemberId,
}

#[derive(Deserialize)]
struct MemberId {
    value: String,
}

impl AgentList {
    /// Decodes the body of `/slaves`.
    pub(super) fn parse(body: &[u8]) -> Result<Self, String> {
        let reply: ListReply = from_json(body)?;
        let mut list = Self {
            recovered: reply.recovered_slaves.into_iter().map(RecoveredReply::agent).collect(),
            ..Self::default()
        };
        for ListedAgent { agent, drain_info } in reply.slaves {
            let agent = agent.agent();
            list.drains.extend(drain_info.map(|drain| (agent.id.clone(), drain.state)));
            list.registered.push(agent);
        }
        Ok(list)
    }
}

impl Registry {
    /// Decodes the body of `/registrar(1)/registry`.
    pub(super) fn parse(body: &[u8]) -> Result<Self, String> {
        let reply: RegistryReply = from_json(body)?;
        let ids = |members: Members| members.slaves.into_iter().map(|member| member.id.value).collect();
        Ok(Self { unreachable: ids(reply.unreachable), gone: ids(reply.gone) })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn drains_and_agents_that_have_not_returned_are_listed() {
        let list = AgentList::parse(
            br#"{"slaves":[{"id":"a-S0","hostname":"agent-1","pid":"slave(1)@10.0.0.21:5051","active":true,"deactivated":false},
                {"id":"a-S1","hostname":"agent-2","pid":"slave(1)@10.0.0.22:5051","active":false,"deactivated":true,
                "drain_info":{"state":"DRAINED","config":{"mark_gone":false}}}],
                "recovered_slaves":[{"id":"a-S2","hostname":"agent-3","port":5051}]}"#,
        )
        .unwrap();
        assert_eq!(list.registered.len(), 2);
        assert_eq!(list.drains, BTreeMap::from([("a-S1".to_owned(), Drain::Drained)]));
        assert_eq!(list.recovered, [RecoveredAgent { id: "a-S2".into(), hostname: "agent-3".into() }]);
        assert!(AgentList::parse(b"{}").unwrap_err().contains("slaves"));
    }

    #[test]
    fn unreachable_agents_and_those_that_are_gone_are_read_from_the_registry() {
        let registry = Registry::parse(
            br#"{"master":{},"slaves":{"slaves":[]},
                "unreachable":{"slaves":[{"id":{"value":"a-S1"},"timestamp":{"nanoseconds":1797560974000000000}}]},
                "gone":{"slaves":[{"id":{"value":"a-S2"},"timestamp":{"nanoseconds":1797560974000000000}}]}}"#,
        )
        .unwrap();
        assert_eq!(registry.unreachable, BTreeSet::from(["a-S1".to_owned()]));
        assert_eq!(registry.gone, BTreeSet::from(["a-S2".to_owned()]));
        assert_eq!(Registry::parse(b"{}").unwrap(), Registry::default());
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_or_refused(body in proptest::collection::vec(any::<u8>(), 0..300)) {
            let _ = AgentList::parse(&body);
            let _ = Registry::parse(&body);
        }
    }
}
