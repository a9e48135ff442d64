//! A cluster in a simulated zone of this process.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, LazyLock,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use cloudstack::{
    Client, ClientBuilder, Credentials, Effect, Id, ListCommand, Transport,
    resource::{GetVirtualMachineUserData, ListNetworks, ListVirtualMachines},
};
use devcloud::{
    MemoryRecords, Records, Zone, ZoneConfig,
    simulator::{Capacity, Latencies, Simulator},
};
use jiff::SignedDuration;
use mesostack_cluster::{
    Applied, Desired, Limits, Observed, OperatorKey, Plan, PlanOptions, Unfinished,
    apply::Context,
    discover, discover_existing, host_key_tag,
    lease::{self, Holder, Lease, LeaseError, LeaseRequest},
    output::machine_addresses,
    planner::{plan_destruction, plan_request},
};
use mesostack_config::Document;
use mesostack_messages::events::NullListener;
use mesostack_operations::{commands::apply::change_cluster, operation::Operation};
use remote::Identity;
use secrecy::ExposeSecret;
use tokio_util::sync::CancellationToken;

use crate::{
    command::TestCommand,
    nodes::FakeNodes,
    request::Request,
    runs::{apply, change_of},
    transport::{NetworkFaults, TestTransport},
    upgrade::Stopped,
};

/// The second of the day in UTC at which a new zone's clock starts.
const START_OF_TESTS: i64 = 6 * 3600;

/// The operator's key, which all tests share: otherwise two zones could not be compared.
pub(crate) static OPERATOR: LazyLock<Identity> = LazyLock::new(Identity::generate);

/// A simulated zone with fake nodes, and functions that plan, apply and destroy a cluster.
pub(crate) struct TestCluster {
    pub(crate) zone: Arc<Zone>,
    pub(crate) simulator: Arc<Simulator>,
    pub(crate) nodes: Arc<FakeNodes>,
    pub(crate) key: OperatorKey,
    /// The address that clients and saved plans name. Nothing connects to it.
    pub(crate) api_url: String,
    records: MemoryRecords,
    /// The seed of the next lease.
    next_lease_seed: AtomicU64,
}

/// A configuration file with these numbers of masters and agents.
pub(crate) fn file(masters: u16, agents: u16) -> String {
    format!(
        "[cloud]\nzone = \"devcloud\"\n[access]\nallow = [\"198.18.0.1\", \"10.0.0.0/8\"]\n[image]\nname = \"Debian 12\"\n\
         [cluster]\nmasters = {masters}\nagents = {agents}\n"
    )
}

/// Like `file`, with agents that are reached through the masters.
pub(crate) fn file_with_bastion(masters: u16, agents: u16) -> String {
    file(masters, agents).replace("[image]", "agents = \"bastion\"\n[image]")
}

/// CloudStack's stock settings: users may not expunge virtual machines.
pub(crate) fn stock_settings() -> ZoneConfig {
    ZoneConfig { users_may_expunge: false, ..ZoneConfig::simulated_time() }
}

impl TestCluster {
    pub(crate) async fn new() -> Self {
        Self::with(stock_settings()).await
    }

    /// Opens a zone whose users may expunge virtual machines.
    pub(crate) async fn with_expunge() -> Self {
        Self::with(ZoneConfig::simulated_time()).await
    }

    pub(crate) async fn with(config: ZoneConfig) -> Self {
        Self::with_simulator(config, Latencies::default(), Capacity::default()).await
    }

    pub(crate) async fn with_simulator(config: ZoneConfig, latencies: Latencies, capacity: Capacity) -> Self {
        Self::open(config, Simulator::new(latencies, capacity)).await
    }

    /// Opens a zone for operations. It names another hypervisor, since they refuse simulated machines.
    pub(crate) async fn for_operations(config: ZoneConfig) -> Self {
        let simulator = Simulator::new(Latencies::default(), Capacity::default());
        let cluster = Self::open(config, simulator.with_hypervisor("KVM")).await;
        cluster.register_image().await;
        cluster
    }

    /// Registers a template that counts as an image of mesostack's. The simulator fetches nothing.
    pub(crate) async fn register_image(&self) {
        let client = self.client();
        let found = client.raw("listTemplates", Effect::Read, &[("templatefilter", "executable")]).await;
        let found = found.expect("a list");
        let text = |field: &str| found["template"][0][field].as_str().expect("a field");
        let wanted = [
            ("name", "Debian 12"),
            ("displaytext", "mesos from Debian 12, by mesostack 0"),
            ("url", "http://images.invalid/mesos.qcow2"),
            ("format", "QCOW2"),
            ("hypervisor", text("hypervisor")),
            ("ostypeid", text("ostypeid")),
            ("zoneid", text("zoneid")),
        ];
        client.raw("registerTemplate", Effect::Write, &wanted).await.expect("a template");
        // It is ready after its download.
        tokio::time::sleep(Duration::from_secs(600)).await;
    }

    async fn open(config: ZoneConfig, simulator: Simulator) -> Self {
        let cluster = Self::with_records(config, simulator, MemoryRecords::default()).await;
        // The cloud takes snapshots at fixed hours, and no result may depend on the hour at which a test runs.
        let until_start = (START_OF_TESTS - cluster.zone.now().as_second()).rem_euclid(24 * 3600);
        let until_start = Duration::from_secs(until_start.unsigned_abs());
        cluster.zone.advance_clock(until_start, false).await.expect("a later time");
        cluster
    }

    pub(crate) async fn with_records(
        config: ZoneConfig,
        simulator: Simulator,
        records: MemoryRecords,
    ) -> Self {
        let simulator = Arc::new(simulator);
        let zone = Zone::open(config, simulator.clone(), Records::memory(records.clone())).await;
        let zone = zone.expect("a zone");
        let key = OperatorKey::of(&OPERATOR);
        Self {
            zone,
            simulator,
            nodes: Arc::default(),
            key,
            api_url: "https://zone.invalid/client/api".to_owned(),
            records,
            next_lease_seed: AtomicU64::new(1),
        }
    }

    /// Returns the same zone with new fake nodes, for a further cluster in it.
    pub(crate) fn with_other_nodes(&self) -> Self {
        Self {
            zone: Arc::clone(&self.zone),
            simulator: Arc::clone(&self.simulator),
            nodes: Arc::default(),
            key: self.key.clone(),
            api_url: self.api_url.clone(),
            records: self.records.clone(),
            next_lease_seed: AtomicU64::new(1),
        }
    }

    /// Copies the zone with its virtual machines and nodes.
    pub(crate) async fn fork(&self) -> Self {
        self.fork_with(self.zone.config()).await
    }

    /// Copies the zone with other settings.
    pub(crate) async fn fork_with(&self, config: ZoneConfig) -> Self {
        let simulator = Arc::new(self.simulator.fork());
        let records = self.records.snapshot();
        let zone = Zone::open(config, simulator.clone(), Records::memory(records.clone())).await;
        let nodes = Arc::new(self.nodes.fork());
        let next_lease_seed = AtomicU64::new(self.next_lease_seed.load(Ordering::Relaxed));
        let fork = Self {
            zone: zone.expect("a zone"),
            simulator,
            nodes,
            key: self.key.clone(),
            api_url: self.api_url.clone(),
            records,
            next_lease_seed,
        };
        if let Some(cloud) = &mut fork.nodes.residents().cloud {
            *cloud = fork.client();
        }
        fork
    }

    pub(crate) fn transport(&self) -> Arc<TestTransport> {
        self.transport_with(NetworkFaults::default())
    }

    /// A transport with network faults.
    pub(crate) fn transport_with(&self, faults: NetworkFaults) -> Arc<TestTransport> {
        Arc::new(TestTransport::new(Arc::clone(&self.zone), faults))
    }

    /// A client with the given transport.
    pub(crate) fn client_over(&self, transport: Arc<dyn Transport>) -> Client {
        self.client_as("mesostack", transport)
    }

    /// A client with the keys of the given account.
    pub(crate) fn client_for_account(&self, account: &str) -> Client {
        self.client_as(account, self.transport())
    }

    fn client_as(&self, account: &str, transport: Arc<dyn Transport>) -> Client {
        self.client_with_clock(account, transport, SignedDuration::ZERO)
    }

    /// A client whose clock differs from the zone's.
    pub(crate) fn client_with_clock(
        &self,
        account: &str,
        transport: Arc<dyn Transport>,
        ahead: SignedDuration,
    ) -> Client {
        self.builder(account, transport, ahead).build().expect("a client")
    }

    /// A client with a rate limit.
    pub(crate) fn client_with_rate_limit(&self, calls_per_second: f64) -> Client {
        let builder = self.builder("mesostack", self.transport(), SignedDuration::ZERO);
        builder.calls_per_second(calls_per_second).build().expect("a client")
    }

    fn builder(&self, account: &str, transport: Arc<dyn Transport>, ahead: SignedDuration) -> ClientBuilder {
        let keys = self.zone.credentials(account).expect("an account");
        let credentials = Credentials { api_key: keys.api_key.into(), secret_key: keys.secret_key };
        let endpoint = self.api_url.parse().expect("an address");
        let zone = Arc::clone(&self.zone);
        Client::builder(endpoint, credentials)
            .transport(transport)
            .clock(move || zone.now() + ahead)
            .jitter_seed(7)
    }

    pub(crate) fn client(&self) -> Client {
        self.client_over(self.transport())
    }

    pub(crate) fn desired(&self, request: impl Into<Request>) -> Desired {
        let Request { file, changes } = request.into();
        let document =
            Document::parse(&file, "mesostack.toml", std::path::Path::new("/")).expect("a specification");
        Desired::of(&document.spec, Some(self.key.clone())).with_changes(changes)
    }

    pub(crate) fn context(&self, client: Client, desired: Desired, observed: Observed) -> Context {
        Context {
            client,
            limits: Limits::from(desired.spec()),
            desired,
            observed,
            nodes: Some(self.nodes.clone()),
            listener: Arc::new(NullListener),
            stop: CancellationToken::new(),
            deadline: None,
        }
    }

    pub(crate) async fn plan(
        &self,
        client: &Client,
        request: impl Into<Request>,
    ) -> (Plan, Desired, Observed) {
        let desired = self.desired(request);
        let mut observed = discover(client, &desired).await.expect("lists");
        (plan_request(&desired, &mut observed), desired, observed)
    }

    /// Options for the lease of a run, which waits as long as needed.
    pub(crate) fn lease_request(&self) -> LeaseRequest {
        LeaseRequest {
            cluster: "mesos".to_owned(),
            holder: Holder::new("tester@bench", 1),
            duration: Duration::from_secs(60),
            wait_timeout: Duration::from_secs(7_200),
            seed: self.next_lease_seed.fetch_add(1, Ordering::Relaxed),
        }
    }

    /// Runs `work` with the cluster's lease, like every command that changes a cluster.
    pub(crate) async fn with_lease<T>(
        &self,
        client: &Client,
        lease_request: &LeaseRequest,
        work: impl AsyncFnOnce(&Lease) -> T,
    ) -> Result<T, LeaseError> {
        let lease = lease::acquire(client, lease_request, &CancellationToken::new(), &|_| {}).await?;
        let done = lease.run_with_renewal(work(&lease)).await;
        lease.check()?;
        lease.release().await;
        Ok(done)
    }

    pub(crate) fn context_of(&self, lease: &Lease, desired: Desired, observed: Observed) -> Context {
        if observed.network.is_some() {
            lease.expect_leftover_groups();
        }
        Context { stop: lease.stop().clone(), ..self.context(lease.client(), desired, observed) }
    }

    /// Plans and applies a request without the driver. No inspection refuses the plan, so that tests reach the steps' own checks.
    pub(crate) async fn apply_over(
        &self,
        client: Client,
        request: impl Into<Request>,
    ) -> Result<Applied, Unfinished> {
        let request = request.into();
        let run = async |lease: &Lease| {
            let (plan, desired, observed) = self.plan(&lease.client(), &request).await;
            assert!(plan.obstacles().is_empty(), "{plan}");
            apply(&plan, &self.context_of(lease, desired, observed)).await
        };
        self.with_lease(&client, &self.lease_request(), run).await.expect("the lease")
    }

    pub(crate) async fn apply(&self, request: impl Into<Request>) -> Applied {
        self.apply_over(self.client(), request)
            .await
            .unwrap_or_else(|error| panic!("{error}: {:#?}", error.failures))
    }

    /// Asserts that the cluster is complete: the plan is empty, nothing is unmanaged, and the user data of each virtual
    /// machine has the recorded host key.
    pub(crate) async fn assert_complete(&self, request: impl Into<Request>) {
        let client = self.client();
        let (plan, desired, observed) = self.plan(&client, request).await;
        assert!(plan.is_empty() && plan.obstacles().is_empty(), "{plan}");
        assert!(plan.drift().is_empty(), "{:?}", plan.drift());
        assert_eq!(observed.machines.len(), desired.machines().len());
        let is_shared = !machine_addresses(&observed).is_empty();
        let desired = desired.with_existing_agents(&observed);
        let forwarded = desired.machines().iter().filter(|machine| machine.node.ssh_port.is_some());
        assert_eq!(observed.port_forwarding_rules.len(), forwarded.count());
        assert_eq!(observed.public_addresses.len(), usize::from(!is_shared));
        for machine in &observed.machines {
            let data =
                client.call(&GetVirtualMachineUserData::new(&machine.reference.id)).await.expect("user-data");
            let data = data.user_data.expect("user-data").0;
            let data = base64::Engine::decode(&base64::prelude::BASE64_STANDARD, data.expose_secret())
                .expect("base64");
            let data = String::from_utf8(data).expect("text");
            let key = observed.tag(&host_key_tag(&machine.reference.name)).expect("a key");
            assert!(data.contains(key), "{} has another host key than {key}", machine.reference.name);
        }
        self.assert_knows_host_keys(&observed);
    }

    pub(crate) async fn destroy_over(&self, client: Client, file: &str) -> Result<Applied, Unfinished> {
        let run = async |lease: &Lease| {
            lease.expect_leftover_groups();
            let desired = self.desired(file);
            let observed = discover_existing(&lease.client(), &desired).await.expect("lists");
            let plan = plan_destruction(&desired, &observed);
            assert!(plan.obstacles().is_empty(), "{plan}");
            let ended = apply(&plan, &self.context_of(lease, desired, observed)).await;
            if ended.is_ok() {
                self.nodes.voters.lock().expect("no panic").forget();
            }
            ended
        };
        self.with_lease(&client, &self.lease_request(), run).await.expect("the lease")
    }

    pub(crate) async fn destroy(&self, file: &str) -> Applied {
        self.destroy_over(self.client(), file)
            .await
            .unwrap_or_else(|error| panic!("{error}: {:#?}", error.failures))
    }

    /// Runs `apply` with a request, or `destroy` without one, through the driver of the program. Returns the error as text.
    ///
    /// The driver sets up no simulated machines, so `apply` needs a zone of [`Self::for_operations`].
    pub(crate) async fn try_run(
        &self,
        client: Client,
        then: Option<&Request>,
        file: &Request,
    ) -> Result<(), String> {
        self.try_run_with(&self.lease_request(), client, then, file).await
    }

    pub(crate) async fn try_run_with(
        &self,
        lease_request: &LeaseRequest,
        client: Client,
        then: Option<&Request>,
        file: &Request,
    ) -> Result<(), String> {
        let mut command = if then.is_some() { TestCommand::of(self) } else { TestCommand::destroying(self) };
        command.lease_request = lease_request.clone();
        let wanted = then.unwrap_or(file);
        let operation =
            Operation { desired: self.desired(wanted), ..command.operation(self, client, &wanted.file) };
        let ended = Box::pin(change_cluster(
            &operation,
            change_of(&operation, then.is_none()),
            PlanOptions::default(),
        ))
        .await;
        ended.map_err(|error| Stopped::from(error).to_string())?.expect("a confirmation");
        Ok(())
    }

    /// The number of the account's resources, by kind.
    pub(crate) async fn inventory(&self) -> BTreeMap<&'static str, usize> {
        use cloudstack::resource::*;
        let client = self.client();
        let networks = client.list(&ListNetworks::new()).await.expect("a list");
        let groups = client.list(&ListSecurityGroups::new()).await.expect("a list");
        BTreeMap::from([
            ("security groups", groups.iter().filter(|group| group.name != DEFAULT_SECURITY_GROUP).count()),
            ("machines", count(&client, ListVirtualMachines::new()).await),
            ("networks", networks.iter().filter(|network| network.type_ != "Shared").count()),
            ("addresses", count(&client, ListPublicIpAddresses::new()).await),
            ("firewall rules", count(&client, ListFirewallRules::new()).await),
            ("forwards", count(&client, ListPortForwardingRules::new()).await),
            ("load balancer rules", count(&client, ListLoadBalancerRules::new()).await),
            ("affinity groups", count(&client, ListAffinityGroups::new()).await),
            ("key pairs", count(&client, ListSshKeyPairs::new()).await),
            ("volumes", count(&client, ListVolumes::new()).await),
            ("tags", count(&client, ListTags::new()).await),
        ])
    }

    /// Asserts that the account has nothing, apart from what a destruction has to leave where users may not expunge.
    pub(crate) async fn assert_empty(&self) {
        self.expunge_destroyed_machines().await;
        self.delete_left_networks().await;
        let left = self.inventory().await.into_iter().filter(|(_, count)| *count > 0).collect::<Vec<_>>();
        assert!(left.is_empty(), "left behind: {left:?}");
    }

    pub(crate) async fn machine(&self, host_name: &str) -> Id {
        let machines = self.client().list(&ListVirtualMachines::new()).await.expect("a list");
        let named = machines.iter().find(|machine| machine.name == host_name);
        // In a shared network, only the display name is the node's.
        named
            .or(machines.iter().find(|machine| machine.display_name == host_name))
            .expect("a machine")
            .id
            .clone()
    }

    /// Returns the id of a virtual machine's root disk. A replacement changes it, also if the machine is reinstalled.
    pub(crate) async fn root_disk(&self, host_name: &str) -> Id {
        let machine = self.machine(host_name).await;
        let wanted = [("virtualmachineid", machine.as_str()), ("type", "ROOT")];
        let found = self.client().raw("listVolumes", Effect::Read, &wanted).await.expect("a list");
        Id::from(found["volume"][0]["id"].as_str().expect("a root disk"))
    }

    pub(crate) async fn network(&self) -> Option<cloudstack::resource::Network> {
        self.client().list(&ListNetworks::new()).await.expect("a list").into_iter().next()
    }
}

async fn count<C: ListCommand>(client: &Client, command: C) -> usize {
    client.list(&command).await.expect("a list").len()
}
