//! Zones on this host, each with a name.
//!
//! `up` prepares a zone and starts a background process that serves it (`serve`). `down` removes the zone
//! with everything in it. Both continue from the state that an interrupted run left. Several zones can exist
//! at the same time: each has its own name, port on loopback and public range.

mod directories;
mod disk_image;
mod down;
mod exec;
mod isolation;
mod lock;
mod qemu;
mod requirements;
mod serve;
mod served_zone;
mod snapshot;
mod status;
mod stock_settings;
mod up;
mod variant;

use std::path::PathBuf;

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};

use crate::config::SharedNetwork;
use crate::faults_file::FaultsFile;
use crate::version::CloudStackVersion;

pub use self::directories::ZoneDirectories;
pub use self::disk_image::{add_disk_image, check_disk_image};
pub use self::down::down;
pub use self::exec::exec;
pub use self::isolation::{Cut, Direction, Isolation, Peers, isolate};
pub use self::qemu::{QEMU_OFFERING, can_run_qemu, enable_qemu};
pub use self::requirements::can_run_machines;
pub use self::serve::serve;
pub use self::served_zone::{advance_clock, clock, console, faults, running, set_faults};
pub use self::snapshot::{InvalidSnapshotName, SnapshotName, reset, snapshot};
pub use self::status::{Credentials, Status, credentials, log, status};
pub use self::stock_settings::{use_external_dns, use_stock_settings};
pub use self::up::up;
pub use self::variant::{Variant, shared_network};
pub use crate::zone_name::{InvalidZoneName, ZoneName};

/// Options for creating a zone.
#[derive(Clone, Debug, PartialEq)]
pub struct Options {
    /// Name of the zone, on this host and in its API.
    pub name: ZoneName,
    /// Port of the API on loopback.
    pub port: u16,
    /// Range of the public addresses, /29 or larger. The host has the first address.
    pub public_range: Ipv4Net,
    /// True for a simulated zone, which has records but no machines.
    pub simulator: bool,
    /// Fault file of a simulated zone.
    pub faults: Option<FaultsFile>,
    /// TCP ports of the host's first address that the machines may connect to.
    pub host_ports: Vec<u16>,
}

/// Settings of a zone, stored before anything is created.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Settings {
    port: u16,
    public_range: Ipv4Net,
    simulator: bool,
    /// CloudStack version of the zone. Older programs stored none.
    #[serde(default, skip_serializing_if = "CloudStackVersion::is_default")]
    cloudstack: CloudStackVersion,
    /// Text of the fault file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    faults: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    shared_network: Option<SharedNetwork>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    host_ports: Vec<u16>,
}

impl Options {
    fn settings(&self, variant: Variant) -> Settings {
        Settings {
            cloudstack: variant.cloudstack,
            shared_network: variant.shared_network,
            host_ports: self.host_ports.clone(),
            port: self.port,
            public_range: self.public_range,
            simulator: self.simulator,
            faults: self.faults.as_ref().map(|file| file.text.clone()),
        }
    }

    /// Returns the URL of the zone's API.
    pub fn url(&self) -> String {
        url(self.port)
    }
}

fn url(port: u16) -> String {
    format!("http://127.0.0.1:{port}/client/api")
}

/// Reason why an operation on a zone failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Machines cannot run here.
    #[error("machines cannot run on this host: {0}; a simulated zone runs everywhere: pass `--simulator`")]
    CannotRun(String),
    /// The host lacks programs.
    #[error("this host lacks packages for machines: run `apt-get install --yes {}`", .0.join(" "))]
    Missing(Vec<&'static str>),
    /// An option is not usable.
    #[error("{0}")]
    Option(String),
    /// No zone has that name.
    #[error("there is no zone {0} on this host; `mesostack zone up --name {0}` creates it")]
    NoZone(ZoneName),
    /// The zone exists, but no process serves it.
    #[error("zone {0} is not running; `mesostack zone up --name {0}` starts it")]
    NotServed(ZoneName),
    /// The zone is served already.
    #[error("zone {name} is already served by process {process}")]
    Served {
        name: ZoneName,
        /// Id of the serving process.
        process: u32,
    },
    /// Another `up` or `down` of the same zone is running.
    #[error(
        "another `mesostack zone up` or `down` of zone {0} is still running after a minute; try again later"
    )]
    Busy(ZoneName),
    /// The process that should serve the zone ended or did not answer.
    #[error("zone {name} did not start: {what}; its log {} ends with:\n{tail}", log.display())]
    NotUp {
        name: ZoneName,
        /// Reason.
        what: String,
        /// Log file.
        log: PathBuf,
        /// Last lines of the log.
        tail: String,
    },
    /// The port is taken.
    #[error("port {port} of loopback cannot be used: {source}; choose another with --port")]
    Port {
        port: u16,
        /// Error of the operating system.
        source: std::io::Error,
    },
    /// A file or directory could not be handled.
    #[error("could not {action} {}: {source}", path.display())]
    Path {
        /// Action that failed, as a verb.
        action: &'static str,
        /// Path it was tried on.
        path: PathBuf,
        /// Error of the operating system.
        source: std::io::Error,
    },
    /// The zone could not be opened.
    #[error(transparent)]
    Zone(#[from] crate::ZoneError),
    /// The zone's records could not be opened.
    #[error(transparent)]
    Records(#[from] crate::RecordsError),
    /// An operation on the host failed.
    #[cfg(target_os = "linux")]
    #[error(transparent)]
    Host(#[from] crate::machines::HostError),
    /// The base template could not be provided.
    #[cfg(target_os = "linux")]
    #[error(transparent)]
    Base(#[from] crate::base::BaseError),
    /// A background task did not finish.
    #[error("a background task failed: {0}")]
    CutOff(#[from] tokio::task::JoinError),
}

/// Result of an operation on a zone of this host.
type Result<T, E = Error> = std::result::Result<T, E>;

/// Adds the path to an input/output error.
trait At<T> {
    fn at(self, action: &'static str, path: &std::path::Path) -> Result<T>;
}

impl<T> At<T> for std::io::Result<T> {
    fn at(self, action: &'static str, path: &std::path::Path) -> Result<T> {
        self.map_err(|source| Error::Path { action, path: path.to_owned(), source })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zone_without_a_recorded_version_uses_the_default() {
        let record = r#"{"port":8880,"public_range":"198.18.0.0/24","simulator":true}"#;
        let settings: Settings = serde_json::from_str(record).expect("read");
        assert_eq!(settings.cloudstack, CloudStackVersion::default());
        assert_eq!(serde_json::to_string(&settings).expect("written"), record);
    }
}
