//! Replies of a master, decoded leniently: only the fields that operators need, and an absent field is empty.

use serde::Deserialize;

use super::registration::{Drain, DrainInfo};
use crate::Address;
use crate::http::from_json;

/// The fields of `/state` that operators need.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MasterState {
    /// Version, such as `1.11.0`.
    pub version: String,
    /// Id of this master; new at every start.
    pub id: String,
    /// Libprocess pid, such as `master@10.0.0.11:5050`.
    pub pid: String,
    /// Advertised host name.
    pub hostname: String,
    /// Name of the cluster, if it has one.
    pub cluster: Option<String>,
    /// The leading master.
    pub leader: Option<LeaderInfo>,
    /// Registered agents, active or not.
    pub agents: Vec<RegisteredAgent>,
    /// Registered frameworks.
    pub frameworks: Vec<Framework>,
}

/// The leading master, as the masters know it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaderInfo {
    /// Id of the leader.
    pub id: String,
    /// Libprocess pid.
    pub pid: String,
    /// Advertised host name. The web interface redirects browsers to it.
    pub hostname: String,
    /// Port.
    pub port: u16,
}

/// An agent in the leading master's list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegisteredAgent {
    /// Id from the master.
    pub id: String,
    /// Advertised host name.
    pub hostname: String,
    /// Address, from the pid.
    pub address: Option<Address>,
    /// True when the agent is connected and its resources are offered.
    pub active: bool,
    /// True when an operator deactivated the agent, also by draining it.
    pub deactivated: bool,
    /// Version.
    pub version: String,
}

impl RegisteredAgent {
    /// Returns true if frameworks get offers of the agent: it is connected, and not deactivated.
    pub fn takes_tasks(&self) -> bool {
        self.active && !self.deactivated
    }

    /// Returns the IPv4 address in the agent's pid.
    pub fn ip_address(&self) -> Option<std::net::Ipv4Addr> {
        self.address.as_ref()?.host.parse().ok()
    }
}

/// The agents that the leading master knows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct KnownAgents {
    /// Agents that have registered with this master.
    pub registered: Vec<RegisteredAgent>,
    /// Agents from the registry. They registered with an earlier leader, and not yet with this one.
    pub recovered: Vec<RecoveredAgent>,
    /// Ids of the registered agents whose drain has ended.
    pub drained: Vec<String>,
}

/// An agent that a new leader knows only from the registry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecoveredAgent {
    /// Id from an earlier master.
    pub id: String,
    /// Advertised host name.
    pub hostname: String,
}

/// A framework in the leading master's list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Framework {
    /// Id from the master.
    pub id: String,
    /// Name, such as `marathon`.
    pub name: String,
    /// Host on which the framework runs.
    pub hostname: String,
    /// True when the framework is connected and gets offers.
    pub active: bool,
}

#[derive(Deserialize)]
pub(super) struct Version {
    pub(super) version: String,
}

impl MasterState {
    /// Decodes the reply's body.
    pub(crate) fn parse(body: &[u8]) -> Result<Self, String> {
        let reply: StateReply = from_json(body)?;
        Ok(Self {
            version: reply.version,
            id: reply.id,
            pid: reply.pid,
            hostname: reply.hostname,
            cluster: reply.cluster,
            leader: reply.leader_info.map(|leader| LeaderInfo {
                id: leader.id,
                pid: leader.pid,
                hostname: leader.hostname,
                port: leader.port,
            }),
            agents: reply.slaves.into_iter().map(AgentReply::agent).collect(),
            frameworks: reply.frameworks.into_iter().map(FrameworkReply::framework).collect(),
        })
    }
}

impl KnownAgents {
    /// Decodes the reply to `GET_AGENTS`.
    pub(super) fn parse(body: &[u8]) -> Result<Self, String> {
        let reply = from_json::<GetAgentsReply>(body)?.get_agents;
        let is_drained =
            |agent: &&ApiAgent| agent.drain_info.as_ref().is_some_and(|drain| drain.state == Drain::Drained);
        let drained =
            reply.agents.iter().filter(is_drained).map(|agent| agent.agent_info.id.value.clone()).collect();
        let registered = reply.agents.into_iter().map(|agent| {
            let RecoveredAgent { id, hostname } = agent.agent_info.agent();
            let address = Address::from_pid(&agent.pid);
            let (active, deactivated, version) = (agent.active, agent.deactivated, agent.version);
            RegisteredAgent { id, hostname, address, active, deactivated, version }
        });
        let recovered = reply.recovered_agents.into_iter().map(AgentInfoReply::agent);
        Ok(Self { registered: registered.collect(), recovered: recovered.collect(), drained })
    }
}

/// Decodes the body of `/slaves`.
pub(super) fn agents(body: &[u8]) -> Result<Vec<RegisteredAgent>, String> {
    let reply: AgentsReply = from_json(body)?;
    Ok(reply.slaves.into_iter().map(AgentReply::agent).collect())
}

/// Parses a master's `Location` header into address and path. It has no scheme: `//host:5050/slaves`.
pub(super) fn parse_location(text: &str) -> Option<(Address, String)> {
    let rest = text.split_once("//").filter(|(scheme, _)| matches!(*scheme, "" | "http:" | "https:"))?.1;
    let (authority, path) = rest.find('/').map_or((rest, ""), |slash| rest.split_at(slash));
    Some((authority.parse().ok()?, path.to_owned()))
}

#[derive(Deserialize)]
#[serde(default)]
#[derive(Default)]
struct StateReply {
    version: String,
    id: String,
    pid: String,
    hostname: String,
    cluster: Option<String>,
    leader_info: Option<LeaderReply>,
    slaves: Vec<AgentReply>,
    frameworks: Vec<FrameworkReply>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct LeaderReply {
    id: String,
    pid: String,
    hostname: String,
    port: u16,
}

#[derive(Deserialize)]
struct AgentsReply {
    slaves: Vec<AgentReply>,
}

#[derive(Clone, Deserialize, Default)]
#[serde(default)]
pub(super) struct AgentReply {
    id: String,
    hostname: String,
    pid: String,
    active: bool,
    deactivated: bool,
    version: String,
}

/// An agent in `recovered_slaves`.
#[derive(Deserialize, Default)]
#[serde(default)]
pub(super) struct RecoveredReply {
    id: String,
    hostname: String,
}

impl RecoveredReply {
    pub(super) fn agent(self) -> RecoveredAgent {
        RecoveredAgent { id: self.id, hostname: self.hostname }
    }
}

#[derive(Deserialize)]
struct GetAgentsReply {
    get_agents: ApiAgents,
}

/// Mesos omits empty lists and fields.
#[derive(Deserialize, Default)]
#[serde(default)]
struct ApiAgents {
    agents: Vec<ApiAgent>,
    recovered_agents: Vec<AgentInfoReply>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct ApiAgent {
    agent_info: AgentInfoReply,
    drain_info: Option<DrainInfo>,
    pid: String,
    active: bool,
    deactivated: bool,
    version: String,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct AgentInfoReply {
    id: IdReply,
    hostname: String,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct IdReply {
    value: String,
}

impl AgentInfoReply {
    fn agent(self) -> RecoveredAgent {
        RecoveredAgent { id: self.id.value, hostname: self.hostname }
    }
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct FrameworkReply {
    id: String,
    name: String,
    hostname: String,
    active: bool,
}

impl AgentReply {
    pub(super) fn agent(self) -> RegisteredAgent {
        RegisteredAgent {
            address: Address::from_pid(&self.pid),
            id: self.id,
            hostname: self.hostname,
            active: self.active,
            deactivated: self.deactivated,
            version: self.version,
        }
    }
}

impl FrameworkReply {
    fn framework(self) -> Framework {
        Framework { id: self.id, name: self.name, hostname: self.hostname, active: self.active }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_leaders_state_is_read() {
        let state = MasterState::parse(
            br#"{"version":"1.11.0","id":"a","pid":"master@10.0.0.11:5050","hostname":"198.18.0.10","leader":"master@10.0.0.11:5050",
                "leader_info":{"id":"a","pid":"master@10.0.0.11:5050","port":5050,"hostname":"198.18.0.10"},
                "slaves":[{"id":"a-S0","hostname":"agent-1","port":5051,"pid":"slave(1)@10.0.0.21:5051","active":true,"version":"1.11.0"}],
                "frameworks":[{"id":"a-0000","name":"marathon","hostname":"10.0.0.11","active":true}],"flags":{}}"#,
        )
        .unwrap();
        assert_eq!(state.leader.unwrap().hostname, "198.18.0.10");
        assert_eq!(state.agents[0].address, Some(Address::new("10.0.0.21", 5051)));
        assert!(state.agents[0].active);
        assert_eq!(state.frameworks[0].name, "marathon");
    }

    #[test]
    fn recovered_agents_are_separate_from_registered_ones() {
        let known = KnownAgents::parse(
            br#"{"type":"GET_AGENTS","get_agents":{"agents":[{"agent_info":{"id":{"value":"a-S0"},"hostname":"agent-1","port":5051},
                "active":false,"deactivated":true,"version":"1.11.0","pid":"slave(1)@10.0.0.21:5051",
                "drain_info":{"state":"DRAINING"}}],"recovered_agents":[{"id":{"value":"a-S1"},"hostname":"agent-2","port":5051}]}}"#,
        )
        .unwrap();
        assert_eq!(known.registered[0].address, Some(Address::new("10.0.0.21", 5051)));
        assert!(known.registered[0].deactivated && !known.registered[0].active);
        assert_eq!(known.recovered, [RecoveredAgent { id: "a-S1".into(), hostname: "agent-2".into() }]);
        assert_eq!(KnownAgents::parse(br#"{"get_agents":{}}"#).unwrap(), KnownAgents::default());
        assert!(KnownAgents::parse(b"{}").unwrap_err().contains("get_agents"));
    }

    #[test]
    fn a_reply_that_is_not_the_list_is_refused_with_the_fields_name() {
        assert!(agents(b"{}").unwrap_err().contains("slaves"));
        assert!(agents(br#"{"slaves":[{"id":7}]}"#).unwrap_err().contains("slaves[0].id"));
    }

    #[test]
    fn locations_are_read_with_and_without_scheme_and_path() {
        let leader = || Address::new("m1", 5050);
        assert_eq!(parse_location("//m1:5050"), Some((leader(), String::new())));
        assert_eq!(parse_location("//m1:5050/slaves?x=1"), Some((leader(), "/slaves?x=1".into())));
        assert_eq!(parse_location("http://m1:5050/"), Some((leader(), "/".into())));
        assert_eq!(parse_location("/elsewhere"), None);
        assert_eq!(parse_location("ftp://m1:5050/"), None);
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_or_refused(body in proptest::collection::vec(any::<u8>(), 0..300), text in ".{0,80}") {
            let _ = MasterState::parse(&body);
            let _ = agents(&body);
            let _ = KnownAgents::parse(&body);
            let _ = parse_location(&text);
        }
    }
}
