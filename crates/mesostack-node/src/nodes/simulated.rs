//! Nodes of a zone whose virtual machines are simulated. No connection is ever opened: whatever answers at their addresses
//! is something else.

use std::time::Duration;

use async_trait::async_trait;
use mesostack_config::Node;
use tokio::time::Instant;

use super::{
    AgentRegistration, IngressRoutes, MarathonRoles, NodeAccess, NodeHealth, NodeSecrets, NodeSetUp,
    PersistentVolumes, RunningTasks, TeamLimits,
};
use crate::{
    actions::{
        drain::{DrainOutcome, DrainedAgent, ReportWait},
        lost_agent::LostAgent,
        set_up::SetUp,
        volumes::FrameworkVolumes,
        workloads::Workloads,
    },
    data::roles::StoredRoles,
    files::configuration::Configuration,
    ssh::{endpoint::NodeEndpoint, error::Error},
    status::{cluster::Status, health::Health},
};

/// Nodes that exist as records of the cloud only. They have no registered agents, applications or volumes.
///
/// Most methods keep their defaults on purpose: a plan with steps on such nodes is refused before it runs.
#[derive(Clone, Copy, Debug, Default)]
pub struct SimulatedNodes;

fn error<T>(at: &NodeEndpoint) -> Result<T, Error> {
    Err(Error::Simulated { node: at.node.name() })
}

#[async_trait]
impl NodeSetUp for SimulatedNodes {
    async fn wait_until_reachable(&self, at: &NodeEndpoint, _: Instant) -> Result<(), Error> {
        error(at)
    }

    async fn set_up(&self, at: &NodeEndpoint, _: &Configuration, _: Instant) -> Result<SetUp, Error> {
        error(at)
    }
}

#[async_trait]
impl NodeHealth for SimulatedNodes {
    async fn check(&self, at: &NodeEndpoint, _: Instant) -> Result<Health, Error> {
        error(at)
    }

    async fn status(&self, _: &[NodeEndpoint], _: &[Node], _: Instant) -> Status {
        Status::default()
    }
}

#[async_trait]
impl AgentRegistration for SimulatedNodes {
    async fn drain(
        &self,
        _: &[NodeEndpoint],
        _: &DrainedAgent,
        _: Duration,
        _: &ReportWait<'_>,
    ) -> DrainOutcome {
        DrainOutcome::NotConnected
    }

    async fn remove_lost_agent(&self, _: &[NodeEndpoint], _: &LostAgent) -> Result<Option<String>, Error> {
        Ok(None)
    }
}

impl NodeSecrets for SimulatedNodes {}

impl NodeAccess for SimulatedNodes {}

impl IngressRoutes for SimulatedNodes {}

#[async_trait]
impl RunningTasks for SimulatedNodes {
    async fn workloads(&self, _: &[NodeEndpoint]) -> Option<Workloads> {
        Some(Workloads {
            capacity: mesos::Capacity::default(),
            run_specs: Some(Vec::new()),
            quotas: Default::default(),
        })
    }
}

#[async_trait]
impl PersistentVolumes for SimulatedNodes {
    async fn framework_volumes(&self, _: &[NodeEndpoint]) -> FrameworkVolumes {
        FrameworkVolumes { marathon: Some(Vec::new()), unknown: Vec::new() }
    }
}

#[async_trait]
impl MarathonRoles for SimulatedNodes {
    async fn stored_roles(&self, _: &[NodeEndpoint]) -> Result<StoredRoles, Error> {
        Ok(StoredRoles::default())
    }
}

impl TeamLimits for SimulatedNodes {}
