//! The scenarios: a prepared cluster, the run that is killed, and the checks after the next run.

use std::time::Duration;

use cloudstack::{JobLength, resource::StopVirtualMachine};
use devcloud::ZoneConfig;
use tokio::time::{Instant, sleep};

use crate::{
    request::Request,
    shared_network::Filtering,
    test_cluster::{TestCluster, file, stock_settings},
    transport::NetworkFaults,
    zone_contents::{Census, census, census_in_shared_network, difference},
};

/// The time after which all jobs of a killed run have ended.
const JOBS_FINISHED: Duration = Duration::from_secs(10);

/// A sequence of changes to a cluster. The last one is the run that is killed.
#[derive(Clone, Debug)]
pub(crate) struct Scenario {
    pub(super) name: &'static str,
    /// The requests before that run, in their order.
    before: Vec<Request>,
    /// Set if a master is destroyed and an agent stopped before that run.
    damaged: bool,
    /// Set if ZooKeeper's server with the highest number leads.
    highest_leads: bool,
    /// Set if users may expunge virtual machines.
    may_expunge: bool,
    /// A virtual machine that its user destroys before that run, without expunging it.
    destroyed: Option<&'static str>,
    /// The shared network that the files name.
    shared: Option<Filtering>,
    /// The request of the run that is killed; none for a destruction.
    target: Option<Request>,
}

impl Scenario {
    /// The first apply in an empty zone.
    pub(super) fn first_apply(name: &'static str, target: impl Into<Request>) -> Self {
        Self {
            name,
            before: Vec::new(),
            damaged: false,
            highest_leads: false,
            may_expunge: false,
            destroyed: None,
            shared: None,
            target: Some(target.into()),
        }
    }

    /// An apply to a cluster that exists.
    pub(crate) fn change(name: &'static str, before: impl Into<Request>, target: impl Into<Request>) -> Self {
        Self { before: vec![before.into()], ..Self::first_apply(name, target) }
    }

    /// The destruction of a cluster.
    pub(super) fn destruction(name: &'static str, before: impl Into<Request>) -> Self {
        Self { target: None, ..Self::change(name, before, file(1, 0)) }
    }

    /// Applies another request before the run that is killed.
    pub(super) fn after(mut self, before: Request) -> Self {
        self.before.push(before);
        self
    }

    /// Destroys a master and stops an agent before the run that is killed.
    pub(super) fn after_damage(self) -> Self {
        Self { damaged: true, ..self }
    }

    /// Destroys a virtual machine before the run that is killed. It keeps its name, address and rules.
    pub(super) fn after_destruction_of(self, host_name: &'static str) -> Self {
        Self { destroyed: Some(host_name), ..self }
    }

    /// Gives the zone a shared network.
    pub(super) fn with_shared_network(self, filtering: Filtering) -> Self {
        Self { shared: Some(filtering), ..self }
    }

    async fn contents(&self, cluster: &TestCluster) -> Census {
        if self.shared.is_some() { census_in_shared_network(cluster).await } else { census(cluster).await }
    }

    /// Lets users expunge virtual machines.
    pub(super) fn with_expunge(self) -> Self {
        Self { may_expunge: true, ..self }
    }

    /// Lets the ZooKeeper server with the highest number lead.
    pub(super) fn where_the_highest_leads(self) -> Self {
        Self { highest_leads: true, ..self }
    }

    /// The same preparation, followed by another request.
    pub(super) fn with_target(&self, target: Request) -> Self {
        Self { target: Some(target), ..self.clone() }
    }

    fn file(&self) -> &Request {
        self.target.as_ref().or(self.before.last()).expect("a file")
    }

    /// Creates the cluster before the run that is killed.
    pub(super) async fn prepare(&self) -> TestCluster {
        let settings = ZoneConfig { users_may_expunge: self.may_expunge, ..stock_settings() };
        let cluster = TestCluster::for_operations(settings).await;
        if let Some(filtering) = self.shared {
            cluster.add_shared_network(filtering).await;
        }
        cluster.nodes.voters.lock().expect("no panic").highest_leads_zookeeper = self.highest_leads;
        for before in &self.before {
            cluster.apply(before).await;
        }
        if let Some(host_name) = self.destroyed {
            cluster.destroy_without_expunge(&cluster.machine(host_name).await).await;
        }
        if self.damaged {
            damage_cluster(&cluster).await;
        }
        cluster
    }

    /// Executes the run that is tested.
    pub(super) async fn run(&self, cluster: &TestCluster, faults: NetworkFaults) -> Result<(), String> {
        let client = cluster.client_over(cluster.transport_with(faults));
        cluster.try_run(client, self.target.as_ref(), self.file()).await
    }

    /// The contents of the zone after a run that is not killed.
    pub(super) async fn expected_contents(&self) -> Census {
        let cluster = self.prepare().await;
        self.run(&cluster, NetworkFaults::default()).await.expect("an undisturbed run");
        self.assert_finished(&cluster).await;
        self.contents(&cluster).await
    }

    /// Repeats the run without faults, and compares the contents of the zone with `expected`. `at` describes the kill.
    pub(super) async fn assert_recovers(&self, cluster: &TestCluster, expected: &Census, at: &str) {
        let ended = self.run(cluster, NetworkFaults::default()).await;
        ended.unwrap_or_else(|error| panic!("{at}: {error}"));
        self.assert_finished(cluster).await;
        // A rule of the killed run is listed before the router has it.
        sleep(JOBS_FINISHED).await;
        let found = difference(&self.contents(cluster).await, expected);
        assert!(found.is_empty(), "{at}:\n{}", found.join("\n"));
    }

    /// Asserts that nothing is left to do, or to destroy.
    async fn assert_finished(&self, cluster: &TestCluster) {
        match &self.target {
            // A replacement is requested only once, so the next plan uses the file alone.
            Some(target) => cluster.assert_complete(&target.file).await,
            None => cluster.assert_empty().await,
        }
    }
}

/// Destroys a master and stops an agent.
async fn damage_cluster(cluster: &TestCluster) {
    let client = cluster.client();
    let soon = Instant::now() + Duration::from_secs(300);
    cluster.destroy_machine("mesos-master-2").await;
    let stopped = cluster.machine("mesos-agent-2").await;
    client.run(&StopVirtualMachine::new(&stopped), JobLength::Long, soon).await.expect("stopped");
}
