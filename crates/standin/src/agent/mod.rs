//! The stand-in for mesos-agent. It finds the leading master through ZooKeeper or by its address, and registers with
//! the id from its work directory. It registers again when the leader changes or counts it as disconnected.

mod containers;
mod detector;
mod endpoints;
mod files;
mod identity;
mod launcher;
mod registration;
mod tasks;

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};

pub(crate) use self::detector::{Detector, Leader};

use self::identity::Identity;
use self::launcher::Launcher;
use self::tasks::Tasks;
use crate::acls::Acls;
use crate::address::Addresses;
use crate::credentials::{Credential, Credentials};
use crate::exit::Exit;
use crate::flags::{self, Flags, Invocation};
use crate::notice::MESOS_VERSION;
use crate::protocol::AgentInfo;
use crate::rate_limit::RateLimit;
use crate::realm::Realm;
use crate::resources::{self, Found, Resources};
use crate::start::Start;
use crate::{http, log, master, notice};

/// The state of the agent.
#[derive(Debug)]
struct Agent {
    info: AgentInfo,
    flags: Flags,
    /// The credential for the master.
    credential: Option<Credential>,
    /// The realm of endpoints that show the agent.
    readonly: Arc<Realm>,
    launcher: Launcher,
    tasks: Mutex<Tasks>,
    /// Notified when the agent must report its tasks.
    report: Notify,
    /// The rate limit of `/metrics/snapshot`.
    snapshots: RateLimit,
    identity: Mutex<Identity>,
    /// The Unix time of the start.
    started: f64,
    /// The leading master, as far as the agent knows.
    leader: watch::Sender<Option<Leader>>,
    /// The master with which the agent is registered.
    registered: watch::Sender<Option<Leader>>,
    /// The time of the master's last ping.
    pinged: Mutex<Instant>,
    /// Notified when the master counts this agent as disconnected.
    disconnected: Notify,
}

impl Agent {
    fn identity(&self) -> MutexGuard<'_, Identity> {
        self.identity.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn tasks(&self) -> MutexGuard<'_, Tasks> {
        self.tasks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn pinged(&self) -> MutexGuard<'_, Instant> {
        self.pinged.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs mesos-agent.
pub(crate) fn main(arguments: &[String], environment: &[(String, String)]) -> Exit {
    let flags = match flags::load(flags::agent::TABLE, arguments, environment) {
        Ok(Invocation::Run(flags)) => flags,
        Ok(Invocation::Help) => {
            return Exit::Success { text: flags::usage("mesos-agent", flags::agent::TABLE, None) };
        }
        Ok(Invocation::Version) => return Exit::Success { text: notice::version("mesos", MESOS_VERSION) },
        Err(refusal) => {
            return Exit::FlagsRefused { code: 1, text: flags::refusal("mesos-agent", &refusal) };
        }
    };
    log::start(flags.get("logging_level").unwrap_or_default());
    tracing::info!("{}", notice::first_line("mesos-agent", MESOS_VERSION));
    match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => {
            runtime.block_on(async { start(flags, environment).await.unwrap_or_else(|exit| exit) })
        }
        Err(error) => Exit::failed(1, format!("Failed to start the runtime: {error}")),
    }
}

async fn start(flags: Flags, environment: &[(String, String)]) -> Result<Exit, Exit> {
    let refuse = |reason: String| Exit::failed(1, reason);
    let session_timeout = flags.duration("zk_session_timeout").unwrap_or(Duration::from_secs(10));
    let master = flags
        .get("master")
        .ok_or_else(|| refuse("Missing required option `--master` or `--master_detector`".to_owned()))?;
    let detector = Detector::of(master, session_timeout).map_err(refuse)?;
    let addresses = Addresses::of(&flags, environment)?;
    let work_dir = PathBuf::from(flags.get("work_dir").unwrap_or_default());
    std::fs::create_dir_all(&work_dir)
        .map_err(|error| refuse(format!("Failed to create {}: {error}", work_dir.display())))?;
    containers::check(&flags, &std::fs::read_to_string("/proc/mounts").unwrap_or_default())
        .map_err(refuse)?;
    check_policy(&flags).map_err(refuse)?;
    check_executor_key(&flags).map_err(refuse)?;
    let launcher = Launcher::of(&flags, &work_dir, addresses.ip).map_err(refuse)?;
    let credential = Credential::of_agent(&flags).map_err(refuse)?;
    let readonly = realms(&flags).map_err(refuse)?;
    let info = AgentInfo {
        hostname: addresses.hostname.clone(),
        ip: addresses.ip.to_string(),
        port: addresses.port,
        version: MESOS_VERSION.to_owned(),
        resources: Resources::read(flags.get("resources"), Found::here(&work_dir))
            .map_err(|reason| refuse(format!("Failed to determine agent resources: {reason}")))?,
        attributes: resources::attributes(flags.get("attributes")).map_err(Exit::aborted)?,
    };
    let additive = flags.get("reconfiguration_policy") == Some("additive");
    let identity = Identity::recover(work_dir.join("meta"), &info, additive).map_err(refuse)?;
    sleep(Start::Agent.takes(environment).map_err(refuse)?).await;
    let listener = http::listen(addresses.listen)
        .await
        .map_err(|error| Exit::aborted(format!("Failed to bind on {}: {error}", addresses.listen)))?;
    tracing::info!("Agent {} started on {}", identity.id().unwrap_or("without an id yet"), addresses.listen);
    let agent = Arc::new(Agent {
        info,
        flags,
        credential,
        readonly,
        tasks: Mutex::new(Tasks::recover(&launcher)),
        launcher,
        report: Notify::new(),
        snapshots: RateLimit::of(environment).map_err(refuse)?,
        identity: Mutex::new(identity),
        started: master::now(),
        leader: watch::Sender::new(None),
        registered: watch::Sender::new(None),
        pinged: Mutex::new(Instant::now()),
        disconnected: Notify::new(),
    });
    Ok(run(agent, detector, listener).await)
}

async fn run(agent: Arc<Agent>, detector: Detector, listener: tokio::net::TcpListener) -> Exit {
    let leader_known = agent.leader.subscribe();
    let server = http::serve(listener, endpoints::router(Arc::clone(&agent)));
    let exit = tokio::select! {
        error = server => Exit::failed(1, format!("Failed to serve: {error}")),
        never = detector.follow(&agent.leader) => match never {},
        never = tasks::follow_master(&agent) => match never {},
        exit = registration::stay_registered(&agent, leader_known) => exit,
        exit = leave_on_signal(&agent) => exit,
    };
    // An agent that has left the cluster ends its tasks. After an error they keep running.
    if matches!(exit, Exit::Success { .. }) {
        agent.tasks().keep_only(&[]);
    }
    exit
}

/// Returns the realm of the endpoints that show the agent. This stand-in has none that change it.
fn realms(flags: &Flags) -> Result<Arc<Realm>, String> {
    let acls = Arc::new(Acls::of(flags)?);
    let credentials = Credentials::of(flags, "http_credentials")?;
    let realm = |name, flag| Realm::new(name, flags.is(flag), credentials.as_ref(), &acls);
    realm("mesos-agent-readwrite", "authenticate_http_readwrite")?;
    realm("mesos-agent-readonly", "authenticate_http_readonly")
}

/// Checks the key with which the real agent signs the tokens of executors.
fn check_executor_key(flags: &Flags) -> Result<(), String> {
    match flags.get("jwt_secret_key").map(|path| std::fs::read(path.trim_start_matches("file://"))) {
        Some(Err(error)) => Err(format!("Failed to read the file specified by --jwt_secret_key: {error}")),
        None if flags.is("authenticate_http_executors") => {
            Err("--jwt_secret_key must be specified when --authenticate_http_executors is set to true".into())
        }
        _ => Ok(()),
    }
}

fn check_policy(flags: &Flags) -> Result<(), String> {
    match flags.get("reconfiguration_policy") {
        Some("equal" | "additive") | None => Ok(()),
        Some(other) => Err(format!("Unknown option for 'reconfiguration_policy' flag {other}")),
    }
}

/// Waits for SIGUSR1, unregisters the agent and ends it.
async fn leave_on_signal(agent: &Agent) -> Exit {
    use tokio::signal::unix::{SignalKind, signal};
    match signal(SignalKind::user_defined1()) {
        Ok(mut signals) => drop(signals.recv().await),
        Err(error) => {
            tracing::warn!("Failed to listen for SIGUSR1: {error}");
            std::future::pending::<()>().await;
        }
    }
    registration::leave(agent).await;
    Exit::Success { text: String::new() }
}
