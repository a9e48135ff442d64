//! Creates a zone: checks the host, prepares the base template and starts a background process that serves
//! the zone.

use std::fs::OpenOptions;
use std::net::Ipv4Addr;
use std::os::unix::fs::OpenOptionsExt;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use ipnet::Ipv4Net;

use super::directories::{ZoneFiles, tail, write_whole};
use super::status::{KeyFile, Status, status};
use super::{At, Error, Options, Result, Settings, Variant, ZoneDirectories, lock, requirements};
use crate::version::CloudStackVersion;

/// Time to wait for another `up` or `down` of the same zone.
pub(super) const UP_OR_DOWN_TIMEOUT: Duration = Duration::from_secs(60);

/// Time limit for the zone to answer once its base template exists. Recovering a hundred machines takes a
/// while.
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// Creates the zone, or finds it served already. A served zone keeps its CloudStack version. Reports each
/// step to `progress`.
///
/// # Errors
/// Returns an error if machines cannot run here, a package is missing, the port or the range is in use, or
/// the zone does not start or was created with another shared network.
pub async fn up(
    places: &ZoneDirectories,
    options: &Options,
    variant: Variant,
    progress: impl Fn(&str) + Clone + Send + 'static,
) -> Result<Status> {
    super::serve::public_range(options.public_range)?;
    if let Some(network) = variant.shared_network {
        network.addresses().map_err(Error::Option)?;
        if overlap(network.range, options.public_range) {
            return Err(Error::Option(format!(
                "the shared range {} overlaps the public range {}; choose another with --shared-range",
                network.range, options.public_range
            )));
        }
    }
    if !options.simulator {
        requirements::check()?;
    }
    let place = places.zone(&options.name);
    let lock_held = loop {
        places.make()?;
        match lock::lock_within(&place.lock, UP_OR_DOWN_TIMEOUT).await {
            // The last other zone was removed in the meantime, and with it the directory of all zones.
            Err(Error::Path { source, .. }) if source.kind() == std::io::ErrorKind::NotFound => {}
            taken => break taken?.ok_or_else(|| Error::Busy(options.name.clone()))?,
        }
    };
    let settings = options.settings(variant.keeping(&options.name, place.settings()?)?);
    if let Some(process) = lock::holder_process(&place.serving()) {
        check_same(&place, options, &settings)?;
        wait_until_served(&place, options, process, std::future::pending()).await?;
        return status(places, &options.name);
    }
    prepare(places, &place, options, &settings, progress.clone()).await?;
    progress("its API to answer");
    start_serving(&place, options, variant.cloudstack).await?;
    drop(lock_held);
    status(places, &options.name)
}

/// Starts a background process that serves the zone, and waits until it answers. That process finds the shared
/// network in the zone's stored settings.
pub(super) async fn start_serving(
    place: &ZoneFiles,
    options: &Options,
    cloudstack: CloudStackVersion,
) -> Result<()> {
    let log = place.log();
    let file = OpenOptions::new().create(true).append(true).mode(0o600).open(&log).at("open", &log)?;
    let errors = file.try_clone().at("open", &log)?;
    let program = std::env::current_exe().at("find", std::path::Path::new("this program"))?;
    // Uses a new session, so that the process survives the end of this terminal.
    let mut command = tokio::process::Command::new("setsid");
    command
        .arg(&program)
        .args(["zone", "serve", "--name", options.name.as_str(), "--port", &options.port.to_string()])
        .args(["--public-range", &options.public_range.to_string()])
        .args(["--cloudstack", &cloudstack.to_string()])
        .args(options.host_ports.iter().map(|port| format!("--host-port={port}")))
        .args(options.simulator.then_some("--simulator"))
        // The log then shows answered calls, and failed jobs with their reasons.
        .arg("--verbose")
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(file)
        .stderr(errors);
    if let Some(file) = &options.faults {
        // Copies the file, so that later changes of the original do not affect the zone.
        write_whole(&place.faults(), file.text.as_bytes())?;
        command.arg("--faults").arg(place.faults());
    }
    let mut child = command.spawn().at("run", &program)?;
    let process = child.id().unwrap_or_default();
    wait_until_served(place, options, process, async move { child.wait().await }).await
}

/// Checks that the options match those of the served zone. They cannot change while it is served.
fn check_same(place: &ZoneFiles, options: &Options, wanted: &Settings) -> Result<()> {
    match place.settings()? {
        Some(settings) if settings != *wanted => Err(Error::Option(format!(
            "zone {} is already running with port {}, range {}, {}, CloudStack {} and {}; to change that, take it down \
             first",
            options.name,
            settings.port,
            settings.public_range,
            if settings.simulator { "the simulator" } else { "machines" },
            settings.cloudstack,
            match &settings.faults {
                None => "no fault file",
                faults if *faults == wanted.faults => "this fault file",
                _ => "another fault file",
            }
        ))),
        _ => Ok(()),
    }
}

fn overlap(one: Ipv4Net, other: Ipv4Net) -> bool {
    one.contains(&other.network()) || other.contains(&one.network())
}

/// Returns the ranges that this host routes to a zone. The addresses of a simulated zone are only records.
fn routed_ranges(settings: &Settings) -> impl Iterator<Item = Ipv4Net> {
    let shared = settings.shared_network.map(|network| network.range);
    std::iter::once(settings.public_range).chain(shared).filter(|_| !settings.simulator)
}

/// Checks that no other zone uses the same port or addresses, whether it is served or not.
fn check_others(others: &[(String, Settings)], wanted: &Settings) -> Result<()> {
    for (name, other) in others {
        let range = routed_ranges(other).find(|range| routed_ranges(wanted).any(|own| overlap(own, *range)));
        let overlaps_public = range.is_some_and(|range| overlap(range, wanted.public_range));
        let (taken, option) = match range {
            _ if other.port == wanted.port => (format!("port {}", other.port), "--port"),
            Some(range) if overlaps_public => (format!("range {range}"), "--public-range"),
            Some(range) => (format!("range {range}"), "--shared-range"),
            None => continue,
        };
        return Err(Error::Option(format!(
            "zone {name} on this host already uses {taken}; choose another with {option}, or take that zone down first"
        )));
    }
    Ok(())
}

#[cfg_attr(not(target_os = "linux"), expect(unused_variables, reason = "only machines need preparation"))]
async fn prepare(
    places: &ZoneDirectories,
    place: &ZoneFiles,
    options: &Options,
    wanted: &Settings,
    progress: impl Fn(&str) + Send + 'static,
) -> Result<()> {
    // Checks the port now. Otherwise a port in use would be noticed only after the base template is built.
    drop(
        std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, options.port))
            .map_err(|source| Error::Port { port: options.port, source })?,
    );
    if let Some(settings) = place.settings()?
        && (settings.public_range, settings.simulator) != (options.public_range, options.simulator)
    {
        return Err(Error::Option(format!(
            "zone {} was created with range {} and {}; to change that, take it down first",
            options.name,
            settings.public_range,
            if settings.simulator { "the simulator" } else { "machines" }
        )));
    }
    check_others(&places.others(&options.name), wanted)?;
    #[cfg(target_os = "linux")]
    if !options.simulator {
        crate::machines::check_public_range(&options.name, options.public_range)?;
        if let Some(network) = wanted.shared_network {
            crate::machines::check_shared_network(&options.name, network)?;
        }
        place.make()?;
        place.write_settings(wanted)?;
        if let Some(network) = wanted.shared_network {
            // The host has a route to the machines only after the first of them has started.
            crate::machines::add_catch_all(network.range)?;
        }
        let (cache, layers) = (places.cache.clone(), place.directory.join("layers"));
        tokio::task::spawn_blocking(move || crate::base::prepare(&cache, &layers, &progress)).await??;
        return Ok(());
    }
    place.make()?;
    place.write_settings(wanted)
}

/// Waits until the process has opened the zone and answers.
async fn wait_until_served(
    place: &ZoneFiles,
    options: &Options,
    process: u32,
    end: impl Future<Output = std::io::Result<ExitStatus>>,
) -> Result<()> {
    const POLL_INTERVAL: Duration = Duration::from_millis(30);
    let served = async {
        while !KeyFile::read(&place.keys()).is_ok_and(|file| file.is_some_and(|file| file.process == process))
        {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    let not_up = |what: String| Error::NotUp {
        name: options.name.clone(),
        what,
        log: place.log(),
        tail: tail(&place.log()),
    };
    tokio::select! {
        () = served => Ok(()),
        ended = end => Err(not_up(match ended {
            Ok(status) => format!("the process that serves it ended ({status})"),
            Err(error) => format!("the process that serves it cannot be watched ({error})"),
        })),
        () = tokio::time::sleep(START_TIMEOUT) => {
            Err(not_up(format!("it did not answer within {} s", START_TIMEOUT.as_secs())))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SharedNetwork;

    #[test]
    fn two_zones_cannot_share_a_port_or_a_range() {
        let settings = |port, range: &str, simulator| Settings {
            host_ports: Vec::new(),
            port,
            public_range: range.parse().expect("a range"),
            simulator,
            cloudstack: CloudStackVersion::default(),
            faults: None,
            shared_network: None,
        };
        let other = |port, range, simulator| [("other".to_owned(), settings(port, range, simulator))];
        let shared_network = Some(SharedNetwork::new(SharedNetwork::DEFAULT_RANGE, false));
        let wanted = Settings { shared_network, ..settings(8880, "198.18.0.0/24", false) };
        let refused = |others: &[_]| check_others(others, &wanted).is_err();
        assert!(refused(&other(8881, "198.19.0.0/24", false)));
        let with_shared = Settings { shared_network, ..settings(8881, "198.18.1.0/24", false) };
        assert!(refused(&[("other".to_owned(), with_shared)]));
        assert!(refused(&other(8880, "198.18.1.0/24", false)));
        assert!(refused(&other(8881, "198.18.0.128/25", false)));
        assert!(refused(&other(8881, "198.18.0.0/16", false)));
        assert!(!refused(&other(8881, "198.18.1.0/24", false)));
        assert!(!refused(&other(8881, "198.18.0.0/24", true)), "a simulator's addresses are only records");
    }
}
