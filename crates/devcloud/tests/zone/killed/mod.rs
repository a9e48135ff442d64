//! Crash tests: the zone's process is killed with `kill -9` at random times under load, and restarted. All acknowledged
//! changes have to exist, every job has to have an end, and no resource may be incomplete. `DEVCLOUD_KILLS=500` sets
//! the number of kills, `DEVCLOUD_MACHINE_KILLS=20` that with real machines.

#[cfg(target_os = "linux")]
pub(crate) mod hosted;
mod ledger;
pub(crate) mod load;

use std::net::Ipv4Addr;
use std::ops::Range;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use devcloud::faults::FaultsFile;
use devcloud::host::{self, Options, ZoneDirectories};
use tokio_util::sync::CancellationToken;

use self::ledger::Ledger;
use self::load::{Keys, LoadClient};
use crate::consistency::Seen;

/// Number of kills after which the test starts with a new zone. This keeps the records at a realistic size.
const KILLS_OF_ONE_ZONE: u32 = 25;
const DEADLINE: Duration = Duration::from_secs(60);

const DIRECTORY: &str = "DEVCLOUD_KILLED_DIRECTORY";
const PORT: &str = "DEVCLOUD_KILLED_PORT";
const NAME: &str = "DEVCLOUD_KILLED_NAME";

/// Latencies that are long enough for a kill during an operation.
const LATENCIES: &str = r#"
[latency]
router = { from = "1ms", to = "60ms" }
rule = { from = "0ms", to = "20ms" }
start = { from = "0ms", to = "40ms" }
stop = { from = "0ms", to = "40ms" }
volume = { from = "0ms", to = "10ms" }
[limits]
machines = -1
public_addresses = -1
volumes = -1
networks = -1
processors = -1
memory_mib = -1
primary_storage_gib = -1
"#;

/// Kind of zone for a crash test, with its parameters.
pub(crate) struct Victim {
    pub(crate) name: &'static str,
    pub(crate) public_range: &'static str,
    pub(crate) simulator: bool,
    pub(crate) faults: &'static str,
    /// Number of concurrent clients.
    pub(crate) hands: u64,
    /// Maximum number of resources of a client.
    pub(crate) bounds: Bounds,
    /// Time from the first response to the kill, in milliseconds.
    pub(crate) at_work: Range<u64>,
    /// Time from the start of the process to the kill, for kills while the zone opens.
    pub(crate) opening: Range<u64>,
}

/// Maximum number of resources of a client.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    networks: usize,
    machines: usize,
}

const SIMULATED: Victim = Victim {
    name: "killed",
    public_range: "10.64.0.0/21",
    simulator: true,
    faults: LATENCIES,
    hands: 6,
    bounds: Bounds { networks: usize::MAX, machines: usize::MAX },
    at_work: 5..500,
    opening: 0..150,
};

impl Victim {
    pub(crate) fn places(&self, directory: &Path) -> ZoneDirectories {
        let cache = match self.simulator {
            true => directory.join("cache"),
            // These tests do not build a base template.
            false => "/var/cache/mesostack".into(),
        };
        ZoneDirectories { state: directory.to_owned(), cache }
    }

    fn options(&self, port: u16) -> Options {
        Options {
            host_ports: Vec::new(),
            name: self.name.parse().expect("a name"),
            port,
            public_range: self.public_range.parse().expect("a range"),
            simulator: self.simulator,
            faults: Some(FaultsFile::parse(self.faults).expect("a file of faults")),
        }
    }
}

/// The process that the tests kill. It serves a zone like `mesostack zone serve`, until it is killed or its parent
/// process ends.
#[test]
#[ignore = "other tests start and kill this process"]
fn serves_until_it_is_killed() {
    let (Some(directory), Ok(port)) = (std::env::var_os(DIRECTORY), std::env::var(PORT)) else { return };
    #[cfg(target_os = "linux")]
    let victims = [SIMULATED, hosted::WITH_MACHINES, crate::guests::RAISED];
    #[cfg(not(target_os = "linux"))]
    let victims = [SIMULATED];
    let name = std::env::var(NAME).expect("a name");
    let victim = victims.into_iter().find(|victim| victim.name == name).expect("a zone of this name");
    let shutdown = CancellationToken::new();
    let parent = shutdown.clone();
    std::thread::spawn(move || {
        let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
        parent.cancel();
    });
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
    let (places, options) =
        (victim.places(Path::new(&directory)), victim.options(port.parse().expect("a port")));
    let served = host::serve(&places, &options, host::Variant::default(), shutdown);
    runtime.expect("a runtime").block_on(served).expect("served");
}

/// A process that serves the zone. Dropping the value kills it.
pub(crate) struct Served(Child);

impl Served {
    pub(crate) fn start(victim: &Victim, directory: &Path, port: u16) -> Self {
        let log = std::fs::File::create(directory.join("log")).expect("a log");
        let mut command = Command::new(std::env::current_exe().expect("this program"));
        command.env(NAME, victim.name);
        let child = command
            .args(["--exact", "killed::serves_until_it_is_killed", "--ignored", "--nocapture"])
            .env(DIRECTORY, directory)
            .env(PORT, port.to_string())
            .stdin(Stdio::piped())
            .stdout(log.try_clone().expect("a log"))
            .stderr(log)
            .spawn();
        Self(child.expect("this program runs"))
    }

    /// Waits until the zone answers, and returns the keys of its accounts.
    pub(crate) async fn keys(&mut self, victim: &Victim, directory: &Path) -> Keys {
        let began = tokio::time::Instant::now();
        let name = victim.name.parse().expect("a name");
        loop {
            let keys = |account| host::credentials(&victim.places(directory), &name, account);
            if let (Ok(user), Ok(admin)) = (keys("mesostack"), keys("admin")) {
                return Keys { user, admin };
            }
            let log = || std::fs::read_to_string(directory.join("log")).unwrap_or_default();
            assert!(began.elapsed() < DEADLINE, "the zone does not start: {}", log());
            let ended = self.0.try_wait().expect("a child");
            assert!(ended.is_none(), "the zone did not start: {ended:?}: {}", log());
            tokio::time::sleep(Duration::from_millis(3)).await;
        }
    }

    pub(crate) fn kill(&mut self) {
        self.0.kill().expect("killed");
        self.0.wait().expect("gone");
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Returns a port outside the ephemeral range, so that it stays free between a kill and the next start.
pub(crate) fn a_port() -> u16 {
    let free = |port: &u16| std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok();
    let ports = std::iter::repeat_with(|| rand::random_range(11_000..32_000));
    ports.take(1_000).find(free).expect("a free port")
}

/// Number of kills, number of kills while the zone opened, and the results of the comparisons.
#[derive(Debug, Default)]
struct KillCounts {
    times: u32,
    while_opening: u32,
    checked: ledger::Checked,
}

impl std::fmt::Display for KillCounts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { times, while_opening, checked } = self;
        write!(f, "killed {times} times ({while_opening} while opening): {checked}")
    }
}

/// The zone after its last kill and restart.
struct SurvivingZone {
    served: Served,
    port: u16,
    keys: Keys,
}

/// Kills a zone several times while its clients work. After each restart `look` makes additional checks against the
/// listed resources. Returns the running zone at the end.
async fn kill_again_and_again(
    victim: &Victim,
    directory: &Path,
    times: u32,
    look: impl Fn(&Seen) -> Vec<String>,
) -> (KillCounts, SurvivingZone) {
    let (port, ledger) = (a_port(), Arc::new(Mutex::new(Ledger::default())));
    let mut killed = KillCounts::default();
    let mut round = 0;
    while killed.times < times {
        round += 1;
        let mut served = Served::start(victim, directory, port);
        if rand::random_bool(0.1) {
            tokio::time::sleep(Duration::from_millis(rand::random_range(victim.opening.clone()))).await;
            served.kill();
            (killed.times, killed.while_opening) = (killed.times + 1, killed.while_opening + 1);
            continue;
        }
        let keys = served.keys(victim, directory).await;
        assert_eq!(
            unfinished(victim, directory),
            Vec::<String>::new(),
            "temporary files are removed at start"
        );
        killed.checked += load::check_after_restart(port, &keys, &ledger, &look).await;
        let hands: Vec<_> = (0..victim.hands)
            .map(|hand| {
                let hand =
                    LoadClient::new(port, keys.user.clone(), ledger.clone(), hand, round, victim.bounds);
                tokio::spawn(hand.work())
            })
            .collect();
        tokio::time::sleep(Duration::from_millis(rand::random_range(victim.at_work.clone()))).await;
        served.kill();
        killed.times += 1;
        for hand in hands {
            hand.await.expect("a hand");
        }
    }
    let mut served = Served::start(victim, directory, port);
    let keys = served.keys(victim, directory).await;
    killed.checked += load::check_after_restart(port, &keys, &ledger, &look).await;
    (killed, SurvivingZone { served, port, keys })
}

/// Temporary files left in the zone's directory.
fn unfinished(victim: &Victim, directory: &Path) -> Vec<String> {
    let zone = victim.places(directory).state.join("zones").join(victim.name);
    let names = std::fs::read_dir(zone).expect("the zone's directory");
    let names = names.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    names.filter(|name| name.starts_with(".tmp") || name.contains(".new")).collect()
}

fn configured_count(variable: &str, otherwise: u32) -> u32 {
    std::env::var(variable).ok().and_then(|text| text.parse().ok()).unwrap_or(otherwise)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_zone_recovers_every_acknowledged_change() {
    let kills = configured_count("DEVCLOUD_KILLS", 4);
    let mut all = KillCounts::default();
    // More kills follow if no call was answered before any of them.
    while all.times < kills || (all.checked.jobs == 0 && all.times < kills + KILLS_OF_ONE_ZONE) {
        let directory = tempfile::tempdir().expect("a directory");
        let times = kills.saturating_sub(all.times).clamp(1, KILLS_OF_ONE_ZONE);
        let (killed, _) = kill_again_and_again(&SIMULATED, directory.path(), times, |_| Vec::new()).await;
        all.times += killed.times;
        all.while_opening += killed.while_opening;
        all.checked += killed.checked;
    }
    println!("{all}");
    assert!(
        all.checked.things > 0 && all.checked.jobs > 0,
        "nothing was acknowledged before the kills: {all}"
    );
}
