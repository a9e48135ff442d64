//! `mesostack demo`: creates a local zone, an image, a cluster and an application.
//!
//! The demo writes a `mesostack.toml` and runs the ordinary commands one after another. Each of them can be run again, so an
//! interrupted demo continues with the next run.

mod demo_files;
mod packages;
mod web_server;

use std::{
    fmt::Write,
    path::Path,
    time::{Duration, Instant},
};

use devcloud::{CloudStackVersion, host};
use futures::FutureExt;
use mesostack_cluster::Output;
use mesostack_config::{Document, LocalFiles, Packages};
use mesostack_image::{catalogue, recipe::Recipe};
use serde::Serialize;

use self::demo_files::{DemoConfig, DemoFolder};
use super::{
    apply, image, output, status,
    zone::{self, Zone},
};
use crate::cli::{
    arguments::{self, Apply, Demo, DemoPackages, OperationOptions, Part, RemovalOptions},
    cloud::connect,
    run::Run,
    terminal::{progress::readable, report::ErrorContext},
    usage::exit::Exit,
};

/// The stages of the demo, with their durations.
type Times = Vec<(String, Duration)>;

pub(super) async fn demo(run: &Run, arguments: Demo) -> miette::Result<Exit> {
    let folder = DemoFolder::new(&arguments.folder).context("the path of the folder cannot be used")?;
    if arguments.down {
        return down(run, &arguments, &folder).await;
    }
    let started = Instant::now();
    let mut times = Times::new();
    let zone = timed(&mut times, "zone", zone::start(run, &zone_of(&arguments), &Default::default())).await?;
    let packages = if zone.simulated {
        run.print_note(
            "machines need root on Linux: this zone is simulated, so nothing is \
             installed and no node is set up",
        );
        None
    } else {
        Some(choose_packages(run, arguments.packages, &folder).await)
    };
    let here = run.with_file(folder.file());
    let mut used = None;
    match packages {
        None => write_file(&folder, &zone, None)?,
        Some(found) => {
            let attempt = async |packages| {
                write_file(&folder, &zone, Some(packages))?;
                build_image(&here).await
            };
            let remark = |text: &str| run.print_note(text);
            let fallback = if arguments.packages.is_some() {
                packages::Fallback::Forbidden
            } else {
                packages::Fallback::Allowed
            };
            let building = packages::build_with_fallback(found, fallback, attempt, remark);
            used = Some(timed(&mut times, "image", building.boxed_local()).await?);
        }
    }
    let run = here;
    let packages = used.as_ref().map(|used| used.packages);
    if arguments.prepare {
        let prepared =
            Prepared { file: folder.file().display().to_string(), simulated: zone.simulated, packages };
        run.print_result(&prepared, || {
            let text = match prepared.simulated {
                true => "The zone is simulated, and never needs internet access.",
                false => {
                    "The zone and its image are ready. In this folder, `mesostack demo` needs no internet access \
                     until `mesostack demo --down`."
                }
            };
            text.to_owned()
        })?;
        return Ok(Exit::Done);
    }
    let only = packages.is_none().then_some(Part::Infrastructure);
    let removals = RemovalOptions::default();
    let mut options = OperationOptions::default();
    options.confirmation.yes = true;
    let applying = apply::apply(
        &run,
        Apply { removals, plan: None, only, secure: false, delete_snapshots: false, options },
    );
    timed(&mut times, "apply", applying.boxed_local()).await?;
    let mut exit = Exit::Done;
    let mut web_url = None;
    let mut web_problem = None;
    if packages.is_some() {
        let web = timed(&mut times, "web server", web_server::start(&run).boxed_local()).await?;
        exit = status::status(&run, arguments::Status::default()).boxed_local().await?;
        match web {
            Ok(url) => web_url = Some(url),
            Err(reason) => {
                web_problem = Some(reason);
                exit = Exit::Unhealthy;
            }
        }
    }
    times.push(("in all".to_owned(), started.elapsed()));
    let summary = Summary {
        file: folder.file().display().to_string(),
        simulated: zone.simulated,
        packages,
        instead_of_clusterd: used.and_then(|used| used.fallback_reason),
        web_url,
        web_problem,
        output: output::read_output(&run).await?.0,
        seconds: times.iter().map(|(stage, took)| (stage.clone(), took.as_secs_f64())).collect(),
    };
    run.print_result(&summary, || text(&summary, &times, &folder, &arguments.zone))?;
    Ok(exit)
}

/// Runs a stage and measures its duration.
async fn timed<T>(times: &mut Times, stage: &str, work: impl Future<Output = T>) -> T {
    let started = Instant::now();
    let done = work.await;
    times.push((stage.to_owned(), started.elapsed()));
    done
}

fn zone_of(arguments: &Demo) -> arguments::ZoneUp {
    arguments::ZoneUp {
        host_port: Vec::new(),
        zone: arguments::ZoneName { name: arguments.zone.clone() },
        port: arguments.port,
        public_range: arguments.public_range,
        cloudstack: CloudStackVersion::default(),
        // Hosts that cannot run machines use the simulator.
        simulator: arguments.simulator || host::can_run_machines().is_err(),
        faults: None,
        shared: Default::default(),
    }
}

async fn choose_packages(run: &Run, chosen: Option<DemoPackages>, folder: &DemoFolder) -> DemoPackages {
    if chosen.is_none()
        && let Some(packages) = previous_packages(run, folder).await
    {
        run.print_note("using the packages of the existing demo image");
        return packages;
    }
    let packages = match chosen {
        Some(chosen) => chosen,
        None => packages::find_reachable().await,
    };
    run.print_note(match (packages, chosen) {
        (DemoPackages::Clusterd, _) => {
            "Mesos comes from ClusterD, the maintained distribution; Marathon from its container image"
        }
        (DemoPackages::Standin, None) => {
            "the package servers cannot be reached: stand-ins replace Mesos and Marathon, with the same \
             flags, ports and endpoints"
        }
        (DemoPackages::Standin, Some(_)) => {
            "stand-ins replace Mesos and Marathon, with the same flags, ports and endpoints"
        }
    });
    packages
}

/// Returns the packages of an earlier demo if the zone still has its image.
async fn previous_packages(run: &Run, folder: &DemoFolder) -> Option<DemoPackages> {
    let document = Document::read(&folder.file(), LocalFiles::All).ok()?;
    let packages = match &document.spec.image.packages {
        Packages::ClusterD { .. } => DemoPackages::Clusterd,
        Packages::StandIn => DemoPackages::Standin,
        Packages::Debs(_) => return None,
    };
    has_image(run, &document).await.ok()?.then_some(packages)
}

fn write_file(folder: &DemoFolder, zone: &Zone, packages: Option<DemoPackages>) -> miette::Result<()> {
    let config = DemoConfig {
        zone: zone.name.clone(),
        public_range: zone.public_range,
        api_url: zone.api_url.clone(),
        program: std::env::current_exe().context("could not find the path of this program")?,
        packages,
    };
    let failure = || format!("could not write {}", folder.file().display());
    std::fs::create_dir_all(folder.path()).context(failure())?;
    std::fs::write(folder.file(), config.to_toml()).context(failure())
}

/// Builds the image, unless the zone has one from the same recipe.
async fn build_image(run: &Run) -> miette::Result<()> {
    let document = run.read_file()?;
    let spec = &document.spec;
    if has_image(run, &document).await? {
        run.print_note(&format!("image {} exists already, with the same recipe", spec.image.name));
        return Ok(());
    }
    image::build(run, arguments::OnError::Cleanup, image::Rebuild::Always, image::PackagesFrom::EarlierImage)
        .await
}

async fn has_image(run: &Run, document: &Document) -> miette::Result<bool> {
    let spec = &document.spec;
    let recipe = Recipe::of_spec(spec, None).await.context("the recipe cannot be made")?;
    let client = connect(run, document).await?;
    let images = catalogue::list(&client, &spec.cloud.zone).await.context("could not list the images")?;
    // A cluster uses the newest image with the name.
    let newest = images.iter().find(|image| image.ready && image.name == spec.image.name);
    Ok(newest.is_some_and(|image| image.label.head.recipe == recipe.digest()))
}

async fn down(run: &Run, arguments: &Demo, folder: &DemoFolder) -> miette::Result<Exit> {
    let exit = zone::down(run, &arguments::ZoneName { name: arguments.zone.clone() }).await?;
    // Only files of the demo are removed. A folder with other files stays.
    for file in [folder.file(), folder.private_key()] {
        match std::fs::remove_file(&file) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(error).context(format!("could not remove {}", file.display()));
            }
            _ => {}
        }
    }
    let _ = std::fs::remove_dir(folder.path());
    Ok(exit)
}

/// The result of `--prepare`.
#[derive(Debug, Serialize)]
struct Prepared {
    file: String,
    simulated: bool,
    packages: Option<DemoPackages>,
}

#[derive(Debug, Serialize)]
struct Summary {
    file: String,
    simulated: bool,
    packages: Option<DemoPackages>,
    /// The reason why the build with ClusterD's packages failed.
    instead_of_clusterd: Option<String>,
    /// The URL of the web server at the public address.
    web_url: Option<String>,
    /// The reason why the web server does not answer.
    web_problem: Option<String>,
    #[serde(flatten)]
    output: Output,
    seconds: Vec<(String, f64)>,
}

/// Describes how to open, use and remove the demo cluster, and how long each stage took.
fn text(summary: &Summary, times: &Times, folder: &DemoFolder, zone: &host::ZoneName) -> String {
    let Output { public_ip, mesos_url, marathon_url, masters, .. } = &summary.output;
    let file = shortest(&folder.file());
    let program = std::env::args().next().unwrap_or_else(|| "mesostack".to_owned());
    let mut text = String::from("\n");
    if summary.simulated {
        let _ = writeln!(text, "The cluster exists in a simulated zone, at {public_ip}; no machines run.\n");
    } else {
        let stand_ins = match summary.packages {
            Some(DemoPackages::Standin) => " (stand-ins)",
            _ => "",
        };
        let _ = writeln!(
            text,
            "The cluster is up{stand_ins}.\n\n  Mesos     {mesos_url}\n  Marathon  {marathon_url}"
        );
        // A new cluster asks for a password, unless the demo's file was changed.
        if mesos_url.starts_with("https:") {
            let _ = writeln!(text, "  Password  {program} --file {file} credentials");
        }
        if let Some(reason) = &summary.instead_of_clusterd {
            let _ =
                writeln!(text, "  ClusterD's packages could not be used, so these are stand-ins: {reason}");
        }
        if let Some(master) = masters.first() {
            let _ = writeln!(text, "  SSH       {program} --file {file} ssh {}", master.name);
        }
        if let Some(url) = &summary.web_url {
            let _ = writeln!(text, "  Web       {url}");
        }
        if let Some(reason) = &summary.web_problem {
            let _ = writeln!(
                text,
                "  The web server does not answer: {reason}. `verify` checks what tasks need."
            );
        }
        text.push('\n');
    }
    // Commands that ask nodes need real ones.
    let status = if summary.simulated { "" } else { "status | apps | verify | " };
    let _ = writeln!(text, "More: {program} --file {file} {status}output | plan");
    let _ = writeln!(text, "Remove it: {program} demo --down{}\n", zone_option(zone));
    let times: Vec<_> = times.iter().map(|(stage, took)| format!("{stage} {}", readable(*took))).collect();
    let _ = writeln!(text, "{}", times.join(", "));
    text
}

/// Returns the option for a zone that does not have the default name, with a space before it.
fn zone_option(zone: &host::ZoneName) -> String {
    if zone.as_str() == arguments::DEMO_ZONE { String::new() } else { format!(" --zone {zone}") }
}

/// Returns a path relative to the current folder if possible.
fn shortest(path: &Path) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    path.strip_prefix(&here).unwrap_or(path).display().to_string()
}
