//! The requests of operations to nodes, beyond the steps of plans.

use async_trait::async_trait;
use jiff::Timestamp;
use mesostack_backup::{Error, connections::Masters};
use mesostack_config::Routine;
use mesostack_node::{
    self as node, Condition, Findings, NodeEndpoint, RoutineTimes, SshNodes,
    nodes::VolumeFiles,
    protection::DataAccess,
    repository::{MastersRequest, RepositoryReport},
};
use tokio::time::Instant;

/// The services on the nodes of a running cluster. [`SshNodes`] implements it.
#[async_trait(?Send)]
pub trait Services: Masters {
    /// Returns the conditions of the nodes that answer by `deadline`.
    async fn conditions(&self, endpoints: &[NodeEndpoint], deadline: Instant) -> Vec<Condition>;

    /// Changes the access rights of the data of Mesos and Marathon, through a master's ZooKeeper server.
    ///
    /// # Errors
    /// The master is not reached by `deadline`, or ZooKeeper refuses.
    async fn change_data_access(
        &self,
        at: &NodeEndpoint,
        access: DataAccess,
        deadline: Instant,
    ) -> Result<(), Error>;

    /// Returns true if a client without a login can write to ZooKeeper's root or to the cluster's own znodes, if the master tells it.
    async fn is_zookeeper_open(&self, _master: &NodeEndpoint, _deadline: Instant) -> Option<bool> {
        None
    }

    /// Finds the services that keep exiting, by `deadline` at most.
    async fn exiting_services(&self, _: &[NodeEndpoint], _deadline: Instant) -> Findings {
        Findings::default()
    }

    /// Returns the number of the last change of secrets whose files an agent has given to its users, if the agent tells it.
    async fn last_change_of_secrets(&self, _agent: &NodeEndpoint, _deadline: Instant) -> Option<u32> {
        None
    }

    /// Returns the requests about the folders of persistent volumes, if these connections can send them.
    fn volume_files(&self) -> Option<Box<dyn VolumeFiles + '_>> {
        None
    }

    /// Returns the ids of the volumes that an agent's restored disk had before Mesos first started, if the agent tells them.
    async fn restored_volumes(&self, _agent: &NodeEndpoint, _deadline: Instant) -> Option<Vec<String>> {
        None
    }

    /// Asks a node to write its cached data to its disks. Callers go on whether or not that has worked.
    async fn flush_disks(&self, _: &NodeEndpoint, _deadline: Instant) {}

    /// Returns the values of `HAPROXY_GROUP` whose routes a master's ingress publishes, if the master tells them.
    async fn public_groups(&self, _master: &NodeEndpoint, _deadline: Instant) -> Option<Vec<String>> {
        None
    }

    /// Replaces the last time of a routine in the cluster, through a master.
    ///
    /// # Errors
    /// The master is not reached by the deadline, or ZooKeeper refuses.
    async fn record_routine(
        &self,
        _master: &NodeEndpoint,
        _: Routine,
        _: Timestamp,
        _deadline: Instant,
    ) -> Result<(), node::Error> {
        Err(node::Error::NotImplemented("record_routine"))
    }

    /// Returns the last times of the routines, if a master tells them.
    async fn routine_times(&self, _master: &NodeEndpoint, _deadline: Instant) -> Option<RoutineTimes> {
        None
    }

    /// Returns the state of the copies in the repository, if a master tells it.
    async fn repository_report(
        &self,
        _master: &NodeEndpoint,
        _deadline: Instant,
    ) -> Option<RepositoryReport> {
        None
    }

    /// Sends a request of a backup or a restore to a master, and returns the text of the answer.
    ///
    /// # Errors
    /// The master is not reached by the deadline, or refuses.
    async fn ask_masters(
        &self,
        _master: &NodeEndpoint,
        _: &MastersRequest<'_>,
        _deadline: Instant,
    ) -> Result<String, node::Error> {
        Err(node::Error::NotImplemented("ask_masters"))
    }

    /// Lets a master look at once whether a run is due. Callers go on whether or not that has worked.
    async fn start_repository_run(&self, _master: &NodeEndpoint, _deadline: Instant) {}
}

#[async_trait(?Send)]
impl Services for SshNodes {
    fn volume_files(&self) -> Option<Box<dyn VolumeFiles + '_>> {
        Some(Box::new(self))
    }

    async fn is_zookeeper_open(&self, master: &NodeEndpoint, deadline: Instant) -> Option<bool> {
        self.zookeeper_data(master, deadline).await.ok()?.is_open(deadline).await.ok()
    }

    async fn exiting_services(&self, endpoints: &[NodeEndpoint], deadline: Instant) -> Findings {
        node::exiting_services(self, endpoints, deadline).await
    }

    async fn restored_volumes(&self, agent: &NodeEndpoint, deadline: Instant) -> Option<Vec<String>> {
        self.read_restored_volumes(agent, deadline).await
    }

    async fn flush_disks(&self, at: &NodeEndpoint, deadline: Instant) {
        self.output_as_root(at, "writing cached data", "sync", deadline).await.ok();
    }

    async fn public_groups(&self, master: &NodeEndpoint, deadline: Instant) -> Option<Vec<String>> {
        self.read_public_groups(master, deadline).await
    }

    async fn record_routine(
        &self,
        master: &NodeEndpoint,
        routine: Routine,
        time: Timestamp,
        deadline: Instant,
    ) -> Result<(), node::Error> {
        self.write_routine_time(master, routine, time, deadline).await
    }

    async fn routine_times(&self, master: &NodeEndpoint, deadline: Instant) -> Option<RoutineTimes> {
        self.zookeeper_data(master, deadline).await.ok()?.routine_times(deadline).await.ok()
    }

    async fn repository_report(&self, master: &NodeEndpoint, deadline: Instant) -> Option<RepositoryReport> {
        self.read_repository_report(master, deadline).await
    }

    async fn ask_masters(
        &self,
        master: &NodeEndpoint,
        request: &MastersRequest<'_>,
        deadline: Instant,
    ) -> Result<String, node::Error> {
        self.send_masters_request(master, request, deadline).await
    }

    async fn start_repository_run(&self, master: &NodeEndpoint, deadline: Instant) {
        self.start_repository_service(master, deadline).await;
    }

    async fn last_change_of_secrets(&self, agent: &NodeEndpoint, deadline: Instant) -> Option<u32> {
        self.read_last_change_of_secrets(agent, deadline).await
    }

    async fn conditions(&self, endpoints: &[NodeEndpoint], deadline: Instant) -> Vec<Condition> {
        node::conditions(self, endpoints, deadline).await
    }

    async fn change_data_access(
        &self,
        at: &NodeEndpoint,
        access: DataAccess,
        deadline: Instant,
    ) -> Result<(), Error> {
        Ok(self.set_data_access(at, access, deadline).await?)
    }
}
