//! Unused resources of agents by role, and the switch that stops their offers.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use jiff::Timestamp;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use tokio::time::Instant;

use super::replies::AgentReply;
use super::resource_reply::{ReservationKind, ResourceReply};
use super::{
    AgentVolumes, FurtherDisk, Master, RegisteredAgent, Reply, ReservedPorts, leader_reply, resources::texts,
    volumes,
};
use crate::http::from_json;
use crate::{Amounts, Error};

/// The role of resources without a reservation.
pub(super) const UNRESERVED: &str = "*";

/// The agents that the leading master knows, with their unused resources.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Capacity {
    /// The registered agents.
    pub agents: Vec<AgentCapacity>,
    /// True if agents of the registry have not registered with this leader yet.
    pub expects_agents: bool,
}

/// The agents with all that matters for placement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentOverview {
    /// The agents with their unused resources.
    pub capacity: Capacity,
    /// The agents as they were when they first registered: without tasks, and without dynamic reservations.
    pub empty_agents: Vec<AgentCapacity>,
    /// See [`Master::agent_volumes`].
    pub volumes: Vec<AgentVolumes>,
}

/// An agent with its unused resources.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AgentCapacity {
    /// The agent.
    pub agent: RegisteredAgent,
    /// Attributes by name.
    pub attributes: BTreeMap<String, String>,
    /// Unused resources by role; `*` has the unreserved ones. Dynamic reservations are left out.
    pub unused: BTreeMap<String, Amounts>,
    /// Resources in use by the tasks and executors of all frameworks.
    pub used: Amounts,
    /// The ports that the agent offers.
    pub ports: Vec<RangeInclusive<u16>>,
    /// The ports in use.
    pub used_ports: Vec<RangeInclusive<u16>>,
    /// Time of the last registration with the leading master.
    pub registered_at: Option<Timestamp>,
    /// Region of the fault domain.
    pub region: Option<String>,
    /// Zone of the fault domain.
    pub zone: Option<String>,
    /// Unused resources with a dynamic reservation, by role.
    pub dynamically_reserved: BTreeMap<String, Amounts>,
    /// Reserved resources that tasks without volumes use, by role.
    pub used_reservations: BTreeMap<String, Amounts>,
    /// The reserved ports, used or not.
    pub reserved_ports: Vec<ReservedPorts>,
    /// The disks beside the root disk. The agent's unused amounts include these disks.
    pub disks: Vec<FurtherDisk>,
}

impl Master {
    /// Returns the agents with their unused resources.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn capacity(&self, deadline: Instant) -> Result<Reply<Capacity>, Error> {
        self.ask_leader("/slaves", deadline, |body| Ok(from_json::<CapacityReply>(body)?.into())).await
    }

    /// Returns the result of [`Master::capacity`] with all else that the same request tells about each agent.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn agent_overview(&self, deadline: Instant) -> Result<Reply<AgentOverview>, Error> {
        self.ask_leader("/slaves", deadline, AgentOverview::parse).await
    }

    /// Stops the offers of an agent's resources. Its tasks go on.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] when the master refuses: the agent is unknown, or Mesos is older than 1.9
    pub async fn deactivate(&self, agent: &str, deadline: Instant) -> Result<Reply<()>, Error> {
        self.call_about_agent("DEACTIVATE_AGENT", agent, deadline).await
    }

    /// Lets the master offer the resources of a deactivated or drained agent again.
    ///
    /// # Errors
    /// - [`Error::Connect`], [`Error::Deadline`] and [`Error::Broken`] when no complete reply arrived
    /// - [`Error::Status`] when the master refuses: the agent is not deactivated, or still drains
    pub async fn reactivate(&self, agent: &str, deadline: Instant) -> Result<Reply<()>, Error> {
        self.call_about_agent("REACTIVATE_AGENT", agent, deadline).await
    }

    async fn call_about_agent(&self, call: &str, agent: &str, deadline: Instant) -> Result<Reply<()>, Error> {
        let body =
            serde_json::json!({ "type": call, call.to_lowercase(): { "agent_id": { "value": agent } } });
        let answer = self.daemon.post("/api/v1", &body, call, deadline).await?;
        leader_reply(answer, |answer| answer.ok().map(drop))
    }
}

#[derive(Deserialize)]
struct CapacityReply {
    slaves: Vec<CapacityOfAgent>,
    #[serde(default)]
    recovered_slaves: Vec<IgnoredAny>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct CapacityOfAgent {
    #[serde(flatten)]
    agent: AgentReply,
    attributes: BTreeMap<String, Value>,
    resources: SumReply,
    used_resources: SumReply,
    pub(super) reserved_resources_full: BTreeMap<String, Vec<ResourceReply>>,
    pub(super) unreserved_resources_full: Vec<ResourceReply>,
    pub(super) used_resources_full: Vec<ResourceReply>,
    domain: Value,
    registered_time: Option<f64>,
    reregistered_time: Option<f64>,
}

#[derive(Clone, Default, Deserialize)]
#[serde(default)]
struct SumReply {
    #[serde(flatten)]
    amounts: Amounts,
    ports: String,
}

impl CapacityOfAgent {
    fn into_empty(mut self) -> AgentCapacity {
        let present = AgentCapacity::from(self.clone()).without_dynamic_reservations();
        self.used_resources = SumReply::default();
        self.used_resources_full.clear();
        for reserved in self.reserved_resources_full.values_mut() {
            reserved.retain(|resource| resource.role_by(ReservationKind::Static).is_some());
        }
        let AgentCapacity { unused, .. } = self.into();
        AgentCapacity { unused, used: Amounts::default(), used_ports: Vec::new(), ..present }
    }
}

impl CapacityReply {
    fn empty_agents(&self) -> Vec<AgentCapacity> {
        self.slaves.iter().cloned().map(CapacityOfAgent::into_empty).collect()
    }
}

impl AgentOverview {
    /// Decodes the body of `/slaves`.
    fn parse(body: &[u8]) -> Result<Self, String> {
        let reply = from_json::<CapacityReply>(body)?;
        let empty_agents = reply.empty_agents();
        Ok(Self { capacity: reply.into(), empty_agents, volumes: volumes::parse(body)? })
    }
}

impl From<CapacityReply> for Capacity {
    fn from(reply: CapacityReply) -> Self {
        let agents = reply.slaves.into_iter().map(AgentCapacity::from).collect();
        Self { agents, expects_agents: !reply.recovered_slaves.is_empty() }
    }
}

impl From<CapacityOfAgent> for AgentCapacity {
    fn from(reply: CapacityOfAgent) -> Self {
        let reserved = || reply.reserved_resources_full.values().flatten();
        let used_reserved = || reply.used_resources_full.iter().filter(|one| one.reservation().is_some());
        let unreserved = reply.resources.amounts - reserved().map(ResourceReply::amounts).sum();
        let used_unreserved =
            reply.used_resources.amounts - used_reserved().map(ResourceReply::amounts).sum();
        let mut unused = BTreeMap::from([(UNRESERVED.to_owned(), unreserved - used_unreserved)]);
        for role in reply.reserved_resources_full.keys() {
            let has_role = |one: &&ResourceReply| one.role_by(ReservationKind::Static) == Some(role);
            let all = reserved().filter(has_role).map(ResourceReply::amounts).sum::<Amounts>();
            unused.insert(
                role.clone(),
                all - used_reserved().filter(has_role).map(ResourceReply::amounts).sum(),
            );
        }
        let domain = |part| reply.domain["fault_domain"][part]["name"].as_str().map(str::to_owned);
        let seconds = reply.reregistered_time.or(reply.registered_time);
        let mut agent = Self {
            agent: reply.agent.clone().agent(),
            attributes: texts(reply.attributes.clone()),
            unused,
            used: reply.used_resources.amounts,
            ports: ranges(&reply.resources.ports),
            used_ports: ranges(&reply.used_resources.ports),
            registered_at: seconds.and_then(|seconds| Timestamp::from_second(seconds as i64).ok()),
            region: domain("region"),
            zone: domain("zone"),
            ..Self::default()
        };
        agent.add_reservations(&reply);
        agent
    }
}

/// Reads ranges such as `[31000-31005, 31010-31010]`.
fn ranges(text: &str) -> Vec<RangeInclusive<u16>> {
    let range = |text: &str| {
        let (first, last) = text.trim().split_once('-')?;
        Some(first.parse().ok()?..=last.parse().ok()?)
    };
    text.trim_matches(['[', ']']).split(',').filter_map(range).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::from_json;

    #[test]
    fn reserved_resources_are_unused_only_for_their_role_and_dynamic_ones_for_nobody() {
        let reserved = |cpus: f64, kind: &str, role: &str| serde_json::json!({ "name": "cpus", "scalar": { "value": cpus }, "reservations": [{ "type": kind, "role": role }] });
        let reply = serde_json::json!({ "recovered_slaves": [{}], "slaves": [{
            "id": "S0", "pid": "slave(1)@10.0.0.21:5051", "attributes": { "rack": "r1" },
            "resources": { "cpus": 8.0, "ports": "[31000-32000]" },
            "used_resources": { "cpus": 2.6, "ports": "[31829-31829, 31868-31870]" },
            "reserved_resources_full": { "web": [reserved(2.0, "STATIC", "web")], "db": [reserved(3.0, "DYNAMIC", "db")] },
            "used_resources_full": [
                reserved(0.5, "STATIC", "web"), reserved(1.0, "DYNAMIC", "db"), { "name": "cpus", "scalar": { "value": 1.1 } },
            ],
        }] });
        let capacity = Capacity::from(from_json::<CapacityReply>(reply.to_string().as_bytes()).unwrap());
        let agent = &capacity.agents[0];
        let unused = agent.unused.iter().map(|(role, amounts)| (role.as_str(), amounts.get("cpus")));
        assert_eq!(unused.collect::<Vec<_>>(), [("*", 1.9), ("db", 0.0), ("web", 1.5)]);
        assert_eq!(agent.used_ports, [31829..=31829, 31868..=31870]);
        assert!(capacity.expects_agents);
    }
}
