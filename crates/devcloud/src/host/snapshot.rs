//! Snapshots of a simulated zone, for tests that repeatedly start from the same state. Its whole state is in
//! the records, so a snapshot is a copy of them.

use std::fmt;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::str::FromStr;

use super::directories::{ZoneFiles, no_zone};
use super::up::UP_OR_DOWN_TIMEOUT;
use super::{
    At, Error, Options, Result, Settings, Status, ZoneDirectories, ZoneName, down, lock, status, up,
};
use crate::Records;
use crate::faults_file::FaultsFile;
use crate::model::KEPT_AT_RESET;

/// Maximum length of a snapshot's name.
const LONGEST: usize = 64;

/// Name of a snapshot: letters, digits, hyphens, underscores and dots, starting with a letter or digit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotName(String);

/// Text that is not a valid snapshot name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "\"{0}\" cannot be a snapshot's name: use 1 to {LONGEST} letters, digits, hyphens, underscores and dots, starting with a \
     letter or a digit"
)]
pub struct InvalidSnapshotName(String);

impl FromStr for SnapshotName {
    type Err = InvalidSnapshotName;

    fn from_str(text: &str) -> Result<Self, InvalidSnapshotName> {
        let legal = (1..=LONGEST).contains(&text.len())
            && text.starts_with(|first: char| first.is_ascii_alphanumeric())
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
        if legal { Ok(Self(text.to_owned())) } else { Err(InvalidSnapshotName(text.to_owned())) }
    }
}

impl fmt::Display for SnapshotName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

/// Saves the current state of the zone under a name and replaces an earlier snapshot with that name.
///
/// The zone can be served meanwhile. The snapshot contains everything that the zone has answered. Jobs that
/// are running have failed after a reset to it.
///
/// # Errors
/// Returns an error if the zone does not exist or has machines.
pub async fn snapshot(places: &ZoneDirectories, name: &ZoneName, snapshot: &SnapshotName) -> Result<()> {
    let place = places.zone(name);
    settings(&place, name)?;
    let held =
        lock::lock_within(&place.lock, UP_OR_DOWN_TIMEOUT).await?.ok_or_else(|| Error::Busy(name.clone()))?;
    let (records, kept) = (place.records(), place.snapshot(snapshot));
    tokio::task::spawn_blocking(move || {
        let directory = kept.parent().unwrap_or(Path::new("/"));
        DirBuilder::new().recursive(true).mode(0o700).create(directory).at("make", directory)?;
        Ok::<_, Error>(Records::copy(&records, &kept)?)
    })
    .await??;
    drop(held);
    Ok(())
}

/// Resets the zone to a snapshot, or to the state of a new zone with the same keys if there is no snapshot
/// given.
///
/// Serves the zone again if it was served. If this is interrupted, the zone has the old state or the new one.
///
/// # Errors
/// Returns an error if the zone or the snapshot does not exist, if the zone has machines, or if it does not
/// start again.
pub async fn reset(
    places: &ZoneDirectories,
    name: &ZoneName,
    snapshot: Option<&SnapshotName>,
) -> Result<Status> {
    let place = places.zone(name);
    let settings = settings(&place, name)?;
    let cloudstack = settings.cloudstack;
    let options = options(name, settings)?;
    let held =
        lock::lock_within(&place.lock, UP_OR_DOWN_TIMEOUT).await?.ok_or_else(|| Error::Busy(name.clone()))?;
    if let Some(snapshot) = snapshot
        && !place.snapshot(snapshot).exists()
    {
        return Err(unknown_snapshot(&place, name, snapshot));
    }
    let served = lock::holder_process(&place.serving()).is_some();
    // The lock keeps other processes from serving the zone while its records change.
    let mut serving = down::stop_serving(&place, name).await?;
    // The killed process left its id, and keys that must not be used by the next owner of its port.
    serving.clear_process_id()?;
    match std::fs::remove_file(place.keys()) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(error).at("remove", &place.keys());
        }
        _ => {}
    }
    let (records, wanted) = (place.records(), snapshot.map(|snapshot| place.snapshot(snapshot)));
    tokio::task::spawn_blocking(move || Records::replace(&records, wanted.as_deref(), KEPT_AT_RESET))
        .await??;
    drop(serving);
    if served {
        up::start_serving(&place, &options, cloudstack).await?;
    }
    drop(held);
    status(places, name)
}

fn settings(place: &ZoneFiles, name: &ZoneName) -> Result<Settings> {
    let settings = place.settings()?.ok_or_else(|| no_zone(name))?;
    if settings.simulator {
        return Ok(settings);
    }
    Err(Error::Option(format!(
        "zone {name} has real machines; only a simulated zone can be saved and reset. For a new zone, run `mesostack \
         zone down --name {name}` and then `up`"
    )))
}

/// Returns the options that the zone was created with.
fn options(name: &ZoneName, settings: Settings) -> Result<Options> {
    let faults = settings.faults.as_deref().map(FaultsFile::parse).transpose();
    Ok(Options {
        name: name.clone(),
        host_ports: settings.host_ports,
        port: settings.port,
        public_range: settings.public_range,
        simulator: settings.simulator,
        faults: faults.map_err(|_| {
            Error::Option(format!(
                "the stored fault file of zone {name} is invalid; take the zone down and create it \
                                   again"
            ))
        })?,
    })
}

fn unknown_snapshot(place: &ZoneFiles, name: &ZoneName, snapshot: &SnapshotName) -> Error {
    let mut names = place.snapshots();
    names.sort_unstable();
    let names =
        if names.is_empty() { "it has none".to_owned() } else { format!("it has {}", names.join(", ")) };
    Error::Option(format!("zone {name} has no snapshot {snapshot}; {names}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshot_names_cannot_leave_their_directory() {
        for name in ["", ".", "..", "../x", "a/b", ".hidden", "-x", "a b", "ä"] {
            assert!(name.parse::<SnapshotName>().is_err(), "{name:?} was accepted");
        }
        for name in ["three-agents", "v1.2_a", "9"] {
            assert!(name.parse::<SnapshotName>().is_ok(), "{name:?} was refused");
        }
    }
}
