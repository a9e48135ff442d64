//! `mesostack zone`: runs a local CloudStack zone.

mod clock;
mod faults;
mod list;
mod machine;
mod state;

use std::time::{Duration, Instant};

use devcloud::{
    SharedNetwork,
    host::{self, Isolation, Options, Status, ZoneDirectories},
};
use futures::FutureExt;
use ipnet::Ipv4Net;
use mesostack_messages::{
    counted,
    events::{Event, Steps, Work},
};
use secrecy::ExposeSecret;
use serde::Serialize;
use serde_json::json;

use crate::cli::{
    arguments,
    arguments::{ZoneExtras, ZoneName, ZoneUp},
    cloud::profile::Profile,
    run::{Run, print},
    terminal::{
        progress::readable,
        report::{ErrorContext, UserError},
    },
    usage::exit::Exit,
};

/// Time limit for the start. The first start builds the base template.
const START_TIMEOUT: Duration = Duration::from_secs(20 * 60);
/// Time limit for the removal.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(5 * 60);
/// The account of the printed keys: an ordinary user that each zone has.
const ACCOUNT: &str = "mesostack";

pub(super) async fn zone(run: &Run, command: arguments::Zone) -> miette::Result<Exit> {
    match command {
        arguments::Zone::Up { up, extras } => {
            let zone = start(run, &up, &extras).await?;
            run.print_result(&zone, || text(&zone))?;
            Ok(Exit::Done)
        }
        arguments::Zone::List => list::list(run),
        arguments::Zone::Status(name) => {
            let places = host_folders()?;
            let status = host::status(&places, &name.name).context("could not read the state of the zone")?;
            let mut zone = Zone::of(&places, status)?;
            if zone.simulated && zone.pid.is_some() {
                let running = host::running(&places, &name.name).await;
                let (routers, machines) = running.context("could not read the state of the zone")?;
                zone.routers = routers;
                zone.machines = machines;
            }
            run.print_answer(&zone, || text(&zone))?;
            Ok(if zone.pid.is_some() { Exit::Done } else { Exit::Unhealthy })
        }
        arguments::Zone::Down(name) => down(run, &name).await,
        arguments::Zone::Credentials { zone, profile } => credentials(run, &zone, profile.as_deref()),
        arguments::Zone::Apis => apis(run),
        arguments::Zone::Faults(faults) => faults::faults(run, &faults).await,
        arguments::Zone::Clock(clock) => clock::clock(run, &clock).await,
        arguments::Zone::Exec { zone, machine, command } => {
            machine::exec(run, &zone.name, &machine, &command).await
        }
        arguments::Zone::Console { zone, machine } => machine::console(run, &zone.name, &machine).await,
        arguments::Zone::Cut(cut) => machine::cut(run, cut).await,
        arguments::Zone::Reconnect(target) => machine::isolate(run, &target, &Isolation::Reconnect).await,
        arguments::Zone::Freeze(target) => machine::isolate(run, &target, &Isolation::Freeze).await,
        arguments::Zone::Thaw(target) => machine::isolate(run, &target, &Isolation::Thaw).await,
        arguments::Zone::Logs { zone, lines } => state::logs(run, &zone.name, lines),
        arguments::Zone::Snapshot { zone, snapshot } => state::snapshot(run, &zone.name, &snapshot).await,
        arguments::Zone::Reset { zone, snapshot } => state::reset(run, &zone.name, snapshot.as_ref()).await,
        arguments::Zone::Serve(up) => {
            let served = host::serve(&host_folders()?, &options(&up)?, up.variant(), run.stop.clone()).await;
            served.context("the zone cannot be served")?;
            Ok(Exit::Done)
        }
    }
}

/// The state of a zone for the output.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Zone {
    pub(super) name: String,
    pub(super) api_url: String,
    pub(super) public_range: Ipv4Net,
    #[serde(skip_serializing_if = "Option::is_none")]
    shared_network: Option<SharedNetwork>,
    /// True if machines are simulated.
    pub(super) simulated: bool,
    /// The process that serves the zone, if it is running.
    pid: Option<u32>,
    /// Number of virtual routers.
    routers: usize,
    /// Number of running machines.
    machines: usize,
}

impl Zone {
    fn of(places: &ZoneDirectories, status: Status) -> miette::Result<Self> {
        let shared_network = host::shared_network(places, &status.name);
        Ok(Self {
            shared_network: shared_network.context("could not read the settings of the zone")?,
            name: status.name.to_string(),
            api_url: status.url,
            public_range: status.public_range,
            simulated: status.simulator,
            pid: status.process,
            routers: status.routers,
            machines: status.machines,
        })
    }
}

fn text(zone: &Zone) -> String {
    let name = &zone.name;
    let served = match zone.pid {
        Some(pid) => format!("running (process {pid})"),
        None => format!("not running; `mesostack zone up --name {name}` starts it again"),
    };
    let simulated = if zone.simulated { ", simulated" } else { "" };
    let machines = format!("{} running, {}{simulated}", zone.machines, counted(zone.routers, "router"));
    let page = zone.api_url.trim_end_matches("client/api");
    let shared = zone.shared_network.map(|network| format!("shared     {network}\n")).unwrap_or_default();
    format!(
        "zone       {name}, {served}\nAPI        {}\npage       {page}\npublic     {}\n{shared}machines   {machines}\nkeys       mesostack zone credentials --name {name}\n",
        zone.api_url, zone.public_range
    )
}

/// Starts a zone, unless it is running, and gives it the extras.
pub(super) async fn start(run: &Run, up: &ZoneUp, extras: &ZoneExtras) -> miette::Result<Zone> {
    const PHASE: &str = "zone";
    let qemu = extras.qemu;
    let template = extras.template.as_deref();
    if qemu {
        host::can_run_qemu().context("--qemu cannot be used")?;
    }
    if let Some(file) = template {
        host::check_disk_image(file).context(format!("{} cannot become a template", file.display()))?;
    }
    let places = host_folders()?;
    let options = options(up)?;
    let listener = run.progress.listener();
    let step = format!("raise {}", options.name);
    let started = Instant::now();
    listener.on_event(Event::PhaseStarted { phase: PHASE.to_owned(), steps: 1 });
    let progress = {
        let listener = listener.clone();
        let work = Work::new(step.clone());
        move |step: &str| {
            listener.on_event(Event::Waiting { work: work.clone(), node: None, waits_for: step.to_owned() })
        }
    };
    let raising = run.within(START_TIMEOUT, async {
        let raised = host::up(&places, &options, up.variant(), progress.clone()).await;
        let status = raised.context(format!("zone {} was not started", options.name))?;
        if qemu || template.is_some() {
            let enabled = host::enable_qemu(&places, &options.name, progress.clone()).await;
            enabled.context(format!("zone {} runs, but without QEMU", options.name))?;
        }
        if let Some(file) = template {
            progress("the disk image to be copied");
            let added = host::add_disk_image(&places, &options.name, file).await;
            added.context(format!(
                "zone {} runs, but without the template {}",
                options.name,
                file.display()
            ))?;
        }
        if extras.stock {
            let changed = host::use_stock_settings(&places, &options.name).await;
            changed.context(format!("zone {} runs, but without stock settings", options.name))?;
        }
        if extras.external_dns {
            let changed = host::use_external_dns(&places, &options.name).await;
            changed.context(format!("zone {} runs, but without use.external.dns", options.name))?;
        }
        Zone::of(&places, status)
    });
    let steps = Steps { phase: PHASE, listener };
    let zone = steps.run(&step, raising.boxed_local(), |zone| Some(zone.api_url.clone())).await?;
    steps.listener.on_event(Event::PhaseDone { phase: PHASE.to_owned(), took: started.elapsed() });
    Ok(zone)
}

/// Removes a zone with everything in it. A missing zone is not an error.
pub(super) async fn down(run: &Run, zone: &ZoneName) -> miette::Result<Exit> {
    let name = &zone.name;
    let started = Instant::now();
    let places = host_folders()?;
    let steps = Steps { phase: "zone", listener: run.progress.listener() };
    let step = format!("remove {name}");
    let removing = run.within(REMOVAL_TIMEOUT, async {
        // Images and machines have tens of thousands of files, which a busy disk deletes in minutes.
        let waits_for = "its files to be deleted".to_owned();
        steps.listener.on_event(Event::Waiting { work: Work::new(step.clone()), node: None, waits_for });
        host::down(&places, name).await.context(format!("zone {name} was not removed completely"))
    });
    let there = steps.run(&step, removing.boxed_local(), |_| None).await?;
    run.print_result(&json!({ "zone": name.as_str(), "removed": there }), || {
        if there {
            format!("removed zone {name} with everything in it ({})", readable(started.elapsed()))
        } else {
            format!("there is no zone {name} on this host")
        }
    })?;
    Ok(Exit::Done)
}

/// Lists the supported API commands. No zone has to run.
fn apis(run: &Run) -> miette::Result<Exit> {
    let apis = devcloud::apis();
    run.print_answer(&apis, || {
        let commands = apis["listapisresponse"]["api"].as_array().into_iter().flatten();
        let text =
            |command: &serde_json::Value, field: &str| command[field].as_str().unwrap_or_default().to_owned();
        let mut lines: Vec<String> = commands
            .map(|command| format!("{:<36} {}", text(command, "name"), text(command, "description")))
            .collect();
        lines.sort_unstable();
        lines.join("\n")
    })?;
    Ok(Exit::Done)
}

fn credentials(run: &Run, zone: &ZoneName, profile: Option<&str>) -> miette::Result<Exit> {
    let keys = host::credentials(&host_folders()?, &zone.name, ACCOUNT)
        .context("could not read the keys of the zone")?;
    if let Some(name) = profile {
        let config = cloudstack::credentials::cmk_default_path().ok_or_else(|| {
            UserError::new("your home folder is unknown", "set HOME, or print the keys without --profile")
        })?;
        let saved = Profile { name, url: &keys.url, api_key: &keys.api_key, secret_key: &keys.secret_key };
        saved.save(&config)?;
        run.print_answer(&json!({ "profile": name, "file": config }), || {
            format!("wrote profile {name} to {}", config.display())
        })?;
        return Ok(Exit::Done);
    }
    // Only this command prints keys, since the user asked for them.
    let api_key = keys.api_key.expose_secret();
    let secret_key = keys.secret_key.expose_secret();
    if run.options.json {
        print(&json!({ "api_url": keys.url, "api_key": api_key, "secret_key": secret_key }).to_string())?;
    } else {
        print(&format!(
            "export CLOUDSTACK_API_URL='{}'\nexport CLOUDSTACK_API_KEY='{api_key}'\nexport CLOUDSTACK_SECRET_KEY='{secret_key}'",
            keys.url
        ))?;
    }
    Ok(Exit::Done)
}

/// Returns this host's address in the public network of a local zone, if the API at `url` is that zone's.
pub(super) fn operator_address(zone: &str, url: &url::Url) -> Option<std::net::Ipv4Addr> {
    let status = host::status(&ZoneDirectories::standard().ok()?, &zone.parse().ok()?).ok()?;
    let is_same_port = status.url.parse::<url::Url>().ok()?.port() == url.port();
    if is_same_port { status.public_range.hosts().next() } else { None }
}

fn host_folders() -> miette::Result<ZoneDirectories> {
    ZoneDirectories::standard().context("the folders for zones cannot be used")
}

fn options(up: &ZoneUp) -> miette::Result<Options> {
    Ok(Options {
        name: up.zone.name.clone(),
        port: up.port,
        host_ports: up.host_port.clone(),
        public_range: up.public_range,
        simulator: up.simulator,
        faults: up.faults.as_deref().map(faults::read).transpose()?,
    })
}
