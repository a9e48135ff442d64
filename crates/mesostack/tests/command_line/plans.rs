//! Plans for a simulated zone: exit codes, saved plans, graphs.

use std::{net::Ipv4Addr, os::unix::fs::PermissionsExt, sync::Arc, time::Duration};

use async_trait::async_trait;
use cloudstack::{Client, Credentials, Effect, resource::ListAffinityGroups};
use devcloud::{
    Limits, MemoryRecords, PublicRange, Records, Zone, ZoneConfig, serve,
    simulator::{Capacity, Latencies, Simulator},
};
use insta::assert_snapshot;
use ipnet::Ipv4Net;
use mesostack_cluster::{
    self as cluster, Context, Desired, Observed, OperatorKey, apply, find_or_make_key, plan,
};
use mesostack_config::{Node, Spec};
use mesostack_messages::events::NullListener;
use mesostack_node::{
    self as node, Configuration, DrainOutcome, DrainedAgent, Health, NodeEndpoint, Nodes, ReportWait, SetUp,
    Status,
};
use secrecy::{ExposeSecret, SecretString};
use tempfile::TempDir;
use tokio::{net::TcpListener, runtime::Runtime, time::Instant};
use tokio_util::sync::CancellationToken;

use super::{mesostack, run};

/// Nodes that report success for every request.
#[derive(Clone, Copy, Debug)]
struct SuccessfulNodes;

#[async_trait]
impl Nodes for SuccessfulNodes {
    async fn admit_operators(&self, _: &NodeEndpoint, _: &[String], _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn set_substitutes(&self, _: &NodeEndpoint, _: &str, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn wait_until_reachable(&self, _: &NodeEndpoint, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn set_up(&self, _: &NodeEndpoint, _: &Configuration, _: Instant) -> Result<SetUp, node::Error> {
        Ok(SetUp::Changed { restarted: Vec::new() })
    }

    async fn check(&self, _: &NodeEndpoint, _: Instant) -> Result<Health, node::Error> {
        Ok(Health::Healthy)
    }

    async fn status(&self, _: &[NodeEndpoint], _: &[Node], _: Instant) -> Status {
        unreachable!("no master is replaced or configured again")
    }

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

    async fn read_secrets(&self, _: &NodeEndpoint, _: Instant) -> Result<Option<SecretString>, node::Error> {
        Ok(None)
    }

    async fn save_secrets(&self, _: &NodeEndpoint, _: &SecretString, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }

    async fn stored_roles(&self, _: &[NodeEndpoint]) -> Result<node::StoredRoles, node::Error> {
        Ok(node::StoredRoles::default())
    }

    async fn protect_election(&self, _: &NodeEndpoint, _: Instant) -> Result<(), node::Error> {
        Ok(())
    }
}

/// A simulated zone with its API on a local port, and a folder with a `mesostack.toml` for it.
pub(super) struct TestZone {
    pub(super) runtime: Runtime,
    pub(super) folder: TempDir,
    pub(super) url: String,
    pub(super) keys: devcloud::Keys,
    pub(super) administrator: devcloud::Keys,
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
    fn without_expunge() -> Self {
        let config =
            ZoneConfig { limits: Limits::CLOUDSTACK, users_may_expunge: false, ..ZoneConfig::default() };
        Self::start(config, 18, Simulator::default())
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
        runtime.spawn(serve(zone, listener, stop.clone()));
        let place = Self { runtime, folder: tempfile::tempdir().unwrap(), url, keys, administrator, stop };
        place.write(1, 1);
        place
    }

    pub(super) fn path(&self, name: &str) -> std::path::PathBuf {
        self.folder.path().join(name)
    }

    /// Returns the address of the API without its path.
    pub(super) fn origin(&self) -> &str {
        self.url.trim_end_matches("/client/api")
    }

    fn write(&self, masters: u16, agents: u16) {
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
        let text = std::fs::read_to_string(self.path("mesostack.toml")).unwrap();
        let (spec, _) = Spec::parse(&text, "mesostack.toml", self.folder.path()).unwrap();
        let key = OperatorKey::of(&find_or_make_key(&self.path("key")).unwrap());
        let client = self.client();
        let desired = Desired::of(&spec, Some(key));
        self.runtime.block_on(async {
            let observed = Observed::read(&client, &desired).await.unwrap();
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
            apply(&plan, &context).await.unwrap();
        });
    }
}

/// Replaces values that differ between runs, and joins wrapped lines.
fn filtered(text: &str, check: impl FnOnce(&str)) {
    let mut whole: Vec<String> = Vec::new();
    for line in text.lines() {
        let broken = line.strip_prefix("  │ ").filter(|rest| !rest.starts_with(' ') && !rest.ends_with(':'));
        match (broken, whole.last_mut()) {
            (Some(rest), Some(last)) => {
                let space = if last.ends_with('-') { "" } else { " " };
                *last = format!("{last}{space}{rest}");
            }
            _ => whole.push(line.to_owned()),
        }
    }
    let mut settings = insta::Settings::clone_current();
    settings.add_filter("[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}", "UUID");
    settings.add_filter("([0-9a-f]{2}:){15}[0-9a-f]{2}", "FINGERPRINT");
    settings.add_filter(r"http://127\.0\.0\.1:[0-9]+", "CLOUD");
    settings.bind(|| check(&whole.join("\n")));
}

#[test]
fn plan_has_exit_codes_for_changes_and_obstacles() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (code, output, errors) = place.run(&["plan"]);
    assert_eq!(code, 2, "{errors}");
    assert!(output.contains("+ virtual machine mesos-master-1"), "{output}");
    let (code, ..) = place.run(&["apply", "--only", "infrastructure", "--yes"]);
    assert_eq!(code, 0);
    let (code, output, _) = place.run(&["plan", "--json"]);
    assert_eq!(code, 2, "{output}");
    place.finish();
    let (code, output, errors) = place.run(&["plan"]);
    let expected = format!("plan for zone devcloud of {}:\ncluster mesos: no changes\n", place.origin());
    assert_eq!((code, output), (0, expected), "{errors}");
    place.write(1, 40);
    let (code, output, errors) = place.run(&["plan", "--out", "plan.json"]);
    assert_eq!((code, output.as_str()), (1, ""));
    filtered(&errors, |errors| assert_snapshot!(errors));
    assert!(!place.path("plan.json").exists(), "a plan with obstacles is not saved");
    // `validate` and the JSON output report the same obstacles.
    let (code, _, validated) = place.run(&["validate"]);
    assert_eq!((code, validated), (1, errors));
    let (code, output, _) = place.run(&["plan", "--json"]);
    let document: serde_json::Value = serde_json::from_str(&output).unwrap();
    assert_eq!((code, document["obstacles"].as_array().map(Vec::len)), (1, Some(4)), "{output}");
}

#[test]
fn apply_fails_while_differences_remain() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    place.run(&["apply", "--only", "infrastructure", "--yes"]);
    place.finish();
    let text = std::fs::read_to_string(place.path("mesostack.toml")).unwrap();
    std::fs::write(place.path("mesostack.toml"), text + "first_agent = 150\n").unwrap();
    // The master gets the addresses of future agents.
    place.finish();
    let difference = "~ virtual machine mesos-agent-1: 172.16.0.100 instead of 172.16.0.150: not changed";
    let (code, output, errors) = place.run(&["plan"]);
    assert_eq!(code, 2, "{errors}");
    assert!(
        output.contains(difference) && output.contains("differs from the file, 1 not corrected by apply"),
        "{output}"
    );
    let (code, _, errors) = place.run(&["apply", "--yes"]);
    assert_eq!(code, 1, "{errors}");
    assert!(errors.contains(difference), "{errors}");
    let (code, output, _) = place.run(&["apply", "--yes", "--json"]);
    let result = output.lines().last().expect("a result");
    let result: serde_json::Value = serde_json::from_str(result).unwrap();
    assert_eq!((code, &result["changed"]), (1, &false.into()), "{output}");
    assert_eq!(result["remains"].as_array().map(Vec::len), Some(1), "{output}");
    let (code, _, errors) = place.run(&["validate"]);
    assert_eq!(code, 0, "{errors}");
    assert!(errors.contains(difference), "{errors}");
}

#[test]
fn a_saved_plan_can_be_applied_once() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (code, _, errors) = place.run(&["plan", "--out", "plan.json"]);
    assert_eq!(code, 2);
    assert!(errors.contains("saved: `mesostack apply plan.json`"), "{errors}");
    let text = std::fs::read_to_string(place.path("plan.json")).unwrap();
    for secret in [&place.keys.api_key, place.keys.secret_key.expose_secret(), "PRIVATE KEY"] {
        assert!(!text.contains(secret), "a secret in a saved plan");
    }
    let mode = std::fs::metadata(place.path("plan.json")).unwrap().permissions().mode();
    assert_ne!(mode & 0o044, 0, "others may read it: {mode:o}");
    // As PowerShell passes it on.
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let windows = windows.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
    std::fs::write(place.path("plan.json"), windows).unwrap();

    let (code, _, errors) = place.run(&["apply", "plan.json", "--only", "infrastructure"]);
    assert_eq!(code, 0, "{errors}");
    let (code, output, errors) = place.run(&["apply", "plan.json"]);
    assert_eq!((code, output.as_str()), (1, ""));
    filtered(&errors, |errors| assert_snapshot!(errors));
}

#[test]
fn a_saved_plan_is_refused_after_a_change_of_the_file() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    place.run(&["plan", "--out", "plan.json"]);
    place.write(1, 2);
    let (code, output, errors) = place.run(&["apply", "plan.json"]);
    assert_eq!((code, output.as_str()), (1, ""));
    filtered(&errors, |errors| assert_snapshot!(errors));
    // A new plan can replace an older one, but no other file.
    assert_eq!(place.run(&["plan", "--out", "plan.json"]).0, 2);
    let (code, _, errors) = place.run(&["plan", "--out", "mesostack.toml"]);
    assert_eq!(code, 1);
    assert!(errors.contains("mesostack.toml exists and is not a saved plan"), "{errors}");
    assert!(std::fs::read_to_string(place.path("mesostack.toml")).unwrap().starts_with("[cloud]"));
    let (code, _, errors) = place.run(&["apply", "mesostack.toml"]);
    assert_eq!(code, 1);
    assert!(errors.contains("this is not a saved plan"), "{errors}");
    assert_eq!(place.run(&["apply", "none.json"]).0, 1);
}

#[test]
fn a_replacement_needs_confirmation_and_a_quorum() {
    let place = TestZone::with_machines_elsewhere(18);
    assert_eq!(place.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
    place.finish();
    let (code, output, errors) = place.run(&["replace", "agent-1"]);
    assert_eq!((code, output.as_str()), (1, ""));
    let shown = errors.lines().filter(|line| !line.starts_with("takes about"));
    filtered(&shown.collect::<Vec<_>>().join("\n"), |shown| assert_snapshot!(shown));
    let (code, output, errors) = place.run(&["replace", "master-1", "--yes"]);
    assert_eq!((code, output.as_str()), (1, ""));
    assert!(errors.contains("master-1 is the only master"), "{errors}");
    let (code, _, errors) = place.run(&["replace", "agent-9", "--yes"]);
    assert_eq!(code, 1, "{errors}");
    assert_eq!(place.run(&["plan"]).0, 0, "nothing was done");
}

#[test]
fn a_saved_plan_needs_its_options() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (code, _, errors) = place.run(&["plan", "--prune", "--out", "plan.json"]);
    assert_eq!(code, 2);
    assert!(errors.contains("saved: `mesostack apply plan.json --prune` applies it"), "{errors}");
    let (code, _, errors) = place.run(&["apply", "plan.json", "--only", "infrastructure"]);
    assert_eq!(code, 1);
    assert!(errors.contains("the option --prune"), "{errors}");
    let (code, _, errors) = place.run(&["apply", "plan.json", "--prune", "--only", "infrastructure"]);
    assert_eq!(code, 0, "{errors}");
}

#[test]
fn a_graph_is_the_only_output() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (code, output, _) = place.run(&["plan", "--graph", "dot"]);
    assert_eq!(code, 2);
    assert!(output.starts_with("digraph plan {\n") && output.ends_with("}\n"), "{output}");
    let (code, output, _) = place.run(&["plan", "--graph", "svg"]);
    assert_eq!(code, 2);
    assert!(output.starts_with("<svg ") && output.ends_with("</svg>\n"), "{output}");
    assert_eq!(place.run(&["plan", "--graph", "png"]).0, 64);
    assert_eq!(place.run(&["plan", "--graph", "dot", "--json"]).0, 64);
}

#[test]
fn calls_per_second_are_limited() {
    let place = TestZone::with(Limits::NONE);
    let file = std::fs::read_to_string(place.path("mesostack.toml")).unwrap();
    let few = file.replace("[cloud]\n", "[cloud]\ncalls_per_second = 3\n");
    std::fs::write(place.path("mesostack.toml"), few).unwrap();
    let began = std::time::Instant::now();
    assert_eq!(place.run(&["plan"]).0, 2);
    // A plan needs at least seven calls, with a third of a second between them.
    assert!(began.elapsed() >= Duration::from_secs(2), "{:?}", began.elapsed());
}

#[test]
fn unknown_api_keys_are_reported() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let mut command = mesostack(place.folder.path());
    command.env("CLOUDSTACK_API_KEY", "nobody").env("CLOUDSTACK_SECRET_KEY", "nothing");
    let (code, output, errors) = run(command.arg("plan"));
    assert_eq!((code, output.as_str()), (1, ""));
    assert!(errors.contains("does not accept the API keys"), "{errors}");
}

#[test]
fn a_misspelt_zone_is_refused_before_anything_is_made_or_removed() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    assert_eq!(place.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
    let groups = || {
        let groups = place.runtime.block_on(async { place.client().list(&ListAffinityGroups::new()).await });
        groups.unwrap().into_iter().map(|group| group.id).collect::<Vec<_>>()
    };
    let before = groups();
    let file = std::fs::read_to_string(place.path("mesostack.toml")).unwrap();
    std::fs::write(place.path("mesostack.toml"), file.replace("\"devcloud\"", "\"devclod\"")).unwrap();
    for command in ["apply", "destroy"] {
        let (code, _, errors) = place.run(&[command, "--yes"]);
        assert_eq!(code, 1, "{errors}");
        assert!(errors.contains("there is no zone called devclod"), "{errors}");
    }
    assert_eq!(groups(), before);
}

#[test]
fn a_key_pair_in_use_is_deleted_with_a_warning() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    assert_eq!(place.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
    let (code, _, errors) = place.run(&["keypair", "delete", "mesostack"]);
    assert!(code == 1 && errors.contains("confirmation needed"), "{errors}");
    let (code, _, errors) = place.run(&["keypair", "delete", "mesostack", "--yes"]);
    assert_eq!(code, 0, "{errors}");
    assert!(errors.contains("and 1 more were created with key pair mesostack"), "{errors}");
}

#[test]
fn a_first_plan_adds_up_what_the_machines_take() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (_, output, errors) = place.run(&["plan"]);
    assert!(output.contains("  2 new virtual machines: 4 processors, 2 GiB of memory"), "{output}{errors}");
}

#[test]
fn a_cluster_is_listed_and_exported_for_other_tools() {
    let place = TestZone::with(Limits::CLOUDSTACK);
    let (code, output, errors) = place.run(&["list"]);
    assert_eq!((code, output.as_str()), (0, "no cluster yet; `mesostack apply` creates one\n"), "{errors}");
    let (code, _, errors) = place.run(&["apply", "--only", "infrastructure", "--yes"]);
    assert_eq!(code, 0, "{errors}");
    let (_, output, errors) = place.run(&["list", "--json"]);
    let clusters: serde_json::Value = serde_json::from_str(&output).expect(&errors);
    assert_eq!((&clusters[0]["name"], &clusters[0]["running"]), (&"mesos".into(), &2.into()), "{clusters}");
    let (_, output, errors) = place.run(&["export", "ssh-config"]);
    assert!(output.contains("\nHost mesos-agent-1 agent-1\n  HostName "), "{output}{errors}");
    assert!(output.contains("KnownHostsCommand /bin/echo mesos-master-1 ssh-ed25519 "), "{output}");
}

#[test]
fn the_plan_of_destroy_and_the_list_show_a_network_that_has_to_stay() {
    let removed = "  - network subnet01, with its rules and public address\n";
    let stays =
        "  ~ network subnet01: stays under the name subnet01-destroyed, since this account may not expunge";
    let (usual, stock) = (TestZone::with(Limits::CLOUDSTACK), TestZone::without_expunge());
    for (place, line, other) in [(&usual, removed, stays), (&stock, stays, removed)] {
        assert_eq!(place.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
        let (code, _, errors) = place.run(&["destroy", "--yes"]);
        assert!(code == 0 && errors.contains(line) && !errors.contains(other), "{errors}");
        assert!(errors.contains(&format!("plan for zone devcloud of {}:\n", place.origin())), "{errors}");
    }
    assert_eq!(usual.run(&["list"]).1, "no cluster yet; `mesostack apply` creates one\n");
    let (_, output, errors) = stock.run(&["list"]);
    assert!(output.contains("devcloud  subnet01-destroyed  127.18.0.10"), "{output}{errors}");
    let (_, output, errors) = stock.run(&["destroy", "--dry-run"]);
    assert!(output.contains("stays if the cloud has not yet expunged"), "{output}{errors}");
}
