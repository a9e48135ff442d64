//! The answers of Mesos and Marathon from which the number of agents is decided.

use mesos::{AgentCapacity, AgentVolumes, Capacity, CountedQueue, RunSpec};
use mesostack_config::lengthened;
use tokio::time::Instant;

use super::{NodeEndpoint, Nodes, SshNodes, Workloads, clients::MARATHON_TIMEOUT};

/// The agents, what runs on the agents, and what waits for room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Load {
    pub capacity: Capacity,
    /// The same agents without tasks.
    pub empty_agents: Vec<AgentCapacity>,
    pub volumes: Vec<AgentVolumes>,
    /// The applications and pods. Here [`RunSpec::is_deploying`] is known for pods too.
    pub run_specs: Vec<RunSpec>,
    pub launches: CountedQueue,
}

impl SshNodes {
    pub(super) async fn read_load(&self, masters: &[NodeEndpoint]) -> Option<Load> {
        let (workloads, empty_agents, volumes) = tokio::join!(
            self.workloads(masters),
            self.ask_leading_master(masters, |master, by| async move { master.empty_agents(by).await }),
            self.registered_volumes(masters),
        );
        let Workloads { capacity, run_specs } = workloads?;
        let mut run_specs = run_specs?;
        // The queue is last, so that no instance counts as waiting whose resources count as used.
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        let marathon = self.leading_marathon(masters, deadline).await?;
        let (launches, deploying) =
            tokio::try_join!(marathon.counted_queue(deadline), marathon.locked(deadline)).ok()?;
        for spec in &mut run_specs {
            spec.is_deploying |= deploying.contains(&spec.id);
        }
        Some(Load {
            capacity,
            empty_agents: empty_agents?,
            volumes: volumes?,
            run_specs,
            launches: launches?,
        })
    }
}
