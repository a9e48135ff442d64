//! A [`Rehearsal`] as the command of operations. Its user agrees to everything, and its masters have no data.

use std::{io::PipeWriter, path::Path, sync::Arc};

use async_trait::async_trait;
use mesos::{
    Marathon,
    zookeeper::{NodeCounts, SrvrReply},
};
use mesostack_backup::Keys;
use mesostack_backup::{Error, connections::Masters};
use mesostack_cluster::{OperatorKey, lease::Lease};
use mesostack_config::Spec;
use mesostack_messages::events::NullListener;
use mesostack_node::{self as node, Condition, Members, NodeEndpoint, Status, protection::DataAccess};
use mesostack_operations::{
    Journal, TimeBudget,
    node_requests::Services,
    operation::{Command, Operation},
};
use miette::{Result, miette};
use serde_json::Value;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::{
    rehearsal::{FakeMachines, Rehearsal},
    upgrade::healthy,
};

impl Rehearsal {
    pub(crate) fn operation(&self, name: &'static str) -> Operation<'_> {
        Operation {
            name,
            command: self,
            client: self.client.clone(),
            desired: self.desired.clone(),
            source: self.document.source.clone(),
            listener: Arc::new(NullListener),
            stop: CancellationToken::new(),
            time_budget: TimeBudget::default(),
            lease: None,
        }
    }
}

#[async_trait(?Send)]
impl Command for Rehearsal {
    fn nodes(&self, _: &Spec) -> Result<Arc<dyn Services>> {
        Ok(Arc::new(self.nodes.clone()))
    }

    async fn backup_keys(&self, _: &Path, _: Option<&Path>) -> Result<Keys> {
        Ok(Keys::default())
    }

    async fn acquire_lease(&self, _: &Operation<'_>) -> Result<Lease> {
        self.lease().await.map_err(|error| miette!("{error}"))
    }

    fn start_journal(&self, operation: &Operation<'_>) -> Journal {
        Journal::start(Arc::new(NullListener), operation.name, operation.desired.spec(), &operation.client)
    }

    fn show(&self, _: &str, _: &Value, _: &str) -> Result<()> {
        Ok(())
    }

    fn note(&self, _: &str) {}

    async fn confirm(&self, _: &str) -> Result<bool> {
        Ok(true)
    }

    fn waits_for_answers(&self) -> bool {
        false
    }

    async fn create_key(&self) -> Result<OperatorKey> {
        Err(miette!("a rehearsal has its key from the start"))
    }
}

#[async_trait(?Send)]
impl Services for FakeMachines {
    async fn conditions(&self, _: &[NodeEndpoint], _: Instant) -> Vec<Condition> {
        Vec::new()
    }

    async fn change_data_access(&self, _: &NodeEndpoint, _: DataAccess, _: Instant) -> Result<(), Error> {
        Err(node::Error::NotImplemented("change_data_access").into())
    }
}

#[async_trait(?Send)]
impl Masters for FakeMachines {
    async fn status_of(&self, members: Members<'_>, _: Instant) -> Status {
        healthy(members.masters)
    }

    async fn zookeeper_state(&self, _: &NodeEndpoint, _: Instant) -> Option<SrvrReply> {
        None
    }

    async fn node_counts(&self, _: &NodeEndpoint, _: Instant) -> Option<NodeCounts> {
        None
    }

    async fn marathon(&self, _: &[NodeEndpoint], _: Instant) -> Option<Marathon> {
        None
    }

    async fn run_script(&self, _: &NodeEndpoint, _: &str, _: &str, _: Instant) -> Result<String, Error> {
        Err(node::Error::NotImplemented("run_script").into())
    }

    async fn stream_script(&self, _: &NodeEndpoint, _: &str, _: PipeWriter, _: Instant) -> Result<(), Error> {
        Err(node::Error::NotImplemented("stream_script").into())
    }

    async fn upload(&self, _: &NodeEndpoint, _: &Path, _: &str, _: Instant) -> Result<(), Error> {
        Err(node::Error::NotImplemented("upload").into())
    }
}
