//! Nodes of a zone whose virtual machines are simulated. No connection is ever opened: whatever answers at their addresses
//! is something else.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use super::{
    Configuration, DrainOutcome, DrainedAgent, Error, Health, NodeEndpoint, Nodes, ReportWait, SetUp, Status,
};
use crate::config::Node;

/// Nodes that exist as records of the cloud only.
#[derive(Clone, Copy, Debug, Default)]
pub struct SimulatedNodes;

fn error<T>(at: &NodeEndpoint) -> Result<T, Error> {
    Err(Error::Simulated { node: at.node.name() })
}

#[async_trait]
impl Nodes for SimulatedNodes {
    async fn wait_until_reachable(&self, at: &NodeEndpoint, _: Instant) -> Result<(), Error> {
        error(at)
    }

    async fn set_up(&self, at: &NodeEndpoint, _: &Configuration, _: Instant) -> Result<SetUp, Error> {
        error(at)
    }

    async fn check(&self, at: &NodeEndpoint, _: Instant) -> Result<Health, Error> {
        error(at)
    }

    async fn status(&self, _: &[NodeEndpoint], _: &[Node], _: Instant) -> Status {
        Status::default()
    }

    async fn drain(
        &self,
        _: &[NodeEndpoint],
        _: &DrainedAgent,
        _: Duration,
        _: &ReportWait<'_>,
    ) -> DrainOutcome {
        DrainOutcome::NotConnected
    }
}
