//! The answers of Mesos and Marathon from which the number of agents is decided.

use std::collections::BTreeMap;

use jiff::Timestamp;
use mesos::{AgentCapacity, AgentVolumes, Capacity, CountedQueue, RunSpec};
use mesostack_config::lengthened;
use tokio::time::Instant;

use super::{NodeEndpoint, Nodes, SshNodes, clients::MARATHON_TIMEOUT};

/// The agents, what runs on the agents, and what waits for room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Load {
    pub capacity: Capacity,
    /// The same agents without tasks.
    pub empty_agents: Vec<AgentCapacity>,
    pub volumes: Vec<AgentVolumes>,
    /// The applications and pods. Here [`RunSpec::is_deploying`] is known for pods too.
    pub run_specs: Vec<RunSpec>,
    /// The time at which each instance has last started, by the instance's id.
    pub starts: BTreeMap<String, Timestamp>,
    pub launches: CountedQueue,
}

impl SshNodes {
    pub(super) async fn read_load(&self, masters: &[NodeEndpoint]) -> Option<Load> {
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        let marathon = self.leading_marathon(masters, deadline).await?;
        // Marathon is first, so that the resources of each listed task count as used.
        let (mut run_specs, starts) = marathon.run_specs_and_starts(deadline).await.ok()?;
        let (capacity, empty_agents, volumes) = tokio::join!(
            self.ask_leading_master(masters, |master, by| async move { master.capacity(by).await }),
            self.ask_leading_master(masters, |master, by| async move { master.empty_agents(by).await }),
            self.registered_volumes(masters),
        );
        // The queue is last, so that no instance counts as waiting whose resources count as used.
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        let (launches, deploying) =
            tokio::try_join!(marathon.counted_queue(deadline), marathon.locked(deadline)).ok()?;
        for spec in &mut run_specs {
            spec.is_deploying |= deploying.contains(&spec.id);
        }
        Some(Load {
            capacity: capacity?,
            empty_agents: empty_agents?,
            volumes: volumes?,
            run_specs,
            starts,
            launches: launches?,
        })
    }
}
