//! Removes a zone from this host, in whatever state it is.

use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use super::directories::ZoneFiles;
use super::up::UP_OR_DOWN_TIMEOUT;
use super::{At, Error, Result, ZoneDirectories, ZoneName, lock};

/// Time in which a killed process has to end.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

/// Removes the zone: its serving process, machines, routers, mounts, interfaces, rules, routes and files.
///
/// Returns false if there was no such zone. Also works on a zone that is not served, was only partly created
/// or is partly removed. Touches nothing that belongs to others.
///
/// # Errors
/// Returns an error if an item could not be removed. All other items are removed.
pub async fn down(places: &ZoneDirectories, name: &ZoneName) -> Result<bool> {
    let place = places.zone(name);
    let exists = place.exists() || has_host_resources(name);
    if !exists {
        return Ok(false);
    }
    places.make()?;
    let held =
        lock::lock_within(&place.lock, UP_OR_DOWN_TIMEOUT).await?.ok_or_else(|| Error::Busy(name.clone()))?;
    let settings = place.settings().unwrap_or_default();
    if place.exists() {
        // Jobs need not finish, since everything they work on is removed.
        stop_serving(&place, name).await?;
    }
    let simulated = settings.as_ref().is_some_and(|settings| settings.simulator);
    if !simulated {
        let range = settings.as_ref().map(|settings| settings.public_range);
        remove_machines(name, &place.directory, range).await?;
        #[cfg(target_os = "linux")]
        if let Some(network) = settings.and_then(|settings| settings.shared_network) {
            crate::machines::remove_catch_all(network.range)?;
        }
    }
    match std::fs::remove_dir_all(&place.directory) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(error).at("remove", &place.directory);
        }
        _ => {}
    }
    held.remove();
    places.remove_if_empty();
    Ok(true)
}

/// Kills the process that serves the zone, if there is one. No process can serve the zone while the returned
/// lock is held.
pub(super) async fn stop_serving(place: &ZoneFiles, name: &ZoneName) -> Result<lock::FileLock> {
    if let Some(pid) =
        lock::holder_process(&place.serving()).and_then(|process| Pid::from_raw(process.try_into().ok()?))
    {
        let _ = kill_process(pid, Signal::KILL);
    }
    lock::lock_within(&place.serving(), KILL_TIMEOUT).await?.ok_or_else(|| {
        Error::Option(format!(
            "the process that serves zone {name} cannot be stopped; its id is in {}",
            place.serving().display()
        ))
    })
}

#[cfg(target_os = "linux")]
fn has_host_resources(name: &ZoneName) -> bool {
    crate::machines::existing_resources(name)
        .is_ok_and(|existing| existing != crate::machines::ExistingResources::default())
}

#[cfg(not(target_os = "linux"))]
fn has_host_resources(_: &ZoneName) -> bool {
    false
}

#[cfg(target_os = "linux")]
async fn remove_machines(
    name: &ZoneName,
    directory: &std::path::Path,
    range: Option<ipnet::Ipv4Net>,
) -> Result<()> {
    if !rustix::process::geteuid().is_root() {
        return Ok(()); // no machines were ever raised by this user
    }
    let (name, directory) = (name.clone(), directory.to_owned());
    tokio::task::spawn_blocking(move || crate::machines::remove_everything(&name, &directory, range))
        .await??;
    Ok(())
}

#[cfg(not(target_os = "linux"))]
async fn remove_machines(_: &ZoneName, _: &std::path::Path, _: Option<ipnet::Ipv4Net>) -> Result<()> {
    Ok(())
}
