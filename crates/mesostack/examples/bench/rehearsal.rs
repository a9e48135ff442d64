//! A zone in this process on simulated time, with fake machines: only calls to the cloud and waits are measured.

use std::{
    collections::BTreeSet,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use cloudstack::{CallCounts, Client, Credentials, resource::ListAsyncJobs};
use devcloud::{
    InProcess, MemoryRecords, Records, Zone, ZoneConfig,
    simulator::{Capacity, Latencies, Simulator},
};
use mesos::AgentResources;
use mesostack_cluster::{
    Desired, Limits, Observed, OperatorKey, Plan,
    apply::{Context, apply_confirmed},
    discover, discover_existing,
    lease::{self, Holder, Lease, LeaseRequest},
    planner::{plan, plan_destruction},
};
use mesostack_config::{Document, Node};
use mesostack_image::{
    Builder,
    build::{Failure, MachineAccess, OnLine, Options, ScriptOutcome, Shell},
    recipe::{File, Recipe},
};
use mesostack_messages::events::NullListener;
use mesostack_node::{
    self as node, Configuration, DrainOutcome, DrainedAgent, Health, NodeEndpoint, ReportWait, SetUp, Status,
    nodes::{
        AgentRegistration, IngressRoutes, MarathonRoles, NodeAccess, NodeHealth, NodeSecrets, NodeSetUp,
        PersistentVolumes, RunningTasks, TeamLimits, Workloads,
    },
};
use remote::{Identity, Target};
use secrecy::SecretString;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::{Outcome, upgrade};

/// The time between two checks for idle time.
const SAMPLE: Duration = Duration::from_millis(10);

/// Machines and nodes whose commands succeed after a fixed time.
#[derive(Clone, Debug)]
pub(crate) struct FakeMachines {
    /// The time of a step of an image's recipe, and of a node's set-up.
    takes: Duration,
    /// The time of a node's health check.
    health_check: Duration,
    /// The number of commands that are running.
    busy: Arc<AtomicUsize>,
    /// The agents, for upgrades.
    agents: Vec<Node>,
}

impl FakeMachines {
    async fn work(&self, takes: Duration) {
        self.busy.fetch_add(1, Ordering::SeqCst);
        sleep(takes).await;
        self.busy.fetch_sub(1, Ordering::SeqCst);
    }
}

#[async_trait]
impl MachineAccess for FakeMachines {
    async fn reach(&self, _: &Target, _: &Identity, _: Instant) -> Result<Box<dyn Shell>, Failure> {
        Ok(Box::new(self.clone()))
    }
}

#[async_trait]
impl Shell for FakeMachines {
    async fn deliver(&self, _: &[File], _: Instant) -> Result<(), Failure> {
        Ok(())
    }

    async fn run(&self, script: &str, _: Instant, _: &mut OnLine<'_>) -> Result<ScriptOutcome, Failure> {
        self.work(self.takes).await;
        Ok(ScriptOutcome {
            success: true,
            status: "exit status 0".into(),
            stdout: manifest(script),
            last_lines: String::new(),
        })
    }
}

/// The output of the recipe's manifest step: the given head, and the machine's part.
fn manifest(script: &str) -> String {
    let head = script.lines().find_map(|line| line.strip_prefix("MANIFEST_HEAD="));
    let Some(head) = head else { return String::new() };
    format!("{},\"system\":\"debian-12\",\"programs\":{{}},\"packages\":{{}}}}\n", head.trim_matches('\''))
}

#[async_trait]
impl NodeSetUp for FakeMachines {
    async fn wait_until_reachable(&self, _: &NodeEndpoint, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn set_up(&self, _: &NodeEndpoint, _: &Configuration, _: Instant) -> Result<SetUp, node::Error> {
        self.work(self.takes).await;
        Ok(SetUp::Changed { restarted: Vec::new() })
    }

    async fn set_firewall(&self, _: &NodeEndpoint, _: &Configuration, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn set_substitutes(&self, _: &NodeEndpoint, _: &str, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }
}

#[async_trait]
impl NodeHealth for FakeMachines {
    async fn check(&self, _: &NodeEndpoint, _: Instant) -> Result<Health, node::Error> {
        self.work(self.health_check).await;
        Ok(Health::Healthy)
    }

    async fn status(&self, masters: &[NodeEndpoint], _: &[Node], _: Instant) -> Status {
        self.work(self.health_check).await;
        upgrade::healthy(masters)
    }

    async fn restart(
        &self,
        _: &NodeEndpoint,
        _: &BTreeSet<node::Unit>,
        _: Instant,
    ) -> Result<(), node::Error> {
        Ok(())
    }

    async fn switch_marathon(&self, _: &NodeEndpoint, _: bool, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }
}

#[async_trait]
impl AgentRegistration for FakeMachines {
    async fn drain(
        &self,
        _: &[NodeEndpoint],
        agent: &DrainedAgent,
        _: Duration,
        _: &ReportWait<'_>,
    ) -> DrainOutcome {
        self.work(upgrade::drain_time(agent.node.number)).await;
        DrainOutcome::Completed
    }

    async fn remove_lost_agent(
        &self,
        _: &[NodeEndpoint],
        _: &node::LostAgent,
    ) -> Result<Option<String>, node::Error> {
        Ok(None)
    }

    async fn agent_info(&self, _: &NodeEndpoint, _: Instant) -> Result<String, node::Error> {
        Ok(String::new())
    }
}

#[async_trait]
impl NodeSecrets for FakeMachines {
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
impl NodeAccess for FakeMachines {
    async fn send_host_key(
        &self,
        _: &NodeEndpoint,
        _: &remote::HostKeyPair,
        _: Instant,
    ) -> Result<bool, node::Error> {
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

impl IngressRoutes for FakeMachines {}

#[async_trait]
impl RunningTasks for FakeMachines {
    async fn agent_resources(&self, _: &[NodeEndpoint]) -> Option<Vec<AgentResources>> {
        self.work(self.health_check).await;
        Some(self.agents.iter().map(upgrade::idle).collect())
    }

    async fn workloads(&self, _: &[NodeEndpoint]) -> Option<Workloads> {
        Some(Workloads {
            capacity: mesos::Capacity::default(),
            run_specs: Some(Vec::new()),
            quotas: Default::default(),
        })
    }
}

#[async_trait]
impl PersistentVolumes for FakeMachines {
    async fn framework_volumes(&self, _: &[NodeEndpoint]) -> node::FrameworkVolumes {
        node::FrameworkVolumes { marathon: Some(Vec::new()), unknown: Vec::new() }
    }
}

#[async_trait]
impl MarathonRoles for FakeMachines {
    async fn stored_roles(&self, _: &[NodeEndpoint]) -> Result<node::StoredRoles, node::Error> {
        Ok(node::StoredRoles::default())
    }
}

impl TeamLimits for FakeMachines {}

/// The model of a zone and its nodes.
#[derive(Clone, Debug)]
pub(crate) struct Model {
    pub(crate) config: ZoneConfig,
    pub(crate) latencies: Latencies,
    pub(crate) capacity: Capacity,
    pub(crate) node: Duration,
    pub(crate) health_check: Duration,
    /// The hypervisor that the zone names.
    pub(crate) hypervisor: &'static str,
}

impl Default for Model {
    /// About the times of real machines on a small host, with a server on the same host.
    fn default() -> Self {
        Self {
            config: ZoneConfig::simulated_time(),
            latencies: Latencies::default(),
            capacity: Capacity::default(),
            node: Duration::from_secs(1),
            health_check: Duration::ZERO,
            hypervisor: "Simulator",
        }
    }
}

/// A zone, and the cluster of a configuration file.
#[derive(Debug)]
pub(crate) struct Rehearsal {
    zone: Arc<Zone>,
    pub(crate) client: Client,
    pub(crate) document: Document,
    pub(crate) desired: Desired,
    pub(crate) nodes: FakeMachines,
}

/// The calls and the time of an operation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cost {
    pub(crate) calls: CallCounts,
    /// The simulated time.
    pub(crate) time: Duration,
    pub(crate) idle: IdleTime,
}

/// The time without any running job or command.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct IdleTime {
    pub(crate) total: Duration,
    pub(crate) longest: Duration,
}

impl Cost {
    pub(crate) fn total(&self) -> u64 {
        self.calls.total()
    }

    pub(crate) fn polls(&self) -> u64 {
        self.calls.polls()
    }
}

/// A configuration file with these numbers of masters and agents, and more lines for `[access]` and `[network]`.
pub(crate) fn file(masters: u16, agents: u16, access: &str, network: &str) -> String {
    format!(
        "[cloud]\nzone = 'devcloud'\n[access]\nallow = ['198.18.0.1']\n{access}\n[network]\n{network}\n[image]\nname = \
         'Debian 12'\n[cluster]\nmasters = {masters}\nagents = {agents}\n"
    )
}

impl Rehearsal {
    pub(crate) async fn open(model: &Model, file: &str) -> Outcome<Self> {
        let simulator =
            Arc::new(Simulator::new(model.latencies, model.capacity).with_hypervisor(model.hypervisor));
        let records = Records::memory(MemoryRecords::default());
        let zone = Zone::open(model.config.clone(), simulator, records).await?;
        let document = Document::parse(file, "mesostack.toml", Path::new("/"))?;
        let desired = Desired::of(&document.spec, Some(OperatorKey::of(&Identity::generate())));
        let nodes = FakeMachines {
            takes: model.node,
            health_check: model.health_check,
            busy: Arc::default(),
            agents: document.spec.agents(),
        };
        Ok(Self { client: client(&zone)?, zone, document, desired, nodes })
    }

    pub(crate) async fn build_image(&self) -> Outcome {
        let recipe = Recipe::of_spec(&self.document.spec, None).await?;
        let builder = Builder {
            client: self.client.clone(),
            access: Arc::new(self.nodes.clone()),
            listener: Arc::new(NullListener),
            stop: CancellationToken::new(),
        };
        builder.build(&self.document.spec, &recipe, &Options::new("bench@host")).await?;
        Ok(())
    }

    pub(crate) async fn plan(&self) -> Outcome<(Plan, Observed)> {
        let observed = discover(&self.client, &self.desired).await?;
        Ok((plan(&self.desired, &observed), observed))
    }

    /// Plans and applies with the cluster's lease.
    pub(crate) async fn apply(&self) -> Outcome {
        let lease = self.lease().await?;
        let work = async {
            let (plan, observed) = self.plan().await?;
            self.apply_plan(&lease, &self.desired, &plan, observed).await
        };
        lease.run_with_renewal(work).await?;
        lease.release().await;
        Ok(())
    }

    pub(crate) async fn lease(&self) -> Outcome<Lease> {
        let terms = LeaseRequest {
            cluster: self.desired.cluster().to_owned(),
            holder: Holder::new("bench@host", 1),
            duration: lease::DEFAULT_DURATION,
            wait_timeout: Duration::ZERO,
            seed: 1,
        };
        Ok(lease::acquire(&self.client, &terms, &CancellationToken::new(), &|_| {}).await?)
    }

    pub(crate) async fn assert_no_changes(&self) -> Outcome {
        let (plan, _) = self.plan().await?;
        if plan.is_empty() { Ok(()) } else { Err(format!("there should be nothing to do:\n{plan}").into()) }
    }

    pub(crate) async fn destroy(&self) -> Outcome {
        let lease = self.lease().await?;
        lease.expect_leftover_groups();
        let work = async {
            let observed = discover_existing(&self.client, &self.desired).await?;
            let plan = plan_destruction(&self.desired, &observed);
            self.apply_plan(&lease, &self.desired, &plan, observed).await
        };
        lease.run_with_renewal(work).await?;
        lease.release().await;
        Ok(())
    }

    async fn apply_plan(&self, lease: &Lease, desired: &Desired, plan: &Plan, observed: Observed) -> Outcome {
        if let Some(obstacle) = plan.obstacles().first() {
            return Err(obstacle.message.clone().into());
        }
        let context = Context {
            client: lease.client(),
            desired: desired.clone(),
            observed,
            nodes: Some(Arc::new(self.nodes.clone())),
            listener: Arc::new(NullListener),
            stop: lease.stop().clone(),
            deadline: None,
            limits: Limits::from(self.desired.spec()),
        };
        apply_confirmed(plan, &context, plan.volume_loss())
            .await
            .map_err(|run| format!("{}: {:?}", run, run.failures))?;
        Ok(())
    }

    /// Measures the calls and the time of `work`.
    pub(crate) async fn measure<T>(&self, work: impl Future<Output = Outcome<T>>) -> Outcome<(Cost, T)> {
        let before = self.client.counts();
        let started = Instant::now();
        let done = work.await?;
        let taken =
            Cost { calls: self.client.counts().since(&before), time: started.elapsed(), ..Cost::default() };
        Ok((taken, done))
    }

    /// Like [`Self::measure`], with the idle time. Works for zones without latency only.
    pub(crate) async fn measure_with_idle_time<T>(
        &self,
        work: impl Future<Output = Outcome<T>>,
    ) -> Outcome<Cost> {
        let idle = std::sync::Mutex::new(IdleTime::default());
        let watch = async {
            let client = client(&self.zone)?;
            let mut stretch = Duration::ZERO;
            loop {
                sleep(SAMPLE).await;
                let pending = client.list(&ListAsyncJobs::new()).await?;
                let busy = !pending.is_empty() || self.nodes.busy.load(Ordering::SeqCst) > 0;
                stretch = if busy { Duration::ZERO } else { stretch + SAMPLE };
                let mut idle = idle.lock().map_err(|_| "poisoned")?;
                idle.total += if busy { Duration::ZERO } else { SAMPLE };
                idle.longest = idle.longest.max(stretch);
            }
        };
        let (taken, _) = tokio::select! {
            biased;
            taken = self.measure(work) => taken?,
            broken = watch => return broken,
        };
        let idle = *idle.lock().map_err(|_| "poisoned")?;
        Ok(Cost { idle, ..taken })
    }
}

fn client(zone: &Arc<Zone>) -> Outcome<Client> {
    let keys = zone.credentials("mesostack").ok_or("the zone has no account mesostack")?;
    let credentials = Credentials { api_key: keys.api_key.into(), secret_key: keys.secret_key };
    Ok(Client::builder("https://zone.invalid/client/api".parse()?, credentials)
        .transport(Arc::new(InProcess::new(zone.clone())))
        .clock({
            let zone = zone.clone();
            move || zone.now()
        })
        .jitter_seed(1)
        .build()?)
}
