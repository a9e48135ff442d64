//! An Apache CloudStack zone in one process, with real or simulated machines.
//!
//! This crate knows neither Mesos nor mesostack.
//!
//! The [HTTP API](Zone::handle) checks a request and passes it to its command. The command checks the rules
//! of the model and changes the model in one transaction. Longer work becomes a job, which uses the [driver].
//! Every change is stored durably before it is answered.
//!
//! `queues` runs the jobs. Each virtual machine and each network has a queue, so that its operations run one after
//! another. A job tells the driver the wanted state, and `orchestration` changes the records and the driver together.
//! The driver, `machines` or `simulator`, makes the host match that state, and decides only whether there is room.
//! `faults` injects errors, and the same seed gives the same run.
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! use std::sync::Arc;
//! use devcloud::{MemoryRecords, Records, Zone, ZoneConfig, simulator::Simulator};
//!
//! let driver = Arc::new(Simulator::default());
//! let zone = Zone::open(ZoneConfig::default(), driver, Records::memory(MemoryRecords::default())).await?;
//! let keys = zone.credentials("mesostack").expect("every zone has this account");
//! # assert!(!keys.api_key.is_empty());
//! # Ok(()) }
//! ```
//!
//! # Modules
//!
//! Imports point down this table. Modules of one row may use each other, but never in a circle.
//!
//! | modules | purpose |
//! | --- | --- |
//! | `host`, `serve` | zones on this host, and their socket |
//! | `transport`, `dashboard` | in-process clients; devcloud's own HTTP paths |
//! | `zone` | an open zone |
//! | `http_api`, `job_runner`, `faults_file` | requests, jobs, and the fault file, which all use the commands |
//! | `command` | the commands of the API |
//! | `orchestration` | operations that change records and driver together |
//! | `zone_core` | state and services that all of the above share |
//! | `records`, `model`, `queues`, `clock`, `catalogue`, `config`, `fault_rules` | data and its rules |
//! | `driver`, `simulator`, `machines`, `base` | the interface to machines and networks, and its two drivers |

#[cfg(target_os = "linux")]
pub mod base;
mod call_counts;
mod catalogue;
mod clock;
mod command;
mod config;
mod console_tickets;
mod dashboard;
pub mod driver;
mod error;
mod fault_rules;
pub mod faults;
mod faults_file;
pub mod host;
mod http_api;
mod job_runner;
mod latency;
#[cfg(target_os = "linux")]
pub mod machines;
mod model;
mod orchestration;
mod queues;
mod records;
mod seeded_rng;
mod serve;
pub mod simulator;
mod transport;
mod version;
mod zone;
mod zone_core;
mod zone_name;

pub use self::clock::ClockStatus;
pub use self::command::apis;
pub use self::config::{
    ClockSource, Delays, ImageStore, Limits, Networking, PublicRange, ServiceOffering, SharedNetwork,
    SnapshotFault, SnapshotMethod, Storage, Throttle, ZoneConfig,
};
pub use self::http_api::{Method, Reply, Request};
pub use self::records::{MemoryRecords, Records, RecordsError};
pub use self::serve::serve;
pub use self::transport::InProcess;
pub use self::version::{CloudStackVersion, UnknownCloudStackVersion};
pub use self::zone::{Keys, Zone, ZoneError};
