//! The simulated zone that the tests run the program against.

use std::{
    io::{self, BufRead, BufReader, Write},
    net::{Ipv4Addr, TcpStream},
    sync::Arc,
    thread,
    time::Duration,
};

use async_trait::async_trait;
use cloudstack::{Client, Credentials, Effect};
use devcloud::{
    Limits, MemoryRecords, Networking, PublicRange, Records, SharedNetwork, Zone, ZoneConfig, serve,
    simulator::{Capacity, Latencies, Simulator},
};
use ipnet::Ipv4Net;
use mesostack_cluster::{
    self as cluster, Desired, Observed, OperatorKey,
    apply::{Context, apply_confirmed},
    discover, find_or_make_key,
    planner::plan,
};
use mesostack_config::{Node, Spec};
use mesostack_messages::events::NullListener;
use mesostack_node::{
    self as node, Configuration, DrainOutcome, DrainedAgent, Health, NodeEndpoint, ReportWait, SetUp, Status,
    nodes::{
        AgentRegistration, IngressRoutes, MarathonRoles, NodeAccess, NodeHealth, NodeSecrets, NodeSetUp,
        PersistentVolumes, RunningTasks, TeamLimits,
    },
};
use secrecy::{ExposeSecret, SecretString};
use tempfile::TempDir;
use tokio::{net::TcpListener, runtime::Runtime, time::Instant};
use tokio_util::sync::CancellationToken;

use super::{mesostack, run};

/// The private host keys that machines have got with their set-up, by the public keys of their user-data.
pub(super) static OWN_HOST_KEYS: std::sync::Mutex<std::collections::BTreeMap<String, SecretString>> =
    std::sync::Mutex::new(std::collections::BTreeMap::new());

/// Nodes that report success for every request.
#[derive(Clone, Copy, Debug)]
struct SuccessfulNodes;

#[async_trait]
impl NodeSetUp for SuccessfulNodes {
    async fn wait_until_reachable(&self, _: &NodeEndpoint, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn set_up(&self, _: &NodeEndpoint, _: &Configuration, _: Instant) -> Result<SetUp, node::Error> {
        Ok(SetUp::Changed { restarted: Vec::new() })
    }

    async fn set_substitutes(&self, _: &NodeEndpoint, _: &str, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }
}

#[async_trait]
impl NodeHealth for SuccessfulNodes {
    async fn check(&self, _: &NodeEndpoint, _: Instant) -> Result<Health, node::Error> {
        Ok(Health::Healthy)
    }

    async fn status(&self, _: &[NodeEndpoint], _: &[Node], _: Instant) -> Status {
        unreachable!("no master is replaced or configured again")
    }
}

#[async_trait]
impl AgentRegistration for SuccessfulNodes {
    async fn drain(
        &self,
        _: &[NodeEndpoint],
        _: &DrainedAgent,
        _: Duration,
        _: &ReportWait<'_>,
    ) -> DrainOutcome {
        unreachable!("no agent is removed")
    }

    async fn agent_info(&self, _: &NodeEndpoint, _: Instant) -> Result<String, node::Error> {
        Ok(String::new())
    }
}

#[async_trait]
impl NodeSecrets for SuccessfulNodes {
    async fn read_secrets(&self, _: &NodeEndpoint, _: Instant) -> Result<Option<SecretString>, node::Error> {
        Ok(None)
    }

    async fn log_secrets(
        &self,
        _: &NodeEndpoint,
        _: &node::LoggedSecrets,
        _: Instant,
    ) -> Result<(), node::Error> {
        Ok(())
    }

    async fn save_secrets(&self, _: &NodeEndpoint, _: &SecretString, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn protect_election(&self, _: &NodeEndpoint, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn require_zookeeper_logins(&self, _: &NodeEndpoint, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }
}

#[async_trait]
impl NodeAccess for SuccessfulNodes {
    async fn admit_operators(&self, _: &NodeEndpoint, _: &[String], _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn send_host_key(
        &self,
        at: &NodeEndpoint,
        key: &remote::HostKeyPair,
        _: Instant,
    ) -> Result<bool, node::Error> {
        OWN_HOST_KEYS.lock().unwrap().insert(at.host_key.to_string(), key.private_openssh.clone());
        Ok(true)
    }

    async fn make_host_key(
        &self,
        at: &NodeEndpoint,
        _: Instant,
    ) -> Result<Option<node::HostKeyChange>, node::Error> {
        Ok(Some(node::HostKeyChange {
            shown: at.host_key.clone(),
            next: remote::HostKeyPair::generate().public,
        }))
    }

    async fn use_host_key(
        &self,
        _: &NodeEndpoint,
        _: &node::HostKeyChange,
        _: Instant,
    ) -> Result<(), node::Error> {
        Ok(())
    }
}

impl IngressRoutes for SuccessfulNodes {}

impl RunningTasks for SuccessfulNodes {}

impl PersistentVolumes for SuccessfulNodes {}

#[async_trait]
impl MarathonRoles for SuccessfulNodes {
    async fn stored_roles(&self, _: &[NodeEndpoint]) -> Result<node::StoredRoles, node::Error> {
        Ok(node::StoredRoles::default())
    }
}

impl TeamLimits for SuccessfulNodes {}

/// Starts a web server that runs until the test ends. `answer` gets the path and query of a GET, and returns the whole
/// response. Returns the server's address with the path of the API.
pub(super) fn web_server(answer: impl Fn(&str) -> String + Send + Sync + 'static) -> String {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/client/api", listener.local_addr().unwrap());
    let answer = Arc::new(answer);
    thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            let answer = Arc::clone(&answer);
            thread::spawn(move || {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head = lines.take_while(|line| !line.is_empty()).collect::<String>();
                if let Some(target) = head.split(' ').nth(1) {
                    let _ = stream.write_all(answer(target).as_bytes());
                }
            });
        }
    });
    url
}

/// A simulated zone with its API on a local port, and a folder with a `mesostack.toml` for it.
pub(super) struct TestZone {
    pub(super) runtime: Runtime,
    pub(super) folder: TempDir,
    pub(super) url: String,
    pub(super) keys: devcloud::Keys,
    pub(super) administrator: devcloud::Keys,
    zone: Arc<Zone>,
    stop: CancellationToken,
}

impl Drop for TestZone {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl TestZone {
    pub(super) fn with(limits: Limits) -> Self {
        Self::at(limits, 18)
    }

    /// Starts a zone whose public addresses are on this host: 127.`network`.0.10 is the first. Nothing is sent elsewhere.
    pub(super) fn at(limits: Limits, network: u8) -> Self {
        let simulator = Simulator::new(Latencies::default(), Capacity::default());
        Self::start(ZoneConfig { limits, ..ZoneConfig::default() }, network, simulator)
    }

    /// Starts a zone whose users may not expunge machines, as in a stock CloudStack.
    pub(super) fn without_expunge() -> Self {
        let config =
            ZoneConfig { limits: Limits::CLOUDSTACK, users_may_expunge: false, ..ZoneConfig::default() };
        Self::start(config, 18, Simulator::default())
    }

    /// Starts a zone that describes its machines as containers.
    pub(super) fn with_containers() -> Self {
        let config = ZoneConfig { limits: Limits::CLOUDSTACK, ..ZoneConfig::default() };
        Self::start(config, 18, Simulator::default().with_hypervisor("LXC"))
    }

    /// Starts a zone like [`Self::at`]. Its machines count as real, since other programs stand for them.
    pub(super) fn with_machines_elsewhere(network: u8) -> Self {
        let config = ZoneConfig { limits: Limits::CLOUDSTACK, ..ZoneConfig::default() };
        let place = Self::start(config, network, Simulator::default().with_hypervisor("KVM"));
        place.register_image();
        place
    }

    /// Registers a template that counts as an image of mesostack's. The simulator fetches nothing.
    fn register_image(&self) {
        let client = self.client();
        let call = async |command: &str, effect, parameters: &[(&str, &str)]| {
            client.raw(command, effect, parameters).await.unwrap()
        };
        self.runtime.block_on(async {
            let found = call("listTemplates", Effect::Read, &[("templatefilter", "executable")]).await;
            let base = &found["template"][0];
            let text = |field: &str| base[field].as_str().unwrap();
            let wanted = [
                ("name", "Debian 12"),
                ("displaytext", "mesos from Debian 12, by mesostack 0"),
                ("url", "http://images.invalid/mesos.qcow2"),
                ("format", "QCOW2"),
                ("hypervisor", text("hypervisor")),
                ("ostypeid", text("ostypeid")),
                ("zoneid", text("zoneid")),
            ];
            call("registerTemplate", Effect::Write, &wanted).await;
            let own = [("templatefilter", "self"), ("name", "Debian 12")];
            while call("listTemplates", Effect::Read, &own).await["template"][0]["isready"] != true {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        });
    }

    fn start(config: ZoneConfig, network: u8, simulator: Simulator) -> Self {
        let address = |last| Ipv4Addr::new(127, network, 0, last);
        let public = PublicRange {
            range: Ipv4Net::new(address(0), 24).unwrap(),
            gateway: address(1),
            first: address(10),
            last: address(254),
        };
        let config = ZoneConfig { public, watch: None, ..config };
        let runtime = Runtime::new().unwrap();
        let zone = Zone::open(config, Arc::new(simulator), Records::memory(MemoryRecords::default()));
        let zone = runtime.block_on(zone).unwrap();
        let [keys, administrator] = ["mesostack", "admin"].map(|name| zone.credentials(name).unwrap());
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let url = format!("http://{}/client/api", listener.local_addr().unwrap());
        let stop = CancellationToken::new();
        runtime.spawn(serve(Arc::clone(&zone), listener, stop.clone()));
        let place =
            Self { runtime, folder: tempfile::tempdir().unwrap(), url, keys, administrator, zone, stop };
        place.write(1, 1);
        place
    }

    /// Opens a zone of this kind that has the network `shared`.
    pub(super) fn with_shared_network(networking: Networking, network: SharedNetwork) -> Self {
        let config = ZoneConfig { networking, unsuitable_network_offerings: true, ..ZoneConfig::default() };
        let place = Self::start(config, 18, Simulator::default());
        place.add_shared_network(network);
        place
    }

    pub(super) fn add_shared_network(&self, network: SharedNetwork) {
        self.runtime.block_on(self.zone.add_shared_network(network)).unwrap();
    }

    pub(super) fn path(&self, name: &str) -> std::path::PathBuf {
        self.folder.path().join(name)
    }

    /// Returns the address of the API without its path.
    pub(super) fn origin(&self) -> &str {
        self.url.trim_end_matches("/client/api")
    }

    /// Starts a proxy for calls that read, and returns its address. `change` gets each call's path with the query, and the
    /// zone's reply.
    pub(super) fn proxy(&self, change: impl Fn(&str, &str) -> String + Send + Sync + 'static) -> String {
        let address = self.origin().trim_start_matches("http://").to_owned();
        web_server(move |target| {
            let mut stream = TcpStream::connect(&address).unwrap();
            write!(stream, "GET {target} HTTP/1.0\r\nHost: {address}\r\n\r\n").unwrap();
            let response = io::read_to_string(stream).unwrap();
            let (head, body) = response.split_once("\r\n\r\n").unwrap();
            format!("{}\r\n\r\n{}", head.lines().next().unwrap(), change(target, body))
        })
    }

    /// Writes `mesostack.toml` with these numbers of nodes.
    pub(super) fn write(&self, masters: u16, agents: u16) {
        let text = format!(
            "[cloud]\napi_url = \"{}\"\nzone = \"devcloud\"\n[access]\nallow = [\"192.0.2.1\"]\nprivate_key = \"key\"\n\
             [image]\nname = \"Debian 12\"\n[cluster]\nmasters = {masters}\nagents = {agents}\n",
            self.url
        );
        std::fs::write(self.path("mesostack.toml"), text).unwrap();
    }

    /// Returns the variables with the API keys.
    pub(super) fn variables(&self) -> [(&'static str, String); 2] {
        let secret = self.keys.secret_key.expose_secret().to_owned();
        [("CLOUDSTACK_API_KEY", self.keys.api_key.clone()), ("CLOUDSTACK_SECRET_KEY", secret)]
    }

    /// Returns a client for the account.
    pub(super) fn client(&self) -> Client {
        self.client_with(&self.keys)
    }

    pub(super) fn client_with(&self, keys: &devcloud::Keys) -> Client {
        let credentials =
            Credentials { api_key: keys.api_key.clone().into(), secret_key: keys.secret_key.clone() };
        Client::builder(self.url.parse().unwrap(), credentials).build().unwrap()
    }

    /// Runs the program. Returns its exit code, standard output and standard error.
    pub(super) fn run(&self, arguments: &[&str]) -> (i32, String, String) {
        let mut command = mesostack(self.folder.path());
        let (code, output, errors) = run(command.envs(self.variables()).args(arguments));
        // The warning about a single master contains the time of day.
        let errors = errors.lines().filter(|line| !line.contains(" warning: "));
        (code, output, errors.map(|line| format!("{line}\n")).collect())
    }

    /// Completes an apply. The set-up of the nodes is only pretended.
    pub(super) fn finish(&self) {
        self.finish_after(|_| ());
    }

    /// Completes an apply whose plan is made from a changed observation.
    pub(super) fn finish_after(&self, change: fn(&mut Observed)) {
        let text = std::fs::read_to_string(self.path("mesostack.toml")).unwrap();
        let (spec, _) = Spec::parse(&text, "mesostack.toml", self.folder.path()).unwrap();
        let key = OperatorKey::of(&find_or_make_key(&self.path("key")).unwrap());
        let client = self.client();
        let desired = Desired::of(&spec, Some(key));
        self.runtime.block_on(async {
            let mut observed = discover(&client, &desired).await.unwrap();
            change(&mut observed);
            let plan = plan(&desired, &observed);
            let context = Context {
                client,
                desired,
                observed,
                nodes: Some(Arc::new(SuccessfulNodes)),
                listener: Arc::new(NullListener),
                stop: CancellationToken::new(),
                deadline: None,
                limits: cluster::Limits::from(&spec),
            };
            apply_confirmed(&plan, &context, plan.volume_loss()).await.unwrap();
        });
    }
}
