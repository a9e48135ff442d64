//! Measurements of a zone with real machines, with the base template already built: start of the zone, deployment until
//! SSH answers, and removal of the zone. SSH counts as ready when its server sends its greeting through a port
//! forwarding rule. The rule is created when the deployment job has finished.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use devcloud::host::{self, Options, ZoneDirectories};
use serde_json::Value;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::line::Line;
use super::{Caller, Figures, Outcome, free_port};

/// Number of concurrent deployments after the first one.
const CONCURRENT_DEPLOYMENTS: usize = 10;
/// Longest wait for one deployment.
const TIMEOUT: Duration = Duration::from_secs(180);
/// Longest wait for the base template.
const BUILD_TIMEOUT: Duration = Duration::from_secs(1800);
const DIRECTORY: &str = "/var/tmp/mesostack-numbers";

/// Ids that a deployment needs.
#[derive(Clone)]
struct DeploymentIds {
    zone: String,
    offering: String,
    template: String,
    network: String,
}

fn places() -> ZoneDirectories {
    ZoneDirectories { state: PathBuf::from(DIRECTORY), cache: PathBuf::from("/var/cache/mesostack") }
}

/// Serves the zone in its own process.
pub(super) async fn serve(port: u16) -> Outcome {
    let options = Options {
        host_ports: Vec::new(),
        name: "numbers".parse()?,
        port,
        public_range: "198.19.18.0/24".parse()?,
        simulator: false,
        faults: None,
    };
    Ok(host::serve(&places(), &options, host::Variant::default(), CancellationToken::new()).await?)
}

pub(super) async fn measure() -> Outcome<Figures> {
    std::fs::create_dir_all(DIRECTORY)?;
    let port = free_port()?;
    let began = Instant::now();
    let mut served = Command::new(std::env::current_exe()?)
        .args(["machines", "serve", &port.to_string()])
        .stdin(Stdio::null())
        .spawn()?;
    let measured = measure_at(port, began).await;
    let began = Instant::now();
    host::down(&places(), &"numbers".parse()?).await?;
    let removal = ("zone down, with 11 machines, s", began.elapsed().as_secs_f64());
    // The process has already ended, or never started.
    let _ = served.kill();
    served.wait()?;
    // The removal of the zone deletes the directory, unless it contains files of others.
    match std::fs::remove_dir_all(DIRECTORY) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error.into()),
        _ => Ok([measured?, vec![removal]].concat()),
    }
}

async fn measure_at(port: u16, began: Instant) -> Outcome<Figures> {
    let mut caller = loop {
        if began.elapsed() > BUILD_TIMEOUT {
            return Err("the zone does not start".into());
        }
        let keys = host::credentials(&places(), &"numbers".parse()?, "mesostack");
        if let Ok(keys) = keys
            && let Ok(line) = Line::connect(port).await
        {
            break Caller { line, keys };
        }
        sleep(Duration::from_millis(10)).await;
    };
    caller.call("listZones", &[]).await?;
    // The first start takes minutes if the base template has to be built.
    let start = began.elapsed();
    let kit = DeploymentIds::find(&mut caller).await?;
    let began = Instant::now();
    let address = first(&mut caller, &kit).await?;
    let first_machine = began.elapsed();
    let began = Instant::now();
    let mut hands: JoinSet<Outcome> = JoinSet::new();
    for number in 1..=CONCURRENT_DEPLOYMENTS {
        let (mut caller, kit, address) =
            (caller.second_connection(port).await?, kit.clone(), address.clone());
        hands.spawn(async move {
            let machine = kit.deploy(&mut caller, number).await?;
            reach(&mut caller, &address, &machine, number).await
        });
    }
    while let Some(reached) = hands.join_next().await {
        reached??;
    }
    Ok(vec![
        ("zone up, s", start.as_secs_f64()),
        ("from deployVirtualMachine to SSH, router included, s", first_machine.as_secs_f64()),
        ("ten at once, s", began.elapsed().as_secs_f64()),
    ])
}

impl DeploymentIds {
    async fn find(caller: &mut Caller) -> Outcome<Self> {
        let zone = caller.id("listZones", "zone", ("listall", "true")).await?;
        let isolated = ("name", "DefaultIsolatedNetworkOfferingWithSourceNatService");
        let network_offering = caller.id("listNetworkOfferings", "networkoffering", isolated).await?;
        let parameters = [("name", "n"), ("zoneid", &zone), ("networkofferingid", &network_offering)];
        let made = caller.call("createNetwork", &parameters).await?;
        Ok(Self {
            offering: caller.id("listServiceOfferings", "serviceoffering", ("name", "t1.small")).await?,
            template: caller.id("listTemplates", "template", ("templatefilter", "executable")).await?,
            network: text(&made["network"]["id"])?,
            zone,
        })
    }

    /// Deploys a machine and returns its id.
    async fn deploy(&self, caller: &mut Caller, number: usize) -> Outcome<String> {
        let name = format!("m{number}");
        let parameters = [
            ("name", name.as_str()),
            ("zoneid", &self.zone),
            ("serviceofferingid", &self.offering),
            ("templateid", &self.template),
            ("networkids", &self.network),
        ];
        let reply = caller.call("deployVirtualMachine", &parameters).await?;
        caller.end(&text(&reply["jobid"])?, Duration::from_millis(50)).await?;
        text(&reply["id"])
    }
}

/// Creates the network's first machine, which also starts the router. Returns the id of the public address and the
/// address.
async fn first(caller: &mut Caller, kit: &DeploymentIds) -> Outcome<(String, Ipv4Addr)> {
    let machine = kit.deploy(caller, 0).await?;
    let filter = [("associatednetworkid", kit.network.as_str()), ("issourcenat", "true")];
    let found = caller.call("listPublicIpAddresses", &filter).await?;
    let found = &found["publicipaddress"][0];
    let address = (text(&found["id"])?, text(&found["ipaddress"])?.parse()?);
    reach(caller, &address, &machine, 0).await?;
    Ok(address)
}

/// Forwards a public port to the machine's SSH port, opens the firewall, and waits for the greeting.
async fn reach(
    caller: &mut Caller,
    (id, address): &(String, Ipv4Addr),
    machine: &str,
    number: usize,
) -> Outcome {
    let port = 2200 + u16::try_from(number)?;
    let public = port.to_string();
    let parameters = [
        ("ipaddressid", id.as_str()),
        ("protocol", "tcp"),
        ("publicport", &public),
        ("privateport", "22"),
        ("virtualmachineid", machine),
    ];
    let reply = caller.call("createPortForwardingRule", &parameters).await?;
    caller.end(&text(&reply["jobid"])?, Duration::from_millis(50)).await?;
    let until = Instant::now() + TIMEOUT;
    loop {
        let mut greeting = [0; 4];
        let greeted = timeout(Duration::from_secs(2), async {
            TcpStream::connect((*address, port)).await?.read_exact(&mut greeting).await
        });
        if matches!(greeted.await, Ok(Ok(_))) && greeting == *b"SSH-" {
            return Ok(());
        }
        if Instant::now() > until {
            return Err(format!("machine {number} does not answer over SSH within {TIMEOUT:?}").into());
        }
        sleep(Duration::from_millis(50)).await;
    }
}

fn text(value: &Value) -> Outcome<String> {
    Ok(value.as_str().ok_or_else(|| format!("no text: {value}"))?.to_owned())
}
