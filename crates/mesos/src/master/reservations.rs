//! Dynamic reservations that Marathon has made for its instances with persistent volumes.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use tokio::time::Instant;

use super::{Master, Reply};
use crate::Error;
use crate::http::from_json;

/// Resources of an agent that are reserved for an instance of Marathon.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reservation {
    /// Host name of the agent.
    pub host: String,
    /// Id of the instance, such as `db.instance-8d1cfaf9`.
    pub instance: String,
}

impl Master {
    /// Returns Marathon's reservations on the registered agents.
    ///
    /// # Errors
    /// The same as [`Master::metrics`].
    pub async fn reservations(&self, deadline: Instant) -> Result<Reply<BTreeSet<Reservation>>, Error> {
        self.ask_leader("/slaves", deadline, |body| Ok(from_json::<AgentsReply>(body)?.reservations())).await
    }
}

#[derive(Deserialize)]
struct AgentsReply {
    slaves: Vec<AgentReply>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct AgentReply {
    hostname: String,
    reserved_resources_full: BTreeMap<String, Vec<serde_json::Value>>,
}

impl AgentsReply {
    fn reservations(&self) -> BTreeSet<Reservation> {
        let of_agents = self.slaves.iter().flat_map(|agent| {
            let resources = agent.reserved_resources_full.values().flatten();
            let reservations = resources.filter_map(|resource| resource["reservations"].as_array()).flatten();
            let labels = reservations.filter_map(|one| one["labels"]["labels"].as_array()).flatten();
            let instances = labels.filter(|label| label["key"] == "marathon_task_id");
            let instances = instances.filter_map(|label| label["value"].as_str());
            instances
                .map(|instance| Reservation { host: agent.hostname.clone(), instance: instance.to_owned() })
        });
        of_agents.collect()
    }
}
