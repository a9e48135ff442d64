//! Serves a zone from this process until it is stopped.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use ipnet::Ipv4Net;
use secrecy::ExposeSecret;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::directories::{ZoneFiles, write_whole};
use super::status::KeyFile;
use super::{Error, Options, Result, Variant, ZoneDirectories, lock};
use crate::driver::Driver;
use crate::faults_file::FaultsFile;
use crate::simulator::Simulator;
use crate::{Networking, PublicRange, Records, Zone, ZoneConfig};

/// Time for running jobs to finish when the zone is stopped. The next start cleans up after the others.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

/// Time to wait for the lock. A process that only checks who serves the zone holds it for a moment.
const PROBE_TIMEOUT: Duration = Duration::from_millis(500);

/// Accounts whose keys are stored on the host.
pub(super) const ACCOUNTS: [&str; 2] = ["mesostack", "admin"];

/// Opens the zone and serves its API on loopback until `shutdown` is cancelled. Creates the zone if it does
/// not exist.
///
/// Machines and routers keep running afterwards, and the next `serve` finds them.
///
/// # Errors
/// Returns an error if the zone is already served, its port or range is in use, the host lacks a requirement,
/// or the zone cannot be opened or was created with another shared network.
pub async fn serve(
    places: &ZoneDirectories,
    options: &Options,
    variant: Variant,
    shutdown: CancellationToken,
) -> Result<()> {
    let place = places.zone(&options.name);
    let variant = variant.keeping(&options.name, place.settings()?)?;
    let has_groups = variant.shared_network.is_some_and(|network| network.security_groups);
    let networking = if has_groups { Networking::SecurityGroups } else { Networking::Advanced };
    let config = ZoneConfig { cloudstack: variant.cloudstack, networking, ..config(options)? };
    place.make()?;
    let Some(mut held) = lock::lock_within(&place.serving(), PROBE_TIMEOUT).await? else {
        let process = lock::holder_process(&place.serving()).unwrap_or_default();
        return Err(Error::Served { name: options.name.clone(), process });
    };
    held.write_process_id()?;
    // The port comes first, so that a port in use is noticed before anything is created.
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, options.port))
        .await
        .map_err(|source| Error::Port { port: options.port, source })?;
    place.remove_unfinished()?;
    place.write_settings(&options.settings(variant))?;
    let driver = driver(places, &place, options).await?;
    let zone = Zone::open(config, driver, Records::file(&place.records())?).await?;
    if let Some(network) = variant.shared_network {
        zone.add_shared_network(network).await?;
    }
    if let Some(file) = &options.faults {
        zone.apply_faults_file(file)?;
    }
    write_whole(&place.keys(), &key_file(&zone, options))?;
    tracing::info!(zone = %options.name, url = options.url(), "the zone answers");
    let served = crate::serve(Arc::clone(&zone), listener, shutdown).await;
    let _ = std::fs::remove_file(place.keys());
    zone.shut_down(tokio::time::Instant::now() + SHUTDOWN_TIMEOUT).await;
    served.map_err(|source| Error::Port { port: options.port, source })
}

/// Returns the configuration for the zone's API.
fn config(options: &Options) -> Result<ZoneConfig> {
    let mut config = ZoneConfig::default();
    if let Some(file) = &options.faults {
        let FaultsFile { pace, limits, throttle, delays, faults, .. } = file.clone();
        config = ZoneConfig { pace, limits, throttle, faults, ..config }.with_delays(delays);
    }
    Ok(ZoneConfig {
        name: options.name.to_string(),
        public: public_range(options.public_range)?,
        dns: first_address(options.public_range),
        ..config
    })
}

fn simulator(options: &Options) -> Simulator {
    match &options.faults {
        Some(file) => Simulator::new(file.latencies, file.capacity).seeded(file.faults.seed),
        None => Simulator::default(),
    }
}

fn first_address(range: Ipv4Net) -> Ipv4Addr {
    Ipv4Addr::from(u32::from(range.network()) + 1)
}

/// Checks a public range and divides it. The host gets the first address. Routers start at the tenth if the
/// range is large enough.
pub(super) fn public_range(range: Ipv4Net) -> Result<PublicRange> {
    let range = range.trunc();
    if !(8..=29).contains(&range.prefix_len()) {
        return Err(Error::Option(format!(
            "the public range {range} is not usable: its prefix must be from /8 to /29"
        )));
    }
    let offset = if range.prefix_len() <= 27 { 10 } else { 2 };
    Ok(PublicRange {
        range,
        gateway: first_address(range),
        first: Ipv4Addr::from(u32::from(range.network()) + offset),
        last: Ipv4Addr::from(u32::from(range.broadcast()) - 1),
    })
}

fn key_file(zone: &Zone, options: &Options) -> Vec<u8> {
    let keys = ACCOUNTS.iter().filter_map(|account| {
        let keys = zone.credentials(account)?;
        Some(((*account).to_owned(), (keys.api_key, keys.secret_key.expose_secret().to_owned())))
    });
    let file = KeyFile {
        process: std::process::id(),
        url: options.url(),
        keys: keys.collect(),
        token: zone.token().expose_secret().to_owned(),
    };
    // Plain text always serialises.
    serde_json::to_vec(&file).unwrap_or_default()
}

#[cfg(target_os = "linux")]
async fn driver(places: &ZoneDirectories, place: &ZoneFiles, options: &Options) -> Result<Arc<dyn Driver>> {
    use crate::machines::{Machines, MachinesConfig};
    if options.simulator {
        return Ok(Arc::new(simulator(options)));
    }
    super::requirements::check()?;
    crate::machines::join_zone(&options.name)?;
    let (cache, name) = (places.cache.clone(), options.name.clone());
    let (range, state) = (options.public_range, place.directory.clone());
    let host_ports = options.host_ports.clone();
    let driver = tokio::task::spawn_blocking(move || {
        let mut config = MachinesConfig::new(name, state, range);
        let base = crate::base::prepare(&cache, &config.layers(), &|step| tracing::info!("{step}"))?;
        config.base_templates = vec![base];
        config.reachable = crate::base::reachable();
        config.host_ports = host_ports;
        Ok::<_, Error>(Machines::new(config)?)
    });
    Ok(Arc::new(driver.await??))
}

#[cfg(not(target_os = "linux"))]
async fn driver(_: &ZoneDirectories, _: &ZoneFiles, options: &Options) -> Result<Arc<dyn Driver>> {
    if options.simulator {
        return Ok(Arc::new(simulator(options)));
    }
    super::requirements::can_run_machines().map(|()| Arc::new(Simulator::default()) as Arc<dyn Driver>)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routers_get_the_tenth_address_and_up_in_large_ranges() {
        let of = |text: &str| public_range(text.parse().expect("a range"));
        let usual = of("198.18.0.0/24").expect("usable");
        assert_eq!(usual.gateway, Ipv4Addr::new(198, 18, 0, 1));
        assert_eq!(usual.first, Ipv4Addr::new(198, 18, 0, 10));
        assert_eq!(usual.last, Ipv4Addr::new(198, 18, 0, 254));
        let small = of("198.18.0.8/29").expect("usable");
        assert_eq!((small.first, small.last), (Ipv4Addr::new(198, 18, 0, 10), Ipv4Addr::new(198, 18, 0, 14)));
        assert!(of("198.18.0.0/30").is_err());
    }
}
