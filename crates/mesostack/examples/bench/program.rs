//! Memory and processor time of `mesostack apply`, with a simulated zone in another process.
//!
//! The apply creates the infrastructure only, because simulated virtual machines do not answer over SSH.

use std::{
    fs,
    io::{BufRead, BufReader},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::Arc,
    thread::sleep,
    time::{Duration, Instant},
};

use devcloud::{
    MemoryRecords, Records, Zone, ZoneConfig, serve,
    simulator::{Capacity, Latencies, Simulator},
};
use secrecy::ExposeSecret;
use tokio_util::sync::CancellationToken;

use crate::{
    Outcome,
    process::{Status, process_time},
    rehearsal::file,
    table::{head, row},
};

/// The argument that makes this program serve the zone.
pub(crate) const ZONE: &str = "zone";
/// The time between two measurements of the program.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(10);
/// Repetitions of each apply.
const RUNS: usize = 3;

/// The resources that one apply has used.
struct Usage {
    memory_mb: u64,
    processor_time: Duration,
    time: Duration,
    zone_memory_mb: u64,
}

/// Serves a zone until standard input ends. Prints its URL and keys.
pub(crate) fn serve_zone() -> Outcome {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    runtime.block_on(async {
        let config =
            ZoneConfig { shortest_guest_prefix: 16, limits: devcloud::Limits::NONE, ..ZoneConfig::default() };
        let simulator = Arc::new(Simulator::new(Latencies::default(), Capacity::default()));
        let zone = Zone::open(config, simulator, Records::memory(MemoryRecords::default())).await?;
        let keys = zone.credentials("mesostack").ok_or("the zone has no account mesostack")?;
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        println!(
            "http://{}/client/api {} {}",
            listener.local_addr()?,
            keys.api_key,
            keys.secret_key.expose_secret()
        );
        let end = CancellationToken::new();
        let ended = end.clone();
        std::thread::spawn(move || {
            let _ = std::io::stdin().lines().count();
            ended.cancel();
        });
        serve(zone, listener, end).await?;
        Ok(())
    })
}

/// Prints the table.
pub(crate) fn run() -> Outcome {
    head(&format!("The program itself, with the zone in another process; medians of {RUNS}"), "the zone");
    print_medians(3, 50, "")?;
    print_medians(3, 10_000, "agents = 'bastion'")
}

fn print_medians(masters: u16, agents: u16, access: &str) -> Outcome {
    let runs = (0..RUNS).map(|_| apply(masters, agents, access)).collect::<Outcome<Vec<_>>>()?;
    row(
        format!("apply {masters} + {agents}"),
        format!(
            "at most {} MB, and {:.2} s of processor time in {:.1} s",
            median(&runs, |run| run.memory_mb),
            median(&runs, |run| run.processor_time).as_secs_f64(),
            median(&runs, |run| run.time).as_secs_f64()
        ),
        format!("{} MB", median(&runs, |run| run.zone_memory_mb)),
    );
    Ok(())
}

fn median<T: Copy + Ord>(runs: &[Usage], value: fn(&Usage) -> T) -> T {
    let mut values: Vec<T> = runs.iter().map(value).collect();
    values.sort();
    values[values.len() / 2]
}

fn apply(masters: u16, agents: u16, access: &str) -> Outcome<Usage> {
    let zone = ServedZone::start()?;
    let folder = tempfile::tempdir()?;
    let path = folder.path().join("mesostack.toml");
    let access = format!("private_key = '{}'\n{access}", folder.path().join("key").display());
    fs::write(&path, file(masters, agents, &access, "range = '10.0.0.0/16'"))?;
    let mut program = Command::new(program()?)
        .arg("--file")
        .arg(&path)
        .args(["--quiet", "apply", "--yes", "--only", "infrastructure"])
        .env("HOME", folder.path())
        .env("XDG_STATE_HOME", folder.path())
        .env("XDG_CACHE_HOME", folder.path())
        .env("CLOUDSTACK_API_URL", &zone.url)
        .env("CLOUDSTACK_API_KEY", &zone.api_key)
        .env("CLOUDSTACK_SECRET_KEY", &zone.secret_key)
        .spawn()?;
    let started = Instant::now();
    let mut most = Status::default();
    let mut spent = Duration::ZERO;
    let ended = loop {
        if let Some(ended) = program.try_wait()? {
            break ended;
        }
        // The program may end between two measurements. Both values only grow until then.
        if let Ok(status) = Status::of(&program.id().to_string()) {
            most = status;
        }
        spent = spent.max(process_time(program.id()).unwrap_or_default());
        sleep(SAMPLE_INTERVAL);
    };
    if !ended.success() {
        return Err(format!("apply {masters} + {agents}: {ended}").into());
    }
    Ok(Usage {
        memory_mb: most.most_mb(),
        processor_time: spent,
        time: started.elapsed(),
        zone_memory_mb: Status::of(&zone.process.id().to_string())?.most_mb(),
    })
}

/// The path of the program `mesostack`, which was built with this one.
pub(crate) fn program() -> Outcome<PathBuf> {
    let own = std::env::current_exe()?;
    let folder = own.parent().and_then(Path::parent).ok_or("this program is in no folder")?;
    let program = folder.join("mesostack");
    if program.exists() { Ok(program) } else { Err(format!("{} is not built", program.display()).into()) }
}

/// A zone in another process, which is killed on drop.
struct ServedZone {
    process: Child,
    url: String,
    api_key: String,
    secret_key: String,
}

impl ServedZone {
    fn start() -> Outcome<Self> {
        let mut process = Command::new(std::env::current_exe()?)
            .arg(ZONE)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut line = String::new();
        let output = process.stdout.take().ok_or("the zone has no output")?;
        BufReader::new(output).read_line(&mut line)?;
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            [url, api_key, secret_key] => Ok(Self {
                process,
                url: url.to_owned(),
                api_key: api_key.to_owned(),
                secret_key: secret_key.to_owned(),
            }),
            _ => Err("the zone did not come up".into()),
        }
    }
}

impl Drop for ServedZone {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
