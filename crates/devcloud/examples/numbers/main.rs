//! Measurements of a simulated zone over its socket: speed and memory. `make bench` runs them. The load generator uses
//! the same processors as the zone. Other load on the host lowers the measured rates, but not the processor times.
//! `numbers machines`, run as root, measures a zone with real machines.
#![expect(clippy::print_stdout, reason = "the program prints its measurements")]

#[path = "../../tests/zone/line.rs"]
mod line;
mod machines;

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use cloudstack::signature::{Encoding, form, signature};
use devcloud::faults::FaultsFile;
use devcloud::host::{self, Credentials, Options, ZoneDirectories};
use secrecy::ExposeSecret;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::line::Line;

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// The values of one run, each after its name and unit.
type Figures = Vec<(&'static str, f64)>;

/// Connections of the load generator.
const CONNECTIONS: usize = 16;
/// Machines in the large zone, and in each of its networks.
const MACHINES: usize = 10_000;
const MACHINES_OF_A_NETWORK: usize = 100;
/// Duration of the measurement that lists single machines.
const LISTING_DURATION: Duration = Duration::from_secs(5);
/// Repetitions of each measurement.
const RUNS: usize = 5;

const NO_LATENCIES: &str = r#"
[latency]
router = "0s"
rule = "0s"
router_down = "0s"
start = "0s"
stop = "0s"
volume = "0s"
[limits]
machines = -1
public_addresses = -1
volumes = -1
networks = -1
processors = -1
memory_mib = -1
primary_storage_gib = -1
"#;

fn places(directory: &Path) -> ZoneDirectories {
    ZoneDirectories { state: directory.join("state"), cache: directory.join("cache") }
}

fn main() -> Outcome {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        ["serve", directory, port, range] => {
            let options = Options {
                host_ports: Vec::new(),
                name: "numbers".parse()?,
                port: port.parse()?,
                public_range: range.parse()?,
                simulator: true,
                faults: Some(FaultsFile::parse(NO_LATENCIES).map_err(|problems| format!("{problems:?}"))?),
            };
            let shutdown = CancellationToken::new();
            Ok(runtime.block_on(host::serve(
                &places(Path::new(directory)),
                &options,
                host::Variant::default(),
                shutdown,
            ))?)
        }
        ["machines"] => runtime.block_on(print_medians(machines::measure)),
        ["machines", "serve", port] => runtime.block_on(machines::serve(port.parse()?)),
        _ => runtime.block_on(print_medians(measure)),
    }
}

/// Repeats a measurement, and prints the median and the range of each figure.
async fn print_medians(measure: impl AsyncFn() -> Outcome<Figures>) -> Outcome {
    let mut runs = Vec::new();
    for _ in 0..RUNS {
        runs.push(measure().await?);
    }
    println!("\n| what | median of {RUNS} | range |\n| --- | --- | --- |");
    for (index, (name, _)) in runs[0].iter().enumerate() {
        let mut values: Vec<f64> = runs.iter().map(|figures| figures[index].1).collect();
        values.sort_by(f64::total_cmp);
        println!("| {name} | {:.1} | {:.1} to {:.1} |", values[RUNS / 2], values[0], values[RUNS - 1]);
    }
    Ok(())
}

/// Returns a free port of the loopback interface.
fn free_port() -> Outcome<u16> {
    Ok(std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?.port())
}

/// A zone served by a child process. Dropping the value ends the process.
struct Served {
    child: Child,
    directory: PathBuf,
    port: u16,
}

impl Served {
    fn start(directory: &Path, range: &str) -> Outcome<Self> {
        let port = free_port()?;
        let child = Command::new(std::env::current_exe()?)
            .arg("serve")
            .arg(directory)
            .args([&port.to_string(), range])
            .stdin(Stdio::null())
            .spawn()?;
        Ok(Self { child, directory: directory.to_owned(), port })
    }

    /// Waits until the zone answers a call.
    async fn caller(&self) -> Outcome<Caller> {
        let until = Instant::now() + Duration::from_secs(60);
        loop {
            let keys = host::credentials(&places(&self.directory), &"numbers".parse()?, "mesostack");
            if let Ok(keys) = keys
                && let Ok(line) = Line::connect(self.port).await
            {
                let mut caller = Caller { line, keys };
                caller.call("listZones", &[]).await?;
                return Ok(caller);
            }
            if Instant::now() > until {
                return Err("the zone does not start".into());
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Resident memory of the process in MiB.
    fn memory(&self) -> Outcome<f64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id()))?;
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).ok_or("no VmRSS")?;
        Ok(line.trim().trim_end_matches(" kB").parse::<f64>()? / 1024.0)
    }
}

/// Processor time used by a process, in seconds.
fn processor_time(process: u32) -> Outcome<f64> {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat"))?;
    // The process name may contain spaces. After it, user and system time are fields 12 and 13, in hundredths of a
    // second.
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    let ticks: Vec<f64> = fields.skip(11).take(2).filter_map(|ticks| ticks.parse().ok()).collect();
    Ok(ticks.iter().sum::<f64>() / 100.0)
}

/// Processor time used by the zone and by the load generator.
struct ProcessorTime {
    zone: (u32, f64),
    generator: (u32, f64),
}

impl ProcessorTime {
    fn begin(served: &Served) -> Outcome<Self> {
        let of =
            |process| Ok::<_, Box<dyn std::error::Error + Send + Sync>>((process, processor_time(process)?));
        Ok(Self { zone: of(served.child.id())?, generator: of(std::process::id())? })
    }

    /// Returns the microseconds for each item, of the zone and of the load generator.
    fn per_item(&self, count: f64) -> Outcome<(f64, f64)> {
        let micros = |(process, before): (u32, f64)| -> Outcome<f64> {
            Ok((processor_time(process)? - before) / count * 1e6)
        };
        Ok((micros(self.zone)?, micros(self.generator)?))
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

struct Caller {
    line: Line,
    keys: Credentials,
}

impl Caller {
    fn signed(&self, command: &str, parameters: &[(&str, &str)]) -> String {
        let key = self.keys.api_key.expose_secret();
        let mut pairs = vec![("command", command), ("response", "json"), ("apiKey", key)];
        pairs.extend_from_slice(parameters);
        let signed = signature(&pairs, self.keys.secret_key.expose_secret(), Encoding::Java);
        pairs.push(("signature", &signed));
        form(&pairs)
    }

    async fn call(&mut self, command: &str, parameters: &[(&str, &str)]) -> Outcome<Value> {
        let (status, body) = self.line.post(&self.signed(command, parameters)).await?;
        let answer: Value = serde_json::from_slice(&body)?;
        if status != 200 {
            return Err(format!("{command}: {answer}").into());
        }
        let inside = answer.as_object().and_then(|whole| whole.values().next()).cloned();
        Ok(inside.unwrap_or_default())
    }

    async fn id(&mut self, list: &str, object: &str, filter: (&str, &str)) -> Outcome<String> {
        let found = self.call(list, &[filter]).await?;
        Ok(found[object][0]["id"].as_str().ok_or("nothing found")?.to_owned())
    }

    /// Polls a job at this interval until it ends, and returns its result.
    async fn end(&mut self, job: &str, often: Duration) -> Outcome<Value> {
        loop {
            let answer = self.call("queryAsyncJobResult", &[("jobid", job)]).await?;
            if answer["jobstatus"] == json!(1) {
                return Ok(answer["jobresult"].clone());
            }
            if answer["jobstatus"] == json!(2) {
                return Err(format!("a job failed: {answer}").into());
            }
            tokio::time::sleep(often).await;
        }
    }

    /// Opens another connection for the same account.
    async fn second_connection(&self, port: u16) -> Outcome<Self> {
        Ok(Self { line: Line::connect(port).await?, keys: self.keys.clone() })
    }
}

async fn measure() -> Outcome<Figures> {
    let directory = tempfile::tempdir()?;
    let began = Instant::now();
    let served = Served::start(directory.path(), "198.18.0.0/24")?;
    served.caller().await?;
    let first_call = began.elapsed();
    tokio::time::sleep(Duration::from_millis(500)).await;
    let idle_memory = served.memory()?;
    drop(served);

    let directory = tempfile::tempdir()?;
    let served = Served::start(directory.path(), "10.64.0.0/22")?;
    let mut caller = served.caller().await?;
    let effort = ProcessorTime::begin(&served)?;
    let (machines, took) = deploy(&served, &mut caller).await?;
    let (job_in_zone, job_in_generator) = effort.per_item(MACHINES as f64)?;
    let memory = served.memory()?;
    let effort = ProcessorTime::begin(&served)?;
    let lists = list(&served, &caller, &machines).await? as f64;
    let (list_in_zone, list_in_generator) = effort.per_item(lists)?;
    drop(served);
    let began = Instant::now();
    let served = Served::start(directory.path(), "10.64.0.0/22")?;
    served.caller().await?;
    Ok(vec![
        (
            "first answered call after the start of the process, a new zone, ms",
            first_call.as_secs_f64() * 1e3,
        ),
        ("memory, idle, MiB", idle_memory),
        ("memory, 10,000 machines, MiB", memory),
        ("lists of one machine among 10,000, a second", lists / LISTING_DURATION.as_secs_f64()),
        ("processor time of a list in the zone, µs", list_in_zone),
        ("processor time of a list in the load generator, µs", list_in_generator),
        ("deploy jobs without latencies, durable, a second", MACHINES as f64 / took.as_secs_f64()),
        ("processor time of a job in the zone, µs", job_in_zone),
        ("processor time of a job in the load generator, µs", job_in_generator),
        ("first answered call of that zone after kill -9 and start, s", began.elapsed().as_secs_f64()),
    ])
}

/// Deploys and starts all machines. Returns their ids and the time until the last job ended.
async fn deploy(served: &Served, caller: &mut Caller) -> Outcome<(Vec<String>, Duration)> {
    let zone = caller.id("listZones", "zone", ("listall", "true")).await?;
    let offering = caller.id("listServiceOfferings", "serviceoffering", ("name", "t1.small")).await?;
    let template = caller.id("listTemplates", "template", ("templatefilter", "executable")).await?;
    let isolated = ("name", "DefaultIsolatedNetworkOfferingWithSourceNatService");
    let network_offering = caller.id("listNetworkOfferings", "networkoffering", isolated).await?;
    let mut networks = Vec::new();
    for number in 0..MACHINES / MACHINES_OF_A_NETWORK {
        let name = format!("n{number}");
        let parameters =
            [("name", name.as_str()), ("zoneid", &zone), ("networkofferingid", &network_offering)];
        let made = caller.call("createNetwork", &parameters).await?;
        networks.push(made["network"]["id"].as_str().ok_or("no network")?.to_owned());
    }
    let began = Instant::now();
    let mut hands: JoinSet<Outcome<Vec<String>>> = JoinSet::new();
    for hand in 0..CONNECTIONS {
        let mut caller = caller.second_connection(served.port).await?;
        let (zone, offering, template) = (zone.clone(), offering.clone(), template.clone());
        let networks = networks.clone();
        hands.spawn(async move {
            let (mut made, mut jobs) = (Vec::new(), Vec::new());
            for number in (hand..MACHINES).step_by(CONNECTIONS) {
                let name = format!("m{number}");
                let parameters = [
                    ("name", name.as_str()),
                    ("zoneid", &zone),
                    ("serviceofferingid", &offering),
                    ("templateid", &template),
                    ("networkids", &networks[number % networks.len()]),
                ];
                let reply = caller.call("deployVirtualMachine", &parameters).await?;
                made.push(reply["id"].as_str().ok_or("no machine")?.to_owned());
                jobs.push(reply["jobid"].as_str().ok_or("no job")?.to_owned());
            }
            for job in jobs {
                caller.end(&job, Duration::from_millis(2)).await?;
            }
            Ok(made)
        });
    }
    let mut machines = Vec::new();
    while let Some(made) = hands.join_next().await {
        machines.extend(made??);
    }
    Ok((machines, began.elapsed()))
}

/// Lists single machines over all connections, and returns the number of responses received in time.
async fn list(served: &Served, caller: &Caller, machines: &[String]) -> Outcome<u64> {
    let until = Instant::now() + LISTING_DURATION;
    let mut hands: JoinSet<Outcome<u64>> = JoinSet::new();
    for hand in 0..CONNECTIONS {
        let mut caller = caller.second_connection(served.port).await?;
        let asked: Vec<String> = machines.iter().skip(hand).step_by(CONNECTIONS).cloned().collect();
        hands.spawn(async move {
            let mut count = 0;
            for machine in asked.iter().cycle() {
                if Instant::now() >= until {
                    break;
                }
                let text = caller.signed("listVirtualMachines", &[("id", machine)]);
                let (status, body) = caller.line.post(&text).await?;
                if status != 200 || !String::from_utf8_lossy(&body).contains(machine.as_str()) {
                    return Err("a wrong answer".into());
                }
                count += 1;
            }
            Ok(count)
        });
    }
    let mut all = 0;
    while let Some(count) = hands.join_next().await {
        all += count??;
    }
    Ok(all)
}
