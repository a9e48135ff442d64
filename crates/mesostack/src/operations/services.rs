//! What operations ask of nodes, beyond the steps of plans.

use async_trait::async_trait;
use tokio::time::Instant;

use crate::node::{self, Condition, Members, NodeEndpoint, Nodes, SshNodes, Status};

/// The services on the nodes of a running cluster. [`SshNodes`] implements it.
#[async_trait(?Send)]
pub trait Services: Nodes {
    /// Returns the health of these nodes, by `deadline` at most.
    async fn status_of(&self, members: Members<'_>, deadline: Instant) -> Status;

    /// Returns the conditions of the nodes that answer by `deadline`.
    async fn conditions(&self, endpoints: &[NodeEndpoint], deadline: Instant) -> Vec<Condition>;
}

#[async_trait(?Send)]
impl Services for SshNodes {
    async fn status_of(&self, members: Members<'_>, deadline: Instant) -> Status {
        node::status(self, members, deadline).await
    }

    async fn conditions(&self, endpoints: &[NodeEndpoint], deadline: Instant) -> Vec<Condition> {
        node::conditions(self, endpoints, deadline).await
    }
}
