//! What operations ask of nodes, beyond the steps of plans.

use async_trait::async_trait;
use tokio::time::Instant;

use crate::{
    backup::Masters,
    node::{self, Condition, NodeEndpoint, SshNodes},
};

/// The services on the nodes of a running cluster. [`SshNodes`] implements it.
#[async_trait(?Send)]
pub trait Services: Masters {
    /// Returns the conditions of the nodes that answer by `deadline`.
    async fn conditions(&self, endpoints: &[NodeEndpoint], deadline: Instant) -> Vec<Condition>;
}

#[async_trait(?Send)]
impl Services for SshNodes {
    async fn conditions(&self, endpoints: &[NodeEndpoint], deadline: Instant) -> Vec<Condition> {
        node::conditions(self, endpoints, deadline).await
    }
}
