//! The answers of Mesos and Marathon from which the number of agents and the moves of tasks are decided.

use std::collections::BTreeMap;

use jiff::Timestamp;
use mesos::{
    AgentCapacity, AgentVolumes, Capacity, CountedQueue, DetailedCapacity, DetailedRunSpecs, Quota, RunSpec,
};
use mesostack_config::lengthened;
use tokio::time::Instant;

use super::{NodeEndpoint, Nodes, SshNodes, Workloads, clients::MARATHON_TIMEOUT, placement::Details};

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
    pub details: Details,
}

/// The workloads with what the forecast of placement needs besides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DetailedWorkloads {
    pub workloads: Workloads,
    pub details: Details,
}

impl SshNodes {
    pub(super) async fn read_workloads(&self, masters: &[NodeEndpoint]) -> Option<DetailedWorkloads> {
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        // Marathon is first, so that the resources of each listed task count as used.
        let listed = match self.leading_marathon(masters, deadline).await {
            Some(marathon) => marathon.detailed_run_specs(deadline).await.ok(),
            None => None,
        };
        let (run_specs, definitions) = listed.map(|listed| (listed.run_specs, listed.details)).unzip();
        let (agents, quotas) = self.agents_and_quotas(masters).await?;
        Some(DetailedWorkloads {
            workloads: Workloads { capacity: agents.capacity, run_specs },
            details: Details { agents: agents.details, definitions: definitions.unwrap_or_default(), quotas },
        })
    }

    pub(super) async fn read_load(&self, masters: &[NodeEndpoint]) -> Option<Load> {
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        let marathon = self.leading_marathon(masters, deadline).await?;
        // Marathon is first, so that the resources of each listed task count as used.
        let DetailedRunSpecs { mut run_specs, starts, details: mut definitions, .. } =
            marathon.detailed_run_specs(deadline).await.ok()?;
        let (of_master, volumes) =
            tokio::join!(self.agents_and_quotas(masters), self.registered_volumes(masters));
        let (agents, quotas) = of_master?;
        // The queue is last, so that no instance counts as waiting whose resources count as used.
        let deadline = Instant::now() + lengthened(MARATHON_TIMEOUT);
        let (launches, deploying) =
            tokio::try_join!(marathon.counted_queue(deadline), marathon.locked(deadline)).ok()?;
        let launches = launches?;
        for spec in &mut run_specs {
            spec.is_deploying |= deploying.contains(&spec.id);
            if launches.counts.contains_key(&spec.id)
                && let Some(details) = definitions.get_mut(&spec.id)
                && let Err(error) = marathon.read_earlier_versions(spec, details, deadline).await
            {
                // One missing version must not end the scaling for all applications.
                tracing::debug!(%error, "the instances of {} count as instances of its present version", spec.id);
            }
        }
        Some(Load {
            capacity: agents.capacity,
            empty_agents: agents.empty_agents,
            volumes: volumes?,
            run_specs,
            starts,
            launches,
            details: Details { agents: agents.details, definitions, quotas },
        })
    }

    async fn agents_and_quotas(
        &self,
        masters: &[NodeEndpoint],
    ) -> Option<(DetailedCapacity, BTreeMap<String, Quota>)> {
        let (agents, quotas) = tokio::join!(
            self.ask_leading_master(masters, |master, by| async move { master.detailed_capacity(by).await }),
            self.ask_leading_master(masters, |master, by| async move { master.quotas(by).await }),
        );
        agents.zip(quotas)
    }
}
