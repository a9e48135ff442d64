//! Shared test helpers: a simulated zone in this process, fake machines, and a transport that fails at a
//! chosen call.

pub(crate) mod file_server;

use std::{
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use cloudstack::{
    Client, Credentials, RawReply, SignedRequest, Transport, TransportError, TransportFailure,
    resource::{
        ListFirewallRules, ListNetworks, ListPortForwardingRules, ListPublicIpAddresses, ListVirtualMachines,
    },
};
use devcloud::{
    InProcess, MemoryRecords, Records, Zone, ZoneConfig,
    simulator::{Capacity, Latencies, Simulator},
};
use mesostack_config::{PackageSource, Packages, Spec};
use mesostack_messages::events::{Event, Listener};
use remote::{Identity, Target};
use sha2::{Digest as _, Sha256};
use tokio::{sync::Notify, time::Instant};
use tokio_util::sync::CancellationToken;

use super::{
    build::{Builder, Failure, MachineAccess, OnError, OnLine, Options, ScriptOutcome, Shell},
    kept::{CHECKSUMS, SourceKey, SourceKind},
    recipe::{File, Recipe, ResolvedPackages},
};

/// Time after which the server expunges destroyed machines, if users may not do it.
pub(crate) const EXPUNGE_DELAY: Duration = Duration::from_secs(3600);

/// A simulated zone with the client of one account.
#[derive(Debug)]
pub(crate) struct SimulatedCloud {
    pub(crate) client: Client,
    /// Client with the keys of the root admin.
    pub(crate) admin: Client,
    pub(crate) transport: Arc<RecordingTransport>,
    pub(crate) simulator: Arc<Simulator>,
    pub(crate) zone: Arc<Zone>,
}

impl SimulatedCloud {
    pub(crate) async fn start() -> Self {
        Self::with(ZoneConfig::simulated_time()).await
    }

    /// Zone with CloudStack's default settings: users may not expunge machines, and the server does it later.
    pub(crate) async fn without_user_expunge() -> Self {
        let expunge_delay = EXPUNGE_DELAY;
        Self::with(ZoneConfig { users_may_expunge: false, expunge_delay, ..ZoneConfig::simulated_time() })
            .await
    }

    /// Zone whose machines count as real ones.
    pub(crate) async fn with_hypervisor(name: &'static str) -> Self {
        Self::with_simulator(ZoneConfig::simulated_time(), Simulator::default().with_hypervisor(name)).await
    }

    async fn with(config: ZoneConfig) -> Self {
        Self::with_simulator(config, Simulator::new(Latencies::default(), Capacity::default())).await
    }

    async fn with_simulator(config: ZoneConfig, simulator: Simulator) -> Self {
        let simulator = Arc::new(simulator);
        let records = Records::memory(MemoryRecords::default());
        let zone = Zone::open(config, simulator.clone(), records).await.unwrap();
        let transport = Arc::new(RecordingTransport {
            zone: InProcess::new(zone.clone()),
            calls: Mutex::default(),
            fault: Mutex::default(),
        });
        let client_of = |account: &str| {
            let keys = zone.credentials(account).unwrap();
            let zone = zone.clone();
            let credentials = Credentials { api_key: keys.api_key.into(), secret_key: keys.secret_key };
            Client::builder("http://zone.invalid/client/api".parse().unwrap(), credentials)
                .transport(transport.clone())
                .clock(move || zone.now())
                .jitter_seed(1)
                .build()
                .unwrap()
        };
        let client = client_of("mesostack");
        let admin = client_of("admin");
        Self { client, admin, transport, simulator, zone }
    }

    /// Names of all resources that a build could have left.
    pub(crate) async fn contents(&self) -> Vec<String> {
        let machines = self.client.list(&ListVirtualMachines::new()).await.unwrap();
        let networks = self.client.list(&ListNetworks::new()).await.unwrap();
        let addresses = self.client.list(&ListPublicIpAddresses::new()).await.unwrap();
        let rules = self.client.list(&ListFirewallRules::new()).await.unwrap();
        let forwards = self.client.list(&ListPortForwardingRules::new()).await.unwrap();
        let pairs = crate::key_pair::list(&self.client).await.unwrap();
        let left = super::leftover::find(&self.client).await.unwrap();
        machines
            .into_iter()
            .map(|it| format!("machine {}", it.name))
            .chain(networks.into_iter().map(|it| format!("network {}", it.name)))
            .chain(addresses.into_iter().map(|it| format!("address {:?}", it.ip_address)))
            .chain(rules.into_iter().map(|it| format!("rule {}", it.id)))
            .chain(forwards.into_iter().map(|it| format!("forward {}", it.public_port)))
            .chain(pairs.into_iter().map(|it| format!("key pair {}", it.name)))
            .chain(left.into_iter().flat_map(|left| left.things).map(|thing| thing.to_string()))
            .collect()
    }

    pub(crate) fn builder(&self, machines: &FakeMachines) -> Builder {
        Builder {
            client: self.client.clone(),
            access: Arc::new(machines.clone()),
            listener: Arc::new(RecordedEvents::default()),
            stop: CancellationToken::new(),
        }
    }
}

/// Fault of one call.
#[derive(Clone, Debug, Default)]
pub(crate) enum CallFault {
    #[default]
    None,
    /// The call with this number is refused before it reaches the zone.
    Refused(usize),
    /// The account's role lacks this command.
    Forbidden(&'static str),
    /// Every machine's host has this state.
    HostsAre(&'static str),
    /// The lists with this name begin with a further row.
    FirstRow(&'static str, serde_json::Value),
    /// The call with this number succeeds, but its reply is lost.
    Lost(usize),
    /// Notifies a test before the call with this number is sent.
    Notify(usize, Arc<Notify>),
    /// Cancels the token before the call with this number is sent.
    Cancel(usize, CancellationToken),
}

/// Transport to the zone. It records every call except job polls.
#[derive(Debug)]
pub(crate) struct RecordingTransport {
    zone: InProcess,
    calls: Mutex<Vec<String>>,
    fault: Mutex<CallFault>,
}

impl RecordingTransport {
    /// Calls so far, in their order, without job polls.
    pub(crate) fn calls(&self) -> Vec<String> {
        self.calls.lock().unwrap().clone()
    }

    pub(crate) fn set_fault(&self, trouble: CallFault) {
        *self.fault.lock().unwrap() = trouble;
    }
}

#[async_trait]
impl Transport for RecordingTransport {
    async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
        let command = request.command.clone();
        if matches!(command.as_str(), "queryAsyncJobResult" | "listAsyncJobs") {
            return self.zone.send(request).await;
        }
        let number = {
            let mut calls = self.calls.lock().unwrap();
            calls.push(command.clone());
            calls.len()
        };
        let trouble = self.fault.lock().unwrap().clone();
        match trouble {
            CallFault::Refused(at) if at == number => return Ok(refusal(&command, 431)),
            CallFault::Forbidden(name) if name == command => return Ok(refusal(&command, 432)),
            CallFault::HostsAre(state) => {
                let reply = self.zone.send(request).await?;
                let field = |value: &str| format!("\"hostcontrolstate\":\"{value}\"");
                let body = String::from_utf8_lossy(&reply.body)
                    .replace(&field("Enabled"), &field(state))
                    .into_bytes();
                return Ok(RawReply { body, ..reply });
            }
            CallFault::FirstRow(list, row) => {
                let reply = self.zone.send(request).await?;
                let start = format!("\"{list}\":[");
                let body = String::from_utf8_lossy(&reply.body).replace(&start, &format!("{start}{row},"));
                return Ok(RawReply { body: body.into_bytes(), ..reply });
            }
            CallFault::Lost(at) if at == number => {
                let _ = self.zone.send(request).await;
                return Err(TransportError::bare(TransportFailure::Broken));
            }
            CallFault::Notify(at, whom) if at == number => whom.notify_one(),
            CallFault::Cancel(at, token) if at == number => token.cancel(),
            _ => {}
        }
        self.zone.send(request).await
    }
}

fn refusal(command: &str, status: u16) -> RawReply {
    let body = format!(
        "{{\"{}response\":{{\"uuidList\":[],\"errorcode\":{status},\"errortext\":\"fake failure\"}}}}",
        command.to_lowercase()
    );
    let content_type = Some("application/json; charset=UTF-8".to_owned());
    RawReply { status, content_type, body: body.into_bytes() }
}

/// Machines that only record what they are asked to do.
#[derive(Clone, Debug, Default)]
pub(crate) struct FakeMachines {
    pub(crate) calls: Arc<Mutex<Vec<String>>>,
    /// Scripts that contain this text fail.
    pub(crate) fail: Option<&'static str>,
    /// The line that each script prints.
    pub(crate) output: Option<&'static str>,
    /// True if no machine can be reached.
    pub(crate) unreachable: bool,
    /// True if simulated machines are refused, as over SSH.
    pub(crate) needs_real_machines: bool,
    /// True if the image keeps the package of [`recipe`]. An image of 0.1.6 keeps nothing.
    pub(crate) keeps_packages: bool,
}

impl FakeMachines {
    pub(crate) fn calls(&self) -> Vec<String> {
        self.calls.lock().unwrap().clone()
    }

    fn record(&self, what: String) {
        self.calls.lock().unwrap().push(what);
    }
}

#[async_trait]
impl MachineAccess for FakeMachines {
    async fn reach(
        &self,
        target: &Target,
        _: &Identity,
        deadline: Instant,
    ) -> Result<Box<dyn Shell>, Failure> {
        self.record(format!("reach {}:{}", target.user, target.port));
        if self.unreachable {
            tokio::time::sleep_until(deadline).await;
            return Err("nobody answers".into());
        }
        Ok(Box::new(self.clone()))
    }

    fn needs_real_machines(&self) -> bool {
        self.needs_real_machines
    }
}

#[async_trait]
impl Shell for FakeMachines {
    async fn upload(&self, _: &Path, _: &str, _: Instant) -> Result<(), Failure> {
        Ok(())
    }

    async fn download(&self, from: &str, to: &Path, _: Instant) -> Result<(), Failure> {
        Ok(std::fs::write(to, if from.ends_with(CHECKSUMS) { checksums() } else { String::new() })?)
    }

    async fn deliver(&self, files: &[File], _: Instant) -> Result<(), Failure> {
        self.record(format!("deliver {}", files.len()));
        Ok(())
    }

    async fn run(
        &self,
        script: &str,
        _: Instant,
        on_line: &mut OnLine<'_>,
    ) -> Result<ScriptOutcome, Failure> {
        on_line(self.output.unwrap_or("working"));
        tokio::time::sleep(Duration::from_secs(2)).await;
        let what = ["MANIFEST_HEAD=", "BUILD_KEY=", "EXPECTED_HOST=", "apt-get -q install", "policy-rc.d"]
            .into_iter()
            .find(|mark| script.contains(mark))
            .unwrap_or("other");
        self.record(what.trim_end_matches('=').to_owned());
        let failed = self.fail.is_some_and(|mark| script.contains(mark));
        let stdout =
            if what == "MANIFEST_HEAD=" { manifest(script, self.keeps_packages) } else { String::new() };
        Ok(ScriptOutcome {
            success: !failed,
            status: format!("exit status {}", i32::from(failed)),
            stdout,
            last_lines: self.output.unwrap_or("fake failure").to_owned(),
        })
    }
}

/// Output of the manifest step, without packages.
fn manifest(script: &str, keeps_packages: bool) -> String {
    let assignment = script.lines().find(|line| line.starts_with("MANIFEST_HEAD=")).unwrap();
    let text = format!(
        "{assignment}\nprintf '%s,\"system\":\"debian-12\",\"programs\":{{\"mesos\":\"mesos 1.11.0\"}},\"packages\":{{}}}}\\n' \"$MANIFEST_HEAD\""
    );
    let output = std::process::Command::new("bash").args(["-c", &text]).output().unwrap();
    let mut manifest: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    if keeps_packages {
        let source = SourceKey::new(SourceKind::Url, &"0".repeat(64)).to_string();
        manifest["kept"] =
            serde_json::json!([{ "name": "mesos.deb", "sha256": checksums()[..64], "source": source }]);
        manifest["kept_checksums"] = hex::encode(Sha256::digest(checksums())).into();
    }
    manifest.to_string()
}

/// Returns the list of checksums of a fake image, which keeps one empty file.
fn checksums() -> String {
    format!("{}  mesos.deb\n", hex::encode(Sha256::digest("")))
}

/// Records all events.
#[derive(Debug, Default)]
pub(crate) struct RecordedEvents(pub(super) Mutex<Vec<Event>>);

impl RecordedEvents {
    /// Returns the messages of the warnings, in their order.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let events = self.0.lock().unwrap();
        let warnings = events.iter().filter_map(|event| match event {
            Event::Warning { message } => Some(message.clone()),
            _ => None,
        });
        warnings.collect()
    }
}

impl Listener for RecordedEvents {
    fn on_event(&self, event: Event) {
        self.0.lock().unwrap().push(event);
    }
}

/// A specification for the simulated zone.
pub(crate) fn spec() -> Spec {
    let text = "cloud.zone = 'devcloud'\naccess = { allow = ['198.18.0.1/32'], private_key = '/nowhere' }";
    Spec::parse(text, "mesostack.toml", Path::new("/")).unwrap().0
}

/// A small recipe that needs no local file.
pub(crate) async fn recipe() -> Recipe {
    let sources =
        vec![PackageSource::Url { url: "http://packages.invalid/mesos.deb".into(), sha256: "0".repeat(64) }];
    let material = ResolvedPackages::load(&Packages::Debs(sources), None).await.unwrap();
    Recipe::new(&material, &[])
}

/// Options with a short time limit.
pub(crate) fn options() -> Options {
    Options {
        lifetime: Duration::from_secs(600),
        on_error: OnError::Cleanup,
        key_directory: PathBuf::from("/nonexistent"),
        ..Options::new("tester@here")
    }
}
