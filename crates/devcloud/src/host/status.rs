//! Status and credentials of a zone.

use std::collections::BTreeMap;
use std::path::Path;

use ipnet::Ipv4Net;
use secrecy::SecretString;
use serde::{Deserialize, Serialize};

use super::directories::no_zone;
use super::{At, Error, Result, ZoneDirectories, ZoneName, lock, url};

/// Status of a zone on this host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    pub name: ZoneName,
    /// Id of the serving process; `None` if the zone is not served.
    pub process: Option<u32>,
    /// URL of the API. It works while the zone is served.
    pub url: String,
    /// Public range.
    pub public_range: Ipv4Net,
    /// True if the zone is simulated.
    pub simulator: bool,
    /// Number of routers.
    pub routers: usize,
    /// Number of running machines.
    pub machines: usize,
}

/// File that the serving process writes for local clients.
#[derive(Deserialize, Serialize)]
pub(super) struct KeyFile {
    /// Id of the process.
    pub(super) process: u32,
    /// URL of the API.
    pub(super) url: String,
    /// API key and secret key by account.
    pub(super) keys: BTreeMap<String, (String, String)>,
    /// Access token for the `/devcloud/…` paths.
    #[serde(default)]
    pub(super) token: String,
}

impl KeyFile {
    /// Reads the file if it exists.
    pub(super) fn read(path: &Path) -> Result<Option<Self>> {
        match std::fs::read(path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            text => serde_json::from_slice(&text.at("read", path)?)
                .map_err(std::io::Error::other)
                .at("read", path),
        }
    }
}

/// Returns the status of a zone.
///
/// # Errors
/// Returns [`Error::NoZone`] if the zone does not exist or this user may not read its files.
pub fn status(places: &ZoneDirectories, name: &ZoneName) -> Result<Status> {
    let place = places.zone(name);
    let settings = place.settings()?.ok_or_else(|| no_zone(name))?;
    let (routers, machines) = if settings.simulator { (0, 0) } else { running_resources(name)? };
    Ok(Status {
        name: name.clone(),
        process: lock::holder_process(&place.serving()),
        url: url(settings.port),
        public_range: settings.public_range,
        simulator: settings.simulator,
        routers,
        machines,
    })
}

#[cfg(target_os = "linux")]
fn running_resources(name: &ZoneName) -> Result<(usize, usize)> {
    let existing = crate::machines::existing_resources(name)?;
    Ok((existing.routers, existing.machines))
}

#[cfg(not(target_os = "linux"))]
fn running_resources(_: &ZoneName) -> Result<(usize, usize)> {
    Ok((0, 0))
}

/// Credentials of an account in a zone.
#[derive(Clone, Debug)]
pub struct Credentials {
    /// URL of the API.
    pub url: String,
    pub account: String,
    pub api_key: SecretString,
    pub secret_key: SecretString,
}

impl Credentials {
    /// Creates a client with these keys.
    pub(super) fn into_client(self) -> Result<cloudstack::Client, Box<dyn std::error::Error + Send + Sync>> {
        let keys = cloudstack::Credentials { api_key: self.api_key, secret_key: self.secret_key };
        Ok(cloudstack::Client::builder(self.url.parse()?, keys).build()?)
    }
}

/// Returns the credentials of an account of a served zone: `mesostack`, a normal user, or `admin`, the root
/// admin.
///
/// # Errors
/// Returns an error if the zone or the account does not exist, or if the zone is not served.
pub fn credentials(places: &ZoneDirectories, name: &ZoneName, account: &str) -> Result<Credentials> {
    let file = key_file(places, name)?;
    let Some((api_key, secret_key)) = file.keys.get(account) else {
        return Err(Error::Option(format!(
            "no keys of account \"{account}\" are stored for zone {name}: use mesostack \
             or admin"
        )));
    };
    Ok(Credentials {
        url: file.url,
        account: account.to_owned(),
        api_key: api_key.clone().into(),
        secret_key: secret_key.clone().into(),
    })
}

/// Returns the key file of the process that serves the zone.
pub(super) fn key_file(places: &ZoneDirectories, name: &ZoneName) -> Result<KeyFile> {
    let place = places.zone(name);
    if !place.exists() {
        return Err(no_zone(name));
    }
    match (lock::holder_process(&place.serving()), KeyFile::read(&place.keys())?) {
        (Some(process), Some(file)) if file.process == process => Ok(file),
        _ => Err(Error::NotServed(name.clone())),
    }
}

/// Returns the path of the log of the zone's process.
///
/// # Errors
/// Returns an error if the zone does not exist or was never served in the background.
pub fn log(places: &ZoneDirectories, name: &ZoneName) -> Result<std::path::PathBuf> {
    let log = places.zone(name).log();
    if log.exists() {
        return Ok(log);
    }
    if places.zone(name).exists() {
        return Err(Error::Option(format!(
            "zone {name} has no log: it was never started by `mesostack zone up`"
        )));
    }
    Err(no_zone(name))
}
